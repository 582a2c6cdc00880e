# SPDX-License-Identifier: AGPL-3.0-or-later
"""Objects of the classes that safe_globals allows load as they do with pickle."""
import collections
import dataclasses
import io
import pickle
import zipfile

import pytest

import spiraltorch as st
from spiraltorch.serialization import get_safe_globals, safe_globals


@dataclasses.dataclass(slots=True)
class Slots:
    rate: float


@dataclasses.dataclass(slots=True, frozen=True)
class FrozenSlots:
    rate: float


@dataclasses.dataclass
class SlotsAndDict(Slots):
    name: str


@dataclasses.dataclass
class PairAsState:
    low: int
    high: int

    def __getstate__(self):
        return self.low, self.high

    def __setstate__(self, state):
        self.low, self.high = state


@dataclasses.dataclass
class Delegating:
    """Like many such classes, it raises KeyError for a missing attribute."""

    values: dict

    def __getattr__(self, name):
        return vars(self)["values"][name]


def load(program):
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as archive:
        archive.writestr("a/data.pkl", program)
    return st.load(io.BytesIO(file.getvalue()))


@pytest.mark.parametrize("protocol", [2, 4])
@pytest.mark.parametrize("saved", [Slots(0.5), FrozenSlots(0.5), SlotsAndDict(0.5, "a"), PairAsState(1, 2), Delegating({"a": 1}),
                                   collections.defaultdict(int, a=1), range(3), collections.deque([1, 2], 5)],
                         ids=lambda saved: type(saved).__name__)
def test_every_kind_of_state(saved, protocol):
    program = pickle.dumps(saved, protocol)
    with safe_globals([type(saved), int]):
        found = load(program)
    assert type(found) is type(saved) and found == saved
    with pytest.raises(pickle.UnpicklingError, match="safe_globals"):
        load(program)


def test_a_class_under_another_name():
    program = pickle.dumps(Slots(0.5), 2).replace(f"{__name__}\nSlots".encode(), b"old.path\nOptions")
    with safe_globals([(Slots, "old.path.Options")]):
        with safe_globals([(SlotsAndDict, "old.path.Options")]):
            assert type(load(program)) is SlotsAndDict
        assert load(program) == Slots(0.5)
    assert get_safe_globals() == []


def test_a_class_that_has_changed_is_named():
    with safe_globals([(Slots, f"{__name__}.SlotsAndDict")]), pytest.raises(ValueError, match="data that Slots does not accept"):
        load(pickle.dumps(SlotsAndDict(0.5, "a"), 2))


@pytest.mark.parametrize("module", ["torch.nn.modules.linear", "spiraltorch.nn.linear", "spiraltorch.nn.linear_layers"])
def test_other_names_of_a_layer_allow_only_that_layer(module):
    with safe_globals([st.nn.Linear]):
        assert load(f"c{module}\nLinear\n.".encode()) is st.nn.Linear
        for name in (f"{module}\nBilinear", "other.nn.linear\nLinear"):
            with pytest.raises(pickle.UnpicklingError):
                load(f"c{name}\n.".encode())


def test_a_subclass_of_tensor_whose_state_is_none(monkeypatch):
    """Since Python 3.11, PyTorch stores that for a tensor without attributes, such as an Image or a Mask of torchvision."""
    mask = type("Mask", (st.Tensor,), {"__module__": __name__, "__getstate__": lambda self: None})
    monkeypatch.setitem(globals(), "Mask", mask)
    file = io.BytesIO()
    st.save(st.ones(2).as_subclass(mask), file)
    with safe_globals([mask]):
        found = st.load(io.BytesIO(file.getvalue()))
    assert type(found) is mask and found.tolist() == [1, 1]
