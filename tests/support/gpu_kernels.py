# SPDX-License-Identifier: AGPL-3.0-or-later
"""The kernels of selections, bands, views and FFTs, as their sources define them."""

import re

from project_paths import ROOT


def declared_kernels() -> dict[str, bool]:
    """Map each kernel's name to whether it is handwritten, so that only CUDA and HIP have it."""
    sources = [path for folder in ("gpu_plan", "gpu", "simt") for path in (ROOT / "src/backends" / folder).rglob("*.c")]
    text = "".join(path.read_text(encoding="utf-8") for path in sources)
    found = {name: ".handwritten" in rest for name, rest in re.findall(r'st_gpu_kernel \w+ = \{\s*\.name = "(\w+)"([^;]*)', text)}
    assert len(found) > 30
    return found
