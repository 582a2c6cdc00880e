# SPDX-License-Identifier: AGPL-3.0-or-later
"""python3 -m spiraltorch.mesh key FILE"""
from __future__ import annotations

import argparse

from .keys import make_key


def main() -> None:
    parser = argparse.ArgumentParser("python3 -m spiraltorch.mesh", description="Makes a key for an agent of a mesh, and prints its public "
                                     "half. FILE stays on this machine, as Agent's `key`; FILE.pub goes to the neighbours.")
    parser.add_argument("command", choices=["key"])
    parser.add_argument("file", metavar="FILE", help="for the secret key; one that is there is never replaced")
    path = parser.parse_args().file
    try:
        print(make_key(path))
    except (OSError, ImportError) as error:
        parser.exit(1, f"{parser.prog}: {error}\n")


if __name__ == "__main__":
    main()
