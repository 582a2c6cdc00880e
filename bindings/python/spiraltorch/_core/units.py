# SPDX-License-Identifier: AGPL-3.0-or-later
"""Finds, compares and converts the units of astropy, pint, unyt and quantities, without importing any of them."""
from __future__ import annotations

import math
import sys

TYPE_CHECKING = False  # avoids importing typing
if TYPE_CHECKING:
    from collections.abc import Iterable
    from typing import Any

_NAMES = ("unit", "units")


def package_of(value: object) -> str:
    return str(type(value).__module__).partition(".")[0]


def is_foreign_array(cls: type) -> bool:
    """Return whether a type is another library's subclass of numpy.ndarray. Only an instance can tell whether it has a unit."""
    return issubclass(cls, getattr(sys.modules.get("numpy"), "ndarray", ())) and str(cls.__module__).partition(".")[0] != "numpy"


def unit_of(x: object) -> Any:
    """Return the unit of this very object, or None. Columns and metadata that only __getattr__ provides are no units."""
    own = getattr(x, "__dict__", ())
    for name in _NAMES:
        is_declared = hasattr(type(x), name)
        unit = getattr(x, name, None) if is_declared or name in own else None
        is_note = not is_declared and package_of(unit) in ("builtins", "numpy")  # such as netCDF's free text, or the number of a neuron
        if unit is not None and not is_note and not callable(unit):
            return unit
    return None


def name_of(unit: Any) -> str:
    """Return the text of a unit. In the package quantities, a unit is an array that prints with the number 1."""
    return str(unit.dimensionality if package_of(unit) == "quantities" else unit)


def convert(numbers: Any, unit: Any, target: Any) -> Any:
    """Return numbers in `unit` as numbers in `target`. One of the two may be a name. Raises ValueError if they are incompatible."""
    return numbers if are_same(unit, target) else _convert(numbers, unit, target)


def _convert(numbers: Any, unit: Any, target: Any) -> Any:
    try:
        library_unit = target if isinstance(unit, str) else unit
        quantity = _quantity_type(library_unit)(numbers, unit)
        change = quantity.to if hasattr(quantity, "to") else quantity.rescale
        result = change(target if _is_one_system(library_unit, target) else name_of(target))
    except Exception as error:  # the libraries' errors have no other common base
        raise ValueError(f"{name_of(unit)} cannot be converted to {name_of(target)}") from error
    return result.magnitude if hasattr(type(result), "magnitude") else result.value


def _quantity_type(unit: Any) -> Any:
    """Return the class that takes an array and this unit. A product would not do: pint refuses to multiply by degrees Celsius."""
    return sys.modules["unyt"].unyt_array if package_of(unit) == "unyt" else type(1 * unit)


def with_unit(numbers: Any, unit: Any) -> Any:
    """Return numbers as a quantity of the unit's library, or as they are if it is None or a name."""
    return numbers if unit is None or isinstance(unit, str) else _quantity_type(unit)(numbers, unit)


def convert_argument(numbers: Any, unit: Any, target: Any, name: str, owner: str) -> Any:
    """Like `convert`, for the argument `name`. `target` is the unit of the argument `owner`."""
    try:
        return convert(numbers, unit, target)
    except ValueError:
        raise ValueError(f"{name}: has the unit {name_of(unit)}, which cannot be converted to {name_of(target)}, that of {owner}") from None


def fractions(q: Any, name: str = "q") -> Any:
    """Return quantiles as bare numbers, so 50 percent as 0.5. Raises ValueError if they have a dimension."""
    if isinstance(q, (list, tuple)):
        return [each if type(each) is float else fractions(each, name) for each in q]
    if package_of(unit := unit_of(q)) not in ("astropy", "pint", "quantities", "unyt") or not hasattr(q, "ndim"):
        return q
    numbers = q.magnitude if hasattr(type(q), "magnitude") else sys.modules["numpy"].asarray(q)
    try:
        return convert(numbers, unit, "" if package_of(unit) == "astropy" else "dimensionless")
    except ValueError:
        raise ValueError(f"{name}: has the unit {name_of(unit)}; give plain numbers or percent") from None


def _is_one_system(first: Any, second: Any) -> bool:
    """Return whether two units can be combined. Those of different libraries, or registries of pint, can only exchange their names."""
    return package_of(first) == package_of(second) and getattr(first, "_REGISTRY", None) is getattr(second, "_REGISTRY", None)


def are_same(first: Any, second: Any) -> bool:
    """Return whether numbers in two units can be compared as they are."""
    if _is_one_system(first, second):
        return first is second or bool(first == second)
    for unit, target in (first, second), (second, first):  # one library may not know the other's spelling
        try:
            return all(math.isclose(_convert(number, unit, target), number, rel_tol=1e-14) for number in (1.0, 2.0))
        except ValueError:
            continue
    return name_of(first) == name_of(second)


def product(first: Any, second: Any) -> Any:
    """Return the unit of a product, where None is that of plain numbers. The result is None too if the units cannot be multiplied."""
    if first is None or second is None:
        return second if first is None else first
    return first * second if _is_one_system(first, second) and not isinstance(first, str) else None


def common(units: Iterable[Any], name: str, what: str) -> Any:
    """Return the unit that the parts of the argument `name` share, ignoring None. Raises ValueError if they have several."""
    first = None
    for unit in units:
        if first is None:
            first = unit
        elif unit is not None and not are_same(first, unit):
            raise ValueError(f"{name}: one has unit {name_of(unit)}, but another has {name_of(first)}; convert the {what} to one unit")
    return first
