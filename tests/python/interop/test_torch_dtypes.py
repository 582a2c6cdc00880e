# SPDX-License-Identifier: AGPL-3.0-or-later
"""Every dtype goes to PyTorch and comes back, through DLPack and through checkpoint files."""
import io

import pytest

torch = pytest.importorskip("torch")
import spiraltorch as st  # noqa: E402
from spiraltorch._core import dtypes  # noqa: E402

pytestmark = pytest.mark.parametrize("name", dtypes.DTYPES)


@pytest.fixture
def theirs(name):
    return (torch.tensor([[0, 1, 100], [3, 0, 5]]) * (1 + 2j if "complex" in name else 1)).to(getattr(torch, name)).T


def test_dlpack(name, theirs):
    ours = st.from_dlpack(theirs)
    assert ours.dtype.name == name and ours.tolist() == theirs.tolist()
    back = torch.from_dlpack(ours)
    assert back.dtype is theirs.dtype and back.equal(theirs)


def test_checkpoints(name, theirs):
    first, second = io.BytesIO(), io.BytesIO()
    torch.save([theirs, theirs.conj()], first)
    ours, conjugated = st.load(io.BytesIO(first.getvalue()))
    assert ours.dtype.name == name and ours.tolist() == theirs.tolist()
    assert conjugated.tolist() == theirs.conj().resolve_conj().tolist()
    st.save(ours, second)
    back = torch.load(io.BytesIO(second.getvalue()))
    assert back.dtype is theirs.dtype and back.equal(theirs)
