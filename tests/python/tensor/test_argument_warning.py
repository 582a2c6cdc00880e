# SPDX-License-Identifier: AGPL-3.0-or-later
"""ArgumentWarning: a call that is probably a mistake keeps its result, and says so."""
import pickle

import spiraltorch as st


def test_the_category_is_public() -> None:
    assert issubclass(st.ArgumentWarning, UserWarning) and "ArgumentWarning" in st.__all__
    assert st.ArgumentWarning.__module__ == "spiraltorch"
    assert type(pickle.loads(pickle.dumps(st.ArgumentWarning("text")))) is st.ArgumentWarning
