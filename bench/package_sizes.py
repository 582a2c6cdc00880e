#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Prints a Markdown table of the packages of this version that tools/build_wheels.sh and tools/build_web.sh left in build/."""
import argparse
import sys
import tarfile
import zipfile
from pathlib import Path

from report import ROOT, print_table, project_version


def unpacked_bytes(path: Path) -> int:
    if path.suffix == ".whl":
        with zipfile.ZipFile(path) as wheel:
            return sum(member.file_size for member in wheel.infolist())
    with tarfile.open(path) as archive:
        return sum(member.size for member in archive)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build", metavar="DIR", help="the directory that holds wheels/ and web/")
    build, version = parser.parse_args().build, project_version()
    packages = []
    for pattern, tool in ((f"wheels/dist/*-{version}-*.whl", "build_wheels.sh"), (f"wheels/dist/*-{version}.tar.gz", "build_wheels.sh"),
                          (f"web/*-{version}.tgz", "build_web.sh")):
        packages += sorted(build.glob(pattern)) or sys.exit(f"{build / pattern} is missing; run tools/{tool} first")
    print_table(["File", "Download, MB", "Unpacked, MB"],
                [[f"`{path.name}`", path.stat().st_size / 1e6, unpacked_bytes(path) / 1e6] for path in packages])


if __name__ == "__main__":
    main()
