# SPDX-License-Identifier: AGPL-3.0-or-later
"""threadpoolctl lists and limits the package's threads."""
import importlib.util
import subprocess
import sys

import pytest

CHECK = """
import os
pools = [pool for pool in threadpoolctl.threadpool_info() if pool["user_api"] == "spiraltorch"]
assert [(pool["version"], pool["filepath"]) for pool in pools] == [(st.__version__, os.path.realpath(st._engine.__file__))], pools
default = st.get_num_threads()
with threadpoolctl.threadpool_limits(default + 1):
    assert st.get_num_threads() == default + 1
os.environ["ST_NUM_THREADS"] = "7"
st.reload()
assert st.get_num_threads() == 7, "the default became an explicit setting"
threadpoolctl.threadpool_limits(2)
os.environ["ST_NUM_THREADS"] = "9"
with threadpoolctl.threadpool_limits(7):
    assert st.get_num_threads() == 7, "an earlier default stood in for the limit"
st.set_num_threads(4)
for options in ({"limits": 1}, {"limits": 1, "user_api": "spiraltorch"}, {"limits": {"spiraltorch": 1}}):
    with threadpoolctl.threadpool_limits(**options):
        assert st.get_num_threads() == 1
    assert st.get_num_threads() == 4
generation = st._engine._generation()
with threadpoolctl.threadpool_limits(1, user_api="blas"):
    assert st.get_num_threads() == 4
assert st._engine._generation() == generation
"""


def run(code):
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=900)
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize("imports", ["import threadpoolctl, spiraltorch as st", "import spiraltorch as st, threadpoolctl"])
def test_either_order_of_imports(imports):
    if importlib.util.find_spec("threadpoolctl") is None:
        pytest.skip("threadpoolctl is not installed")
    run(imports + CHECK)


def test_the_package_does_not_import_it():
    run("import sys, spiraltorch as st; st.set_num_threads(2); assert 'threadpoolctl' not in sys.modules")
