# SPDX-License-Identifier: AGPL-3.0-or-later
"""Small virtual environments that hold one package and what it requires, with PyTorch or with SpiralTorch in its place.

They consist of links into the reference environment. Packages that it lacks, or has in another version, are pinned in requirements/, and
installed into the cache directory on first use. After a change to EXTRA or to tests/requirements.txt, update those pins:

    python environments.py
"""
import fcntl
import hashlib
import importlib.metadata
import os
import re
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

ROOT = Path(__file__).resolve().parents[2]
PINS = Path(__file__).with_name("requirements")
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "spiraltorch")
# Every fourth minor release, from the oldest supported one. The reference environment has the newest.
OLDER_TRANSFORMERS = "5.0.0 5.4.0 5.8.1 5.12.1 5.16.1 5.20.2 5.24.1".split()
EXTRA = ["easyocr==1.7.2", "flair==0.15.1", "geoopt==0.5.1", "gliner==0.2.31", "keybert==0.9.0", "open-clip-torch==4.3.0",
         "openai-whisper==20250625", "peft==0.22.0", "stanza==1.15.1", "ultralytics==8.4.277",
         *(f"transformers=={version}" for version in OLDER_TRANSFORMERS)]
SUBSTITUTES = {"opencv-python": "opencv-python-headless"}  # the same module, without a need for libGL
GPU_ONLY = ("triton",)  # openai-whisper requires it


def uv(*arguments, **options):
    program = subprocess.check_output(["sh", ROOT / "tools/get_uv.sh"], text=True).strip()
    subprocess.run([program, *arguments, "-q"], env={"UV_HTTP_TIMEOUT": "300", **os.environ, "UV_CACHE_DIR": str(CACHE / "uv-cache")},
                   check=True, text=True, **options)


def pins_of(requirement):
    return PINS / f"{requirement.replace('==', '-')}.txt"


def installed_extra(requirement):
    """Return the folder with the packages that are pinned for one requirement of EXTRA."""
    pins = pins_of(requirement)
    folder = CACHE / "libraries" / f"{pins.stem}-{sys.implementation.cache_tag}-{hashlib.sha256(pins.read_bytes()).hexdigest()[:8]}"
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "installed", "a+b") as mark:
        fcntl.flock(mark, fcntl.LOCK_EX)
        if not mark.seek(0, os.SEEK_END):
            # A few have no wheel. They are pure Python, and built by the setuptools of the reference environment.
            uv("pip", "install", "--python", sys.executable, "--target", folder, "--no-deps", "--require-hashes", "--no-build-isolation",
               "-r", pins)
            mark.write(b"yes\n")
    return folder


def distributions(requirements, *, with_pytorch):
    """Return the distributions that an installer would choose for these requirements, by name."""
    path = [*(str(installed_extra(each)) for each in requirements if each in EXTRA), sysconfig.get_path("purelib")]
    # An installation of SpiralTorch as torch brings NumPy and Jinja, and nothing else of what PyTorch requires.
    waiting, seen, found = [*map(Requirement, [*requirements, "torch", "numpy", "jinja2"])], set(), {}
    while waiting:
        wanted = waiting.pop()
        name = SUBSTITUTES.get(canonicalize_name(wanted.name), canonicalize_name(wanted.name))
        if str(wanted) in seen or (not with_pytorch and name in ("torch", *GPU_ONLY)):
            continue
        seen.add(str(wanted))
        found[name] = next(iter(importlib.metadata.distributions(name=name, path=path)), None)
        assert found[name] and wanted.specifier.contains(found[name].version, True), f"{wanted} is not installed; run {__file__}"
        waiting += [each for each in map(Requirement, found[name].requires or ())
                    if each.marker is None or any(each.marker.evaluate({"extra": extra}) for extra in ("", *wanted.extras))]
    return found


def create(folder, chosen):
    """Create a virtual environment with links to the chosen distributions. Returns its Python and its site-packages."""
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", folder], check=True)
    packages = Path(sysconfig.get_path("purelib", "venv", {"base": folder}))
    for distribution in chosen.values():
        for name in {line.partition(",")[0].partition("/")[0] for line in distribution.read_text("RECORD").splitlines()}:
            if name not in ("..", "bin", "__pycache__") and not (packages / name).is_symlink():
                (packages / name).symlink_to(distribution.locate_file(name))
    return folder / "bin/python", packages


def entries(text):
    """Split a requirements file into its pins, each with its hashes, by "name==version"."""
    return {entry.split()[0]: entry for entry in re.findall(r"^\w.*\n(?: +--hash.*\n)*", text, re.MULTILINE)}


def update_pins():
    reference = (ROOT / "tests/requirements.txt").read_text(encoding="utf-8")
    version = (ROOT / ".python-version").read_text(encoding="utf-8").strip()
    for old in PINS.glob("*.txt"):
        old.unlink()
    for requirement in EXTRA:
        with tempfile.NamedTemporaryFile("w+", suffix=".txt") as output:
            Path(output.name).write_text(reference, encoding="utf-8")  # uv prefers the versions that it finds there
            extra = SUBSTITUTES.values() if requirement.startswith("ultralytics") else ()
            uv("pip", "compile", "-", "--generate-hashes", "--no-annotate", "--python-version", version, "--python-platform", "linux",
               "-o", output.name, *(f"--no-emit-package={name}" for name in SUBSTITUTES), input="\n".join([requirement, *extra]))
            chosen = entries(Path(output.name).read_text(encoding="utf-8"))
        header = "# SPDX-License-Identifier: AGPL-3.0-or-later\n# Generated by environments.py: what tests/requirements.txt lacks.\n"
        known = entries(reference)
        pins_of(requirement).write_text(header + "".join(text for pin, text in chosen.items() if pin not in known), encoding="utf-8")


if __name__ == "__main__":
    update_pins()
