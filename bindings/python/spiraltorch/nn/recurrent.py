# SPDX-License-Identifier: AGPL-3.0-or-later
"""Recurrent layers and their cells: RNN, LSTM and GRU."""
from __future__ import annotations

import math
import typing

from .._core.devices import DeviceLike
from .._core.dtypes import DTypeLike
from .._core.errors import ArgumentError
from .._tensor import ops as _ops
from .._tensor.functions import cat, stack
from .._tensor.ops import _run
from .._tensor.tensor import Tensor
from . import init
from ._operators.arguments import OptionalTensor, check_axes, one_of
from ._operators.dropout import dropout as drop
from ._operators.linear import linear
from .module import Module, initialize_as
from .parameter import empty
from .utils.rnn import PackedSequence, _Layout

__all__ = ["GRU", "GRUCell", "LSTM", "LSTMCell", "RNN", "RNNBase", "RNNCell", "RNNCellBase"]

_TANH, _RELU, _LSTM, _GRU = range(4)  # the ST_RECURRENT_* constants of autograd.h
_MODES = ("RNN_TANH", "RNN_RELU", "LSTM", "GRU")  # PyTorch's names for them
_GATES = (1, 1, 4, 3)
_State = typing.Any  # a tensor, or for LSTM a (hidden, cell) pair


class _Recurrent(Module):
    """The initialization that layers and cells share."""

    hidden_size: int

    def reset_parameters(self) -> None:
        """Draw all parameters uniformly within ``1 / sqrt(hidden_size)`` of 0."""
        bound = 1 / math.sqrt(max(self.hidden_size, 1))
        for parameter in self.parameters():
            init.uniform_(parameter, -bound, bound)


class RNNBase(_Recurrent):
    """The base class of RNN, LSTM and GRU: a stack of unidirectional or bidirectional layers.

    `mode` is "RNN_TANH", "RNN_RELU", "LSTM" or "GRU".
    """

    kind = _TANH
    proj_size = 0

    def __init__(self, mode: str, input_size: int, hidden_size: int, num_layers: int = 1, bias: bool = True, batch_first: bool = False,
                 dropout: float = 0.0, bidirectional: bool = False, proj_size: int = 0, device: DeviceLike = None,
                 dtype: DTypeLike = None) -> None:
        super().__init__()
        one_of("mode", mode, *_MODES)
        if hidden_size < 1 or num_layers < 1:
            raise ArgumentError(f"{'hidden_size' if hidden_size < 1 else 'num_layers'}: must be at least 1")
        if not 0 <= proj_size < (hidden_size if mode == "LSTM" else 1):
            raise ArgumentError(f"proj_size: {proj_size}; only an LSTM has one, and it must be less than hidden_size")
        self.kind, self.input_size, self.hidden_size, self.num_layers = _MODES.index(mode), input_size, hidden_size, num_layers
        self.bias, self.batch_first, self.dropout, self.bidirectional, self.proj_size = bias, batch_first, dropout, bidirectional, proj_size
        gates, outputs = _GATES[self.kind] * hidden_size, proj_size or hidden_size
        for number, names in enumerate(self._all_weights):
            inputs = input_size if number <= bool(bidirectional) else outputs * (1 + bool(bidirectional))
            shapes = {"weight_ih": (gates, inputs), "weight_hh": (gates, outputs), "weight_hr": (proj_size, hidden_size)}
            for name in names:
                setattr(self, name, empty(shapes.get(name.partition("_l")[0], (gates,)), device, dtype))
        initialize_as(self, RNNBase)

    def __setstate__(self, state: typing.Mapping[str, typing.Any]) -> None:
        super().__setstate__({"kind": _MODES.index(state["mode"]), **state} if "mode" in state else state)  # PyTorch stores the mode

    def _runs(self) -> list[tuple[int, str]]:
        """Return (layer, suffix of its parameter names) for each layer and direction."""
        endings = ("", "_reverse") if self.bidirectional else ("",)
        return [(layer, f"_l{layer}{ending}") for layer in range(self.num_layers) for ending in endings]

    def __getattr__(self, name: str) -> typing.Any:
        """Compute PyTorch's descriptive attributes, which a subclass may also assign."""
        if name == "mode":
            return _MODES[self.kind]
        if name == "_all_weights":
            stems = ["weight_ih", "weight_hh", *(["bias_ih", "bias_hh"] if self.bias else []), *(["weight_hr"] if self.proj_size else [])]
            return [[stem + ending for stem in stems] for _, ending in self._runs()]
        if name == "_flat_weights_names":
            return [weight for names in self._all_weights for weight in names]
        return super().__getattr__(name)

    @property
    def all_weights(self) -> list[list[Tensor]]:
        """The parameters of each layer and direction."""
        return [[getattr(self, name) for name in names] for names in self._all_weights]

    def flatten_parameters(self) -> None:
        """Do nothing. This is a compatibility stub for PyTorch's cuDNN optimization."""

    def forward(self, x: typing.Any, hx: _State = None) -> tuple[typing.Any, _State]:
        """Return the last layer's output at every step, and the final state.

        `x` has the shape (sequence, batch, input_size), or (batch, sequence, input_size) with `batch_first`, or is a ``PackedSequence``.
        The output has the same layout, with ``directions * hidden_size`` features.

        The initial state `hx` and the final state have the shape (num_layers * directions, batch, hidden_size). For an LSTM, a state is a
        (hidden, cell) pair of such tensors. `hx` defaults to zeros. The batch axis can be omitted from all arguments.
        """
        if not self.bias and getattr(self, "bias_ih_l0", None) is not None:
            raise ArgumentError("bias: cannot be changed after construction; create the layer with bias=False")
        if self.proj_size and not hasattr(self, "weight_hr_l0"):
            raise ArgumentError("proj_size: cannot be changed after construction; create a new layer")
        given = [] if hx is None else list(hx) if self.kind == _LSTM else [hx]
        output: typing.Any
        if isinstance(x, PackedSequence):
            layout = _Layout(x.batch_sizes, x.data.device)
            given = [part if x.sorted_indices is None else part.index_select(1, x.sorted_indices) for part in given]
            steps, last = self._st_layers(layout.padded(x.data), given, layout)
            output = x._replace(data=layout.packed(steps))
            last = [part if x.unsorted_indices is None else part.index_select(1, x.unsorted_indices) for part in last]
        elif x.ndim == 3:
            steps, last = self._st_layers(x.transpose(0, 1) if self.batch_first else x, given, None)
            output = steps.transpose(0, 1) if self.batch_first else steps
        else:
            check_axes("x", x, 2, 3)
            steps, last = self._st_layers(x.unsqueeze(1), [part.unsqueeze(1) for part in given], None)
            output, last = steps.squeeze(1), [part.squeeze(1) for part in last]
        return output, tuple(last) if self.kind == _LSTM else last[0]

    def _st_layers(self, steps: Tensor, given: typing.Sequence[Tensor], layout: _Layout | None) -> tuple[Tensor, list[Tensor]]:
        """Run all layers over (sequence, batch, features). With a `layout`, each sequence is followed by padding."""
        size, runs = self.proj_size or self.hidden_size, self._runs()
        if given and len(given) != 1 + (self.kind == _LSTM):
            raise ArgumentError("hx: an LSTM takes a (hidden, cell) pair")
        for part, features in zip(given, (size, self.hidden_size), strict=False):
            if part.shape != (wanted := (len(runs), steps.shape[1], features)):
                raise ArgumentError(f"hx: has shape {part.shape}; expected (num_layers * directions, batch, hidden_size): {wanted}")
        ends: list[Tensor] = []
        found: list[Tensor] = []
        for number, (layer, ending) in enumerate(runs):
            is_reverse, step = ending.endswith("_reverse"), _run_projected if self.proj_size else run
            if layer > 0 and not is_reverse:
                steps, found = _between_layers(self, cat(found, 2) if len(found) > 1 else found[0], layout), []
            state = cat([part[number] for part in given], 1) if len(given) > 1 else given[0][number] if given else None
            if layout is None:
                states = step(self, self.kind, steps, state, ending, is_reverse)
                ends.append(states[0 if is_reverse else -1])
            else:
                states = step(self, self.kind, layout.reversed(steps) if is_reverse else steps, state, ending, False)
                ends.append(layout.last(states))
            hidden = _run(_ops._SLICE, states, integers=(-1, 0, size)) if self.kind == _LSTM else states
            found.append(layout.reversed(hidden) if layout is not None and is_reverse else hidden)
        last = stack(ends) if len(ends) > 1 else ends[0].unsqueeze(0)
        parts = [last[:, :, :size].contiguous(), last[:, :, size:].contiguous()] if self.kind == _LSTM else [last]
        return cat(found, 2) if len(found) > 1 else found[0], parts

    def extra_repr(self) -> str:
        usual = {"proj_size": 0, "num_layers": 1, "bias": True, "batch_first": False, "dropout": 0, "bidirectional": False}
        return ", ".join([f"{self.input_size}, {self.hidden_size}",
                          *(f"{name}={getattr(self, name)}" for name, value in usual.items() if getattr(self, name) != value)])


def _between_layers(module: RNNBase, steps: Tensor, layout: _Layout | None) -> Tensor:
    """Apply dropout. As in PyTorch, nothing is drawn for padding."""
    if layout is not None and module.training and module.dropout:
        return layout.padded(drop(layout.packed(steps), module.dropout))
    return drop(steps, module.dropout, module.training)


def _weights(module: Module, ending: str) -> list[typing.Any]:
    return [*(getattr(module, name + ending) for name in ("weight_ih", "weight_hh")),
            *(getattr(module, name + ending, None) for name in ("bias_ih", "bias_hh"))]


def run(module: Module, kind: int, steps: Tensor, state: OptionalTensor, ending: str, is_turned: bool) -> Tensor:
    """Run one layer in one direction, with the parameters whose names end in `ending`. Returns the state after each step."""
    by_step, by_state, step_bias, state_bias = _weights(module, ending)
    if state is None:
        state = steps.new_zeros(steps.shape[1], by_state.shape[1] * (1 + (kind == _LSTM)))
    return _run(_ops._RECURRENT, linear(steps, by_step, step_bias), by_state, state_bias, state, integers=(kind, is_turned))


def _run_projected(module: Module, kind: int, steps: Tensor, state: OptionalTensor, ending: str, is_turned: bool) -> Tensor:
    """Like ``run``, for an LSTM that projects its hidden state. The fused kernel cannot do that."""
    by_step, by_state, step_bias, state_bias = _weights(module, ending)
    projection, order, states = getattr(module, "weight_hr" + ending), -1 if is_turned else 1, []
    hidden, cell = (steps.new_zeros(steps.shape[1], sum(projection.shape)) if state is None else state).split(list(projection.shape), 1)
    for from_input in linear(steps, by_step, step_bias).unbind()[::order]:
        admit, keep, candidate, emit = (from_input + linear(hidden, by_state, state_bias)).chunk(4, 1)
        cell = keep.sigmoid() * cell + admit.sigmoid() * candidate.tanh()
        hidden = linear(emit.sigmoid() * cell.tanh(), projection)
        states.append(cat([hidden, cell], 1))
    return stack(states[::order])


class LSTM(RNNBase):
    """A multilayer long short-term memory network. With `proj_size`, the hidden state and the output are projected to that size."""

    kind = _LSTM

    def __init__(self, input_size: int, hidden_size: int, num_layers: int = 1, bias: bool = True, batch_first: bool = False,
                 dropout: float = 0.0, bidirectional: bool = False, proj_size: int = 0, device: DeviceLike = None,
                 dtype: DTypeLike = None) -> None:
        super().__init__("LSTM", input_size, hidden_size, num_layers, bias, batch_first, dropout, bidirectional, proj_size, device, dtype)


class GRU(RNNBase):
    """A multilayer gated recurrent unit network. `proj_size` must be 0."""

    kind = _GRU

    def __init__(self, input_size: int, hidden_size: int, num_layers: int = 1, bias: bool = True, batch_first: bool = False,
                 dropout: float = 0.0, bidirectional: bool = False, proj_size: int = 0, device: DeviceLike = None,
                 dtype: DTypeLike = None) -> None:
        super().__init__("GRU", input_size, hidden_size, num_layers, bias, batch_first, dropout, bidirectional, proj_size, device, dtype)


class RNN(RNNBase):
    """A multilayer Elman network, whose `nonlinearity` is "tanh" or "relu"."""

    def __init__(self, input_size: int, hidden_size: int, num_layers: int = 1, nonlinearity: str = "tanh", bias: bool = True,
                 batch_first: bool = False, dropout: float = 0.0, bidirectional: bool = False, device: DeviceLike = None,
                 dtype: DTypeLike = None) -> None:
        one_of("nonlinearity", nonlinearity, "tanh", "relu")
        self.nonlinearity = nonlinearity
        super().__init__(f"RNN_{nonlinearity.upper()}", input_size, hidden_size, num_layers, bias, batch_first, dropout, bidirectional, 0,
                         device, dtype)


class RNNCellBase(_Recurrent):
    """The parameters of a recurrent cell with `num_chunks` gates."""

    def __init__(self, input_size: int, hidden_size: int, bias: bool, num_chunks: int, device: DeviceLike = None,
                 dtype: DTypeLike = None) -> None:
        super().__init__()
        self.input_size, self.hidden_size, self.bias = input_size, hidden_size, bias
        self.weight_ih, self.weight_hh = (empty((num_chunks * hidden_size, size), device, dtype) for size in (input_size, hidden_size))
        for name in "bias_ih", "bias_hh":
            self.register_parameter(name, empty((num_chunks * hidden_size,), device, dtype) if bias else None)
        initialize_as(self, RNNCellBase)

    def _st_step(self, kind: int, x: Tensor, state: OptionalTensor) -> Tensor:
        check_axes("x", x, 1, 2)
        if x.ndim == 1:
            return self._st_step(kind, x.unsqueeze(0), None if state is None else state.unsqueeze(0)).squeeze(0)
        return run(self, kind, x.unsqueeze(0), state, "", False).squeeze(0)

    def extra_repr(self) -> str:
        return f"{self.input_size}, {self.hidden_size}{'' if self.bias else ', bias=False'}"


class LSTMCell(RNNCellBase):
    """One step of an LSTM."""

    def __init__(self, input_size: int, hidden_size: int, bias: bool = True, device: DeviceLike = None, dtype: DTypeLike = None) -> None:
        super().__init__(input_size, hidden_size, bias, _GATES[_LSTM], device, dtype)

    def forward(self, x: Tensor, hx: tuple[Tensor, Tensor] | None = None) -> tuple[Tensor, Tensor]:
        """Return the next (hidden, cell) state. `x` is (batch, input_size) or (input_size,), and `hx` defaults to zeros."""
        after = self._st_step(_LSTM, x, None if hx is None else cat(list(hx), -1))
        return after[..., :self.hidden_size].contiguous(), after[..., self.hidden_size:].contiguous()


class GRUCell(RNNCellBase):
    """One step of a GRU."""

    def __init__(self, input_size: int, hidden_size: int, bias: bool = True, device: DeviceLike = None, dtype: DTypeLike = None) -> None:
        super().__init__(input_size, hidden_size, bias, _GATES[_GRU], device, dtype)

    def forward(self, x: Tensor, hx: OptionalTensor = None) -> Tensor:
        """Return the next state. `x` is (batch, input_size) or (input_size,), and `hx` defaults to zeros."""
        return self._st_step(_GRU, x, hx)


class RNNCell(RNNCellBase):
    """One step of an Elman network, whose `nonlinearity` is "tanh" or "relu"."""

    def __init__(self, input_size: int, hidden_size: int, bias: bool = True, nonlinearity: str = "tanh", device: DeviceLike = None,
                 dtype: DTypeLike = None) -> None:
        one_of("nonlinearity", nonlinearity, "tanh", "relu")
        super().__init__(input_size, hidden_size, bias, 1, device, dtype)
        self.nonlinearity = nonlinearity

    def forward(self, x: Tensor, hx: OptionalTensor = None) -> Tensor:
        """Return the next state. `x` is (batch, input_size) or (input_size,), and `hx` defaults to zeros."""
        return self._st_step(_TANH if self.nonlinearity == "tanh" else _RELU, x, hx)
