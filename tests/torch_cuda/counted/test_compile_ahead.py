# SPDX-License-Identifier: AGPL-3.0-or-later
"""A service whose shapes vary needs few kernels, and soon waits for no compiler. Each test has a process and a disk cache of its own."""

import os
import subprocess
import sys

import pytest
from cuda_without_gpu import DRIVERS

PROLOGUE = """
import ctypes, math, os, random, sys, time
import numpy, spiraltorch as st
from cuda_without_gpu import take_counts

driver, address = ctypes.CDLL(os.environ["ST_CUDA_LIBRARY"]), ctypes.c_uint64()
driver.cuMemAlloc_v2(ctypes.byref(address), ctypes.c_size_t(1 << 35))
random.seed(1)

def array(*shape):
    interface = dict(shape=shape, typestr="<f4", data=(address.value, False), version=3, stream=1)
    return type("CudaArray", (), {"__cuda_array_interface__": interface})()

def between(low, high):
    return int(math.exp(random.uniform(math.log(low), math.log(high + 1))))

def request():
    return array(between(1, 512), between(10_000, 4_000_000)), between(1, 1000)

def threads():
    return len(os.listdir("/proc/self/task"))

def wait_until(condition):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)

def stall_twice():
    st.topk(array(1, 128256), 50)
    st.topk(array(512, 128256), 50)

st.devices()
idle = threads()
"""


@pytest.fixture
def run(tmp_path):
    def run(program, **variables):
        library = str(DRIVERS["counting"])
        settings = {"ST_CUDA_LIBRARY": library, "ST_NVRTC_LIBRARY": library, "ST_SELF_CHECK": "0", "ST_KERNEL_CACHE": "1"}
        settings |= {"SPIRALTORCH_HOME": str(tmp_path), "PYTHONPATH": os.pathsep.join(sys.path), **variables}
        subprocess.run([sys.executable, "-c", PROLOGUE + program], env=os.environ | settings, check=True, timeout=200)

    return run


@pytest.mark.parametrize(
    ("call", "kernels"),
    [("st.topk(x, k)", 20), ("st.topk(x, k, sorted=False)", 25), ("st.median(x, 1)", 10)],
    ids=["topk", "unsorted", "median"],
)
def test_a_service_stops_compiling(run, call, kernels):
    run(f"""
def serve(requests):
    for _ in range(requests):
        x, k = request()
        {call}

serve(10)
wait_until(lambda: threads() == idle)
early = take_counts()
serve(3000)
late = take_counts()
assert late["nvrtcCompileProgram"] == 0 < late["cuModuleLoadData"], late
assert early["cuModuleLoadData"] + late["cuModuleLoadData"] <= {kernels}, (early, late)
assert early["nvrtcCompileProgram"] <= 32, early
""")


def test_one_call_compiles_its_own_kernels_side_by_side(run):
    run("""
driver.counting_set_compile_ms(300)
st.median(array(1, 128256), 1)
wait_until(lambda: threads() == idle)
counts = take_counts()
assert counts["nvrtcCompileProgram"] == 3 and counts["overlapping_compilations"] == 2, counts
""")


def test_kernels_from_the_disk_are_no_stalls(run):
    run("st.topk(array(1, 128256), 50)")
    run("st.topk(array(512, 128256), 50)")
    run("""
stall_twice()
wait_until(lambda: threads() == idle)
assert take_counts()["nvrtcCompileProgram"] == 0
""")


@pytest.mark.parametrize(("variables", "wasted"), [({"ST_KERNEL_CACHE": "0"}, 0), ({"SPIRALTORCH_HOME": "/proc/none"}, 1)])
def test_nothing_is_compiled_ahead_without_a_cache(run, variables, wasted):
    program = f"""
stall_twice()
wait_until(lambda: threads() == idle)
counts = take_counts()
assert counts["nvrtcCompileProgram"] == counts["cuModuleLoadData"] + {wasted}, counts
"""
    run(program, **variables)


@pytest.mark.parametrize("ending", ["", "ctypes.CDLL(None).exit(0)", "st.reload()", "assert os.fork() == 0 or os.wait()[1] == 0"])
def test_a_process_ends_while_it_compiles_ahead(run, ending):
    """The compilation would outlast the test, and the driver aborts if it is still running at exit."""
    run(f"""
stall_twice()
driver.counting_set_compile_ms(10**6)
take_counts()
wait_until(lambda: take_counts()["nvrtcCompileProgram"] > 0)
{ending}
""")


def test_a_process_ends_before_the_first_kernel_is_compiled_ahead(run):
    run("""
driver.counting_set_exit_ms(5000)
stall_twice()
ctypes.CDLL(None).exit(0)
""")
