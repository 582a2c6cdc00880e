# SPDX-License-Identifier: AGPL-3.0-or-later
"""Creates a key pair for a mesh agent, or a token for a browser tab: python3 -m spiraltorch.mesh {key,token} FILE"""
from __future__ import annotations

import argparse

from .keys import make_key, make_token


def main() -> None:
    parser = argparse.ArgumentParser("python3 -m spiraltorch.mesh", description="Creates the credentials of a mesh.")
    commands = parser.add_subparsers(dest="command", required=True)
    key = commands.add_parser("key", help="create an agent's key pair", description="Creates an agent's key pair, and prints the public "
                              "key. Keep FILE on this machine, as Agent's `key`, and give FILE.pub to the neighbors.")
    key.add_argument("file", metavar="FILE", help="the file for the secret key; an existing file is never overwritten")
    token = commands.add_parser("token", help="create a token for a browser tab", description="Creates a token for a browser tab, and "
                                "prints it. Its digest is appended to FILE; delete that line to revoke it.")
    token.add_argument("file", metavar="FILE", help="the file to give as Agent's `tokens`")
    token.add_argument("label", metavar="LABEL", nargs="?", default="", help="who the token is for")
    arguments = parser.parse_args()
    try:
        print(make_key(arguments.file) if arguments.command == "key" else make_token(arguments.file, arguments.label))
    except (OSError, ImportError, ValueError) as error:
        parser.exit(1, f"{parser.prog}: {error}\n")


if __name__ == "__main__":
    main()
