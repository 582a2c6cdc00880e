# SPDX-License-Identifier: AGPL-3.0-or-later
"""Records a release, which the tests of this folder then hold every later build to.

usage: ST_BUILD=BUILD PYTHONPATH=BUILD/python python3 tests/released/record.py SOURCE_TREE tests/released/N

BUILD is a build of SOURCE_TREE on x86-64 with debug information. This needs abidw, the optional packages that the Python package
imports, polars, and the oldest supported NumPy, whose pickles every later one reads. PySpark needs no Java here, and PyArrow 18 works
with that NumPy. Put files that the release wrote into N/stored first, including those that the samples read from STORED. Add N/include/
to tools/lint_exempt.txt afterward. Until the release is tagged, run this again whenever the interface changes. It writes:

    include/          the public headers
    symbols.txt       the exported functions with their symbol versions
    interface.abi.gz  abidw's description of the library
    options.txt       the commands and their options
    text_jobs.ndjson  tables, and what the commands select from them (see text_jobs.py)
    python.txt        modules, names and signatures (see signatures.py)
    objects.json      the attributes and the behavior of an instance of each public class (see samples.py)
    pickles/          those instances that can be pickled
    reused.txt        the headers, pickles and stored files that were left out, each with its identical copy in an earlier record
    SHA256SUMS        of everything in the folder, as a record is never edited
"""
import ast
import copyreg
import ctypes
import functools
import gzip
import hashlib
import importlib
import inspect
import json
import pickle
import pkgutil
import re
import shutil
import sys
import tempfile
from pathlib import Path

import samples
import samples_0_3
import samples_0_4
import samples_0_5
import samples_0_6
import samples_0_7
import samples_0_9
import samples_0_10
import samples_0_11
import spiraltorch
import text_jobs
from library import LIBRARY, RECORDED, RELEASED, described, exported, options_of, restore, said
from signatures import method_signature, signature_of

# Signatures are recorded for what these modules export. Of all other modules, only the names are.
PUBLIC = ["spiraltorch", *(f"spiraltorch.{name}" for name in """
    accelerator amp autograd autograd.functional backends backends.cpu backends.cuda backends.cudnn backends.mps bilevel capi causal cuda
    cuda.amp dask distributed distributions distributions.constraints fft func hub kdsl linalg lorentz mesh models mps multiprocessing nn
    nn.functional nn.grad nn.init nn.parallel nn.utils nn.utils.parametrizations nn.utils.parametrize nn.utils.prune nn.utils.rnn
    nn.utils.spectral_norm nn.utils.weight_norm numpy on_cuda ops ops.image ops.torchvision optim optim.lr_scheduler optim.swa_utils
    overrides poincare random serialization spark sparse special testing torch transformers utils utils.checkpoint utils.data utils.dlpack
    utils.flop_counter utils.hooks xarray zspace""".split())]
OPTIONAL = {"dask", "matplotlib", "pandas", "pyarrow", "pyspark", "tensorboardX", "torch", "xarray", "zmq"}
# Classes that have no sample. Their instances need a GPU or other processes, or change the whole process.
WITHOUT_SAMPLE = re.compile(r"spiraltorch\.(on_cuda\.CudaArray|cuda\.(Event|Stream|\w+Tensor)|"
                            r"distributed\.Work|multiprocessing\.\w+|Acceleration)")
NOT_PROTOCOLS = {"__class_getitem__", "__getstate__", "__init__", "__init_subclass__", "__new__", "__reduce__", "__setstate__"}


def option_lines(state, command=()):
    page = said(state, *command, "--help")
    yield from (f"{' '.join(command)}: {option}" for option in options_of(page) if command)

    # Subcommands are either listed under "commands:", or given in the usage line as alternatives separated by "|".
    listed = re.search(r"^commands:\n((?: .*\n)+)", page, re.M)
    alternatives = re.match(rf"usage: spiraltorch {' '.join(command)} ([a-z]+(?:\|[a-z]+)+) ", page)
    for name in re.findall(r"^  (\w+)", listed[1], re.M) if listed else alternatives[1].split("|") if alternatives else []:
        yield from option_lines(state, (*command, name))


def names_of(module):
    """What a module defines or exports, without what it imports for its own use."""
    imported = set()
    for node in ast.walk(ast.parse(inspect.getsource(module))):
        if isinstance(node, ast.Import | ast.ImportFrom):
            imported |= {(each.asname or each.name).partition(".")[0] for each in node.names if each.asname != each.name}

    exports = getattr(module, "__all__", [])
    own = [name for name in dir(module) if name not in imported and not name.startswith("_") and name != "TYPE_CHECKING"
           and type(getattr(module, name)).__module__ != "typing" and not inspect.ismodule(getattr(module, name))]
    return sorted({*exports, *own})


@functools.cache
def needs_of(module):
    """The optional packages that a module imports at its top, itself or through another module of the package."""
    found = {"tensorboardX"} if module.__name__.startswith("spiraltorch.utils.tensorboard") else set()  # a function imports it
    body = ast.parse(inspect.getsource(module)).body

    for node in (each for top in body for each in (top.body if isinstance(top, ast.Try) else [top])):
        if isinstance(node, ast.Import):
            found |= {each.name.partition(".")[0] for each in node.names}
        elif isinstance(node, ast.Assign | ast.AnnAssign | ast.Expr):
            found |= set(re.findall(r"import_module\(f?'(\w+)", ast.unparse(node)))
        elif isinstance(node, ast.ImportFrom) and node.level == 0:
            found.add(node.module.partition(".")[0])
        elif isinstance(node, ast.ImportFrom) and node.module not in (None, "_engine"):
            found |= needs_of(importlib.import_module("." * node.level + node.module, module.__package__))
    return found & OPTIONAL


def class_lines(name, cls, public):
    own = [each for each in cls.__mro__ if each.__module__.startswith("spiraltorch")]
    bases = [each for each in cls.__mro__[1:-1] if each in public or each.__module__ == "builtins"]
    members = {word for each in own for word, value in vars(each).items()
               if not word.startswith("_") or re.fullmatch(r"__\w+__", word) and callable(value)} - NOT_PROTOCOLS
    members = {word for word in members if hasattr(cls, word)}  # some exist only to explain that they are not implemented

    if hasattr(cls, "_fields"):
        yield f"tuple {name}({', '.join(cls._fields)})"
        members = {word for word in members - set(cls._fields) if not word.startswith("_")}
    elif (signature := signature_of(cls)) is not None:
        yield f"constructor {name}({signature})"

    members = sorted(word for word in members if not any(getattr(base, word, None) is getattr(cls, word) for base in bases))
    yield f"class {name}({', '.join(members)})"
    if bases:
        yield f"bases {name}({', '.join(public.get(base) or 'builtins.' + base.__name__ for base in bases)})"

    for word in members:
        member = getattr(cls, word)
        if inspect.isroutine(member) and callable(member) and (signature := method_signature(cls, word)) is not None:
            yield f"method {name}.{word}({signature})"


def is_recordable(thing):
    """Whether this can have a recorded signature. ctypes functions, which are not hashable, have none."""
    return callable(thing) and not isinstance(thing, ctypes._CFuncPtr)


def public_objects():
    """Public classes and functions, each with its first public path."""
    found = {}
    for module in map(importlib.import_module, PUBLIC):
        for name in names_of(module) if module is spiraltorch else getattr(module, "__all__", None) or names_of(module):
            if is_recordable(getattr(module, name)):
                found.setdefault(getattr(module, name), f"{module.__name__}.{name}")
    return found


def python_lines(public):
    paths = [each.name for each in pkgutil.walk_packages(spiraltorch.__path__, "spiraltorch.") if not re.search(r"\._[a-z]", each.name)]
    for module in map(importlib.import_module, ["spiraltorch", *paths]):
        if functools.reduce(getattr, module.__name__.split(".")[1:], spiraltorch) is not module:
            continue  # as in PyTorch, a function of the same name hides it

        yield f"module {module.__name__}({', '.join(sorted(needs_of(module)))})"
        if module.__name__ in PUBLIC and hasattr(module, "__all__"):
            yield f"exports {module.__name__}({', '.join(sorted(module.__all__))})"

        for word in names_of(module):
            name, thing = f"{module.__name__}.{word}", getattr(module, word)
            if not is_recordable(thing) or thing not in public:
                yield f"name {name}()"
            elif isinstance(thing, type):
                yield from class_lines(name, thing, public) if public[thing] == name else [f"alias {name}({public[thing]})"]
            else:
                yield f"name {name}()" if signature_of(thing) is None else f"function {name}({signature_of(thing)})"


def pickled(thing):
    """None if the object does not survive pickling."""
    if isinstance(thing, BaseException):  # importing Dask registers tblib, whose pickles need it and contain local paths
        copyreg.dispatch_table.pop(type(thing), None)
    try:
        content = pickle.dumps(thing, 4)
        pickle.loads(content)
    except (TypeError, ValueError, AttributeError, pickle.PicklingError):
        return None
    return content


def record_objects(release, public):
    all_samples = samples_0_7.SAMPLES | samples_0_6.SAMPLES | samples_0_5.SAMPLES | samples_0_4.SAMPLES | samples_0_3.SAMPLES
    all_samples |= samples_0_11.SAMPLES | samples_0_10.SAMPLES | samples_0_9.SAMPLES | samples.SAMPLES
    for cls, path in public.items():
        if hasattr(cls, "_fields"):
            all_samples.setdefault(path.partition(".")[2], (f"st.{path.partition('.')[2]}(*range({len(cls._fields)}))", "it"))

    (release / "pickles").mkdir()
    records, left = {}, {cls for cls, path in public.items() if isinstance(cls, type) and not WITHOUT_SAMPLE.fullmatch(path)}
    for name, (make, use) in sorted(all_samples.items()):
        it = samples.evaluate(make, release)
        left = {cls for cls in left if not any(isinstance(part, cls) for part in (it if type(it) is tuple else [it]))}
        content, values = pickled(it), samples.attributes(it)
        if content is not None:
            (release / f"pickles/{name}.pickle").write_bytes(content)

        records[name] = {"make": make, "needs": (samples.NEEDS | samples_0_7.NEEDS).get(name), "use": use,
                         "pickled": content is not None,
                         "attributes": {word: samples.plain(value) if use else samples.OPAQUE for word, value in values.items()},
                         "assignable": [word for word in values if samples.is_assignable(it, word)],
                         "result": use and samples.plain(samples.evaluate(use, release, it))}
        getattr(it, "close", lambda: None)()

    if left:
        sys.exit(f"samples.py has no instance of {', '.join(sorted(public[cls] for cls in left))}")

    lines = [f"{json.dumps(name)}: {json.dumps(record)}" for name, record in records.items()]
    (release / "objects.json").write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")


def samples_in(release):
    return sorted([*release.glob("include/*/*"), *release.glob("pickles/*"), *release.glob("stored/*")])


def leave_out_repeated_samples(release):
    """Delete the samples that an earlier record has byte for byte, and yield the lines of reused.txt."""
    earlier = {path.read_bytes(): path for record in reversed(RECORDED) if record != release for path in samples_in(record)}
    for path in samples_in(release):
        if first := earlier.get(path.read_bytes()):
            path.unlink()
            yield f"{path.relative_to(release)} {first.relative_to(RELEASED.parent)}"


def main(source, release):
    def write(name, lines):
        (release / name).write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")

    restore(release, "stored", release)
    for folder in ("include", "pickles"):
        shutil.rmtree(release / folder, ignore_errors=True)
    for name in ("SHA256SUMS", "reused.txt"):
        (release / name).unlink(missing_ok=True)

    shutil.copytree(source / "include", release / "include")
    write("symbols.txt", (f"{name} {version}" for name, version in sorted(exported(LIBRARY).items())))

    with tempfile.TemporaryDirectory() as folder:
        description = described(LIBRARY, source / "include/spiraltorch", Path(folder) / "interface.abi")
        # Objects from ccache name the checkout that compiled them first, which may not be this one.
        text = re.sub(r"path='/[^']*/src/", "path='src/", description.read_text(encoding="utf-8")).replace(f"{source}/", "")
        (release / "interface.abi.gz").write_bytes(gzip.compress(text.encode(), mtime=0))
        write("options.txt", option_lines(Path(folder) / "state"))
        write("text_jobs.ndjson", text_jobs.record_lines(Path(folder) / "state"))

    public = public_objects()
    write("python.txt", python_lines(public))
    record_objects(release, public)

    write("reused.txt", leave_out_repeated_samples(release))
    files = sorted(path for path in release.rglob("*") if path.is_file())
    write("SHA256SUMS", (f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.relative_to(release)}" for path in files))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve())
