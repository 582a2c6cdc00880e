# SPDX-License-Identifier: AGPL-3.0-or-later
"""Ctrl-C ends the other programs of a pipeline too. The CLI must notice the signal, even if it finds a pipe closed first."""
import os
import pathlib
import shutil
import signal
import subprocess
import sys

import pytest
from cli_program import SANITIZER
from patience import wait_until
from project_paths import CC, ROOT
from test_faults import hear_signals, hold_back, start

pytestmark = pytest.mark.skipif(sys.platform != "linux" or bool(SANITIZER) or not shutil.which("cc"),
                                reason="needs LD_PRELOAD, a C compiler, and a build without sanitizers")


def preloading(name, folder):
    """Compile a source beside this file, and return an environment that preloads it."""
    library = folder / "preload.so"
    subprocess.run(["cc", "-shared", "-fPIC", pathlib.Path(__file__).with_name(name), "-ldl", "-o", library], check=True)
    return {**os.environ, "LD_PRELOAD": str(library)}


@pytest.fixture(scope="module")
def slow_sigwait(tmp_path_factory):
    return preloading("slow_sigwait.c", tmp_path_factory.mktemp("preload"))


def has_pending_signal(process):
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text(encoding="utf-8")
    return int(status.partition("ShdPnd:")[2].split()[0], 16) != 0


def interrupt(arguments, content, environment, is_taken_first):
    """Send Ctrl-C and end the input, at once or while the signal is being taken. Return the exit status and the output."""
    with start(*arguments, env=environment) as process:
        hold_back(process, content)
        process.send_signal(signal.SIGINT)
        if is_taken_first:
            wait_until(lambda: not has_pending_signal(process))
        process.stdin.close()
        return process.wait(timeout=900), process.stdout.read()


@pytest.mark.parametrize("is_taken_first", [False, True])
@pytest.mark.parametrize(("arguments", "expected"), [(["topk", "-k", 1], b"0\t0\t1\t30\n"), (["quantile", "-p", "max"], b"30\n")])
def test_text_gives_the_result_of_its_complete_lines(slow_sigwait, arguments, expected, is_taken_first):
    assert interrupt([*arguments, "-"], b"10\n30\n20\n999", slow_sigwait, is_taken_first) == (130, expected)


@pytest.mark.parametrize("is_taken_first", [False, True])
def test_binary_rows_do_not_pass_for_the_whole_input(slow_sigwait, tmp_path, is_taken_first):
    arguments = ["topk", "-k", 1, "--dtype", "u8", "--cols", 1000, "-", "-o", tmp_path / "out"]
    assert interrupt(arguments, bytes(300_000), slow_sigwait, is_taken_first) == (130, b"")
    assert not list(tmp_path.iterdir())


def test_output_that_ctrl_c_cuts_short_is_no_success(slow_sigwait, tmp_path):
    (tmp_path / "rows").write_bytes(bytes(1_000_000))
    with start("topk", "-k", 1, "--dtype", "u8", "--cols", 4, tmp_path / "rows", env=slow_sigwait) as process:
        process.stdout.read(1)
        process.send_signal(signal.SIGINT)
        process.stdout.close()
        assert process.wait(timeout=900) == 130


def test_printing_a_row_costs_no_check_for_signals(tmp_path):
    rows = 5000
    (tmp_path / "rows").write_bytes(bytes(4 * rows))
    with start("topk", "-k", 1, "--dtype", "u8", "--cols", 4, tmp_path / "rows", env=preloading("count_sigpending.c", tmp_path)) as process:
        output, calls = process.communicate(timeout=900)
    assert (process.returncode, output.count(b"\n")) == (0, rows)
    assert int(calls) < 100


@pytest.mark.parametrize(("number", "status"), [(signal.SIGINT, 130), (signal.SIGTERM, -signal.SIGTERM)])
def test_on_macos_a_signal_ends_a_wait(tmp_path, number, status):
    program, sources = tmp_path / "program", [ROOT / "tests/cli/macos_signals.c", ROOT / "cli/support/interrupt.c"]
    subprocess.run([CC, "-std=gnu23", "-D__APPLE__", "-pthread", "-I", ROOT / "cli", "-I", ROOT / "include", *sources, "-ldl",
                    "-o", program], check=True)
    assert subprocess.run([program, str(number.value)], preexec_fn=hear_signals, timeout=900, check=False).returncode == status
