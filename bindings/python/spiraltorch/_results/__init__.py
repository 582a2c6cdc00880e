# SPDX-License-Identifier: AGPL-3.0-or-later
"""The types of results: pairs that merge takes, and Grouped with its conversion to data frames. The extension imports this package."""
from __future__ import annotations

import collections


def pair_type(name: str, fields: str, document: str) -> type:
    """Return a named tuple type whose objects remember an order other than merge's default, which their elements may not show.

    It derives from tuple alone, like any named tuple.
    """
    members = dict(vars(collections.namedtuple(name, fields)))
    del members["__slots__"]
    replace_fields = members["_replace"]

    def replace(self: tuple[object, ...], /, **changes: object) -> object:
        """Return a copy with some fields replaced. It remembers the order, and also the axis unless both arrays are new."""
        changed = replace_fields(self, **changes)
        marks = ["_ascends", "_has_nan_last"]
        if len(changes) < len(self):
            marks.append("_is_along_other_axis")
        vars(changed).update({mark: True for mark in marks if getattr(self, mark)})
        return changed

    members.update({method: replace for method in ("_replace", "__replace__") if method in members})
    members.update(__doc__=document, __module__="spiraltorch", _ascends=False, _has_nan_last=False, _is_along_other_axis=False)
    return type(name, (tuple,), members)
