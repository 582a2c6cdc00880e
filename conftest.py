# SPDX-License-Identifier: AGPL-3.0-or-later
"""Shared pytest setup: the build under test, isolation from the user's settings, and markers.

After a build, `python3 -m pytest tests/cli` needs no further setup. ST_BUILD selects another build than build/release.
pyproject.toml has the rest of the configuration.
"""
import os
import re
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Iterator
from fnmatch import fnmatchcase

import hidden_packages
import known_environment
import pytest
from project_paths import BUILD, PROGRAM, ROOT

# Before any other conftest.py is imported, and with it a library that reads its variables.
known_environment.apply(device=os.environ.get("ST_TEST_DEVICE") or ("wgpu" if os.environ.get("ST_TEST_WGPU") else None))

# Markers for whole folders, and for files that do not mark themselves. A pattern matches the end of a test's ID, FILE::NAME[PARAMETERS].
MARKERS = {
    "slow": ("cli/test_memory.py::*", "cli/test_text_memory.py::*", "cli/test_valgrind.py::*", "cross/*", "package/*", "windows/*",
             "test_pretrained.py::*"),
    "network": ("test_pretrained.py::*", "cross/*", "package/test_macos.py::*", "package/test_wheel.py::*",
                "windows/test_built.py::test_the_wheel*", "windows/test_hlsl.py::*"),
    "torch": ("test_against_torch.py::*", "test_torch_training.py::*", "test_bench_ways.py::test_every_way[[]Torch]",
              "test_hostile_objects.py::test_a_tensor_that_becomes_another", "test_statistics.py::test_q_as_a_tensor",
              "test_python_page.py::test_the_page_prints_what_it_says", "test_python_page.py::test_the_docstring_of_st_torch"),
    "dask": ("clusters/*",),
    "gpu_sim": ("test_on_cuda.py::*", "test_nvrtc_versions.py::*"),
}
NOT_QUICK = re.findall(r"^\S+::\S+", (ROOT / "tests/not_quick.txt").read_text(encoding="utf-8"), re.M)
CPU_SECONDS_AT_START = pytest.StashKey[float]()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--hide-optional-packages", action="store_true", help="run as if only NumPy and pytest were installed")
    parser.addoption("--keep-package", action="append", default=[], metavar="NAME", help="an exception to --hide-optional-packages")


def pytest_configure(config: pytest.Config) -> None:
    if config.getoption("--hide-optional-packages"):
        hidden_packages.hide(config.getoption("--keep-package"))
    # Many tests give tables the default arguments on purpose. The category cannot be named, because some tests run without the package.
    # In pyproject.toml, this filter would be lost in runs with `-o filterwarnings`.
    config.addinivalue_line("filterwarnings", r"ignore:spiraltorch\..* For the usual result of a data frame library")
    if signal.getsignal(signal.SIGINT) == signal.SIG_IGN:  # as in a script's background job; the programs under test would inherit that
        signal.signal(signal.SIGINT, signal.default_int_handler)
    os.environ.update(ST_BUILD=str(BUILD), SPIRALTORCH=str(PROGRAM))
    package = BUILD / "python"
    if package.is_dir() and str(package) not in sys.path:
        sys.path.insert(0, str(package))
        os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [str(package), os.environ.get("PYTHONPATH")]))
    os.environ.setdefault("ST_WGPU_TIMEOUT", "3600")  # a software driver compiles shaders slowly on a busy machine
    if "SPIRALTORCH_HOME" not in os.environ:
        state = os.environ["SPIRALTORCH_HOME"] = tempfile.mkdtemp(prefix="spiraltorch-")
        config.add_cleanup(lambda: shutil.rmtree(state, ignore_errors=True))


def is_left_out(item: pytest.Item) -> bool:
    """Whether a test belongs only to a larger run of test.sh."""
    if os.environ.get("ST_TEST_LONG") == "0" and item.get_closest_marker("long"):
        return True
    function = item.nodeid.partition("[")[0]
    return os.environ.get("ST_TEST_QUICK") == "1" and any(fnmatchcase(function, f"tests/{pattern}") for pattern in NOT_QUICK)


@pytest.hookimpl(tryfirst=True)  # before -m deselects
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    for item in items:
        for marker, patterns in MARKERS.items():
            if any(fnmatchcase(item.nodeid, f"*/{pattern}") for pattern in patterns):
                item.add_marker(marker)
        if "torch" in getattr(item, "fixturenames", ()):
            item.add_marker("torch")
    config.hook.pytest_deselected(items=[item for item in items if is_left_out(item)])
    items[:] = [item for item in items if not is_left_out(item)]


def cpu_seconds() -> float:
    """Of this process, and of the children that it has waited for."""
    times = os.times()
    return time.process_time() + times.children_user + times.children_system


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    item.stash[CPU_SECONDS_AT_START] = cpu_seconds()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Iterator[None]:
    """Add the test's CPU time, with that of its fixtures, to the JUnit file for tools/summarize_tests.py."""
    yield
    if CPU_SECONDS_AT_START in item.stash:  # a marker can skip a test before its setup
        item.user_properties.append(("cpu_seconds", round(cpu_seconds() - item.stash[CPU_SECONDS_AT_START], 4)))


def pytest_sessionfinish(session: pytest.Session, exitstatus: int) -> None:
    """A run whose files all skip themselves at import succeeds. One that finds no test at all still fails."""
    reporter = session.config.pluginmanager.get_plugin("terminalreporter")
    if exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and reporter is not None and reporter.stats.get("skipped"):
        session.exitstatus = pytest.ExitCode.OK
