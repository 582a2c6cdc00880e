# SPDX-License-Identifier: AGPL-3.0-or-later
"""What the hosted workflows name exists, they cover every part of test.sh, and their runners can check the repository out.

actionlint checks their syntax.
"""
import json
import re
import subprocess
from itertools import pairwise

import pytest
from project_paths import ROOT

WORKFLOWS = "\n".join(path.read_text(encoding="utf-8") for path in sorted((ROOT / ".github").rglob("*.yml")))
SIZES = {"quick", "medium", "ci", "all"}


def words(pattern, text):
    return {word for match in re.findall(pattern, text, re.M) for word in match.split()}


def test_named_files_exist():
    named = words(r"(?<![\w/])(?:\./)?((?:bench|tools|tests|\.github)/[\w./-]*\w)", WORKFLOWS)
    assert {"tools/build_wheels.sh", "tests/gpu/run.py", ".github/actions/hash"} <= named
    assert {name for name in named if not (ROOT / name).exists()} == set()


def test_the_workflows_run_exactly_the_parts_of_test_sh():
    defined = words(r'^\w+_parts="([a-z0-9 -]+)"', (ROOT / "test.sh").read_text(encoding="utf-8"))
    named = words(r"\bparts: ([a-z][a-z0-9 -]*)", WORKFLOWS) | words(r"sh \./test\.sh ([a-z][a-z0-9 -]*)", WORKFLOWS)
    assert "unit" in defined and named - SIZES == defined


def test_hosted_runners_keep_the_slower_tests():
    """They are the only ARM and Apple hardware."""
    assert "sh ./test.sh medium" in WORKFLOWS and not re.search(r"(test\.sh|-L) \W*quick", WORKFLOWS)


def test_every_system_that_uploads_a_hash_is_compared():
    uploaded = words(r"\bsystem: \[?([a-z][\w -]+)", WORKFLOWS.replace(", linux-", " linux-"))
    assert len(uploaded) >= 5 and uploaded == words(r"for system in ([\w -]+);", WORKFLOWS)


def jobs_of(name):
    text = (ROOT / ".github/workflows" / name).read_text(encoding="utf-8").partition("\njobs:")[2]
    return dict(re.findall(r"^  ([\w-]+):\n((?:    .*\n)+)", text, re.M))


def test_publishing_needs_the_common_tests_but_no_platform_and_is_skipped_in_a_dry_run():
    publishing = [job for job in jobs_of("release.yml").values() if ": write" in job]
    assert len(publishing) == 3
    for job in publishing:
        condition, needs = (re.search(rf"^    {key}: (.*)", job, re.M)[1] for key in ("if", "needs"))
        assert "github.event_name == 'push'" in condition and re.search(r"(name|pattern): release-", job)
        assert needs == "[tests, build]" or (needs == "[tests, build, wheels]" and "!cancelled()" in condition
                                             and re.findall(r"needs\.(\w+)\.result == 'success'", condition) == ["tests", "build"])


def test_a_new_release_gets_its_files_before_it_is_published():
    assert re.search(r"gh release create \S+ dist/", jobs_of("release.yml")["github"])


def test_the_site_is_built_before_pages_is_enabled():
    step = re.search(r"- id: pages\n((?: {8}.*\n)+)", jobs_of("docs.yml")["build"])[1]
    assert "continue-on-error: true" in step


def test_a_wheel_is_released_on_its_own_tests():
    (releasing,) = (job for job in jobs_of("wheel.yml").values() if "release-" in job)
    assert "needs: test\n" in releasing and not re.search(r"cancelled|always", releasing)
    assert "only-linux-x86-64: true" in jobs_of("release.yml")["tests"]
    other_systems = [job for job in jobs_of("ci.yml").values() if re.search("macos|windows|-arm", job)]
    assert len(other_systems) == 4 and all("inputs.only-linux-x86-64" in job for job in other_systems)


def test_every_released_wheel_is_tested():
    script = (ROOT / "tools/build_release.sh").read_text(encoding="utf-8")
    released = {target: platforms.split() for target, platforms in re.findall(r"([\w-]+)\)\s+stage_wheels ([\w ]+)", script)}
    tested = {target: json.loads(platforms) for target, platforms in re.findall(r"target: ([\w-]+),.*platforms: '(.*)'", WORKFLOWS)}
    assert released == tested and set(tested) == words(r'^targets="(.*)"', script) and sum(map(len, tested.values())) >= 7


def test_file_names_are_valid_on_windows_and_macos():
    """Git refuses to check out a tree with a reserved name on Windows, and both systems ignore case."""
    listed = subprocess.run(["git", "ls-files", "-z"], cwd=ROOT, capture_output=True, text=True, check=False)
    if listed.returncode != 0:
        pytest.skip("this is not a git checkout")
    names = listed.stdout.lower().split("\0")
    reserved = re.compile(r'[<>:"\\|?*]|[. ](/|$)|(^|/)(aux|con|nul|prn|com\d|lpt\d)([./]|$)')
    assert [name for name in names if reserved.search(name)] == []
    names.sort()
    assert [name for name, following in pairwise(names) if name == following] == []
