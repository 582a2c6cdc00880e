# SPDX-License-Identifier: AGPL-3.0-or-later
"""What the programs in this folder share. Each is an ordinary PyTorch program:

    python PROGRAM.py FOLDER CHECKPOINTS

It writes a dict to FOLDER/results.pickle, in a form that needs neither PyTorch nor SpiralTorch to be unpickled.
"""
import pickle
import sys
from pathlib import Path

import numpy
import torch


def plain(result):
    """Return nested lists. A tensor becomes the name of its type and an array, and an object that is not data the name of its type."""
    if isinstance(result, torch.Tensor):
        return [type(result).__name__, result.detach().numpy().copy()]
    if isinstance(result, (dict, list, tuple)):
        return [plain(each) for each in (result.items() if isinstance(result, dict) else result)]
    return result if result is None or type(result) in (bool, int, float, str, numpy.ndarray) else type(result).__name__


def save(results):
    """Write the results. Tensors among them become arrays."""
    arrays = {name: each.detach().numpy() if isinstance(each, torch.Tensor) else each for name, each in results.items()}
    Path(sys.argv[1], "results.pickle").write_bytes(pickle.dumps(arrays))


def checkpoints(create):
    """Return the folder of substitutes for published models. PyTorch runs first, and fills it by calling `create`."""
    folder = Path(sys.argv[2])
    if "spiraltorch" not in torch.__version__:
        torch.manual_seed(0)
        create(folder)
    return folder


def record(module, select=lambda output: output):
    """Return a function that gives all outputs of a module so far, as one vector. `select` picks a tensor from each."""
    outputs = []
    module.register_forward_hook(lambda module, inputs, output: outputs.append(select(output).detach().flatten().clone()))
    return lambda: torch.cat(outputs)


def calibrate(model, *inputs):
    """Fit the batch norms of a random model to these inputs. Otherwise its activations vanish, and its output ignores the input."""
    for layer in model.modules():
        if isinstance(layer, torch.nn.BatchNorm2d):
            layer.momentum = 1.0
    with torch.no_grad():
        model.train()(*inputs)
    return model.eval()
