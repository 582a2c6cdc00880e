# SPDX-License-Identifier: AGPL-3.0-or-later
"""Samples of the pickled states that version 0.5.0 added, in the format of samples.py. Only record.py reads them."""
from samples import LAYER

SAMPLES = {
    "nn.Linear.without_training": ("(m := filled(st.nn.Linear(4, 2)), delattr(m, 'training'))[0]", f"hasattr(it, 'training'), {LAYER}"),
}
