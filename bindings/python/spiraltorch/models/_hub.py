# SPDX-License-Identifier: AGPL-3.0-or-later
"""The files of one commit of a model on the Hugging Face Hub, through the cache of huggingface_hub."""
from __future__ import annotations

import contextlib
import json
import pathlib
from typing import Any

_ABSENT = ".spiraltorch_absent"  # like the cache's .no_exist, but read only when the hub does not answer


def _status(error: BaseException) -> int | None:
    """The HTTP status behind an error. huggingface_hub reports most statuses as a cache miss, with the response in its cause."""
    response = getattr(error, "response", None)
    if response is None:
        response = getattr(error.__cause__, "response", None)
    return getattr(response, "status_code", None)


def _commit_of(file: str, path: pathlib.Path) -> str:
    """The cache's layout is snapshots/<commit>/<file>."""
    return path.parents[file.count("/")].name


class Snapshot:
    """The first download resolves the revision to a commit. All later ones use it, even if the branch moves meanwhile.

    hub: the module huggingface_hub.
    """

    def __init__(self, hub: Any, name: str, revision: str | None) -> None:
        self._hub, self._name, self._revision = hub, name, revision
        self._is_resolved = False
        self._outage: BaseException | None = None  # after one, only the cache is used

    def _lookup(self, file: str) -> Any:
        """The path as a str if the file is cached, None if the cache knows nothing of it, or another object if it is known to be absent."""
        return self._hub.try_to_load_from_cache(self._name, file, revision=self._revision)

    def is_cached(self, file: str) -> bool:
        return isinstance(self._lookup(file), str)

    def _cache_path(self, folder: str) -> pathlib.Path | None:
        """The path <folder>/<commit> in the model's cache, or None if that does not have the commit yet."""
        config = self._lookup("config.json")
        if not isinstance(config, str):
            return None
        snapshot = pathlib.Path(config).parent
        return snapshot.parents[1] / folder / snapshot.name

    def note_absence(self, file: str) -> None:
        """Remember for offline use that a file is absent, if huggingface_hub has not. It does not trust the 404 of a mirror."""
        notes = self._cache_path(_ABSENT)
        if notes is not None and self._lookup(file) is None:
            with contextlib.suppress(OSError):  # the cache may be read-only
                (notes / file).parent.mkdir(parents=True, exist_ok=True)
                (notes / file).touch()

    def has(self, file: str) -> bool | None:
        """Whether the commit has a file that is not cached, or None if the cache does not tell.

        ``hf download`` records no absent files. Instead, it leaves the commit's listing in trees/. Before that existed, the sign of a whole
        download is .gitattributes, which every repository has and no loader asks for.
        """
        tree, notes = self._cache_path("trees"), self._cache_path(_ABSENT)
        if tree is None or notes is None:
            return None
        with contextlib.suppress(OSError, ValueError, KeyError, TypeError):
            listing = json.loads(tree.with_suffix(".json").read_bytes())
            if listing["format_version"] == 1:
                return file in listing["files"]
        return False if (notes / file).is_file() or self.is_cached(".gitattributes") else None

    def download(self, file: str, retry: bool = True) -> pathlib.Path | None:
        """Returns the path of the file in the cache, or None if the commit has no such file.

        retry: whether to wait for a hub that is down. huggingface_hub does so for about 20 seconds per file.
        Raises PermissionError if access is denied, and ConnectionError for any other failure of the hub.
        """
        cached = self._lookup(file)
        if isinstance(cached, str) and not self._is_resolved and self._is_current(file, pathlib.Path(cached)):
            self._resolve(file, pathlib.Path(cached))
        if cached is not None and self._is_resolved:
            return pathlib.Path(cached) if isinstance(cached, str) else None
        if self._outage is not None:
            raise self._failure(file, self._outage) from self._outage
        if not retry:
            try:
                self._metadata(file)
            except Exception as error:  # the classes of network errors depend on the version of huggingface_hub
                if not self._means_absent(error):
                    raise self._failure(file, error) from error
        try:
            path = pathlib.Path(self._hub.hf_hub_download(self._name, file, revision=self._revision))
        except (self._hub.utils.EntryNotFoundError, self._hub.utils.HfHubHTTPError) as error:
            if self._means_absent(error):
                return None
            raise self._failure(file, error) from error
        self._resolve(file, path)
        return path

    def _resolve(self, file: str, path: pathlib.Path) -> None:
        self._revision, self._is_resolved = _commit_of(file, path), True

    def _metadata(self, file: str) -> Any:
        """Make one request about a file, without retries. Notes an outage if there is no answer."""
        try:
            url = self._hub.hf_hub_url(self._name, file, revision=self._revision)
            return self._hub.get_hf_file_metadata(url, timeout=self._hub.constants.HF_HUB_ETAG_TIMEOUT)
        except Exception as error:
            self._outage = error if _status(error) is None else None
            raise

    def _is_current(self, file: str, cached: pathlib.Path) -> bool:
        """Whether to use the commit of a cached file: the revision still points to it, or the hub does not answer."""
        if self._revision == _commit_of(file, cached):
            return True
        try:
            return bool(self._metadata(file).commit_hash == _commit_of(file, cached))
        except Exception:  # hf_hub_download deals with HTTP errors
            return self._outage is not None

    def _means_absent(self, error: BaseException) -> bool:
        if not self._is_resolved:
            return _status(error) in (401, 403, 404)  # the hub does not tell a misspelled name from a private model
        is_gone = isinstance(error, (self._hub.utils.RepositoryNotFoundError, self._hub.utils.RevisionNotFoundError))
        return _status(error) == 404 and not is_gone

    def _failure(self, file: str, error: BaseException) -> OSError:
        status = _status(error)
        if status in (401, 403):
            return PermissionError(f"{self._name}: huggingface.co denies access to {file} (HTTP {status}); log in, or set "
                                   "HF_HUB_OFFLINE=1 to use only cached files")
        return ConnectionError(f"{self._name}: {file} is not cached, and huggingface.co "
                               f"{'cannot be reached' if status is None else f'answers HTTP {status}'}")
