# SPDX-License-Identifier: AGPL-3.0-or-later
"""Calls in a form that either library can run: PyTorch when the results are recorded, SpiralTorch when they are checked.

The two cannot share a process, because as_torch() takes the name `torch`. So tensors are stored as NumPy arrays, and dtypes and functions
by their dotted names. OpInfo wraps some operators in small lambdas; those are stored as bytecode, and run with either library as `torch`.
"""
import collections
import functools
import marshal
import types

import numpy

Data = collections.namedtuple("Data", "array dtype requires_grad")  # a tensor; bfloat16 is stored as float32
Name = collections.namedtuple("Name", "path")  # an attribute of the library, such as "nn.functional.relu"; "" is the library itself
Code = collections.namedtuple("Code", "bytecode globals defaults keyword_defaults closure")
Partial = collections.namedtuple("Partial", "function args kwargs")
# form: "function", "method", "in-place", "alias" or "out". sample: (args, kwargs). expected: an Outcome.
Case = collections.namedtuple("Case", "form dtype function sample expected is_random")
# shares: whether a result shares memory with an argument. mutates: whether an argument changed.
Outcome = collections.namedtuple("Outcome", "values gradients shares mutates")

MAIN_DTYPES = ("float32", "int64", "bool")  # an operator must accept these wherever PyTorch does
OTHER_DTYPES = ("float64", "float16", "bfloat16", "int32", "int8", "uint8", "complex64")  # these may be rejected, but not be wrong


def dtype_name(dtype):
    return str(dtype).rpartition(".")[2]


def find(torch, path):
    return functools.reduce(getattr, filter(None, path.split(".")), torch)


def array_of(tensor):
    """Return a tensor's elements, in its own memory if that is on the CPU and NumPy has the dtype."""
    tensor = tensor.detach().cpu()
    if dtype_name(tensor.dtype) == "bfloat16":
        tensor = tensor.float()
    if hasattr(tensor, "resolve_conj"):
        tensor = tensor.resolve_conj().resolve_neg()
    return tensor.numpy()


def data_of(tensor):
    return Data(numpy.array(array_of(tensor)), dtype_name(tensor.dtype), tensor.requires_grad)


def tensor_of(torch, data, strided=False, device="cpu"):
    """Return a new tensor. A strided one has a gap after each element, filled with a value that spoils the result if it is read."""
    if strided and data.array.ndim:
        wide = numpy.full((*data.array.shape, 2), numpy.nan if data.array.dtype.kind in "fc" else 113, data.array.dtype)
        wide[..., 1] = data.array
        tensor = torch.from_numpy(wide[..., 1]) if device == "cpu" else torch.tensor(wide, device=device)[..., 1]
    else:
        tensor = torch.tensor(data.array, device=device)
    return tensor.to(torch.bfloat16) if data.dtype == "bfloat16" else tensor


class Unpacker:
    """Turns stored arguments into those of one library, and remembers the tensors among them."""

    def __init__(self, torch, strided=False, gradients=True, device="cpu"):
        self.torch, self.strided, self.gradients, self.device = torch, strided, gradients, device
        self.tensors = []  # pairs of a tensor and its Data

    def __call__(self, x):
        if isinstance(x, Data):
            tensor = tensor_of(self.torch, x, self.strided, self.device)
            self.tensors.append((tensor, x))
            return tensor.requires_grad_() if x.requires_grad and self.gradients else tensor
        if isinstance(x, Name):
            return find(self.torch, x.path)
        if isinstance(x, Code):
            function = types.FunctionType(marshal.loads(x.bytecode), self(x.globals), None, self(x.defaults),
                                          tuple(types.CellType(self(each)) for each in x.closure))
            function.__kwdefaults__ = self(x.keyword_defaults)
            return function
        if isinstance(x, Partial):
            return functools.partial(self(x.function), *self(x.args), **self(x.kwargs))
        if isinstance(x, dict):
            return {name: self.device if name == "device" and each is not None else self(each) for name, each in x.items()}
        return type(x)(map(self, x)) if isinstance(x, (tuple, list)) else x


def leaves_of(x):
    return [leaf for each in x for leaf in leaves_of(each)] if isinstance(x, (tuple, list)) else [x]


def backpropagate(torch, results):
    """Run the backward pass of each result, with an output gradient that differs from element to element."""
    for number, result in enumerate(results):
        if isinstance(result, torch.Tensor) and result.requires_grad:
            angles = numpy.arange(result.numel()).reshape(tuple(result.shape)) + 0.5 + number
            weights = numpy.exp(1j * angles) if "complex" in dtype_name(result.dtype) else numpy.cos(angles)
            result.backward(torch.tensor(numpy.asarray(weights)).to(result.device, result.dtype), retain_graph=True)


def call_with_out(torch, function, args, kwargs):
    """Call with `out` tensors that have other contents, and return those."""
    first = function(*args, **kwargs)
    out = tuple(torch.ones(tuple(each.shape), dtype=each.dtype, device=each.device) for each in leaves_of(first))
    function(*args, **kwargs, out=out[0] if isinstance(first, torch.Tensor) else out)
    return out


def run(torch, form, function, sample, canonical, strided=False, device="cpu"):
    """Return the Outcome of a call. `canonical` removes from the list of results whatever the operator leaves open, such as signs."""
    unpack = Unpacker(torch, strided, gradients=form != "out" and not (strided and form == "in-place"), device=device)
    function, (args, kwargs) = unpack(function), unpack(sample)
    inputs = [array_of(tensor) for tensor, _ in unpack.tensors]
    contents = [array.tobytes() for array in inputs]
    if form == "in-place":
        target = args[0].clone() if args[0].requires_grad else args[0]
        function(target, *args[1:], **kwargs)
        results = [target]
    else:
        results = leaves_of(call_with_out(torch, function, args, kwargs) if form == "out" else function(*args, **kwargs))
    shares = any(numpy.may_share_memory(array_of(each), array) for each in results if isinstance(each, torch.Tensor) for array in inputs)
    mutates = contents != [array_of(tensor).tobytes() for tensor, _ in unpack.tensors]
    if unpack.tensors and any(each.device.type != device for each in results if isinstance(each, torch.Tensor)):
        raise RuntimeError(f"a result is not on {device}")
    results = canonical(results)
    values = [data_of(each) if isinstance(each, torch.Tensor) else each for each in results]
    backpropagate(torch, results)
    gradients = [numpy.zeros(data.array.shape) if tensor.grad is None else numpy.array(array_of(tensor.grad))
                 for tensor, data in unpack.tensors if data.requires_grad and unpack.gradients]
    return Outcome(values, gradients, shares, mutates)
