# SPDX-License-Identifier: AGPL-3.0-or-later
"""st_mpi_rank on several processes of this machine, which speak over the loopback alone. ST_BUILD names the build."""
import functools
import importlib.util
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from project_paths import BUILD, ROOT

CONFIGS = os.environ.get("ST_TEST_MPI_CONFIGS", "200")


def found_by_cmake(name: str) -> str:
    cache = BUILD / "CMakeCache.txt"
    found = re.search(rf"^{name}:FILEPATH=(/.*)$", cache.read_text(encoding="utf-8") if cache.is_file() else "", re.M)
    return found[1] if found else ""


LAUNCHER = found_by_cmake("MPIEXEC_EXECUTABLE")
pytestmark = pytest.mark.skipif(not LAUNCHER, reason="CMake found no mpiexec (Debian: mpich)")


@functools.cache
def local(launcher: str) -> list[str]:
    """With the options that keep it from looking for other machines, and for a network that reaches them."""
    if "HYDRA" in subprocess.run([launcher, "--version"], capture_output=True, text=True, check=False).stdout:
        return [launcher, "-launcher", "fork", "-iface", "lo", "-localhost", "127.0.0.1"]
    return [launcher, "--allow-run-as-root", "--oversubscribe", "--mca", "pml", "ob1", "--mca", "btl", "self,vader"]  # shared memory


def start(processes: int, command: list[str], launcher: str = LAUNCHER, **environment: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([*local(launcher), "-n", str(processes), *command], capture_output=True, text=True, timeout=900, check=False,
                          env={**os.environ, "FI_PROVIDER": "tcp", "FI_TCP_IFACE": "lo", **environment})


def launch(processes: int, command: list[str], launcher: str = LAUNCHER, **environment: str) -> str:
    done = start(processes, command, launcher, **environment)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def run(processes: int, program: str, *arguments: str) -> str:
    """A program of the build."""
    if not (BUILD / program).is_file():
        pytest.skip(f"{program} was not built: CMake found no MPI (Debian: libmpich-dev)")
    return launch(processes, [str(BUILD / program), *arguments])


def test_random_requests():
    """Seeded by the time; a failure prints the seed for --seed with --configs 1."""
    assert f" {CONFIGS} configurations, 0 failures" in run(6, "tests/mpi/mpi_check", "--configs", CONFIGS)


def test_random_requests_by_mpis_own_calls():
    """Half of them have one process."""
    assert " 2000 configurations, 0 failures" in run(2, "tests/mpi/mpi_check_plain", "--configs", "2000")


@pytest.mark.parametrize("family", ["mpich", "openmpi"])
def test_the_library_alone_against_an_installed_one(family, tmp_path):
    compiler, launcher = shutil.which(f"mpicc.{family}"), shutil.which(f"mpiexec.{family}")
    if family == "openmpi" and (prefix := os.environ.get("ST_TEST_OPENMPI")):
        compiler, launcher = f"{prefix}/bin/mpicc", f"{prefix}/bin/mpiexec"
    if compiler is None or launcher is None:
        pytest.skip(f"no mpicc.{family} (Debian: lib{family}-dev)")
    core, own = tmp_path / "core", tmp_path / "own"
    for command in (["cmake", "--install", BUILD, "--prefix", core],
                    ["cmake", "-G", "Ninja", "-S", ROOT / "mpi", "-B", tmp_path / "build", f"-DCMAKE_PREFIX_PATH={core}",
                     f"-DMPI_C_COMPILER={compiler}", "-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_INSTALL_LIBDIR=lib"],
                    ["cmake", "--build", tmp_path / "build"], ["cmake", "--install", tmp_path / "build", "--prefix", own]):
        subprocess.run(command, check=True, timeout=900)
    folders = [own / "lib", next(core.glob("lib/**/libspiraltorch.so")).parent]
    subprocess.run([compiler, ROOT / "tests/mpi/mpi_check.c", ROOT / "tests/property/rank_case.c", f"-I{ROOT}/tests/property",
                    f"-I{own}/include", f"-I{core}/include", *(f"-L{each}" for each in folders), "-lspiraltorch_mpi", "-lspiraltorch",
                    "-lm", "-o", tmp_path / "check"], check=True, timeout=900)
    configs = "50" if family == "mpich" else "2000"  # MPICH has had its 2000
    path = ":".join(map(str, folders))
    assert " 0 failures" in launch(2, [str(tmp_path / "check"), "--configs", configs], launcher, LD_LIBRARY_PATH=path)


def test_faults():
    assert run(3, "tests/mpi/mpi_faults") == "0 failures\n"


def test_a_median_needs_few_passes_and_little_traffic():
    """The program fails beyond 4 passes or 1 MiB."""
    assert len(set(re.findall(r"median \S+ at \d+, \d passes", run(4, "tests/mpi/mpi_median", "4000000")))) == 1


def page_blocks(language: str) -> list[str]:
    page = (ROOT / "docs/reference/clusters.md").read_text(encoding="utf-8")
    return re.findall(rf"^```{language}\n(.*?)^```", page, re.M | re.S)


def session_of(program: str) -> tuple[list[str], str]:
    """The commands of the page's session that ends with this program, and what that prints."""
    session = next(block for block in page_blocks("console") if f"./{program}\n" in block)
    lines = session.splitlines(keepends=True)
    commands = [line[2:-1] for line in lines if line.startswith("$ ")]
    return commands, "".join(line for line in lines if not line.startswith("$ "))


@pytest.mark.parametrize("processes", [1, 4])
def test_example(processes):
    commands, shown = session_of("spread_latencies")
    assert commands == ["mpiexec -n 4 ./spread_latencies"]
    assert run(processes, "examples/spread_latencies") == shown


@pytest.mark.parametrize("processes, lanes, options", [(1, "32", []), (4, "64", []), (2, "32", ["--merge-early"])])
def test_three_stage_topk_on_the_hip_emulator(processes, lanes, options):
    program, emulator = BUILD / "examples/three_stage_topk", BUILD / "tests/simt/libsimt.so"
    if not (program.is_file() and emulator.is_file()):
        pytest.skip("the example or the GPU emulator was not built")
    done = start(processes, [str(program), *options], ST_HIP_LIBRARY=str(emulator), ST_SIMT_LANES=lanes)
    if options:
        assert done.returncode != 0 and "0 of 2 processes" in done.stdout
    else:
        assert (done.returncode, done.stdout) == (0, f"{processes} of {processes} processes have the bits of st_topk\n"), done.stderr


def test_program_on_the_page(tmp_path):
    """It is built as the page says, against the installed library."""
    if shutil.which("mpicc") is None or not (BUILD / "mpi").is_dir():
        pytest.skip("no mpicc (Debian: libmpich-dev)")
    subprocess.run(["cmake", "--install", BUILD, "--prefix", tmp_path / "installed"], check=True, capture_output=True, timeout=900)
    library = next(tmp_path.glob("installed/lib/**/libspiraltorch_mpi.so")).parent
    (tmp_path / "spread.c").write_text(page_blocks("c")[0], encoding="utf-8")
    (compile_command, run_command), shown = session_of("spread")
    subprocess.run(compile_command + " -Wall -Werror", shell=True, check=True, cwd=tmp_path, timeout=900,
                   env={**os.environ, "PKG_CONFIG_PATH": str(library / "pkgconfig")})
    assert run_command == "mpiexec -n 4 ./spread"
    assert launch(4, [str(tmp_path / "spread")], LD_LIBRARY_PATH=str(library)) == shown


# What the page leaves to the reader: data, of which every process has a part.
PYTHON_MAIN = """
import {library} as np
whole = np.sin(np.arange(1000.0))
first, end = 1000 * {rank} // {size}, 1000 * ({rank} + 1) // {size}
assert topk(whole[first:end], first, 3).indices.tolist() == st.topk(whole, 3).indices.tolist()
"""


def example_of(library: str) -> str:
    return next(block for block in page_blocks("python") if library in block)


def python_environment() -> dict[str, str]:
    if not (BUILD / "python").is_dir():
        pytest.skip("the Python package was not built")
    return {"PYTHONPATH": f"{BUILD}/python:{os.environ.get('ST_TEST_PYTHON_PEERS', '')}"}


def test_mpi4py(tmp_path):
    """Its wheel asks for MPICH's library by the name that others than Debian give it."""
    environment = python_environment()
    if not (Path(os.environ.get("ST_TEST_PYTHON_PEERS", "")) / "mpi4py").is_dir():
        pytest.skip("ST_TEST_PYTHON_PEERS names no folder with mpi4py: tools/get_python_peers.sh makes one")
    if "-launcher" not in local(LAUNCHER):
        pytest.skip("CMake found an MPI other than MPICH")
    (tmp_path / "libmpi.so.12").symlink_to(next(Path("/usr/lib").glob("*/libmpich.so.12")))
    program = example_of("mpi4py") + PYTHON_MAIN.format(library="numpy", rank="MPI.COMM_WORLD.rank", size="MPI.COMM_WORLD.size")
    program += "assert quantile(whole[first:end], 0.99) == st.quantile(whole, 0.99)"
    launch(3, [sys.executable, "-c", program], LD_LIBRARY_PATH=str(tmp_path), **environment)


@pytest.mark.torch
def test_torch_distributed(tmp_path):
    """Two processes that meet by way of a file."""
    if importlib.util.find_spec("torch") is None:
        pytest.skip("no torch")
    program = example_of("all_gather_object") + (
        f"import sys\ndist.init_process_group('gloo', init_method='file://{tmp_path}/meeting', rank=int(sys.argv[1]), world_size=2)\n"
        + PYTHON_MAIN.format(library="torch", rank="dist.get_rank()", size=2)
        + "dist.barrier()\ndist.destroy_process_group()\n")  # Gloo can abort at exit while its threads still run
    environment = {**os.environ, **python_environment(), "GLOO_SOCKET_IFNAME": "lo"}
    processes = [subprocess.Popen([sys.executable, "-c", program, str(rank)], env=environment) for rank in range(2)]
    assert [process.wait(timeout=900) for process in processes] == [0, 0]
