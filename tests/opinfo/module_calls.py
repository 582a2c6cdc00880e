# SPDX-License-Identifier: AGPL-3.0-or-later
"""Samples of modules in a form that either library can run. calls.py does the same for operators, and explains why."""
import collections

import numpy
from calls import Data, Outcome, Unpacker, array_of, backpropagate, data_of, find, leaves_of, tensor_of

Instance = collections.namedtuple("Instance", "path args kwargs")  # an object of a class of the library, such as "nn.Linear"
# state: the state_dict to load, as Data. inputs: (args, kwargs) of the forward pass.
ModuleSample = collections.namedtuple("ModuleSample", "module is_training state inputs")


class ModuleUnpacker(Unpacker):
    def __call__(self, x):
        if isinstance(x, Instance):
            return find(self.torch, x.path)(*self(x.args), **self(x.kwargs))
        return super().__call__(x)


def build(torch, sample):
    """Return the module of a sample as it is initialized. A lazy one has seen its first input."""
    module = ModuleUnpacker(torch, gradients=False)(sample.module).train(sample.is_training)
    if hasattr(module, "initialize_parameters"):
        args, kwargs = ModuleUnpacker(torch)(sample.inputs)
        module(*args, **kwargs)
    return module


def initial_constant(tensor):
    """Return the value of all elements, or NaN if they differ. A single element may be random."""
    array = array_of(tensor).ravel()
    return float(array[0].real) if array.size > 1 and (array == array[0]).all() else numpy.nan


def run_module(torch, sample):
    """Return the Outcome of a forward and backward pass. Its values also describe the state, as it is initialized and afterward."""
    module = build(torch, sample)
    initial = module.state_dict()
    layout = [" ".join(f"{name}:{tuple(tensor.shape)}" for name, tensor in initial.items()),
              " ".join(name for name, _ in module.named_parameters()), numpy.array([initial_constant(x) for x in initial.values()])]
    module.load_state_dict({name: tensor_of(torch, data) for name, data in sample.state.items()})
    unpack = ModuleUnpacker(torch)
    args, kwargs = unpack(sample.inputs)
    is_in_place = getattr(module, "inplace", False)
    results = [x for x in leaves_of(module(args[0].clone(), **kwargs) if is_in_place else module(*args, **kwargs)) if x is not None]
    values = [data_of(x) for x in (*results, *module.state_dict().values())]
    backpropagate(torch, results)
    leaves = [*(tensor for tensor, data in unpack.tensors if data.requires_grad), *module.parameters()]
    gradients = [numpy.zeros(tuple(x.shape)) if x.grad is None else numpy.array(array_of(x.grad)) for x in leaves]
    names = [Data(numpy.array(text), "", False) for text in layout[:2]]
    return Outcome([*values, *names, Data(layout[2], "float64", False)], gradients, False, False)
