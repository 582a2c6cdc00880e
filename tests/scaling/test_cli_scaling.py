# SPDX-License-Identifier: AGPL-3.0-or-later
"""The CLI shares the work on a CSV file among 16 threads, and does not multiply it. Callgrind counts the instructions."""
import os
import shutil
import subprocess

import pytest
from project_paths import BUILD

BLOCK = "".join(f"host{row * 7919 % 1000},{row * 104729 % 100_003 / 100}\n" for row in range(100_000))


def count_work(threads, command, log):
    """The total instructions, the serial ones and those of the busiest workers."""
    tunables = ":".join(f"glibc.cpu.x86_rep_{name}_threshold={1 << 40}" for name in ("movsb", "stosb"))
    done = subprocess.run(["valgrind", "--tool=callgrind", f"--callgrind-out-file={log}.out", f"--log-file={log}",
                           BUILD / "tests/scaling/cli_model", str(threads), log, *command], env=os.environ | {"GLIBC_TUNABLES": tunables},
                          capture_output=True, text=True, check=True)
    return [int(count) for count in done.stderr.splitlines()[-1].split()]


# The file is small, so the benchmark's speedups are higher.
@pytest.mark.skipif(not shutil.which("valgrind"), reason="needs Valgrind")
@pytest.mark.parametrize("command", ["quantile --by host", pytest.param("quantile", marks=pytest.mark.long),
                                     pytest.param("topk -k 3 --by host", marks=pytest.mark.long)])
def test_threads_share_the_work(command, tmp_path):
    path = tmp_path / "table.csv"
    path.write_text("host,ms\n" + 12 * BLOCK, encoding="ascii")
    arguments = [*command.split(), "--column", "ms", path]
    one = count_work(1, arguments, tmp_path / "one")[0]
    total, serial, busiest = count_work(16, arguments, tmp_path / "many")
    assert one / (serial + busiest) >= 3
    assert total / one <= 1.3
