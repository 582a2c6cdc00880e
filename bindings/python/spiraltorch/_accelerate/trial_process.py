# SPDX-License-Identifier: AGPL-3.0-or-later
"""The child interpreter of verdicts.py, which tries all private hooks of one library."""
from __future__ import annotations

import faulthandler
import importlib
import json
import os

from . import hooks, trials, verdicts


def objections_to(library: str) -> dict[str, str | None]:
    """Return how each hook of an imported library differs from its original."""
    importlib.import_module(f".{library}_patch", __package__)
    return {hook._attribute: trials.objection_from_trial(hook._private, hook._module, hook._attribute, hook._function)
            for hook in hooks.declared if hook._library == library and hook._private is not None and hook.exists()}


def main(library: str, version: str) -> None:
    """Write the verdict to the file that came as standard input."""
    faulthandler.dump_traceback_later(verdicts.TRIAL_SECONDS, exit=True)  # nobody else would end a trial that hangs
    with open(os.dup(0), "w", encoding="ascii") as file:
        os.dup2(1, 0)  # the null device
        try:
            found = importlib.import_module(library).__version__  # pip may have replaced the one that the program has loaded
            json.dump(objections_to(library) if found == version else f"found version {found} instead", file)
        except Exception as error:
            json.dump(f"raised {type(error).__name__}: {error}", file)
