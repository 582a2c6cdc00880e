# SPDX-License-Identifier: AGPL-3.0-or-later
"""The labels of a Grouped as plain data, so that its pickle needs only NumPy, and passes a restricted unpickler.

An index or a dtype of pandas, polars or PyArrow becomes {kind: arguments}. No name is a dict, because names are hashable. Rare objects,
such as Arrow's structs or dateutil's time zones, stay as they are, and are pickled as usual.
"""
from __future__ import annotations

import pickle
from collections.abc import Callable
from importlib import import_module
from importlib.util import find_spec
from typing import Any

import numpy as np

_POLARS_PARAMETERS = {"Datetime": ("time_unit", "time_zone"), "Duration": ("time_unit",), "Decimal": ("precision", "scale")}


def _pandas_form(value: Any) -> tuple[Any, ...]:
    pd = import_module("pandas")
    if isinstance(value, pd.MultiIndex):
        return "levels", [value.get_level_values(level) for level in range(value.nlevels)]
    if isinstance(value, pd.RangeIndex):
        return "range index", range(value.start, value.stop, value.step), value.name
    if isinstance(value, pd.Index):
        entries = value.tz_convert(None) if hasattr(value.dtype, "tz") else value
        return "index", entries.to_numpy() if isinstance(entries.dtype, np.dtype) else entries.tolist(), value.dtype, value.name
    if isinstance(value, pd.CategoricalDtype):
        return "categories", value.categories, value.ordered
    if hasattr(value, "pyarrow_dtype"):
        return "arrow in pandas", value.pyarrow_dtype
    if isinstance(value, pd.StringDtype):
        return "strings", value.storage, value.na_value is not pd.NA
    return ("pandas", str(value)) if isinstance(value, pd.api.extensions.ExtensionDtype) else ()


def _polars_form(dtype: Any) -> tuple[Any, ...]:
    name = type(dtype).__name__
    if name == "Enum":
        return "polars", name, dtype.categories.to_list()
    if name == "Struct":
        return "polars", name, [(field.name, field.dtype) for field in dtype.fields]
    return "polars", name, *(getattr(dtype, parameter) for parameter in _POLARS_PARAMETERS.get(name, ()))


def _arrow_form(dtype: Any) -> tuple[Any, ...]:
    if hasattr(dtype, "tz"):
        return "timestamp", dtype.unit, dtype.tz
    if hasattr(dtype, "index_type"):
        return "dictionary", dtype.index_type, dtype.value_type, dtype.ordered
    return "pyarrow", str(dtype)


def _index(values: Any, dtype: Any, name: Any) -> Any:
    pd = import_module("pandas")
    if hasattr(dtype, "tz"):
        values = pd.to_datetime(values, utc=True).tz_convert(dtype.tz)
    return pd.Index(values, dtype, name=name, tupleize_cols=False)


def _string_dtype(storage: str, has_nan: bool) -> Any:
    """The storage of pandas' strings is Arrow's wherever PyArrow is installed, so the reader may lack what the writer never asked for."""
    pd = import_module("pandas")
    return pd.StringDtype(storage if find_spec("pyarrow") else "python", np.nan if has_nan else pd.NA)


def _polars_dtype(name: str, *arguments: Any) -> Any:
    pl = import_module("polars")
    cls = getattr(pl, name)
    if not (isinstance(cls, type) and issubclass(cls, pl.DataType)):
        raise ValueError(f"{name!r} is not a dtype of polars")
    return cls(dict(*arguments)) if cls is pl.Struct else cls(*arguments)


_FORMS = {"pandas": _pandas_form, "polars": _polars_form, "pyarrow": _arrow_form}
_MAKERS: dict[str, Callable[..., Any]] = {
    "ellipsis": lambda: ...,
    "range": range,
    "levels": lambda levels: import_module("pandas").MultiIndex.from_arrays(levels),
    "range index": lambda numbers, name: import_module("pandas").RangeIndex(numbers, name=name),
    "index": _index,
    "categories": lambda categories, ordered: import_module("pandas").CategoricalDtype(categories, ordered),
    "arrow in pandas": lambda dtype: import_module("pandas").ArrowDtype(dtype),
    "strings": _string_dtype,
    "pandas": lambda name: import_module("pandas").api.types.pandas_dtype(name),
    "polars": _polars_dtype,
    "timestamp": lambda unit, zone: import_module("pyarrow").timestamp(unit, zone),
    "dictionary": lambda indices, values, ordered: import_module("pyarrow").dictionary(indices, values, ordered),
    "pyarrow": lambda name: import_module("pyarrow").type_for_alias(name),
}


def _restores(form: tuple[Any, ...], value: Any) -> bool:
    try:
        made = _MAKERS[form[0]](*form[1:])
    except (AttributeError, LookupError, TypeError, ValueError):
        return False
    return type(made) is type(value) and bool(made.equals(value) if hasattr(value, "equals") else made == value)


def plain(value: Any) -> Any:
    """Return labels as plain data. Raises what pickle.dumps does for an object that stays as it is, and cannot be pickled."""
    if value is None or type(value) in (str, int, float, bool, dict):
        return value
    if type(value) in (list, tuple):
        return type(value)(map(plain, value))
    if isinstance(value, np.ndarray) and value.dtype.kind == "O":  # such as the dtypes of a frame
        return plain(value.tolist())
    if value is ...:
        return {"ellipsis": ()}
    if type(value) is range:
        return {"range": (value.start, value.stop, value.step)}
    form_of = _FORMS.get(type(value).__module__.partition(".")[0])
    if form_of is not None and (form := form_of(value)) and _restores(form, value):
        return {form[0]: plain(form[1:])}
    pickle.dumps(value)
    return value


def restored(value: Any) -> Any:
    """The inverse of `plain`. It imports the libraries that the labels came from, and calls only the constructors above."""
    if type(value) is dict:
        (kind, arguments), = value.items()
        return _MAKERS[kind](*restored(arguments))
    return type(value)(map(restored, value)) if type(value) in (list, tuple) else value
