# SPDX-License-Identifier: AGPL-3.0-or-later
"""Writes the type stubs of the operator table, _tensor/functions.pyi and _tensor/methods.pyi, and those of selection_stubs.py.

    PYTHONPATH=build/release/python python3 tools/write_stubs.py [--check]

Run it after adding an operator or changing a signature or a docstring. With --check, it only reports stale stubs.
"""
import argparse
import inspect
import re
import sys
import typing

from selection_stubs import FOLDER, engine_stub, statistics_stub, with_docstring

import spiraltorch

HEADER = '''# SPDX-License-Identifier: AGPL-3.0-or-later
# Generated from the operator table by tools/write_stubs.py. Do not edit.
# ruff: noqa: E501, F401
# mypy: disable-error-code="override, misc"
import builtins
import typing

from .._core import dtypes
from .._core.devices import DeviceLike
from .._core.dtypes import DTypeLike
from .._engine import TopK
from .base import TensorBase
from .operators.primitives import Dims, Number, Operand, Tensors
from .ops import Sizes
from .random import Generator
from .tensor import Tensor

'''
KNOWN = {"DeviceLike", "Dims", "DTypeLike", "Generator", "None", "Number", "Operand", "Sizes", "Tensor", "Tensors", "TopK"}
BUILTINS = {"bool", "complex", "dict", "float", "int", "list", "object", "str", "tuple", "type"}  # operators have some of these names


def qualified(name: str) -> str:
    """Return how a stub spells a name in an annotation. Aliases that are private to a family become Any."""
    if name in BUILTINS:
        return f"builtins.{name}"
    return name if name in KNOWN or name.startswith("typing.") else "dtypes.dtype" if name == "dtype" else "typing.Any"


def annotation(given: typing.Any) -> str:
    return re.sub(r"[A-Za-z_][\w.]*", lambda match: qualified(match[0]), str(given).replace("'", "").replace('"', ""))


def stub(name: str, function: typing.Callable[..., typing.Any], is_method: bool) -> str:
    signature = inspect.signature(function)
    parts, has_star = [], False
    for number, each in enumerate(signature.parameters.values()):
        if each.name.startswith("_"):
            continue
        if each.kind is each.KEYWORD_ONLY and not has_star:
            parts.append("*")
        has_star |= each.kind in (each.KEYWORD_ONLY, each.VAR_POSITIONAL)
        stars = "*" if each.kind is each.VAR_POSITIONAL else "**" if each.kind is each.VAR_KEYWORD else ""
        typed = f"{stars}{each.name}: {annotation(each.annotation)}{'' if each.default is each.empty else ' = ...'}"
        parts.append(each.name if is_method and number == 0 else typed)
    return f"def {name}({', '.join(parts)}) -> {annotation(signature.return_annotation)}: ...\n"


def stubs() -> dict[str, str]:
    """Return the text of each stub file."""
    table = spiraltorch._moved.load("_tensor.operators.table")
    names = sorted(table.FUNCTIONS)
    lines = {name: stub(name, table.FUNCTIONS[name], False) for name in names}
    functions = "".join(with_docstring(line) if name in ("nanmedian", "nanquantile") else line for name, line in lines.items())
    methods = "".join("    " + stub(name, each, True) for name, each in sorted(table.METHODS.items()))
    return {"_engine.pyi": engine_stub(), "_statistics.pyi": statistics_stub(), "_tensor/functions.pyi": HEADER + functions,
            "_tensor/methods.pyi": f"{HEADER}class TensorMethods(TensorBase):\n{methods}"}


def main() -> int:
    parser = argparse.ArgumentParser(description="Write the generated type stubs.")
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if a stub is out of date")
    is_check = parser.parse_args().check
    stale = {name: text for name, text in stubs().items() if not (FOLDER / name).exists() or (FOLDER / name).read_text("utf-8") != text}
    for name, text in stale.items():
        if is_check:
            print(f"{name} is out of date; run tools/write_stubs.py")
        else:
            (FOLDER / name).write_text(text, "utf-8")
    return int(is_check and bool(stale))


if __name__ == "__main__":
    sys.exit(main())
