# SPDX-License-Identifier: AGPL-3.0-or-later
"""The types that the package states: mypy reads calls by them, and compares them with what is there at run time."""
import os
import pathlib
import re
import subprocess
import sys

import pytest

import spiraltorch as st

HERE = pathlib.Path(__file__).resolve().parent
PACKAGES = pathlib.Path(st.__file__).parent.parent
FOLDER = os.environ.get("ST_TEST_PYTHON_PEERS", "")
# PyTorch's own types take most of a minute, and are not what is tested.
CONFIG = ("[mypy]\nstrict = True\n[mypy-torch.*]\nfollow_imports = skip\nignore_missing_imports = True\n"
          "[mypy-dask.*]\nfollow_imports = skip\nignore_missing_imports = True\n"
          "[mypy-matplotlib.*,tensorboard.*,google.*,PIL.*]\nignore_missing_imports = True\n")


@pytest.fixture
def mypy(tmp_path):
    """Runs a module of mypy; returns what it ended with and said."""
    if not FOLDER:
        pytest.skip("ST_TEST_PYTHON_PEERS names no folder with mypy: tools/get_python_peers.sh makes one")
    config = tmp_path / "mypy.ini"
    config.write_text(CONFIG, encoding="utf-8")

    def run(module, *arguments):
        environment = {**os.environ, "PYTHONPATH": os.pathsep.join([FOLDER, str(PACKAGES)]), "MYPYPATH": str(PACKAGES),
                       "MYPY_CACHE_DIR": str(tmp_path / "cache")}
        done = subprocess.run([sys.executable, "-W", "ignore", "-m", module, *map(str, arguments)], capture_output=True, text=True,
                              timeout=600, env=environment, cwd=tmp_path)
        return done.returncode, done.stdout + done.stderr
    run.config = config
    return run


def test_calls_have_the_types_that_they_should(mypy, tmp_path):
    status, said = mypy("mypy", "--config-file", mypy.config, HERE / "typed_calls.py")
    assert status == 0, said
    wrong = tmp_path / "wrong_calls.py"
    wrong.write_text("import numpy\nimport spiraltorch as st\nx = numpy.zeros(3)\nst.topk(x, 'two')\nst.topk(x, 2, nan='first')\n"
                     "st.top_k(x, k=2)\nst.quantile(x, 0.5, method='best')\nst.topk(x, 1).places\n", encoding="utf-8")
    status, said = mypy("mypy", "--config-file", mypy.config, wrong)
    assert status == 1
    for line in range(4, 9):
        assert f"wrong_calls.py:{line}: error" in said, said


def private_cached_functions():
    for path in (PACKAGES / "spiraltorch").rglob("*.py"):
        module = ".".join(path.relative_to(PACKAGES).with_suffix("").parts).removesuffix(".__init__")
        found = re.findall(r"^@(?:functools\.)?(?:lru_)?cache\b.*\ndef (\w+)", path.read_text(encoding="utf-8"), re.MULTILINE)
        yield from (f"{module}.{name}" for name in found if "._" in f"{module}.{name}")


def test_the_stubs_are_of_what_is_there(mypy, tmp_path):
    # The slot of the buffer protocol has that name from Python 3.12 on; without PyTorch's types its classes have none; and the
    # last goes once it has been read. Dask, JAX and xarray may not be there. matplotlib gives each class of artists a method set.
    known = tmp_path / "known"
    names = (r"spiraltorch\._engine\.(Array|Value)\.__buffer__", "spiraltorch.torch._Select", "spiraltorch.TYPE_CHECKING",
             r"spiraltorch\.dask.*", r"spiraltorch\.(spark|xarray|_jax)", "spiraltorch._hyperbolic.plot_labels.Names.set")
    # An operator's declaration lacks the `out` that the table adds; the generated stubs have it. Absent methods only raise.
    names += (r"spiraltorch\.(_tensor\.(creation|random|operators\.\w+)|nn\._operators\.\w+)\.[^.]+", "spiraltorch.return_types.*",
              *(f"spiraltorch._tensor.methods.TensorMethods.{name}" for name in st._moved.load("_tensor.operators.absent").NAMES))
    # mypy does not follow functools.cache, and its marker for disjoint bases needs typing_extensions at run time.
    names += (*private_cached_functions(), "spiraltorch.tuning.Tuning")
    # A call that is a property, an attribute that a subclass sets in its constructor, and an alias of a Literal.
    names += ("spiraltorch._accelerate.hooks._Wrapper.__call__", "spiraltorch._inputs.arrow_inputs.ArrowColumn.arrow",
              "spiraltorch._inputs.base.ResultKind")
    # Private constants, cached functions and the members of a ctypes structure, which no caller sees.
    names += (r"spiraltorch\.capi\._.*", r"spiraltorch\.[\w.]+\._(float8_values|result_dtype|layers|compile|on_meta|class_with|NESTED)")
    # Made at run time: the methods of meta tensors and of SummaryWriter, the aliases in nn.modules, and the descriptors of layers' tensors.
    names += (r"spiraltorch\._tensor\.meta\.MetaMethods\..*", r"spiraltorch\.utils\.tensorboard\.SummaryWriter\..*",
              r"spiraltorch\.nn\.modules\.([A-Z]\w*|__all__)", "spiraltorch.nn.utils.rnn.PackedSequence@base1",
              r"spiraltorch\.nn\.(linear|losses|normalization)\.\w+\.(weight|bias|pos_weight|running_mean|running_var|num_batches_tracked)")
    # More operators without `out`, and members that are defined by calling property or staticmethod.
    names += (r"spiraltorch\._tensor\.(sparse\.(sparse_coo_tensor|spmm|SparseTensor\.T)|storage\.frombuffer|base\.TensorBase\.is_mps)",
              "spiraltorch._tensor.operators.lapack.Eig.backward", "spiraltorch.nn.functional.multi_head_attention_forward")
    # A descriptor that type checkers see as a property, a local class, and an attribute of an enum that is not one of its members.
    names += (r"spiraltorch\._search\.index\.(_attribute(\..*)?|Index\.(dim|dtype|metric))",
              r"spiraltorch\._tensor\.subclasses\.Subclass@\d+", "spiraltorch.distributed.ReduceOp.RedOpType",
              r"spiraltorch\._core\.thread_limits\.Controller@\d+")
    # More cached functions, more calls of property, and a stub without a module.
    names += (r"spiraltorch\._\w+\.\w+\.(duration_dtype|seconds_per_tick|_label_kind|_parse|_keywords_of|may_have_gpu|_whole_length)",
              r"spiraltorch\._inputs\.adapter\.Numbers\.(dims|is_table|labels|unit)", "spiraltorch._statistics")
    names += ("spiraltorch._inputs.polars_inputs._exports_physical_types",
              "spiraltorch._search.transactions._alias_class")
    # Named tuples with a __dict__, which a stub cannot mark as a disjoint base.
    names += (r"spiraltorch\.(_engine|_results\.grouped)\.Grouped(@base1)?", "spiraltorch._engine.TopK",
              "spiraltorch._search.index.Neighbours")
    # A type variable that only type checkers see.
    names += ("spiraltorch._search.transactions.Result",)
    # The operators of batched tensors are made at run time.
    names += (r"spiraltorch\._tensor\.batched\.Batched\.__\w+__",)
    # An alias that is a string at run time, and the classes that mypy invents for callable(x).
    names += ("spiraltorch._core.dtypes.ArrayLike", r".*<callable subtype of object>\d*")
    known.write_text("\n".join(names), encoding="utf-8")
    status, said = mypy("mypy.stubtest", "spiraltorch", "--mypy-config-file", mypy.config, "--concise", "--allowlist", known,
                        "--ignore-unused-allowlist")
    assert status == 0, said
