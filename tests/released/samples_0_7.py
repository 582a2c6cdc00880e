# SPDX-License-Identifier: AGPL-3.0-or-later
"""Samples of the pickled states that version 0.7.0 added, in the format of samples.py. Only record.py reads them.

A Grouped keeps the names and types of its columns, in the forms of _results/plain_labels.py.
"""
PD, PL, PA = "__import__('pandas')", "__import__('polars')", "__import__('pyarrow')"
MS = "[5.0, 2.0, 9.0, 4.0]"
SERIES = f"{PD}.Series({MS}, name='ms')"
SECONDS = "np.array([0, 86400, 0, 86400], 'datetime64[s]').astype('datetime64[ns]')"
IN_PANDAS = "it.to_pandas().to_csv(), it.to_pandas().index.dtype.name"
IN_POLARS = "it.to_polars().write_csv(), [dtype.base_type().__name__ for dtype in it.to_polars().dtypes]"


def by_pandas(keys, dtype):
    return f"st.quantile({SERIES}, [0.5, 1], by={PD}.Series({keys}, name='key', dtype={dtype}))", IN_PANDAS


PANDAS = {
    "Grouped.time_zone": (f"st.median({SERIES}, by={PD}.Series({SECONDS}, name='day').dt.tz_localize('Europe/Berlin'))", IN_PANDAS),
    "Grouped.categories": by_pandas(["b", "a", "b", "a"], f"{PD}.CategoricalDtype(['b', 'c', 'a'], True)"),
    "Grouped.strings": by_pandas(["b", "a", "b", "a"], "'string[python]'"),
    "Grouped.nullable": by_pandas([7, 3, 7, 3], "'Int8'"),
    "Grouped.top_k": (f"st.topk({SERIES}, 1, by={PD}.Series([7, 3, 7, 3], name='key'))", IN_PANDAS),
    "Grouped.numbered_columns": (f"st.median({PD}.DataFrame(np.arange(8.0).reshape(4, 2)), by=[7, 3, 7, 3])", "it.to_pandas().to_csv()"),
    "Grouped.levels": (f"st.median({PD}.DataFrame({{('a', 'x'): {MS}, ('a', 'y'): {MS}}}), by=[7, 3, 7, 3])", "it.to_pandas().to_csv()"),
}
POLARS = {
    "Grouped.polars": (f"st.median({PL}.Series('ms', {MS}), by=[{PL}.Series('kind', list('baba'), {PL}.Enum(['b', 'a'])), "
                       f"{PL}.Series('day', {SECONDS}).dt.replace_time_zone('UTC')])", IN_POLARS),
    "Grouped.arrow": (f"st.median({PA}.array({MS}), by=[{PA}.array(list('baba')).dictionary_encode(), "
                      f"{PA}.array([0, 1, 0, 1], {PA}.timestamp('ms', 'UTC'))])", IN_POLARS),
}
SAMPLES = PANDAS | POLARS | {"Grouped.arrow_in_pandas": by_pandas([7, 3, 7, 3], f"{PD}.ArrowDtype({PA}.int16())")}
NEEDS = dict.fromkeys(PANDAS, "pandas") | {"Grouped.polars": "polars", "Grouped.arrow": "polars, pyarrow",
                                           "Grouped.arrow_in_pandas": "pandas, pyarrow"}
