# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs the examples in torchmetrics' docstrings, except those that plot or need a download or another package.

    python torchmetrics_examples.py FOLDER

It writes a dict to FOLDER/results.pickle, with the values that each docstring's examples show, or with a traceback. The values are compared
instead of the text, because tensors are printed differently.
"""
import contextlib
import doctest
import importlib
import io
import pickle
import pkgutil
import random
import re
import sys
import traceback
import warnings
from pathlib import Path

import numpy
import torch
import torchmetrics
from results import plain

NEEDS_MORE = re.compile(r"plot|bert|clip|\.fid|\.kid|mifid|inception|lpips|dists|perceptual|arniqa|infolm|rouge|dnsmos|nisqa|pesq|stoi|"
                        r"srmr|mean_ap|\.map\b|vmaf|feature_share|coco|cluster_accuracy", re.IGNORECASE)


def shown_values(test):
    values = []
    torch.manual_seed(42)
    random.seed(42)
    numpy.random.seed(42)
    sys.displayhook = lambda value: values.append(plain(value))
    test.globs["pprint"] = sys.displayhook
    for example in test.examples:
        if example.exc_msg is None and not example.options.get(doctest.SKIP) and "import pprint" not in example.source:
            exec(compile(example.source, test.name, "single"), test.globs)
    return values


results = {}
warnings.simplefilter("ignore")
for module in pkgutil.walk_packages(torchmetrics.__path__, "torchmetrics."):
    for test in [] if NEEDS_MORE.search(module.name) else doctest.DocTestFinder().find(importlib.import_module(module.name)):
        if test.examples and not NEEDS_MORE.search(test.name) and "_deprecated" not in test.name:
            try:
                with contextlib.redirect_stdout(io.StringIO()):
                    results[test.name] = shown_values(test)
            except Exception:
                results[test.name] = traceback.format_exc()
Path(sys.argv[1], "results.pickle").write_bytes(pickle.dumps(results))
