# SPDX-License-Identifier: AGPL-3.0-or-later
"""``spiraltorch.sample`` for logits on a GPU.

With `top_k`, only the candidates are downloaded. The CPU then draws from rows in which every other logit is minus infinity, and so gets
the token that it would get from the whole rows. Penalties and bans can move n tokens, so these and n further candidates come along.
"""
from __future__ import annotations

import typing

from .. import _engine
from .._core.dtypes import DTYPES, numpy
from .fallback import map_tensors, to_device
from .operators.joining import cat
from .ops import _wrap
from .tensor import Tensor

_EXACT_IN_FLOAT32 = 1 << 24


def _tokens_in(given: typing.Any) -> typing.Iterator[int]:
    """Yield the tokens that an option names for any row: in lists, arrays, masks or the keys of dicts."""
    if isinstance(given, (dict, list, tuple, set, range)) and not any(isinstance(each, (bool, numpy.bool_)) for each in given):
        for each in given:
            yield from (each,) if type(each) is int else _tokens_in(each)
    elif given is not None:
        array = numpy.asarray(given)
        yield from (array.nonzero()[-1] if array.dtype == bool else array.reshape(-1)).tolist()


def _moved_tokens(options: typing.Mapping[str, typing.Any], vocabulary: int) -> typing.List[int]:
    """Return the valid tokens whose logits the options may change."""
    repeats = numpy.any(numpy.not_equal(options.get("repetition_penalty", 1), 1))
    counts = any(numpy.any(options.get(name, 0)) for name in ("frequency_penalty", "presence_penalty"))
    names = ["leave_out", "logit_bias", *["prompt"] * bool(repeats), *["generated"] * bool(repeats or counts)]
    return sorted({each for name in names for each in _tokens_in(options.get(name)) if type(each) is int and 0 <= each < vocabulary})


def _candidates(logits: Tensor, count: int, moved: typing.List[int]) -> typing.Any:
    """Return the logits as an array that has only the `count` largest of each row, and those of the tokens `moved`."""
    values, tokens = _engine.sort(logits, -1, True, 0, count)
    parts = [values.float(), tokens.float(), *([logits[..., _wrap(moved)].float()] if moved else [])]
    packed = cat(parts, -1).numpy(force=True)  # one download
    rows = numpy.full(logits._shape, -numpy.inf, "float32")
    numpy.put_along_axis(rows, packed[..., count:2 * count].astype("int64"), packed[..., :count], -1)
    rows[..., moved] = packed[..., 2 * count:]
    return rows


def sample(logits: Tensor, temperature: typing.Any = 1, top_k: typing.Any = 0, *others: typing.Any,
           **options: typing.Any) -> _engine.Sample:
    """Sample on the CPU, from as little of the logits as the options need. The results are tensors on the device of the logits."""
    if logits.requires_grad and _engine.is_recording():
        raise ValueError("logits: requires a gradient, which this function does not propagate; give logits.detach()")
    temperature, top_k, others, options = map_tensors(lambda each: to_device(each, None), (temperature, top_k, others, options))
    vocabulary = logits._shape[-1] if logits._shape and logits._kind in ("float32", "float16", "bfloat16") else 0
    kept = 1 if isinstance(temperature, (int, float)) and temperature == 0 else top_k if type(top_k) is int else 0
    moved = _moved_tokens(options, vocabulary) if kept > 0 else []
    is_worthwhile = kept > 0 and 4 * (kept + len(moved)) < vocabulary <= _EXACT_IN_FLOAT32
    rows = _candidates(logits, kept + len(moved), moved) if is_worthwhile else logits.numpy(force=True)
    drawn = _engine.sample(rows, temperature, top_k, *others, **options)
    return _engine.Sample(*(to_device(_wrap(numpy.asarray(each), DTYPES[each.dtype.name]), logits._device) for each in drawn))
