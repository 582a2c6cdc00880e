# SPDX-License-Identifier: AGPL-3.0-or-later
"""The environments in which a process gets faulty_driver.c, inexact_driver.c or losing_driver.c of tests/wgpu. All wrap lavapipe."""

import json
import os
import pathlib
import re

import pytest
from project_paths import BUILD

_BUILD = BUILD / "tests"
_FAULTY = _BUILD / "libfaulty_driver.so"
LOSING = _BUILD / "liblosing_driver.so"

needs_mock_drivers = pytest.mark.skipif(
    os.environ.get("ST_TEST_WGPU") != "llvmpipe" or not _FAULTY.exists(), reason="needs lavapipe, and the target faulty_driver"
)


def faulty(folder: pathlib.Path, **settings: str) -> dict[str, str]:
    """Return the variables for faulty_driver.c, with a state folder and a log in `folder`. fault="drop" sets ST_TEST_FAULT."""
    return {
        "ST_WGPU_LIBRARY": str(_FAULTY),
        "SPIRALTORCH_HOME": str(folder / "home"),
        "ST_SELF_CHECK": "",  # the default
        "ST_TEST_LOG": str(folder / "dispatches"),
        **{f"ST_TEST_{name.upper()}": value for name, value in settings.items()},
    }


def _vulkan_driver(folder: pathlib.Path, library: pathlib.Path) -> dict[str, str]:
    driver = {"library_path": str(library), "api_version": "1.3.0"}
    (folder / "icd.json").write_text(json.dumps({"file_format_version": "1.0.0", "ICD": driver}), encoding="utf-8")
    return {"VK_ICD_FILENAMES": str(folder / "icd.json"), "SPIRALTORCH_HOME": str(folder / "home")}


def inexact(folder: pathlib.Path) -> dict[str, str]:
    """Return the variables for inexact_driver.c."""
    return {**_vulkan_driver(folder, _BUILD / "libinexact_driver.so"), "ST_SELF_CHECK": ""}


def losing(folder: pathlib.Path) -> dict[str, str]:
    """Return the variables for losing_driver.c, which is the library LOSING."""
    return {**_vulkan_driver(folder, LOSING), "ST_TEST_DRIVER": "libvulkan_lvp.so", "ST_SELF_CHECK": "0"}


def take_dispatches(folder: pathlib.Path) -> list[str]:
    """Return the kernels that have run since the last call, except the one that measures subgroups."""
    log = folder / "dispatches"
    names = re.findall(r"^(?:WGSL kernel )?([a-z_]+)", log.read_text(encoding="utf-8"), re.M)
    log.unlink()
    return [name for name in names if name != "lanes"]
