# SPDX-License-Identifier: AGPL-3.0-or-later
"""Which kernel a request would run on, and why; and what it could run on."""
from __future__ import annotations

from . import _engine

__all__ = ["Device", "Plan", "SlowRuleWarning", "devices", "explain", "plan"]

TYPE_CHECKING = False  # typing's own would have it imported
if TYPE_CHECKING:
    from typing import Any, Literal, NamedTuple

    from ._engine import _Buffer, _Exporter, _Lengths, _NanChoice, _NanRule, _Viewed

    class Device(NamedTuple):
        id: str
        backend: str
        name: str
        driver: str
        available: bool
        software: bool
        reason: str
        caps: dict[str, Any]

else:
    from collections import namedtuple

    Device = namedtuple("Device", "id backend name driver available software reason caps", module="spiraltorch")
    Device.__doc__ = "One line of devices(): reason says why it is not available, or why auto skips it; caps is a dict."


class SlowRuleWarning(UserWarning):
    """A SpiralK rule makes a call much slower than the default plan. The message names its line.

    A hard statement warns if it makes the call at least 4 times as slow, by the cost model's estimate, and still applies. A soft rule
    warns only under ST_SELF_REWRITE=1, once trials have measured that it triples the call's time.
    """

    __module__ = "spiraltorch"


_warned_at: dict[str, int] = {}  # for each slow rule's place, the generation of the rules in which it was last named


def _warn_of_slow_rule(message: str) -> None:
    """Name a rule once until the rules are read again. Each context warns by itself, and a program's calls pass through several."""
    from ._core.errors import warn_caller

    place = message.rpartition(" makes ")[0]
    generation = _engine._generation()
    if _warned_at.get(place) != generation:
        _warned_at[place] = generation
        warn_caller(message, SlowRuleWarning)


class Plan:
    """What plan() answers. Its repr is the explanation: what each source proposed, what was adjusted, and what won.

    device, kernel: where it runs, and on what. source: "dsl", "softlogic", "table" or "fallback". predicted_ns: the device
    model's time. choice: the fields of the Choice, a dict. advice: of explain() alone, a sentence or two on each thing that makes
    the call slower than it need be. trace: None, but after explain(run=True) a dict of kernel, rows, switched_rows, and, if that is not
    0, next_kernel and reason. Its paths names the fast paths that ran, separated by spaces; the names may change between releases.
    """

    __slots__ = ("advice", "choice", "device", "kernel", "predicted_ns", "source", "trace", "_json", "_text")
    __module__ = "spiraltorch"

    advice: list[str]
    choice: dict[str, int]
    device: str
    kernel: str
    predicted_ns: float
    source: str
    trace: dict[str, Any] | None
    _json: str
    _text: str

    def __init__(self, found: dict[str, Any]) -> None:
        self.advice = found.get("advice", [])
        self.choice = found["choice"]
        self.device = found["device"]
        self.kernel = found["kernel"]
        self.predicted_ns = found["predicted_ns"]
        self.source = found["source"]
        self.trace = found.get("trace")
        self._json = found["json"]
        self._text = found["text"]

    def __repr__(self) -> str:
        return self._text.rstrip("\n")

    def as_dict(self) -> dict[str, Any]:
        """The explanation as data: sources, rules and scores, what was normalised."""
        import json

        found: dict[str, Any] = json.loads(self._json)
        return found


def plan(rows: int, cols: int, k: int | None = None, *, kind: Literal["topk", "midk", "bottomk", "window", "fft", "matmul"] = "topk",
         lo: int | None = None, hi: int | None = None, descending: bool = False, dtype: str = "float32", sorted: bool = True,
         nan: _NanRule = "greatest", device: str | None = "auto", caps: dict[str, Any] | None = None, batch: int | None = None) -> Plan:
    """How a request would be run, without running it; print the answer to see why.

    rows, cols: the shape of the input. kind: "topk", "midk" or "bottomk", with k; "window", with lo, hi and descending; "fft",
        for transforms of so many lines of cols complex numbers; or "matmul", for the product of a rows x k and a k x cols tensor on a GPU.
        batch: the number of such products in one call, 1 by default.
    dtype: a name such as "float32"; for "fft" that of the real part. device: "auto", or an id of devices(). caps: hardware that need not
        be here, in place of a device: a dict with backend and, as far as they are known, lanes, subgroup, max_workgroup and shared_mem.

    Returns a Plan. ValueError and TypeError name the argument; Error: no such device.

    >>> import spiraltorch
    >>> plan = spiraltorch.plan(8, 65536, 64, device="cpu")
    >>> plan.device, plan.choice["mk"] in (0, 1, 2, 3)
    ('cpu', True)
    >>> spiraltorch.plan(8, 65536, 64, caps={"backend": "wgpu", "lanes": 32, "max_workgroup": 256}).kernel[:4]
    'wgpu'
    """
    if kind == "window":
        if k is not None or lo is None or hi is None:
            raise ValueError("lo, hi: a window needs both, and no k")
    elif kind == "fft":
        if k is not None or lo is not None or hi is not None:
            raise ValueError("k: an FFT has no k; leave k, lo and hi out")
    elif k is None or lo is not None or hi is not None:
        raise ValueError(f"k: {kind} needs k, and neither lo nor hi")
    if batch is not None and (kind != "matmul" or batch < 1):
        raise ValueError(f'batch: {batch} with kind "{kind}"; it must be at least 1, and needs kind="matmul"')
    if caps is not None and device not in (None, "auto"):
        raise ValueError("caps: describes a device, and device selects an actual one; leave one of them out")
    return Plan(_engine.plan(kind, rows, cols, k or 0, lo or 0, hi or batch or 0, descending, dtype, sorted, nan, device, caps))


_LEFT_OUT: Any = ...  # the last axis, but a data frame needs one


def explain(x: _Exporter | _Buffer | _Viewed, k: int, dim: int | None = _LEFT_OUT, largest: bool = True, sorted: bool = True, *,
            nan: _NanChoice | None = None, lengths: _Lengths = None, device: str | None = "auto", axis: Any = ...,
            run: bool = False) -> Plan:
    """Why topk takes its time for this very array, and what would be faster; print the answer.

    The arguments are those of topk, except for by, offsets and out. Nothing is ranked, but up to 3 MiB of x are read, to time that.
    run=True also calls topk once, and reports what it did: which kernel ran, whether it switched to another, and why.

    Returns the Plan that topk would run. Its predicted_ns is for all of x: no less than reading it takes, and with the time to copy
    elements together that do not lie side by side. advice lists what its size, axis, strides, dtype and options cost, and as_dict()
    has the times of copying and reading. Raises what topk raises, but takes tensors that require a gradient. A source other than "fallback"
    means that a rule or a tuning table affected the plan. A note reports an ignored or slow rule.

    >>> import numpy, spiraltorch
    >>> x = numpy.zeros((1000, 64), dtype="float32")
    >>> spiraltorch.explain(x, 10).advice
    []
    >>> print(spiraltorch.explain(x, 10, dim=0).advice[0][:46])
    The elements of a row lie 256 bytes apart, as
    >>> spiraltorch.explain(numpy.arange(100_000.0), 100, device="cpu", run=True).trace["reason"]
    'rows are ascending'
    """
    from ._select.explain import explanation

    return Plan(explanation(x, k, dim, largest, sorted, nan, lengths, device, axis, run))


def devices() -> list[Device]:
    """The devices of this machine: all five backends are always listed, with the reason where one cannot run.

    Returns a list of Device.

    >>> import spiraltorch
    >>> [device.available for device in spiraltorch.devices() if device.id == "cpu"]
    [True]
    """
    return [Device(**found) for found in _engine.devices()]
