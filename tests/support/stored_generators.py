# SPDX-License-Identifier: AGPL-3.0-or-later
"""A generator with a PCG64 state, which no seed gives. Only a stored state or pickle selects that algorithm."""
import spiraltorch as st

PCG_STATE_OF_SEED_5 = [5, 0, 1077947673, 735248807, 3847548910, 3648239905, 701403523, 3842032081, 756032333, 1325534075, 2473243812,
                       2943318924, 0, 0]


def pcg_generator() -> st.Generator:
    """Return a generator that continues the stream of ``numpy.random.default_rng(5)``."""
    return st.Generator().set_state(st.tensor(PCG_STATE_OF_SEED_5))
