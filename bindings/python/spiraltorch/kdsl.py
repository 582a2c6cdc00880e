# SPDX-License-Identifier: AGPL-3.0-or-later
"""SpiralK, the rule language in which one says which choice suits which request; docs/tuning/spiralk.md has the grammar.

A program that is refused raises spiraltorch.Error with status "ST_E_FORMAT" and, as attributes, line, column (from 1),
expected, suggestion and excerpt. What is doubtful in one, such as a < b < c, is a SyntaxWarning; it changes nothing.
"""
from __future__ import annotations

import os

from . import _engine

__all__ = ["Counts", "Fit", "FittedRule", "Regret", "Rule", "Verdict", "check", "eval", "fit", "format"]

TYPE_CHECKING = False  # typing's own would have it imported
if TYPE_CHECKING:
    from typing import Any, Literal, NamedTuple

    class Counts(NamedTuple):
        hard: int
        soft: int
        penalties: int

    class Rule(NamedTuple):
        field: str | None
        value: int | None
        weight: float
        line: int
        conditional: bool

    class Verdict(NamedTuple):
        hard: dict[str, int]
        soft: list[Rule]

    class Regret(NamedTuple):
        regret: float
        unmeasured: int

    class FittedRule(NamedTuple):
        line: int
        before: float
        after: float
        kept: str | None

    class Fit(NamedTuple):
        program: str
        improved: bool
        training: int
        held_out: int
        before: Regret
        after: Regret
        without_rules: Regret
        rules: list[FittedRule]

else:
    from collections import namedtuple

    Counts = namedtuple("Counts", "hard soft penalties")
    Counts.__doc__ = "How many statements of each kind a program has."
    Verdict = namedtuple("Verdict", "hard soft")
    Verdict.__doc__ = "What a program says: fields that it sets, a dict; and the rules that can match the request, a list of Rule."
    Rule = namedtuple("Rule", "field value weight line conditional")
    Rule.__doc__ = "A soft rule; field and value are None for penalty_if. conditional: it depends on other fields."
    Regret = namedtuple("Regret", "regret unmeasured")
    Regret.__doc__ = "The geometric mean of (time of the plan / best time), and how many plans were charged the slowest measured time."
    FittedRule = namedtuple("FittedRule", "line before after kept")
    FittedRule.__doc__ = "A rule's weight before and after fitting; NaN if it is computed. kept: why it was not fitted, or None."
    Fit = namedtuple("Fit", "program improved training held_out before after without_rules rules")
    Fit.__doc__ = "The program with its new weights, the numbers of results, the Regret on the held-out ones, and a list of FittedRule."


def check(text: str) -> Counts:
    """Counts what is in a program, a string.

    Returns Counts. Error: it is none; see above.

    >>> from spiraltorch import kdsl
    >>> kdsl.check("mk: sel(sg && k <= 128, 2, 1); soft(tile, 2048, 0.2, c > 10000)")
    Counts(hard=1, soft=1, penalties=0)
    """
    return Counts(*_engine.kdsl_check(text))


def format(text: str) -> str:
    """Lays a program out: a statement a line, even spacing, comments kept. It means the same afterwards.

    Returns a string. Error: it is no program; see above.

    >>> from spiraltorch import kdsl
    >>> kdsl.format("u2:(c>32768)||(k>128)")
    'u2: (c > 32768) || (k > 128);\\n'
    """
    return _engine.kdsl_format(text)


def eval(text: str, rows: int, cols: int, k: int, *, kind: Literal["topk", "midk", "bottomk", "window", "fft", "matmul"] = "topk",
         dtype: str = "float32", threads: int = 0, device: str | None = "cpu", caps: dict[str, Any] | None = None) -> Verdict:
    """What a program says of a request.

    rows, cols, k, kind, dtype: the request, as in spiraltorch.plan; k is 0 for "fft". threads: most of the call; 0: the device's. device: an
        id of devices(), or caps: a dict as in spiraltorch.plan.

    Returns Verdict(hard, soft). Error: it is no program; ValueError: an argument.

    >>> from spiraltorch import kdsl
    >>> kdsl.eval("tile: sel(c > 32768, 2048, 512); soft(mk, 2, 0.25, k <= 128)", 8, 65536, 64)
    Verdict(hard={'tile': 2048}, soft=[Rule(field='mk', value=2, weight=0.25, line=1, conditional=False)])
    """
    hard, soft = _engine.kdsl_eval(text, rows, cols, k, kind, dtype, threads, device, caps)
    return Verdict(hard, [Rule(**rule) for rule in soft])


def fit(text: str, findings: str | os.PathLike[str] | None = None, *, device: str | None = "auto") -> Fit:
    """Learn the weights of a program's soft rules from tuning results; see docs/tuning/spiralk.md.

    findings: the path of a tuner.findings file, or of the checkpoint that spiraltorch.tune writes beside its table, such as
        "tuner.json.state". None uses the findings of the installed table. device: the device that they were measured on.

    Returns a Fit. If no weights do better on held-out shapes, its program is the unchanged text. Raises Error if the program is
    invalid, or if there are findings of fewer than 4 shapes for this device.

    >>> import os, spiraltorch, tempfile
    >>> out = os.path.join(tempfile.mkdtemp(), "tuner.json")
    >>> shapes = [(2, 3000), (2, 4000), (2, 5000), (2, 6000)]
    >>> _ = spiraltorch.tune(shapes, [8], kinds=["topk"], dtypes=["float32"], threads=[1], out=out, verbose=False)
    >>> spiraltorch.kdsl.fit("soft(tile, 2048, 0.2, c > 100)", out + ".state", device="cpu").rules
    [FittedRule(line=1, before=0.2, after=0.2, kept='no measurement distinguishes it')]
    """
    try:
        found = _engine.kdsl_fit(text, None if findings is None else os.fsencode(findings), device)
    except _engine.Error as error:
        if error.status == "ST_E_FORMAT" and error.message.startswith("rules:"):
            check(text)  # raises the same error with its line and column as attributes
        raise
    program, improved, training, held_out, before, after, without_rules, rules = found
    return Fit(program, improved, training, held_out, Regret(*before), Regret(*after), Regret(*without_rules),
               [FittedRule(*rule) for rule in rules])
