# SPDX-License-Identifier: AGPL-3.0-or-later
"""The result of a call with by=. The extension imports this module, so it must load quickly."""
from __future__ import annotations

import collections

TYPE_CHECKING = False  # avoids importing typing
if TYPE_CHECKING:
    from typing import Any


class Grouped(collections.namedtuple("Grouped", "keys values indices")):
    """The distinct keys, and the values and row numbers for each key."""

    __module__ = "spiraltorch"
    _st_labels: Any = None  # the fields of to_frames._Labels; see labels.py and plain_labels.py

    def to_pandas(self, *, by: Any = None, x: Any = None, q: Any = None) -> Any:
        """Return a pandas Series or DataFrame whose index has the keys, with the names, types and time zones of the key columns.

        A statistic of one column gives a Series. A table or several quantiles give a DataFrame with a column for each, or for each pair.
        Top-k gives a row for each selected element, with its value and its "position" in x; for a table, also with its "column".

        by, x, q: the arguments of the call, whose names and types replace the remembered ones. A result that was made by hand or by
            _replace, or pickled without them, remembers none. It needs by, q if that was a sequence, and x for top-k, tables
            and times. Its keys must have run along axis 0. If k equals the number of groups, q=() tells that these are not quantiles.

        The result shares no memory with this tuple. Raises ValueError if one of these is needed, or if x had more than two axes.
        """
        from .to_frames import to_pandas

        return to_pandas(self, by, x, q)

    def to_polars(self, *, by: Any = None, x: Any = None, q: Any = None) -> Any:
        """Return a polars DataFrame whose first columns are the keys. The rows, arguments and errors are those of to_pandas.

        Unnamed columns are called "key" and "value", and several quantiles "value_0.5" and so on. A name that is taken gets a trailing
        underscore. Values that are NaN become nulls.
        """
        from .to_frames import to_polars

        return to_polars(self, by, x, q)

    def __getstate__(self) -> dict[str, Any] | None:
        """The labels are pickled as plain data, so that the result loads without their library, or with another version of it."""
        if not vars(self):
            return None
        import pickle

        from .plain_labels import plain

        try:
            labels = plain(self._st_labels)
        except (pickle.PickleError, AttributeError, TypeError):  # a name may be any object
            labels = None
        return {**vars(self), "_st_labels": labels}
