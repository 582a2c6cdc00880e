# SPDX-License-Identifier: AGPL-3.0-or-later
'''The operator table. Each operator is declared once, and gets all the forms that PyTorch has for it.

    @op(inplace=True)
    def square(x: Tensor) -> Tensor:
        """Return the square of each element."""
        return x * x

This declares ``spiraltorch.square(x)``, which also takes ``input=`` and ``out=``, and the methods ``x.square()`` and ``x.square_()``.
functions.py and methods.py publish the entries, and tools/write_stubs.py writes their type stubs.

Calls by position pass through one small wrapper, or none. Aliases of keywords and ``out`` are looked at only if they are given.
'''
from __future__ import annotations

import collections
import inspect
import sys
import types
import typing

from ..._core import devices
from ..._core.downloads import is_foreign_gpu_array
from ..._core.dtypes import can_cast, float32, numpy
from ..._core.errors import ArgumentError, DtypeError
from ..._core.exports import not_implemented, set_module
from ..._engine import Error, Value
from .. import fallback, numpy_protocol, ops, subclasses

_Function = typing.Callable[..., typing.Any]
_Declared = typing.TypeVar("_Declared", bound=_Function)

FUNCTIONS: dict[str, _Function] = {}  # the top-level functions
METHODS: dict[str, _Function] = {}
RESULT_TYPES: dict[str, type] = {}

# Released functions keep the names of their leading parameters in their signatures. PyTorch's names work as well.
_RELEASED_PARAMETERS = {
    **dict.fromkeys("add all allclose any bmm chunk diag div eq equal flatten flip gather ge gt le log1p log_softmax lt mean mm mul narrow "
                    "ne neg norm numel permute reshape squeeze std sub sum t transpose unsqueeze var".split(), ("self",)),
    **dict.fromkeys(("matmul", "maximum", "minimum"), ("a", "b")),
    "split": ("x", "split_size_or_sections"), "where": ("condition", "a", "b"),
}
_NUMPY_KEYWORDS = {"axis": "dim", "keepdims": "keepdim"}
# The functions that create their result on the default device.
FACTORIES = frozenset("arange as_tensor asarray bartlett_window blackman_window empty empty_permuted empty_strided eye full hamming_window "
                      "hann_window linspace logspace ones rand randint randn randperm scalar_tensor tensor tril_indices "
                      "triu_indices zeros".split())


class Form:
    """One way to call an operator. It stands between the public function and the implementation in the ``__wrapped__`` chain.

    Only ``help`` and similar tools need the signature, so it is computed when they ask.
    """

    def __init__(self, implementation: _Function, name: str, aliases: dict[str, str], leading: typing.Sequence[str] = (),
                 adds_out: bool = False) -> None:
        self.__wrapped__, self.name, self.aliases, self.leading, self.adds_out = implementation, name, aliases, leading, adds_out
        self.special = {*aliases, "out"} if adds_out else set(aliases)  # the keywords that the implementation does not know

    @property
    def __signature__(self) -> inspect.Signature:
        signature = inspect.signature(self.__wrapped__)
        parameters = [each for each in signature.parameters.values() if not each.name.startswith("_")]
        parameters[:len(self.leading)] = [each.replace(name=name) for each, name in zip(parameters, self.leading, strict=False)]
        if self.adds_out:
            parameters.append(inspect.Parameter("out", inspect.Parameter.KEYWORD_ONLY, default=None, annotation="typing.Any"))
        return signature.replace(parameters=sorted(parameters, key=lambda each: each.kind))

    def __call__(self, /, *args: typing.Any, **keywords: typing.Any) -> typing.Any:
        """Call the implementation with aliases of keywords, or with `out`."""
        out = keywords.pop("out", None) if self.adds_out else None
        for alias in self.special.intersection(keywords):
            if self.aliases[alias] in keywords:
                raise TypeError(f"{alias}: is an alias of {self.aliases[alias]}; give only one of them")
            keywords[self.aliases[alias]] = keywords.pop(alias)

        result = self.__wrapped__(*args, **keywords)
        if out is None:
            return result
        if self.name in ("zeros", "ones", "full") and getattr(out, "_overlaps", False) and out._shape == result._shape:
            return out.fill_(result[(0,) * result.ndim])  # an expanded tensor can be filled, but not copied to
        return write_out(out, result)

    def call_with_other_input(self, first: typing.Any, /, *args: typing.Any, **keywords: typing.Any) -> typing.Any:
        """Call a function whose first argument is not a tensor. An array becomes one, and some operators take numbers."""
        if getattr(first, "is_sparse", False):
            return getattr(first, self.name)(*args, **keywords)
        if isinstance(first, numpy.ndarray):
            first = wrap_operand(first, *args)

        try:
            return self(first, *args, **keywords)
        except AttributeError as error:
            if error.obj is not first:
                raise
            raise not_a_tensor(self.name, first) from None


def not_a_tensor(operator: str, given: object) -> TypeError:
    """Return the error for an operand of another type."""
    package, kind = type(given).__module__.partition(".")[0], type(given).__name__
    if is_foreign_gpu_array(given):
        return TypeError(f"{operator}: takes SpiralTorch's tensors, but got a GPU array of {package}; use that library's {operator}. "
                         "Only selections, such as topk, rank_window and median, read other libraries' GPU arrays")
    if kind == "Tensor":  # "a tensor, but got Tensor" would make no sense
        return TypeError(f"{operator}: expected a spiraltorch.Tensor, but got {package}.Tensor; convert it with spiraltorch.tensor(...)")
    return TypeError(f"{operator}: expected a tensor, but got {kind}; convert it with tensor(...)")


def wrap_operand(array: typing.Any, *others: object) -> ops.Tensor:
    """Return a NumPy array as a tensor. As in ``array + x``, floats follow a tensor among the other operands."""
    follows = array.dtype.kind == "f" and any(isinstance(each, Value) and each._kind != "float64" for each in others)
    return ops._wrap(array, float32 if follows else None)


def write_out(out: typing.Any, result: typing.Any) -> typing.Any:
    """Copy a result, or a tuple of results, into `out`. An empty `out` takes the result's shape."""
    results = tuple(result) if isinstance(result, (tuple, list)) else (result,)
    targets = tuple(out) if isinstance(out, (tuple, list)) else (out,)
    if len(targets) != len(results) or not all(isinstance(each, Value) for each in (*targets, *results)):
        raise TypeError(f"out: expected {len(results)} tensor{'s' * (len(results) > 1)}, one for each tensor that the operator returns")

    # Check all targets before writing to any.
    for target, each in zip(targets, results, strict=True):
        if each.requires_grad:
            raise RuntimeError("out: does not support autograd, but an argument requires a gradient; use the returned tensor instead")
        if target._shape != each._shape and target.numel():
            raise ArgumentError(f"out: has shape {target._shape}, but the result has {each._shape}; give that shape, or an empty tensor")
        if not can_cast(each.dtype, target.dtype):
            raise DtypeError(f"out: has {target.dtype}, which cannot hold a result of {each.dtype}")

    for target, each in zip(targets, results, strict=True):
        if target._shape != each._shape:
            target._become(each.to(target.device, target.dtype, copy=True))
        else:
            target.copy_(each)

    if hasattr(result, "_fields"):  # a named tuple
        return type(result)(*targets)
    return targets if isinstance(result, (tuple, list)) else targets[0]


def _named(function: typing.Any, module: str, qualname: str, doc: str | None) -> _Function:
    function.__module__, function.__qualname__, function.__name__, function.__doc__ = module, qualname, qualname.rpartition(".")[2], doc
    return typing.cast(_Function, function)


def _copy(function: typing.Any) -> _Function:
    """Return a function with the same code, which can have another name."""
    copy = types.FunctionType(function.__code__, function.__globals__, None, function.__defaults__, function.__closure__)
    copy.__kwdefaults__, copy.__annotations__ = function.__kwdefaults__, function.__annotations__
    vars(copy).update(vars(function))
    return copy


def _add_default_device(form: Form, count: int, keywords: dict[str, typing.Any]) -> None:
    """Complete a call with `count` positional arguments, unless it comes from this package: operators follow their operands."""
    code, caller = inspect.unwrap(form).__code__, sys._getframe(2).f_globals.get("__name__", "")
    if "device" not in code.co_varnames[:min(count, code.co_argcount)] and not caller.startswith("spiraltorch."):
        keywords["device"] = devices.or_default(keywords.get("device"))


def _wrapper(form: Form, checks_input: bool = False, is_factory: bool = False, is_method: bool = False) -> _Function:
    is_plain = form.special.isdisjoint
    intercepting = () if is_factory or is_method else subclasses.CLASSES

    def call(*args: typing.Any, **keywords: typing.Any) -> typing.Any:
        if intercepting and (candidates := subclasses.intercepting((*args, *keywords.values()) if keywords else args)):
            return subclasses.dispatch(call, candidates, args, keywords)
        if checks_input and args and not isinstance(args[0], Value):
            return form.call_with_other_input(*args, **keywords)
        if is_factory and devices.may_have_default and devices.or_default(None):
            _add_default_device(form, len(args), keywords)

        try:
            if not keywords:
                return form.__wrapped__(*args)
            return form.__wrapped__(*args, **keywords) if is_plain(keywords) else form(*args, **keywords)
        except Error as error:
            return fallback.retry(error, form.name, form, args, keywords)

    call.__annotations__ = {}  # get_type_hints would look up their names in the module of the implementation
    call.__wrapped__ = form  # type: ignore[attr-defined]
    return call


def _in_place(implementation: _Function) -> _Function:
    def in_place(x: typing.Any, /, *args: typing.Any, **keywords: typing.Any) -> typing.Any:
        return x._assign(implementation(x, *args, **keywords))

    in_place.__wrapped__ = implementation  # type: ignore[attr-defined]
    return in_place


def _parameters(function: typing.Any) -> tuple[str, ...]:
    code = inspect.unwrap(function).__code__
    return typing.cast(tuple[str, ...], code.co_varnames[:code.co_argcount + code.co_kwonlyargcount])


def _function(implementation: _Function, name: str, module: str, aliases: dict[str, str], checks_input: bool) -> _Function:
    parameters = _parameters(implementation)
    leading = () if module else _RELEASED_PARAMETERS.get(name, ())
    own = {**dict(zip(leading, parameters, strict=False)), **({"input": "x"} if "x" in parameters else {}), **aliases}

    form = Form(implementation, name, {alias: to for alias, to in own.items() if alias not in parameters}, leading, "out" not in parameters)
    wrapper = _wrapper(form, checks_input, is_factory=name in FACTORIES and not module)
    return _named(wrapper, f"spiraltorch.{module}".rstrip("."), name, implementation.__doc__)


def _method(implementation: _Function, name: str, aliases: dict[str, str], doc: str | None) -> _Function:
    method = _wrapper(Form(implementation, name, aliases), is_method=True) if aliases else _copy(implementation)
    return _named(method, "spiraltorch", f"Tensor.{name}", doc)


def op(names: str = "", *, function: bool = True, method: bool = True, inplace: bool | _Function = False, module: str = "",
       keywords: typing.Mapping[str, str] | None = None, reduction: bool = False,
       takes_containers: bool = False) -> typing.Callable[[_Declared], _Declared]:
    """Return a decorator that enters an operator in the table. It returns the public function, or the implementation if there is none.

    `names` are the operator's names, separated by spaces. The default is the name of the implementation.
    `function` and `method` say which of the two forms exist.
    `inplace` adds the method ``name_``, which stores the result in the tensor. It may also be a faster implementation of that method.
    `module` is a namespace such as "linalg". The operator is then neither a top-level function nor a method, and that module imports it.
    `keywords` maps aliases to parameters. ``input``, ``axis`` and ``keepdims`` are always aliases of `x`, `dim` and `keepdim`.
    `reduction` lets NumPy's function of the same name call the method.
    `takes_containers` passes a first argument that is no tensor to the implementation as it is.
    """
    def declare(implementation: _Declared) -> _Declared:
        parameters, doc, functions = _parameters(implementation), implementation.__doc__, []
        aliases = {alias: to for alias, to in _NUMPY_KEYWORDS.items() if to in parameters and alias not in parameters}
        aliases.update(keywords or {})
        # Whether the function must check that its first argument is a tensor, and convert it or raise an error if not.
        checks_input = parameters[:1] == ("x",) if module == "nn.functional" else method and not module and not takes_containers

        for name in names.split() or [implementation.__name__]:
            if function:
                functions.append(_function(implementation, name, module, aliases, checks_input))
            if module:
                continue

            if function:
                _enter(FUNCTIONS, functions[-1])
            if method and reduction:
                _enter(METHODS, numpy_protocol.reduction(_method(implementation, name, {}, doc)))
            elif method:
                _enter(METHODS, _method(implementation, name, aliases, doc))
            if inplace:
                _enter(METHODS, _method(inplace if callable(inplace) else _in_place(implementation), f"{name}_", aliases,
                                        f"The in-place form of ``{name}``: store the result in this tensor, and return the tensor."))
        return typing.cast(_Declared, functions[0] if functions else implementation)

    return declare


def _enter(table: dict[str, _Function], function: _Function) -> None:
    if table.setdefault(function.__name__, function) is not function:
        raise ValueError(f"{function.__qualname__} is declared twice")


def result_type(name: str, fields: str) -> typing.Any:
    """Return a named tuple for an operator with several results. It is public as ``spiraltorch.return_types.<name>``."""
    result = collections.namedtuple(name, fields)  # type: ignore[misc] # the name is not a literal
    result.__doc__ = f"The results of ``{name}``: {', '.join(fields.split())}."
    set_module("spiraltorch.return_types", result)
    RESULT_TYPES[name] = result
    return result


def absent(module: str) -> typing.Callable[[str], typing.Any]:
    """Return a ``__getattr__`` for a public module, whose AttributeError points to the list of missing operators."""
    def __getattr__(name: str) -> typing.NoReturn:
        raise not_implemented(sys.modules[f"spiraltorch.{module}"], name)

    return __getattr__
