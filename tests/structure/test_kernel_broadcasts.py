# SPDX-License-Identifier: AGPL-3.0-or-later
"""Metal's compiler may move a plain load of workgroup memory across a barrier (gfx-rs/wgpu#4500), so threads could diverge at the next."""

import re

from project_paths import ROOT


def test_every_broadcast_variable_is_atomic() -> None:
    text = "".join(path.read_text(encoding="utf-8") for path in (ROOT / "kernels").rglob("*.wgsl"))
    broadcast = set(re.findall(r"workgroupUniformLoad\(&(\w+)", text))
    plain = {name: kind for name, kind in re.findall(r"var<workgroup> (\w+): ([^;]+);", text) if "atomic" not in kind}
    assert len(broadcast) > 5 and not broadcast & plain.keys()
    assert all(kind.startswith("array<") for kind in plain.values()), "a single variable can only be a broadcast"
