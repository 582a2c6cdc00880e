# SPDX-License-Identifier: AGPL-3.0-or-later
"""Scripts that were written for a release's program go on: every command and option is there, and calls print what they
did. options.txt has a line for each option, as the help pages showed it; calls.txt has commands of a shell, each with its output."""
import os
import re
import subprocess

import pytest

from library import PROGRAM, RECORDED, RELEASED, Library, options_of, own_environment

OPTIONS = list(dict.fromkeys(tuple(line.rsplit(": ", 1)) for release in (RELEASED, *RECORDED)
                             for line in (release / "options.txt").read_text(encoding="utf-8").splitlines()))
COMMANDS = list(dict.fromkeys(command for command, _ in OPTIONS))


def parts(option):
    """Its names, and whether it takes a value."""
    return re.findall(r"(?:^|, )(--?[\w-]+)", option), bool(re.search("[^,] ", option))


def missing(old, page):
    """Options that a help page does not show any more, or that take a value where they took none, or none where they did."""
    shown = {(name, takes) for names, takes in map(parts, options_of(page)) for name in names}
    return [option for option in old if not {(name, parts(option)[1]) for name in parts(option)[0]} <= shown]


@pytest.fixture
def run(tmp_path):
    def call(*words):
        return subprocess.run([PROGRAM, *words], capture_output=True, text=True, env=own_environment(tmp_path / "state"), timeout=60,
                              stdin=subprocess.DEVNULL, check=False)
    return call


@pytest.mark.parametrize("command", COMMANDS)
def test_options(run, command):
    options = [option for of, option in OPTIONS if of == command]
    page = run(*command.split(), "--help")
    assert page.returncode == 0 and missing(options, page.stdout) == []
    for names, takes in map(parts, options):  # they are read one after the other, and --help ends that
        for name in names:
            done = run(*command.split(), name, *["1"] * takes, "--help")
            assert "no such option" not in done.stderr, name
            assert takes or (done.returncode, done.stdout) == (0, page.stdout), name


def test_dropped_options_are_found(run):
    page = run("topk", "--help").stdout
    old = [option for of, option in OPTIONS if of == "topk"]
    assert "-k, --k K" in old and "--unsorted" in old
    assert missing(old, page.replace("--unsorted", "--by-index")) == ["--unsorted"]
    assert missing(old, page.replace("--nan RULE", "--nan")) == ["--nan RULE"]
    assert "no such option" in run("topk", "--by-index", "--help").stderr


def sessions():
    """Each command of calls.txt with its output."""
    return re.findall(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", (RELEASED / "calls.txt").read_text(encoding="utf-8"), re.M)


@pytest.mark.skipif("jansson: no" in Library().features(), reason="this build has no jansson, and cannot read JSON")
def test_calls_print_what_they_did(tmp_path):
    assert len(sessions()) > 30
    environment = own_environment(tmp_path / "state", PATH=f"{PROGRAM.parent}:{os.environ['PATH']}", LC_ALL="C", RELEASED=str(RELEASED))
    found = []
    for command, expected in sessions():
        done = subprocess.run(["sh", "-c", command], capture_output=True, text=True, env=environment, timeout=60, cwd=tmp_path, check=False)
        if done.stdout != expected:
            found.append((command, expected, done.stdout + done.stderr))
    assert found == []
