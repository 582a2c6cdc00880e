# SPDX-License-Identifier: AGPL-3.0-or-later
"""The packages that are tested in PyTorch's place, and what to tell a user whose package needs a missing part of PyTorch."""
from __future__ import annotations

import functools
import sys

# The versions that tests/libraries installs.
TESTED = dict(each.split("==") for each in """
    accelerate==1.16.0 diffusers==0.44.0 easyocr==1.7.2 flair==0.15.1 geoopt==0.5.1 gliner==0.2.31 keybert==0.9.0 lightning==2.6.6
    open-clip-torch==4.3.0 openai-whisper==20250625 peft==0.22.0 sentence-transformers==6.4.0 stanza==1.15.1 tensorboard==2.22.0
    timm==1.1.0 torchmetrics==1.9.0 torchvision==0.29.2 transformers==5.27.1 ultralytics==8.4.277
""".split())
_DISTRIBUTIONS = {"open_clip": "open-clip-torch", "sentence_transformers": "sentence-transformers", "whisper": "openai-whisper"}


@functools.cache  # libraries probe for names in their inner loops
def _advice_for(package: str) -> str:
    import importlib.metadata  # not at the top, because it takes longer to import than this package

    name = _DISTRIBUTIONS.get(package, package)
    version = next((each.version for each in importlib.metadata.distributions(name=name)), None)
    caller = f"{name} {version} asked for it" if version else f"{name} asked for it"
    if name not in TESTED:
        return f"{caller}; the supported packages are {', '.join(TESTED)}"
    if str(version).partition("+")[0] == TESTED[name]:
        return f"{caller}; that is the tested version, but this feature of it is not supported"
    return f"{caller}; to get the tested version, run: pip install {name}=={TESTED[name]}"


def package_advice() -> str:
    """Return the end of an error, which names the calling package, its version, and the command that installs the tested one.

    It is empty unless this package replaces PyTorch, because only then do other packages call it.
    """
    if sys.modules.get("torch") is not sys.modules["spiraltorch"]:
        return ""

    frame, package = sys._getframe(), "spiraltorch"
    while frame.f_back is not None and package in ("spiraltorch", "torch", "importlib"):
        frame = frame.f_back
        package = str(frame.f_globals.get("__name__") or "__main__").partition(".")[0]
    return f" ({_advice_for(package)})"
