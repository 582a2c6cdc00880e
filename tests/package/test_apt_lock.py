# SPDX-License-Identifier: AGPL-3.0-or-later
"""tools/packages.sh waits for apt's locks. apt-get and sudo are replaced, so nothing is installed; the messages are those of apt 2.6."""
import os
import shutil
import subprocess

import pytest
from project_paths import ROOT

pytestmark = pytest.mark.skipif(shutil.which("dpkg-query") is None, reason="needs Debian")


def install(folder, failing_command, message):
    """Install a missing package with an apt-get whose `failing_command` fails twice. Returns the process, and the commands that it ran."""
    scripts = {
        "apt-get": f"""case "$*" in *update*) command=update ;; *) command=install ;; esac
                       echo $command >>calls
                       [ $command = {failing_command} ] && [ "$(grep -c $command calls)" -le 2 ] || exit 0
                       echo "{message}" >&2
                       exit 100""",
        "sudo": '[ "$1" = -n ] || exec "$@"',
        "sleep": "",
    }
    for name, text in scripts.items():
        (folder / name).write_text(f"#!/bin/sh\n{text}\n")
        (folder / name).chmod(0o755)
    done = subprocess.run(["sh", "-euc", '. "$0"; need_packages no-such-package', ROOT / "tools/packages.sh"], cwd=folder, text=True,
                          env={**os.environ, "PATH": f"{folder}:{os.environ['PATH']}"}, capture_output=True, timeout=900, check=False)
    return done, (folder / "calls").read_text().split()


@pytest.mark.parametrize(("command", "lock"), [("update", "/var/lib/apt/lists/lock"), ("install", "/var/lib/dpkg/lock-frontend")])
def test_a_held_lock_is_waited_for(tmp_path, command, lock):
    done, calls = install(tmp_path, command, f"E: Could not get lock {lock}. It is held by process 7 (unattended-upgr)")
    assert done.returncode == 0
    assert calls.count(command) == 3 and calls[-1] == "install"
    assert done.stdout.count(f"Waiting up to 15 minutes for the lock {lock}. It is held by process 7") == 1


def test_other_errors_are_reported_at_once(tmp_path):
    done, calls = install(tmp_path, "install", "E: Unable to locate package no-such-package")
    assert (done.returncode, calls) == (1, ["update", "install"])
    assert "Unable to locate package" in done.stdout
