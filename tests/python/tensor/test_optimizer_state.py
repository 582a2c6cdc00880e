# SPDX-License-Identifier: AGPL-3.0-or-later
"""Edits of optimizer.state take effect. The expected values are PyTorch's."""
import copy

import pytest

import spiraltorch as st
from spiraltorch import optim

EDITS = {
    "in place": (lambda state, p: state[p]["momentum_buffer"].zero_(), 0),
    "assign a tensor": (lambda state, p: state[p].update(momentum_buffer=st.tensor([2.0])), -1),
    "assign an entry": (lambda state, p: state.update({p: {"momentum_buffer": st.tensor([4.0])}}), -2),
    "clear an entry": (lambda state, p: state[p].clear(), 0),
    "delete an entry": (lambda state, p: state.pop(p), 0),
    "clear": (lambda state, p: state.clear(), 0),
    "read": (lambda state, p: state[p], -0.5),
}


def stepped(kind=optim.SGD, **options):
    weight = st.ones(1, requires_grad=True)
    optimizer = kind([weight], lr=1, **options)
    weight.grad = st.ones(1)
    optimizer.step()
    weight.grad = st.zeros(1)
    return weight, optimizer


@pytest.mark.parametrize("name", EDITS)
def test_an_edit_applies_to_the_next_step_and_to_a_copy(name):
    edit, expected = EDITS[name]
    original = stepped(momentum=0.5)
    edit(original[1].state, original[0])
    for weight, optimizer in (copy.deepcopy(original), original):
        weight.grad = st.zeros(1)
        optimizer.step()
        assert weight.item() == expected


def test_references_stay_current():
    weight, optimizer = stepped(momentum=0.5)
    buffer = optimizer.state[weight]["momentum_buffer"]
    optimizer.step()
    assert buffer.item() == 0.5
    buffer.zero_()
    optimizer.step()
    assert weight.item() == -0.5


@pytest.mark.parametrize("entry, message", [({"exp_avg": None}, "exp_avg"), ({"step": 0}, "step 0"),
                                            ({"exp_avg": st.ones(2)}, r"exp_avg has shape \(2,\)")])
def test_an_edit_that_does_not_fit_is_rejected_before_the_step(entry, message):
    weight, optimizer = stepped(optim.Adam)
    before = weight.item()
    optimizer.state[weight].update(entry)
    with pytest.raises(ValueError, match=message):
        optimizer.step()
    assert weight.item() == before


def test_a_custom_key_is_kept():
    weight, optimizer = stepped()
    optimizer.state[weight]["slow"] = st.ones(1)
    optimizer.step()
    assert optimizer.state[weight]["slow"].item() == optimizer.state_dict()["state"][0]["slow"].item() == 1


def test_the_state_of_a_resized_parameter_is_named_in_the_error():
    p = st.nn.Parameter(st.ones(3))
    optimizer = optim.SGD([p], lr=1, momentum=0.5)
    p.grad = st.ones(3)
    optimizer.step()
    p.data = st.ones(2)
    p.grad = st.ones(2)
    with pytest.raises(ValueError, match=r"momentum_buffer has shape \(3,\), but its parameter has \(2,\)"):
        optimizer.step()
    del optimizer.state[p]
    optimizer.step()
    assert p.tolist() == [0, 0]
