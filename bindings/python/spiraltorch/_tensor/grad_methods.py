# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensor methods for gradients and detach."""
# mypy: disable-error-code="misc"
from __future__ import annotations

import typing

from .._core import torch_mode
from . import grad_copies, hooks
from .backward import backward
from .methods import TensorMethods

if typing.TYPE_CHECKING:
    from .tensor import Tensor


class Node:
    """The operation that created a tensor. It is opaque: the computation graph cannot be inspected."""

    def name(self) -> str:
        """Return the same name for every operation."""
        return "Backward"

    def __repr__(self) -> str:
        return "<Backward>"


class GradMethods(TensorMethods):
    """The direct base class of Tensor, with its autograd methods. At run time, self is always a Tensor."""

    _has_grad_graphs = False  # whether backward(create_graph=True) has ever run
    _rebindings = 0  # how often ``x.data = y`` has changed any tensor's shape or dtype; optimizers then reopen their kernels
    _st_retaining: typing.Optional[hooks.Hooks] = None  # after retain_grad(): the hooks that store the gradient in _st_retained
    _st_retained: typing.Optional["Tensor"] = None
    _st_grad_version = 0  # how often ``grad`` has been assigned
    _st_origin: typing.Optional[grad_copies.Origin] = None  # set in a copy of a gradient

    @property
    def grad(self: "Tensor") -> typing.Optional["Tensor"]:
        """The gradient that ``backward`` has accumulated, or None.

        By default this is a copy, which later backward passes do not change. In-place methods such as ``x.grad.zero_()`` also update the
        gradient, unless it has changed since the copy was made. Writes through an index or a view do not.

        After ``as_torch()``, and for gradients computed with ``create_graph=True``, it shares the gradient's memory.
        """
        if self._st_retaining is not None:
            return self._st_retained
        if GradMethods._has_grad_graphs and (shared := self._share_gradient()) is not None and shared.requires_grad:
            return typing.cast("Tensor", shared)
        if torch_mode.torch_meaning:
            return typing.cast("typing.Optional[Tensor]", self._share_gradient())
        copy = typing.cast("typing.Optional[Tensor]", self._gradient())
        if copy is not None:
            grad_copies.wrap_methods(GradMethods)
            copy._st_origin = grad_copies.Origin(self)
        return copy

    @grad.setter
    def grad(self: "Tensor", gradient: typing.Optional["Tensor"]) -> None:
        self._st_grad_version += 1
        if self._st_retaining is not None:
            self._st_retained = gradient
        elif gradient is None:
            self._forget_gradient()
        elif not isinstance(gradient, TensorMethods) or gradient._device == self._device:
            self._set_gradient(gradient)
        else:
            raise RuntimeError(f"grad: is on {gradient.device}, but the tensor is on {self.device}")

    _grad = grad  # PyTorch's private name, which asynchronous training code assigns to

    def backward(self: "Tensor", gradient: typing.Optional["Tensor"] = None, retain_graph: typing.Optional[bool] = None,
                 create_graph: bool = False, inputs: typing.Any = None) -> None:
        """Run the backward pass, and accumulate gradients in ``grad`` of every leaf that this tensor depends on.

        `gradient` is the gradient with respect to this tensor. It can be omitted if the tensor has one element. `inputs` restricts the
        leaves that receive a gradient.

        The computation graph is freed afterward, unless `retain_graph` or `create_graph` is True. `create_graph` also makes the gradients
        differentiable.
        """
        if inputs is not None:
            backward(self, gradient, retain_graph, create_graph, inputs)
        elif not self.requires_grad:
            raise ValueError("this tensor does not require a gradient: none of its inputs does, or it was computed under no_grad()")
        elif create_graph:
            GradMethods._has_grad_graphs = True
            hooks.run_pass(self._backward_recorded, gradient)
        else:
            hooks.run_pass(self._backward, gradient, bool(retain_graph))

    def _accumulate(self: "Tensor", gradient: "Tensor") -> None:
        """Add to ``grad`` a gradient that has already passed through the hooks."""
        if not self.is_leaf:
            if self._st_retaining is None:  # otherwise, its hook has stored the gradient
                self.retain_grad()
                self._st_retained = gradient
        else:
            GradMethods._has_grad_graphs |= gradient.requires_grad
            self._add_gradient(gradient)

    @property
    def grad_fn(self: "Tensor") -> typing.Optional[Node]:
        """None for a leaf, and otherwise an opaque object that stands for the operation that created this tensor."""
        return None if self.is_leaf else Node()

    def register_hook(self: "Tensor", hook: typing.Callable[["Tensor"], typing.Optional["Tensor"]]) -> hooks.RemovableHandle:
        """Call ``hook(gradient)`` whenever this tensor's gradient is computed. If it returns a tensor, that replaces the gradient.

        Hooks run in the order of registration. Returns a handle whose ``remove`` method unregisters the hook.
        """
        return hooks.add_hook(hooks.hooks_of(self, "register_hook").on_gradient, hook)

    def register_post_accumulate_grad_hook(self: "Tensor", hook: typing.Callable[["Tensor"], None]) -> hooks.RemovableHandle:
        """Call ``hook(self)`` whenever a backward pass has updated ``grad`` of this leaf tensor. Returns a handle to remove the hook."""
        if not self.is_leaf:
            raise RuntimeError("register_post_accumulate_grad_hook: the tensor is not a leaf; use register_hook")
        return hooks.add_hook(hooks.hooks_of(self, "register_post_accumulate_grad_hook").after_accumulation, hook)

    def retain_grad(self: "Tensor") -> None:
        """Make backward passes accumulate the gradient of this intermediate result in ``grad``. It does nothing for a leaf."""
        if not (self.requires_grad and self.is_leaf):
            self._st_retaining = hooks.hooks_of(self, "retain_grad")

    def _renew_retention(self: "Tensor") -> None:
        """Retain the gradient of the new elements. The engine calls this after a recorded write to a tensor that has hooks."""
        if self._st_retaining is not None:
            self.retain_grad()

    @property
    def retains_grad(self) -> bool:
        """Whether ``retain_grad`` has been called on this intermediate result."""
        return self._st_retaining is not None

    def requires_grad_(self: "Tensor", requires_grad: bool = True) -> "Tensor":
        """Set ``requires_grad`` in place, and return this tensor."""
        if self.is_leaf or not requires_grad:  # any other tensor already requires a gradient
            self.requires_grad = requires_grad
        return self

    @property
    def data(self: "Tensor") -> "Tensor":
        """A tensor that shares this tensor's memory but is detached from the computation graph.

        After ``x.data = y``, x shares the memory of y. If y is on another device, x and its gradient move there. Without
        ``as_torch()``, y must have the shape and dtype of x, or ValueError is raised. With it, another shape or dtype drops the gradient.
        """
        shared: typing.Any = self._share()
        if self._st_origin is not None:
            shared._st_origin = self._st_origin
        return shared  # type: ignore[no-any-return] # a Tensor

    @data.setter
    def data(self: "Tensor", source: "Tensor") -> None:
        if self._st_origin is None:
            self._set_data(source)
        else:
            grad_copies.write_through(self, lambda: self._set_data(source))

    def _set_data(self: "Tensor", source: "Tensor") -> "Tensor":
        if source.is_meta != self.is_meta:
            raise RuntimeError(f"data: is on {source.device}, but the tensor is on {self.device}; create a new tensor or Parameter instead")
        if source.shape != self.shape or source.dtype is not self.dtype or self.is_meta:
            if not torch_mode.torch_meaning and not self.is_meta:
                raise ValueError(f"data: is {source.dtype} of shape {source.shape}; expected {self.dtype} of shape {self.shape}")
            self._become(source.data.requires_grad_(self.requires_grad))
            self.requires_grad = self.requires_grad  # makes this object the variable's owner
            GradMethods._rebindings += 1
            return self
        gradient: typing.Any = self._gradient() if source._device != self._device else None
        if not self._set_elements(source):  # the elements of a gradient stay where its parameter has them
            self.data.copy_(source.data)
        elif gradient is not None and self.requires_grad:
            self._set_gradient(gradient)
        return self

    def detach(self: "Tensor") -> "Tensor":
        """Return a copy that is detached from the computation graph. After ``as_torch()``, it shares this tensor's memory."""
        return self.data if torch_mode.torch_meaning else self.data.clone()

    def detach_(self: "Tensor") -> "Tensor":
        """Detach this tensor from the computation graph in place, and return it."""
        if self.is_leaf:
            self.requires_grad = False
        else:
            self._st_retaining = self._st_retained = None
            self._become(self._share() if torch_mode.torch_meaning else self.data.clone())
        return self
