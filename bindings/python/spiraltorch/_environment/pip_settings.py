# SPDX-License-Identifier: AGPL-3.0-or-later
"""Adds a constraints file to an environment's pip configuration, and removes it. The other lines and comments stay as they are."""
from __future__ import annotations

import configparser
import os
import re
import sys
from pathlib import Path

FILE_NAME = "pip.ini" if sys.platform == "win32" else "pip.conf"
_INSTALL = re.compile(r"^\[install\][^\n]*\n", re.M)
_CONSTRAINT = re.compile(rf"{_INSTALL.pattern}(?:(?!\[)[^\n]*\n)*?constraint[ \t]*[=:][^\n]*\n", re.M | re.I)


def _outer_files() -> list[Path]:
    """Return the configuration files of the system and the user. Later ones take precedence, and an environment's over all of them."""
    home = Path(os.path.expanduser("~"))
    if sys.platform == "win32":
        folders = [Path(os.environ.get("ALLUSERSPROFILE", ""), "pip"), home / "pip", Path(os.environ.get("APPDATA", ""), "pip")]
    elif sys.platform == "darwin":
        own = home / "Library/Application Support/pip"
        folders = [Path("/Library/Application Support/pip"), home / ".pip", own if own.is_dir() else home / ".config/pip"]
    else:
        folders = [*(Path(each, "pip") for each in (os.environ.get("XDG_CONFIG_DIRS") or "/etc/xdg").split(":")), Path("/etc"),
                   home / ".pip", Path(os.environ.get("XDG_CONFIG_HOME") or home / ".config", "pip")]
    return [folder / FILE_NAME for folder in folders]


def _constraints(settings: configparser.RawConfigParser) -> list[str]:
    return (settings.get("install", "constraint", fallback="") or settings.get("global", "constraint", fallback="")).split()


def _parsed(text: str) -> configparser.RawConfigParser:
    settings = configparser.RawConfigParser()
    settings.read_string(text, FILE_NAME)
    return settings


def hidden_constraints(text: str) -> list[str]:
    """Return the constraints files that pip reads with this configuration, and would no longer read after ``with_constraint``."""
    if _parsed(text).has_option("install", "constraint"):
        return []
    settings = configparser.RawConfigParser()
    settings.read(_outer_files())
    settings.read_string(text)
    return [name if "://" in name else Path(name).expanduser().absolute().as_uri() for name in _constraints(settings)]


def with_constraint(text: str, url: str) -> str:
    """Return the configuration with one more constraints file. Raises configparser.Error if it cannot be understood or extended."""
    newline = "\r\n" if "\r\n" in text else "\n"
    text += newline if text and not text.endswith("\n") else ""
    if found := _CONSTRAINT.search(text):
        text = f"{text[:found.end()]}    {url}{newline}{text[found.end():]}"
    elif found := _INSTALL.search(text):
        text = f"{text[:found.end()]}constraint = {url}{newline}{text[found.end():]}"
    else:
        text = f"{text}[install]{newline}constraint = {url}{newline}"
    if url not in (names := _constraints(_parsed(text))) or "=" in names:  # an indented option would continue the new line
        raise configparser.Error(f"{FILE_NAME} has indented options; remove their indentation")
    return text


def without_constraint(text: str, name: str) -> str:
    """Return the configuration without the URLs that end with `name`, and without the option and section that only they needed."""
    url = rf"file:\S*/{re.escape(name)}(?!\S)"
    option = rf"constraint = {url}\s*?\n(?![ \t]+\S)"
    for pattern in (rf"^\[install\]\r?\n{option}\s*(?=^\[|\Z)", f"^{option}", rf"^[ \t]+{url}\s*?\n", url):
        text = re.sub(pattern, "", text, flags=re.M)
    return text
