# SPDX-License-Identifier: AGPL-3.0-or-later
"""Samples of the public classes and pickled states that version 0.12.0 added, in the format of samples.py. Only record.py reads them."""
from samples_0_4 import imported

COLUMNS = "[__import__('pandas').Series([1.0, np.nan, 4.0]), __import__('pandas').Series([2.0, 8.0])]"


def marked(make, advice):
    """One element does not show how it was selected, so only the result's mark makes merge ask for a keyword."""
    return make, f"it, {advice!r} in str(raised(lambda: st.merge([it], 1))), st.merge([it], 1, {advice})"


SAMPLES = {
    "TopK.ascending": marked("st.bottomk(np.float32([3, 1, 2]), 1)", "largest=False"),
    "TopK.nan_last": marked("st.topk(np.float32([np.nan, np.nan]), 1, nan='last')", "nan='last'"),
    "Neighbours.ascending": marked("st.Index(grid(3, 4).numpy()).search(grid(3, 4).numpy()[2] / 2, 1)", "largest=False"),
    # The samples and the bounds remember that they are of columns, whose missing values are skipped.
    "PartialQuantile.columns": (f"(p := st.PartialQuantile(0.5)), (s := [p.sample(part) for part in {COLUMNS}]), (b := p.bounds(s)), "
                                f"[p.count(part, b) for part in {COLUMNS}]",
                                "it[0].finish(it[2], it[3]), it[0].finish(it[0].bounds(it[1]), it[3])"),
    "distributions.ConstraintRegistry": ("st.distributions.biject_to",
                                         "it is st.distributions.biject_to, it(st.distributions.constraints.positive)(grid(2))"),
    "models.Config": (f"{imported('models.family')}.Config(n_layer=2)", "it, it.count('n_layer', 12)"),
}
NEEDS = {"PartialQuantile.columns": "pandas"}
