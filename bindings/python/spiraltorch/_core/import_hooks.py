# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs a function once a module has been imported, without importing that module."""
from __future__ import annotations

import sys

TYPE_CHECKING = False  # importing typing would slow down `import spiraltorch`
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any


class AfterImport:
    """Calls `action` now if the module `name` is loaded, or else right after its import."""

    def __init__(self, name: str, action: Callable[[], None]) -> None:
        self._name, self._action, self._is_searching = name, action, False
        if sys.modules.get(name) is not None:
            action()
        else:
            sys.meta_path.insert(0, self)

    def cancel(self) -> None:
        """Drop the action, if it has not run yet."""
        if self in sys.meta_path:
            sys.meta_path.remove(self)

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Any:
        """Return what the other finders find, with a loader that runs the action afterward."""
        if name != self._name or self._is_searching:  # another hook for the same module asks this one in turn
            return None
        self._is_searching = True
        try:
            spec = next(filter(None, (finder.find_spec(name, path, target) for finder in sys.meta_path)), None)
        finally:
            self._is_searching = False
        if spec is None or spec.loader is None:
            return None
        execute = spec.loader.exec_module

        def execute_and_act(module: Any) -> None:
            execute(module)
            if module.__name__ == name and self in sys.meta_path:  # a loader may serve several modules
                self.cancel()
                self._action()

        spec.loader.exec_module = execute_and_act  # type: ignore[method-assign]
        return spec
