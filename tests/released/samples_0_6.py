# SPDX-License-Identifier: AGPL-3.0-or-later
"""Samples of the pickled states that version 0.6.0 added, in the format of samples.py. Only record.py reads them."""
from samples import PARTS

SAMPLES = {
    # The second pass compares its checksums with the stored ones, so workers of two releases must hash alike.
    "PartialQuantile.checksums": (f"(p := st.PartialQuantile(0.5)), p.bounds(map(p.sample, {PARTS}))",
                                  f"it[0].finish(it[1], [it[0].count(part, it[1]) for part in {PARTS}])"),
}
