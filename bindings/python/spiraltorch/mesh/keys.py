# SPDX-License-Identifier: AGPL-3.0-or-later
"""CURVE keys in libzmq's format, 40 characters of Z85 (ZeroMQ RFC 32), key files with one key per line, and web tokens and origins."""
from __future__ import annotations

import contextlib
import hashlib
import importlib
import ipaddress
import os
import re
import secrets
import sys
import tempfile
import typing

__all__ = ["make_key", "make_token"]

Key = typing.Union[str, "os.PathLike[str]"]
_Z85 = re.compile(r"[0-9a-zA-Z.\-:+=^!/*?&<>()\[\]{}@%$#]{40}")
_ORIGIN = re.compile(r"https?://(\[[0-9a-f:.]+\]|[a-z0-9_.-]+)(:\d{1,5})?")
_SECRET = "secret "  # before a secret key, so that it is never taken for a public one, nor the other way round
_LARGEST_FILE = 1 << 20
OPEN_LOOPBACK = "key=False, which admits every account on this machine"


def load_zmq() -> typing.Any:
    try:
        return importlib.import_module("zmq")
    except ImportError as error:
        raise ImportError('spiraltorch.mesh needs pyzmq: pip install pyzmq') from error


def is_loopback(host: str) -> bool:
    """Return whether a host is a loopback IP address."""
    try:
        return ipaddress.ip_address(host.strip("[]")).is_loopback
    except ValueError:
        return False


def normalized_origins(given: str | typing.Iterable[str] | None) -> set[str]:
    """Return origins as browsers send them: in lowercase, and without a default port. Raises ValueError for a malformed one."""
    if given is None:
        raise ValueError('origins: is missing, and any website can connect here; list those that may, such as ["http://127.0.0.1:8400"]')
    origins = [given] if isinstance(given, str) else list(given)
    for each in origins:
        if not isinstance(each, str) or not _ORIGIN.fullmatch(each.lower()):
            raise ValueError(f'origins: {each!r} is not a scheme, a host and an optional port, such as "https://example.org"')
    return {re.sub(r"^(http://.*):80$|^(https://.*):443$", r"\1\2", each.lower()) for each in origins}


def make_key(path: Key) -> str:
    """Create a key pair, and return the public key.

    The secret key is written to path, readable only by its owner, and the public key to path + ".pub". Raises FileExistsError if either
    file exists.
    """
    public, secret = (each.decode() for each in load_zmq().curve_keypair())
    files = {os.fspath(path): (_SECRET + secret, 0o600), f"{os.fspath(path)}.pub": (public, 0o644)}
    for name in files:
        if os.path.lexists(name):
            raise FileExistsError(f"{name} already exists; choose another name")
    with contextlib.ExitStack() as undo:  # an incomplete pair would block the next attempt
        for name, (text, mode) in files.items():
            with os.fdopen(os.open(name, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode), "w", encoding="ascii") as file:
                undo.callback(os.unlink, name)
                file.write(text + "\n")
        undo.pop_all()
    return str(public)


def _create_own_key(path: str) -> None:
    """Create a secret key, unless another agent does so first. The file appears whole, and is never replaced."""
    os.makedirs(os.path.dirname(path), 0o700, exist_ok=True)
    descriptor, draft = tempfile.mkstemp(prefix="mesh.key.", dir=os.path.dirname(path))  # readable only by its owner
    try:
        with os.fdopen(descriptor, "wb") as file:
            file.write(_SECRET.encode() + load_zmq().curve_keypair()[1] + b"\n")
            file.flush()
            os.fsync(descriptor)
        with contextlib.suppress(FileExistsError):
            os.link(draft, path)
    finally:
        os.unlink(draft)


def own_key() -> bytes:
    """Return the secret key in the SpiralTorch home, which all agents of this account share. It is created at its first use.

    Raises OSError if it cannot be created, or another account could read it, and ValueError if it is damaged.
    """
    path = os.path.join(os.environ.get("SPIRALTORCH_HOME") or os.path.expanduser("~/.spiraltorch"), "mesh.key")
    try:
        if not os.path.exists(path):
            _create_own_key(path)
        status = os.stat(path)
    except OSError as error:
        raise OSError(error.errno, f"key: cannot create {path}: {error.strerror}; set SPIRALTORCH_HOME to a writable folder, or give "
                      f"`key`, or {OPEN_LOOPBACK}") from None
    if sys.platform != "win32" and (status.st_uid != os.geteuid() or status.st_mode & 0o077):
        raise PermissionError(f"key: other accounts have access to {path}; delete it to get a new one, or give `key`, or {OPEN_LOOPBACK}")
    try:
        return secret_key(path)
    except ValueError:
        raise ValueError(f"key: {path} is damaged or unreadable; delete it to get a new one") from None


def _lines(path: Key, name: str) -> list[str]:
    try:
        with open(path, "rb") as file:
            data = file.read(_LARGEST_FILE + 1)
    except OSError as error:
        raise ValueError(f"{name}: is neither a 40-character key nor a readable file: {error}") from None
    if len(data) > _LARGEST_FILE:
        raise ValueError(f"{name}: {path} has more than {_LARGEST_FILE} bytes, so it is not a key file")
    text = data.decode("utf-16" if data[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8-sig", "replace")
    return [line.strip() for line in text.splitlines()]


def secret_key(path: Key) -> bytes:
    line = next(iter(_lines(path, "key")), "")
    if not line.startswith(_SECRET) or not _Z85.fullmatch(line[len(_SECRET):]):
        raise ValueError(f"key: {path} has no secret key; give the FILE of `python3 -m spiraltorch.mesh key FILE`, not FILE.pub")
    return line[len(_SECRET):].encode()


def public_keys(given: Key, name: str) -> list[bytes]:
    """Return the given key, or the keys in the given file. Text after a key, and lines that start with "# ", are comments."""
    if isinstance(given, str) and _Z85.fullmatch(given) and not os.path.exists(given) and not given.endswith(".pub"):
        return [given.encode()]
    found = []
    for number, line in enumerate(_lines(given, name), 1):
        word = (line.split() or ["#"])[0]
        if _Z85.fullmatch(word):
            found.append(word.encode())
        elif word != "#":
            what = "is a secret key, which stays with its owner" if line.startswith(_SECRET) else "is not a 40-character key"
            raise ValueError(f"{name}: line {number} of {given} {what}; give those of FILE.pub")
    return found


def token_digest(token: str) -> str:
    """Return what a token file holds for a token."""
    return hashlib.sha256(token.encode()).hexdigest()


def token_digests(path: Key) -> set[str]:
    """Return the digests in a token file. Raises ValueError if it cannot be read, or holds anything else."""
    if not os.path.isfile(path):
        raise ValueError("tokens: is not a file; give the FILE of `python3 -m spiraltorch.mesh token FILE`")
    words = [(line.split() or ["#"])[0] for line in _lines(path, "tokens")]
    for number, word in enumerate(words, 1):
        if word != "#" and not re.fullmatch("[0-9a-f]{64}", word):
            raise ValueError(f"tokens: line {number} of {path} is not a token's digest; use `python3 -m spiraltorch.mesh token FILE`")
    return set(words) - {"#"}


def make_token(path: Key, label: str = "") -> str:
    """Create a token for a browser tab, and return it.

    A line with its SHA-256 digest and the label is appended to the file, which is Agent's `tokens`. Delete the line to revoke the token.
    Raises ValueError if the label has a line break, or the file exists and is not a token file.
    """
    if label.splitlines() not in ([], [label]):
        raise ValueError(f"label: {label!r} has a line break")
    if os.path.lexists(path):
        token_digests(path)
    token = secrets.token_urlsafe(32)
    with os.fdopen(os.open(path, os.O_RDWR | os.O_CREAT | os.O_APPEND, 0o600), "r+b", buffering=0) as file:
        old = file.readall()
        if old[:2] in (b"\xff\xfe", b"\xfe\xff"):
            raise ValueError(f"tokens: {path} is in UTF-16; save it as UTF-8 to add a token")
        line = (b"" if old[-1:] in (b"", b"\n") else b"\n") + f"{token_digest(token)} {label}".rstrip().encode() + b"\n"
        written = 0
        try:
            while written < len(line):
                written += file.write(line[written:])
        except OSError:
            if written > 0:  # an incomplete digest would invalidate the whole file
                file.truncate(file.tell() - written)
            raise
    return token
