# SPDX-License-Identifier: AGPL-3.0-or-later
"""Rules out a hardware GPU without starting a driver. Listing devices would load Mesa's software driver, which prints errors."""

from __future__ import annotations

import ctypes
import functools
import os
import sys
from pathlib import Path

# What drivers without a DRM render node open: NVIDIA, ROCm, WSL, Tegra, Mali, Adreno, Vivante and PowerVR.
_VENDOR_NODES = ("nvidia*", "kfd", "dxg", "nvgpu", "nvhost-gpu", "mali*", "kgsl*", "galcore", "pvr*")
# These kernel drivers have render nodes, but no Vulkan driver.
_VIRTUAL_DISPLAYS = ("vgem", "vmwgfx")
_LIBRARY_SETTINGS = ("ST_WGPU_LIBRARY", "ST_CUDA_LIBRARY", "ST_HIP_LIBRARY")
_VULKAN_SETTINGS = ("VK_DRIVER_FILES", "VK_ADD_DRIVER_FILES", "VK_ICD_FILENAMES")
_SOFTWARE_MANIFESTS = ("lvp_icd", "vk_swiftshader_icd")


def has_gpu_node(root: Path) -> bool:
    """Return whether the Linux file system at `root` has a device file through which a GPU can compute."""
    for node in root.glob("dev/dri/renderD*"):
        driver = os.path.realpath(root / "sys/class/drm" / node.name / "device/driver")
        if os.path.basename(driver) not in _VIRTUAL_DISPLAYS:
            return True
    return any(any(root.glob(f"dev/{pattern}")) for pattern in _VENDOR_NODES)


def _names_a_driver() -> bool:
    """Return whether the user has chosen a driver, which may need no device file."""
    if any(os.environ.get(name, "") not in ("", "none") for name in _LIBRARY_SETTINGS):
        return True
    manifests = (path for name in _VULKAN_SETTINGS for path in os.environ.get(name, "").split(os.pathsep) if path)
    return any(not os.path.basename(path).startswith(_SOFTWARE_MANIFESTS) for path in manifests)


def _has_nvidia_driver() -> bool:
    """NVIDIA's device files may not exist until its driver is first used."""
    if os.environ.get("ST_CUDA_LIBRARY") == "none":
        return False
    try:
        ctypes.CDLL("libnvidia-ml.so.1")
    except OSError:
        return False
    return True


@functools.cache
def may_have_gpu() -> bool:
    """Return False if this process can reach no hardware GPU. Only on Linux can that be known."""
    return sys.platform != "linux" or _names_a_driver() or has_gpu_node(Path("/")) or _has_nvidia_driver()
