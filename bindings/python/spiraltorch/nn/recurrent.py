# SPDX-License-Identifier: AGPL-3.0-or-later
"""Recurrent layers: RNN, LSTM and GRU."""
from __future__ import annotations

import math
import typing

from .._tensor import ops as _ops
from .._tensor.functions import cat, stack
from .._tensor.ops import _run
from .._tensor.tensor import Tensor
from .activations import dropout as drop
from .linear import linear
from .module import Module
from .parameter import uniform

__all__ = ["GRU", "LSTM", "LSTMCell", "RNN"]

_TANH, _RELU, _LSTM, _GRU = range(4)  # the ST_RECURRENT_* constants of autograd.h
_GATES = {_TANH: 1, _RELU: 1, _LSTM: 4, _GRU: 3}
_State = typing.Any  # a tensor, or for LSTM a (hidden, cell) pair


def _check_proj_size(proj_size: int) -> None:
    if proj_size != 0:
        raise ValueError(f"proj_size: {proj_size} is not supported; pass 0")


class _Recurrent(Module):
    """The implementation of RNN, LSTM and GRU: a stack of unidirectional or bidirectional layers."""

    kind = _TANH
    proj_size = 0

    def __init__(self, input_size: int, hidden_size: int, num_layers: int = 1, bias: bool = True, batch_first: bool = False,
                 dropout: float = 0.0, bidirectional: bool = False, proj_size: int = 0, device: typing.Any = None,
                 dtype: typing.Any = None) -> None:
        super().__init__()
        _check_proj_size(proj_size)
        if hidden_size < 1 or num_layers < 1:
            raise ValueError(f"{'hidden_size' if hidden_size < 1 else 'num_layers'}: must be at least 1")
        self.input_size, self.hidden_size, self.num_layers, self.bias = input_size, hidden_size, num_layers, bias
        self.batch_first, self.dropout, self.bidirectional = batch_first, dropout, bidirectional
        spread, gates = 1 / math.sqrt(hidden_size), _GATES[self.kind] * hidden_size
        for layer, ending in self._runs():
            inputs = input_size if layer == 0 else hidden_size * (1 + bidirectional)
            for name, shape in {"weight_ih": (gates, inputs), "weight_hh": (gates, hidden_size), "bias_ih": (gates,),
                                "bias_hh": (gates,)}.items():
                if bias or len(shape) > 1:
                    setattr(self, name + ending, uniform(shape, spread, dtype))
        self._place(device)

    def _runs(self) -> typing.List[typing.Tuple[int, str]]:
        """Return (layer, suffix of its parameter names) for each layer and direction."""
        return [(layer, f"_l{layer}{ending}") for layer in range(self.num_layers) for ending in ("", "_reverse")[:1 + self.bidirectional]]

    def flatten_parameters(self) -> None:
        """Do nothing. This is a compatibility stub for PyTorch's cuDNN optimization."""

    def forward(self, x: Tensor, hx: _State = None) -> typing.Tuple[Tensor, _State]:
        """Return the last layer's output at every step, and the final state.

        `x` has the shape (sequence, batch, input_size), or (batch, sequence, input_size) with `batch_first`. The output has the same
        layout, with ``directions * hidden_size`` features.

        The initial state `hx` and the final state have the shape (num_layers * directions, batch, hidden_size). For an LSTM, a state is a
        (hidden, cell) pair of such tensors. `hx` defaults to zeros. The batch axis can be omitted from all arguments.
        """
        _check_proj_size(self.proj_size)
        if not self.bias and getattr(self, "bias_ih_l0", None) is not None:
            raise ValueError("bias: cannot be changed after construction; create the layer with bias=False")
        has_batch, size = x.ndim == 3, self.hidden_size
        steps = x.unsqueeze(1) if not has_batch else x.transpose(0, 1) if self.batch_first else x
        given = () if hx is None else hx if self.kind == _LSTM else (hx,)
        if hx is not None and not has_batch:
            given = [each.unsqueeze(1) for each in given]
        wanted = (len(self._runs()), steps.shape[1], size)
        for each in given:
            if each.shape != wanted:
                raise ValueError(f"hx: has shape {each.shape}; expected (num_layers * directions, batch, hidden_size): {wanted}")
        ends: typing.List[Tensor] = []
        found: typing.List[Tensor] = []
        for number, (layer, ending) in enumerate(self._runs()):
            if layer > 0 and not ending.endswith("_reverse"):
                steps, found = drop(cat(found, 2) if len(found) > 1 else found[0], self.dropout, self.training), []
            state = cat([each[number] for each in given], 1) if len(given) > 1 else given[0][number] if given else None
            states = run(self, self.kind, steps, state, ending, ending.endswith("_reverse"))
            found.append(_run(_ops._SLICE, states, integers=(-1, 0, size)) if self.kind == _LSTM else states)
            ends.append(states[0 if ending.endswith("_reverse") else -1])
        made = cat(found, 2) if len(found) > 1 else found[0]
        last = stack(ends) if len(ends) > 1 else ends[0].unsqueeze(0)
        parts = [last[:, :, :size], last[:, :, size:]] if self.kind == _LSTM else [last]
        if not has_batch:
            made, parts = made.squeeze(1), [each.squeeze(1) for each in parts]
        elif self.batch_first:
            made = made.transpose(0, 1)
        return made, tuple(parts) if self.kind == _LSTM else parts[0]

    def extra_repr(self) -> str:
        usual = {"num_layers": 1, "bias": True, "batch_first": False, "dropout": 0, "bidirectional": False}
        return ", ".join([f"{self.input_size}, {self.hidden_size}",
                          *(f"{name}={getattr(self, name)}" for name, each in usual.items() if getattr(self, name) != each)])


def run(module: Module, kind: int, steps: Tensor, state: typing.Optional[Tensor], ending: str, is_turned: bool) -> Tensor:
    """Run one layer in one direction, with the parameters whose names end in `ending`. Returns the state after each step."""
    by_step, by_state = (getattr(module, name + ending) for name in ("weight_ih", "weight_hh"))
    biases = [getattr(module, name + ending, None) for name in ("bias_ih", "bias_hh")]
    if state is None:
        state = steps.new_zeros(steps.shape[1], by_state.shape[1] * (1 + (kind == _LSTM)))
    return _run(_ops._RECURRENT, linear(steps, by_step, biases[0]), by_state, biases[1], state, integers=(kind, is_turned))


class LSTM(_Recurrent):
    """A multilayer long short-term memory network. PyTorch's `proj_size` and packed sequences are not supported."""

    kind = _LSTM


class GRU(_Recurrent):
    """A multilayer gated recurrent unit network. PyTorch's packed sequences are not supported."""

    kind = _GRU


class RNN(_Recurrent):
    """A multilayer Elman network, whose `nonlinearity` is "tanh" or "relu". PyTorch's packed sequences are not supported."""

    def __init__(self, input_size: int, hidden_size: int, num_layers: int = 1, nonlinearity: str = "tanh", bias: bool = True,
                 batch_first: bool = False, dropout: float = 0.0, bidirectional: bool = False, device: typing.Any = None,
                 dtype: typing.Any = None) -> None:
        if nonlinearity not in ("tanh", "relu"):
            raise ValueError(f'nonlinearity: {nonlinearity!r}; expected "tanh" or "relu"')
        self.nonlinearity = nonlinearity
        self.kind = _TANH if nonlinearity == "tanh" else _RELU
        super().__init__(input_size, hidden_size, num_layers, bias, batch_first, dropout, bidirectional, 0, device, dtype)


class LSTMCell(Module):
    """One step of an LSTM."""

    def __init__(self, input_size: int, hidden_size: int, bias: bool = True, device: typing.Any = None, dtype: typing.Any = None) -> None:
        super().__init__()
        self.input_size, self.hidden_size, self.bias = input_size, hidden_size, bias
        spread = 1 / math.sqrt(max(hidden_size, 1))
        self.weight_ih, self.weight_hh = (uniform((4 * hidden_size, size), spread, dtype) for size in (input_size, hidden_size))
        self.bias_ih, self.bias_hh = (uniform((4 * hidden_size,), spread, dtype) if bias else None for _ in range(2))
        self._place(device)

    def forward(self, x: Tensor, hx: typing.Optional[typing.Tuple[Tensor, Tensor]] = None) -> typing.Tuple[Tensor, Tensor]:
        """Return the next (hidden, cell) state. `x` is (batch, input_size) or (input_size,), and `hx` defaults to zeros."""
        if x.ndim == 1:
            hidden, cells = self.forward(x.unsqueeze(0), None if hx is None else (hx[0].unsqueeze(0), hx[1].unsqueeze(0)))
            return hidden.squeeze(0), cells.squeeze(0)
        after = run(self, _LSTM, x.unsqueeze(0), None if hx is None else cat(list(hx), 1), "", False)[0]
        return after[:, :self.hidden_size], after[:, self.hidden_size:]

    def extra_repr(self) -> str:
        return f"{self.input_size}, {self.hidden_size}{'' if self.bias else ', bias=False'}"
