# SPDX-License-Identifier: AGPL-3.0-or-later
"""Compares a forward pass of each AutoModel architecture of transformers with PyTorch's.

    python tests/huggingface/architectures.py [PATTERN...] [-v] [--update] [--json FILE]

PATTERN selects model types, as in `bert` or `'qwen*'`. -v prints tracebacks. --update rewrites the list in the manual.

The first run records, with PyTorch, a small random model of each architecture, its inputs and its outputs in the cache directory. An
architecture counts if one of the configurations of shrink.py runs there and is deterministic. Each run then loads these models with
`from_pretrained` after as_torch(). A model matches if each output differs by at most TOLERANCE times its largest magnitude.

The run fails if a result is wrong, or if the verdicts contradict the manual's lists. A listed architecture must have a verdict.
"""
import argparse
import fnmatch
import hashlib
import importlib.metadata
import itertools
import json
import multiprocessing
import os
import re
import resource
import shutil
import subprocess
import sys
import textwrap
import traceback
import warnings
from pathlib import Path

import numpy
import shrink

HERE = Path(__file__).resolve().parent
PAGE = HERE.parents[1] / "tests/huggingface/README.md"
TOLERANCE, MOST_PARAMETERS, CPU_SECONDS, MEMORY = 1e-4, 10e6, 20, 6 << 30
LISTED_CPU_SECONDS = 300  # the manual's architectures must get a verdict on a slow machine too
MATCHES, ENDED = "matches", "the process ended"
# With random weights, these have no single right result: they must run, but match only by chance, which does not count. The reasons come
# from comparing the layers' outputs.
ILL_CONDITIONED = {
    "afmoe": "the router starts at zero, so all experts tie, and PyTorch's topk leaves the order of ties unspecified",
    "lightglue": "it keeps the local maxima of nearly equal scores",
    "mobilevit": "its activations shrink to subnormal numbers",
}


def cache_folder():
    versions = [importlib.metadata.version(name) for name in ("torch", "transformers")]
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "spiraltorch/architectures"
    return cache / "-".join([*versions, hashlib.sha256((HERE / "shrink.py").read_bytes()).hexdigest()[:12]])


def listed():
    """Return the architectures that the manual lists as matching, and those that it lists as not matching."""
    matching, _, others = PAGE.read_text(encoding="utf-8").partition("## Matching")[2].partition("## Not matching")
    return set(matching.split("`")[1::2]), set(others.split("`")[1::2])


def selected(names, patterns):
    return sorted(name for name in names if any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns or ["*"]))


def import_libraries():
    """Import what all architectures need, so that forked processes share it."""
    os.environ["HF_HUB_OFFLINE"] = "1"  # some default configurations name a model to download
    warnings.simplefilter("ignore")
    import torch
    import transformers
    import transformers.models.llama.modeling_llama

    transformers.logging.set_verbosity(transformers.logging.CRITICAL)
    transformers.logging.disable_progress_bar()
    torch.set_num_threads(1)
    return torch, transformers


def in_child(name, function, *arguments):
    """Return a function's string from a forked process, whose time and memory are limited. `name` is the architecture."""
    def run():
        seconds = LISTED_CPU_SECONDS if name in set.union(*listed()) else CPU_SECONDS
        resource.setrlimit(resource.RLIMIT_CPU, (seconds, seconds))
        resource.setrlimit(resource.RLIMIT_DATA, (MEMORY, MEMORY))
        sender.send(function(*arguments))

    receiver, sender = multiprocessing.Pipe(False)
    child = multiprocessing.get_context("fork").Process(target=run)
    child.start()
    sender.close()
    try:
        return receiver.recv()
    except EOFError:
        return ENDED
    finally:
        child.join()


def outputs_of(torch, model, inputs):
    with torch.no_grad():
        result = model(**{name: torch.from_numpy(array) for name, array in inputs.items()})
    named = result.items() if hasattr(result, "items") else enumerate(result if isinstance(result, tuple) else [result])
    return {str(name): value.numpy() for name, value in named if isinstance(value, torch.Tensor) and value.numel()}


def record_config(torch, transformers, config, folder):
    """Save a model with the first inputs that it accepts, and return whether there were any."""
    with torch.device("meta"):
        if transformers.AutoModel.from_config(config).num_parameters() > MOST_PARAMETERS:
            return False
    torch.manual_seed(0)
    transformers.AutoModel.from_config(config, dtype=torch.float32).save_pretrained(folder)
    model = transformers.AutoModel.from_pretrained(folder, dtype=torch.float32)
    for inputs in shrink.candidate_inputs(model):
        try:
            first, second = outputs_of(torch, model, inputs), outputs_of(torch, model, inputs)
        except Exception:
            continue
        if any(value.any() for value in first.values()) and all(numpy.array_equal(first[name], second[name]) for name in first):
            numpy.savez(folder / "inputs.npz", **inputs)
            numpy.savez(folder / "outputs.npz", **first)
            return True
    return False


def record_one(torch, transformers, name, folder):
    for narrows, depth in itertools.product((True, False), (2, 4)):
        shutil.rmtree(folder, ignore_errors=True)
        try:
            default = transformers.AutoConfig.for_model(name)
            if record_config(torch, transformers, type(default).from_dict(shrink.shrunk(default.to_dict(), narrows, depth)), folder):
                return "recorded"
        except Exception:
            continue
    return "no small configuration runs"


def is_recorded(folder, name):
    """Whether PyTorch has tried an architecture. A listed one whose process was ended gets another try."""
    path = folder / f"{name}.txt"
    return path.exists() and not (path.read_text(encoding="utf-8") == ENDED and name in set.union(*listed()))


def record(folder, patterns):
    """Record the selected architectures that the folder lacks. An interrupted run can be continued."""
    torch, transformers = import_libraries()
    from transformers.models.auto.modeling_auto import MODEL_MAPPING_NAMES

    folder.mkdir(parents=True, exist_ok=True)
    for name in selected(MODEL_MAPPING_NAMES, patterns):
        if not is_recorded(folder, name):
            outcome = in_child(name, record_one, torch, transformers, name, folder / name)
            if outcome != "recorded":
                shutil.rmtree(folder / name, ignore_errors=True)
            (folder / f"{name}.txt").write_text(outcome, encoding="utf-8")
    if not patterns:
        (folder / "complete").touch()


def difference(found, expected):
    """Return how two dicts of arrays differ, or None."""
    for name, array in expected.items():
        if name not in found or (found[name].shape, found[name].dtype) != (array.shape, array.dtype):
            return f"wrong: {name} is missing, or has another shape or dtype"
        is_finite = numpy.isfinite(array) & (abs(array.astype("float64")) < 1e30)
        bound = TOLERANCE * abs(array[is_finite].astype("float64")).max(initial=0)
        if not numpy.allclose(found[name], array, rtol=0, atol=bound):
            return f"wrong: {name} differs by {abs(found[name].astype('float64') - array)[is_finite].max() / bound * TOLERANCE:.1e}"
    return None


def check_one(torch, transformers, folder, is_verbose):
    try:
        model = transformers.AutoModel.from_pretrained(folder, dtype=torch.float32)
        found = outputs_of(torch, model, dict(numpy.load(folder / "inputs.npz")))
    except Exception as error:
        while error.__cause__ is not None:
            error = error.__cause__
        return "".join(traceback.format_exception(error, limit=-5)) if is_verbose else f"{type(error).__name__}: {str(error)[:150]}"
    verdict = difference(found, dict(numpy.load(folder / "outputs.npz")))
    return ILL_CONDITIONED.get(folder.name, verdict or MATCHES)


def check(folder, patterns, is_verbose):
    """Return the verdict for each recorded architecture that a pattern selects."""
    import spiraltorch

    spiraltorch.as_torch()
    torch, transformers = import_libraries()
    verdicts = {}
    for name in selected((path.parent.name for path in folder.glob("*/outputs.npz")), patterns):
        verdicts[name] = in_child(name, check_one, torch, transformers, folder / name, is_verbose)
        if verdicts[name] != MATCHES:
            print(f"{name}: {verdicts[name]}", flush=True)
    return verdicts


def failures(verdicts, patterns=()):
    """Return the reason for each selected architecture that is wrong, or whose verdict contradicts the manual."""
    matching, others = listed()
    found = {name: verdict for name, verdict in verdicts.items() if verdict.startswith("wrong")}
    for name in selected(matching | others, patterns):
        if name not in verdicts:
            found[name] = "has no verdict, because PyTorch did not record it"
        elif name in matching and verdicts[name] != MATCHES:
            found[name] = verdicts[name]
        elif name in others and verdicts[name] == MATCHES:
            found[name] = "matches now; run with --update"
    return found


def page_with(verdicts):
    """Return the manual's page with its generated part replaced."""
    def paragraph(names):
        return textwrap.fill(", ".join(f"`{name}`" for name in names) or "None", 140, break_on_hyphens=False) + "."

    good = [name for name, verdict in verdicts.items() if verdict == MATCHES]
    text = (f"With transformers {importlib.metadata.version('transformers')}, {len(good)} of {len(verdicts)} architectures match.\n\n"
            f"## Matching\n\n{paragraph(good)}\n\n## Not matching\n\n{paragraph(name for name in verdicts if name not in good)}\n")
    return re.sub(r"(?s)(<!-- generated[^>]*-->\n).*", lambda found: found[1] + text, PAGE.read_text(encoding="utf-8"))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*")
    parser.add_argument("-v", action="store_true")
    parser.add_argument("--update", action="store_true")
    parser.add_argument("--json", type=Path)
    parser.add_argument("--record", action="store_true", help=argparse.SUPPRESS)
    options, folder = parser.parse_args(), cache_folder()
    if options.update and options.patterns:
        parser.error("--update needs all architectures")
    if options.record:
        record(folder, options.patterns)
        return 0
    required = selected(set.union(*listed()), options.patterns)
    if not (folder / "complete").exists() or not all(is_recorded(folder, name) for name in required):
        subprocess.run([sys.executable, __file__, "--record", *options.patterns], check=True)
    verdicts = check(folder, options.patterns, options.v)
    if unknown := [pattern for pattern in options.patterns if not selected(verdicts, [pattern])]:
        sys.exit(f"no recorded architecture matches {' '.join(unknown)}")
    print(f"{list(verdicts.values()).count(MATCHES)} of {len(verdicts)} match")
    if options.json:
        options.json.write_text(json.dumps(verdicts), encoding="utf-8")
    if options.update:
        PAGE.write_text(page_with(verdicts), encoding="utf-8")
    found = failures(verdicts, options.patterns)
    for name, reason in found.items():
        print(f"failed: {name}: {reason}")
    return int(bool(found))


if __name__ == "__main__":
    sys.exit(main())
