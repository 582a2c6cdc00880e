# SPDX-License-Identifier: AGPL-3.0-or-later
"""The package's page has no dead link, and a release stops if its tag is wrong or a file is missing."""
import os
import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
from project_paths import ROOT

PAGE = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]["readme"]
REPOSITORY = "https://example.org/owner/name"


@pytest.fixture
def tree(tmp_path: Path) -> Path:
    for name in (PAGE, "README.md", "pyproject.toml", "CMakeLists.txt", "tools/build_release.sh"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    return tmp_path


def links_of(tree: Path) -> list[str]:
    return re.findall(r"\]\(([^)#]+)", (tree / PAGE).read_text(encoding="utf-8"))


def collect(tree: Path, tag: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(["sh", tree / "tools/build_release.sh", "collect"], env={**os.environ, "ST_RELEASE_TAG": tag},
                          capture_output=True, text=True, check=False, timeout=900)


def test_the_page_gets_its_links_from_the_build(tree: Path) -> None:
    assert links_of(tree) == []
    subprocess.run([sys.executable, ROOT / "tools/link_package_page.py", tree, REPOSITORY, "v1"], check=True, timeout=900)
    prefix, links = f"{REPOSITORY}/blob/v1/", links_of(tree)
    assert len(links) > 10 and all(link.startswith(prefix) and (ROOT / link.removeprefix(prefix)).is_file() for link in links)
    assert tomllib.loads((tree / "pyproject.toml").read_text(encoding="utf-8"))["project"]["urls"]["Source"] == REPOSITORY


def test_the_tag_must_name_the_version(tree: Path) -> None:
    done = collect(tree, "v0.0.1")
    assert done.returncode == 1 and "the tag is v0.0.1" in done.stderr


def test_the_manual_has_the_size_limits_of_wheels() -> None:
    script, page = ((ROOT / name).read_text(encoding="utf-8") for name in ("tools/build_wheels.sh", "docs/internals/packaging.md"))
    limits = {has_wgpu: int(size) / 1e6 for has_wgpu, size in re.findall(r"has_wgpu=(ON|OFF) limit=(\d+)", script)}
    assert f"under {limits['ON']} MB" in page and f"{limits['OFF']} MB without wgpu-native" in page


def test_one_target_is_collected_without_the_others(tree: Path) -> None:
    version = re.search(r"spiraltorch VERSION ([\d.]+)", (tree / "CMakeLists.txt").read_text(encoding="utf-8")).group(1)
    wheel = f"spiraltorch_c-{version}-cp311-abi3-macosx_11_0_arm64.whl"
    (tree / "tools/build_wheels.sh").write_text(f'[ "$*" = macos-arm64 ] && mkdir -p build/wheels/dist && : >build/wheels/dist/{wheel}',
                                                encoding="utf-8")
    subprocess.run(["sh", tree / "tools/build_release.sh", "macos-arm64"], check=True, timeout=900)
    assert list((tree / "build/dist").glob("*/*")) == [tree / "build/dist/pypi" / wheel]


def test_a_release_has_all_of_its_files_or_none(tree: Path) -> None:
    """Supplies each file that the script misses, until it succeeds."""
    while (done := collect(tree)).returncode != 0:
        assert not (tree / "build/dist").exists()
        missing = tree / re.findall(r"build/[\w./-]+", done.stderr)[0]
        missing.parent.mkdir(parents=True, exist_ok=True)
        missing.touch(exist_ok=False)
    suffixes = {folder.name: sorted(path.suffix for path in folder.iterdir()) for folder in (tree / "build/dist").iterdir()}
    assert suffixes == {"pypi": [".gz"] + 7 * [".whl"], "npm": [".tgz"], "other": [".dll", ".exe", ".gz", ".gz", ".txt"]}
