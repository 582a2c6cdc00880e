# SPDX-License-Identifier: AGPL-3.0-or-later
"""The last line of test.sh counts test cases, and every way to fail. Each test registers probes as the suites do, and runs real CTest."""
import os
import shutil
import subprocess
import sys

import pytest
from project_paths import ROOT

CMOCKA_PROGRAM = """
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <cmocka.h>
static void passes(void **state) {}
static void skips(void **state) { print_message("there is no such device\\n"); skip(); }
static void fails(void **state) { assert_int_equal(1, 2); }
static void exits(void **state) { _Exit(0); }
int main(int argc, char **argv) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(passes), cmocka_unit_test(CASE)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
"""


def summarize(*words):
    done = subprocess.run([sys.executable, ROOT / "tools/summarize_tests.py", *words], capture_output=True, text=True, timeout=900)
    return done.returncode, done.stdout.splitlines()[-1], done.stdout


@pytest.fixture
def run(tmp_path):
    """Runs a project with these CMake lines; returns the summary's exit status, last line and whole output."""
    def run(*lines):
        head = ["cmake_minimum_required(VERSION 3.25)", "project(probes NONE)", "enable_testing()",
                f'set(ST_TEST_PYTHON "{sys.executable}" CACHE FILEPATH "")', f'include("{ROOT}/cmake/st_ctest.cmake")']
        (tmp_path / "CMakeLists.txt").write_text("\n".join([*head, *lines]), encoding="utf-8")
        build, out = tmp_path / "build", tmp_path / "build/junit"
        shutil.rmtree(build, ignore_errors=True)
        out.mkdir(parents=True)
        subprocess.run(["cmake", "-G", "Ninja", "-S", tmp_path, "-B", build], check=True, capture_output=True)
        ctest = ["ctest", "--test-dir", build, "--fixture-exclude-any", "state", "-E", "setup/state"]  # its locale takes a second
        (out / "plan.json").write_bytes(subprocess.run([*ctest, "--show-only=json-v1"], check=True, capture_output=True).stdout)
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("PYTEST_", "NODE_TEST"))}
        subprocess.run([*ctest, "-j2", "-Q", "--output-log", out / "ctest.log", "--output-junit", out / "ctest.xml",
                        "--test-output-size-passed", "100000"], capture_output=True, timeout=900, env=environment)
        return summarize("--list", tmp_path / "cases.txt", "--skips", tmp_path / "skips.txt", "--costs", tmp_path / "costs.txt", out)

    return run


def shell(script, options="", name="probe/one"):
    return f"st_add_test({name} COMMAND sh -c [=[{script}]=] {options})"


def pytest_probe(tmp_path, text):
    (tmp_path / "test_probe.py").write_text(text, encoding="utf-8")
    return f'st_add_pytest(probe/python PYTHON system ARGS -p conftest test_probe.py ENV "PYTHONPATH={ROOT}:{ROOT}/tests/support")'


def test_nothing_ran_is_a_failure(run):
    assert run()[:2] == (1, "0 passed, 1 failed, 0 skipped")
    assert run(shell("true", "SETUP tool"))[:2] == (1, "0 passed, 1 failed, 0 skipped")


def test_plain_programs(run):
    good = [shell("echo hello"), shell("echo '3 passed, 0 failed, 1 skipped'", name="probe/two")]
    assert run(*good)[:2] == (0, "4 passed, 0 failed, 1 skipped")
    status, last, output = run(*good, shell("echo the reason; exit 3", name="probe/three"),
                               shell("echo '5 passed, 0 failed, 0 skipped' && exit 1", name="probe/four"),
                               shell("kill -9 $$", name="probe/five"))
    assert (status, last) == (1, "9 passed, 3 failed, 1 skipped")
    assert "\nthe reason\n" in output and "Killed" in output and "hello" not in output


def test_a_hang_is_a_failure(run):
    status, last, output = run(shell("echo before && sleep 600"), "set_tests_properties(probe/one PROPERTIES TIMEOUT 1)")
    assert (status, last) == (1, "0 passed, 1 failed, 0 skipped") and "\nbefore\n" in output and "Timeout" in output


def test_cmocka_programs(run, tmp_path):
    (tmp_path / "probe.c").write_text(CMOCKA_PROGRAM, encoding="utf-8")

    def program(case):
        subprocess.run(["cc", f"-DCASE={case}", "probe.c", "-lcmocka", "-o", case], cwd=tmp_path, check=True)
        return f"st_add_test(probe/{case} COMMAND {tmp_path / case} CMOCKA)"

    status, last, output = run(program("skips"))
    assert (status, last) == (0, "1 passed, 0 failed, 1 skipped") and "there is no such device (probe/skips)" in output
    status, last, output = run(program("fails"), program("exits"), shell("true", "CMOCKA"),
                               shell("./skips && exit 1", "CMOCKA", "probe/leaks"))
    assert (status, last) == (1, "3 passed, 4 failed, 1 skipped") and "0x1 != 0x2" in output


def test_pytest_files(run, tmp_path):
    status, last, output = run(pytest_probe(tmp_path, "import pytest\ndef test_a(): pass\ndef test_b(): pytest.skip('not today')\n"
                                                      "def test_c(): assert 1 == 2\n"))
    assert (status, last) == (1, "1 passed, 1 failed, 1 skipped") and "assert 1 == 2" in output and "not today (probe/python)" in output


def test_a_missing_report_is_a_failure(run, tmp_path):
    assert run(pytest_probe(tmp_path, "import os\ndef test_a(): pass\ndef test_b(): os._exit(0)\n"))[:2] == (
        1, "0 passed, 1 failed, 0 skipped")
    (tmp_path / "build/junit/ctest.xml").unlink()
    assert summarize(tmp_path / "build/junit")[:2] == (1, "0 passed, 1 failed, 0 skipped")


def test_a_file_of_pytest_that_skips_itself_is_a_skip(run, tmp_path):
    status, last, output = run(pytest_probe(tmp_path, "import pytest\npytest.importorskip('no_such_package')\ndef test_a(): pass\n"))
    assert (status, last) == (0, "0 passed, 0 failed, 1 skipped") and "Python packages (no_such_package)" in output
    assert "could not import 'no_such_package'" in (tmp_path / "skips.txt").read_text(encoding="utf-8")
    assert run(pytest_probe(tmp_path, ""))[:2] == (1, "0 passed, 1 failed, 0 skipped")


def test_node_files(run, tmp_path):
    if shutil.which("node") is None:
        pytest.skip("Node is not installed")
    (tmp_path / "probe.test.mjs").write_text("import { test } from 'node:test';\ntest('a', () => {});\n"
                                             "test('b', { skip: 'not today' }, () => {});\n"
                                             "test('c', () => { throw new Error('broken'); });\n", encoding="utf-8")
    status, last, output = run("st_add_node(probe/node probe.test.mjs)")
    assert (status, last) == (1, "1 passed, 1 failed, 1 skipped") and "Error: broken" in output and "not today (probe/node)" in output


def test_a_build_counts_when_it_fails(run, tmp_path):
    dependent = shell("true", "NEEDS tool")
    assert run(shell("true", "SETUP tool", "setup/tool"), dependent)[:2] == (0, "1 passed, 0 failed, 0 skipped")
    assert run(shell("false", "SETUP tool", "setup/tool"), dependent)[:2] == (1, "0 passed, 2 failed, 0 skipped")
    (tmp_path / "build.log").write_text("[1/2] Building\nno such compiler\n", encoding="utf-8")
    status, last, output = summarize(tmp_path)
    assert (status, last) == (1, "0 passed, 1 failed, 0 skipped") and "no such compiler" in output


@pytest.mark.skipif(not os.path.exists("/dev/full"), reason="needs /dev/full")
def test_a_full_disk_is_a_failure_that_hides_no_other(run, tmp_path):
    run(shell("true"), shell("echo the reason && false", name="probe/two"))
    status, last, output = summarize("--list", "/dev/full", tmp_path / "build/junit")
    assert (status, last) == (1, "1 passed, 2 failed, 0 skipped")
    assert "\nthe reason\n" in output and "cannot write /dev/full: No space left on device" in output


def test_many_programs(run, tmp_path):
    probes = [shell('test "$X" = 1', f"ENV X={value}", f"probe/{name}") for name, value in (("b", 1), ("a", 1), ("c", 2))]
    assert run(*probes)[:2] == (1, "2 passed, 1 failed, 0 skipped")
    assert (tmp_path / "cases.txt").read_text(encoding="utf-8") == "".join(f"probe/{name}\texit status\n" for name in "abc")


def test_skips_and_parts_are_reported(run):
    status, last, output = run('st_add_skipped(fuzz/a "no clang")', 'st_add_skipped(fuzz/b "no clang")', shell("true"))
    assert (status, last) == (0, "1 passed, 0 failed, 2 skipped")
    assert output.count("no clang") == 1 and "2  no clang (fuzz/a and 1 more)" in output
    assert [line.split()[0] for line in output.splitlines() if " s  " in line] == ["fuzz", "probe"]


def test_cpu_time_is_reported_by_part_entry_and_function(run, tmp_path):
    spin = "import time\ndef spin(seconds):\n    end = time.process_time() + seconds\n    while time.process_time() < end: pass\n"
    (tmp_path / "spin.py").write_text(f"{spin}spin(0.6)\n", encoding="utf-8")
    functions = f"{spin}import pytest\n@pytest.mark.parametrize('n', [1, 2])\ndef test_a(n): spin(0.1)\ndef test_b(): time.sleep(0.3)\n"
    waiting = [shell("true", name=f"idle/{number}") for number in range(20)]
    output = run(shell(f"{sys.executable} spin.py; sleep 0.3", name="busy/child"), pytest_probe(tmp_path, functions), *waiting)[2]
    rows = [line.split("\t") for line in (tmp_path / "costs.txt").read_text(encoding="utf-8").splitlines()]
    costs = {names[-1].rpartition("::")[2]: float(seconds) for seconds, *names in rows}
    assert costs["busy/child"] >= 0.58 and 0.2 <= costs["test_a"] < costs["probe/python"] and costs.get("test_b", 0) < 0.2
    assert list(costs.values()) == sorted(costs.values(), reverse=True)
    costliest, parts = output.partition("Python function):\n")[2].split("\n\n")[:2]
    names = [line.split()[1] for line in costliest.splitlines()]
    assert len(names) == 20 and set(names[:2]) == {"busy/child", "probe/python"}
    assert f"busy {costs['busy/child']:.0f} s 1 passed" in " ".join(parts.split())


def test_skips_are_counted_by_cause(run, tmp_path):
    reasons = ["could not import 'torch.nn': No module named 'torch'", "PyTorch is not installed", "spiraltorch.torch needs torch",
               "astropy.units is not installed", "weights need NumPy 2", "zsh is not installed", "a", "a", "b", "c", "d", "e"]
    _, last, output = run(*(f'st_add_skipped(probe/{number} "{reason}")' for number, reason in enumerate(reasons)))
    lines = output.partition("skips.txt lists each case):\n")[2].partition("\n\n")[0].splitlines()
    assert last == "0 passed, 0 failed, 12 skipped" and [int(line.split()[0]) for line in lines] == [4, 1, 1, 2, 1, 1, 2]
    assert "packages (torch, astropy); `sh ./test.sh ci`" in lines[0] and "versions" in lines[1] and "(zsh)" in lines[2]
    assert [line.split("\t")[0] for line in (tmp_path / "skips.txt").read_text(encoding="utf-8").splitlines()] == sorted(reasons)


@pytest.mark.parametrize(("setting", "passed"), [("0", 1), ("", 2)])
def test_long_tests_run_unless_they_are_turned_off(run, tmp_path, monkeypatch, setting, passed):
    monkeypatch.setenv("ST_TEST_LONG", setting)
    probe = pytest_probe(tmp_path, "import pytest\ndef test_a(): pass\n@pytest.mark.long\ndef test_b(): pass\n")
    assert run(probe)[:2] == (0, f"{passed} passed, 0 failed, 0 skipped")


def test_a_background_jobs_programs_can_be_interrupted(run, tmp_path):
    (tmp_path / "background.py").write_text("import signal\nsignal.signal(signal.SIGINT, signal.SIG_IGN)\n", encoding="utf-8")
    test = "import signal, subprocess\ndef test_a(): assert subprocess.run(['sh', '-c', 'kill -INT $$']).returncode == -signal.SIGINT\n"
    probe = pytest_probe(tmp_path, test).replace("-p conftest", "-p background -p conftest")
    assert run(probe)[:2] == (0, "1 passed, 0 failed, 0 skipped")


def test_an_unknown_part_is_a_usage_error():
    done = subprocess.run(["sh", ROOT / "test.sh", "unit", "tsna"], capture_output=True, text=True, timeout=900)
    assert done.returncode == 2 and 'no part is named "tsna"' in done.stderr and "tsan" in done.stderr


def test_a_fuzzers_crash_is_no_skip(run, tmp_path):
    (tmp_path / "tools").mkdir()
    script, target = shutil.copy(ROOT / "tools/fuzz.sh", tmp_path / "tools"), tmp_path / "fuzz_crashes"
    target.write_text("#!/bin/sh\nexit 77\n", encoding="utf-8")  # as libFuzzer does
    target.chmod(0o755)
    assert run(f'st_add_test(fuzz/crashes COMMAND sh "{script}" "{target}")')[:2] == (1, "0 passed, 1 failed, 0 skipped")
