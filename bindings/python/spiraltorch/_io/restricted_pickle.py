# SPDX-License-Identifier: AGPL-3.0-or-later
"""A restricted unpickler for numbers, strings and containers. It never imports anything that a file names.

A pickle is a program for a stack machine (see the pickletools module). This interpreter omits the opcodes that construct arbitrary objects.
It looks up global names in the caller's table and among those that the program has declared safe, and rejects all others. Python's
Unpickler can be restricted too, but it still sets attributes on the allowed objects, and allocates as much memory as a length field in the
file requests.
"""
from __future__ import annotations

import collections
import contextlib
import pickle
import pickletools
import sys
import typing
from _compat_pickle import IMPORT_MAPPING, NAME_MAPPING

from .. import _moved
from .expansion import Budget

_VALUES = frozenset("INT BININT BININT1 BININT2 LONG LONG1 LONG4 FLOAT BINFLOAT STRING BINSTRING SHORT_BINSTRING UNICODE BINUNICODE "
                    "BINUNICODE8 SHORT_BINUNICODE BINBYTES BINBYTES8 SHORT_BINBYTES BYTEARRAY8".split())
_NEW: dict[str, typing.Callable[[], object]] = {
    "NONE": lambda: None, "NEWTRUE": lambda: True, "NEWFALSE": bool, "EMPTY_LIST": list, "EMPTY_TUPLE": tuple, "EMPTY_DICT": dict,
    "EMPTY_SET": set}
_SIZED = (str, bytes, bytearray, list, tuple, dict, set, frozenset)
_MAX_OF_A_KEY = 64  # parts per key: hashing shared nested tuples takes exponential time, and deep ones overflow the stack
_MAX_GIVEN_A_BYTE = 16  # items passed to makers per input byte: two bytes suffice to pass a whole list again
_REFERENCES = frozenset("BINGET LONG_BINGET GET NONE NEWTRUE NEWFALSE BININT1 EMPTY_TUPLE".split())  # these push an existing object
_ENTRY_BYTES = 80  # for a mark, an entry of the memo, or a container's entry in reject_parts
SAFE_GLOBALS: dict[str, object] = {}  # by name; see spiraltorch.serialization


class NotAllowedError(ValueError, pickle.UnpicklingError):
    """A pickle names a class or function that is not allowed. Programs for PyTorch catch this as UnpicklingError."""


class Part:
    """An intermediate object, such as a storage. It may be an argument of a Maker, but must not appear in the result."""

    name = ""

    def set_state(self, state: object) -> None:
        raise ValueError(f"changes {self.name}")


class Maker(Part):
    """A safe substitute for a global name that pickles call. `make` receives the pickle's arguments."""

    def __init__(self, name: str, make: typing.Callable[..., typing.Any]) -> None:
        self.name, self.make = name, make

    def __call__(self, *arguments: object) -> object:
        return self.make(*arguments)


def is_valid_key(given: object, tuples: tuple[type, ...] = (tuple, frozenset)) -> bool:
    """Whether this reader accepts it as a dict key or set element. tuples: the containers that a key may consist of."""
    parts = [given]
    for part in parts:
        if isinstance(part, tuples) and len(parts) + len(typing.cast(tuple, part)) <= _MAX_OF_A_KEY:
            parts.extend(typing.cast(tuple, part))
        elif isinstance(part, (tuple, frozenset, Part)) or (isinstance(part, int) and part.bit_length() > 64):
            return False
    return True


def reject_other_tensors(name: str) -> None:
    """Raise ValueError if a name without a substitute is one of those with which PyTorch rebuilds its tensors."""
    if name.startswith("torch._utils._rebuild"):
        raise ValueError(f"names {name!r:.100}, but quantized, nested and meta tensors are not loaded; save dense tensors instead")


def _key(given: object) -> typing.Any:
    if not is_valid_key(given):
        raise ValueError("has a key that is not a number, a string or a short tuple of these")
    return given


def _bytes(text: str = "", encoding: str = "latin1") -> bytes:
    """Decode bytes, which pickle protocol 2 stores as a Latin-1 string."""
    if type(encoding) is not str or encoding != "latin1":
        raise ValueError("has bytes in another encoding than latin1")
    return str.encode(text, "latin1")


def _plain(given: object) -> typing.Any:
    """Only built-in containers are iterated: a view of a few bytes can be a tensor with any number of elements."""
    if not isinstance(given, _SIZED):
        raise ValueError(f"builds a container from a {type(given).__name__}")
    return given


_STANDARD: dict[str, typing.Callable[..., typing.Any]] = {
    "collections.OrderedDict": lambda pairs=(): collections.OrderedDict((_key(key), each) for key, each in map(_plain, _plain(pairs))),
    "collections.Counter": lambda counts: collections.Counter({_key(key): each for key, each in dict.items(counts)}),
    "builtins.set": lambda items=(): {_key(each) for each in _plain(items)},
    "builtins.frozenset": lambda items=(): frozenset(_key(each) for each in _plain(items)),
    "builtins.complex": lambda real, imaginary: complex(float(real), float(imaginary)),
    "builtins.bytes": _bytes,
    "builtins.bytearray": lambda content=b"": bytearray(memoryview(_plain(content))),  # an integer would be a size
    "_codecs.encode": _bytes}


def _own_object(module: str, name: str) -> object:
    """Return what an imported module of this package has under PyTorch's name or a path of stored pickles, or None."""
    package, _, path = module.partition(".")
    if package not in ("torch", "spiraltorch"):
        return None
    path = "nn.functional" if path == "_C._nn" else _moved.MODULES.get(path, path)  # PyTorch defines gelu and others there
    found = sys.modules.get(f"spiraltorch.{path}".removesuffix("."))
    return None if found is None else vars(found).get(name)


@contextlib.contextmanager
def running(safe: object) -> typing.Iterator[None]:
    """Report that a safe class or function rejects what the file gives it. The file need not be damaged: the class may have changed."""
    try:
        yield
    except (AttributeError, LookupError, OverflowError, TypeError) as error:
        raise ValueError(f"has data that {getattr(safe, '__qualname__', safe)} does not accept: {error!r:.200}") from error


def _restore(instance: typing.Any, state: typing.Any) -> None:
    """Set an object's state as pickle does. Without __setstate__, it is the __dict__, or a pair of that and the values of the __slots__."""
    if hasattr(type(instance), "__setstate__"):
        instance.__setstate__(state)
        return
    attributes, slots = state if type(state) is tuple and len(state) == 2 else (state, None)
    if attributes is not None and dict.items(attributes):
        vars(instance).update(attributes)
    for name, value in () if slots is None else dict.items(slots):
        setattr(instance, name, value)


class _Bounded:
    """A file wrapper that limits reads to the remaining size, because read(n) allocates n bytes in advance."""

    def __init__(self, file: typing.IO[bytes], end: int) -> None:
        self._file, self._end = file, end
        self.readline, self.tell = file.readline, file.tell

    def read(self, count: int) -> bytes:
        return self._file.read(count if count < 256 else max(min(count, self._end - self.tell()), 0))


class _Machine:
    def __init__(self, names: typing.Mapping[str, object], outside: typing.Callable[[object], object], budget: Budget) -> None:
        self.names = {**{name: Maker(name, make) for name, make in _STANDARD.items()}, **names, **SAFE_GLOBALS}
        self.safe = {id(value) for value in SAFE_GLOBALS.values()}
        self.outside, self.charge = outside, budget.take_objects
        self.stack: list[typing.Any] = []
        self.below: list[list[typing.Any]] = []  # the stacks that marks have covered
        self.memo: dict[int, typing.Any] = {}
        self.given = 0

    def marked(self) -> list[typing.Any]:
        items, self.stack = self.stack, self.below.pop()
        self.charge(-_ENTRY_BYTES)
        return items

    def last(self, count: int) -> list[typing.Any]:
        return [self.stack.pop() for _ in range(count)][::-1]

    def find(self, module: str, name: str) -> object:
        if (stored := ".".join([module, name])) in self.names:
            return self.names[stored]
        whole = ".".join(NAME_MAPPING.get((module, name), (IMPORT_MAPPING.get(module, module), name)))  # protocol 2 has Python 2's names
        if whole in self.names:
            return self.names[whole]
        if (own := _own_object(module, name)) is not None and id(own) in self.safe:
            return own
        reject_other_tensors(whole)
        raise NotAllowedError(f"names {whole!r:.100}, but only tensors, numbers, strings and containers of them are loaded: nothing in "
                              "a file is run. Save only these types, such as model.state_dict() instead of a model, or allow the name "
                              "with serialization.safe_globals. If you trust the file, weights_only=False loads it, and runs its code, "
                              "unless TORCH_FORCE_WEIGHTS_ONLY_LOAD is set")

    def call(self, maker: typing.Any, arguments: typing.Any, only_allocates: bool) -> typing.Any:
        if id(maker) in self.safe and type(arguments) is tuple:
            reject_parts(arguments)
            with running(maker):
                return maker.__new__(maker, *arguments) if only_allocates else maker(*arguments)
        if not isinstance(maker, Maker) or type(arguments) is not tuple:
            raise ValueError("calls an object that is not an allowed constructor")
        self.given += len(arguments) + sum(len(each) for each in arguments if isinstance(each, _SIZED))
        return maker.make(*arguments)

    def put(self, items: list[typing.Any], kind: type) -> None:
        """Add items to the container at the top of the stack."""
        to = self.stack[-1]
        if kind is list and id(type(to)) in self.safe:  # such as a deque
            reject_parts(items)
            with running(type(to)):
                to.extend(items)
            return
        if not isinstance(to, kind):
            raise ValueError(f"fills a {type(to).__name__} as a {kind.__name__}")
        size_before = sys.getsizeof(to)
        if isinstance(to, dict):
            for key, each in zip(items[::2], items[1::2], strict=True):
                to[_key(key)] = each
        elif isinstance(to, set):
            to.update(_key(each) for each in items)
        else:
            typing.cast(list[typing.Any], to).extend(items)
        self.charge(sys.getsizeof(to) - size_before)

    def set_state(self, state: object) -> None:
        """Run BUILD. Attributes of a dict are dropped, except for the module versions of a state_dict."""
        to = self.stack[-1]
        if isinstance(to, Part):
            to.set_state(state)
        elif id(type(to)) in self.safe:
            reject_parts(state)
            with running(type(to)):
                _restore(to, state)
            self.charge(sys.getsizeof(getattr(to, "__dict__", None)))
        elif not isinstance(to, dict):
            raise ValueError(f"changes a {type(to).__name__}")
        elif isinstance(to, collections.OrderedDict) and isinstance(state, dict) and isinstance(state.get("_metadata"), dict):
            vars(to)["_metadata"] = state["_metadata"]
            self.charge(sys.getsizeof(vars(to)))

    def step(self, step: str, argument: typing.Any) -> None:
        match step:
            case "MARK":
                self.charge(_ENTRY_BYTES)
                self.below.append(self.stack)
                self.stack = []
            case "BINPUT" | "LONG_BINPUT" | "PUT" | "MEMOIZE":
                self.charge(_ENTRY_BYTES)
                self.memo[len(self.memo) if argument is None else _key(argument)] = self.stack[-1]
            case "APPEND" | "APPENDS":
                self.put(self.last(1) if step == "APPEND" else self.marked(), list)
            case "SETITEM" | "SETITEMS":
                self.put(self.last(2) if step == "SETITEM" else self.marked(), dict)
            case "ADDITEMS":
                self.put(self.marked(), set)
            case "BUILD":
                self.set_state(self.stack.pop())
            case "PROTO" | "FRAME" | "STOP":
                pass
            case _:
                made = self.value(step, argument)  # which may uncover another stack
                self.stack.append(made)
                if step not in _REFERENCES:
                    self.charge(sys.getsizeof(made) + (0 if step in _VALUES else _ENTRY_BYTES))

    def value(self, step: str, argument: typing.Any) -> typing.Any:
        """Return the value for an opcode that pushes one."""
        if step in _VALUES:
            return argument
        if step in _NEW:
            return _NEW[step]()
        match step:
            case "BINGET" | "LONG_BINGET" | "GET":
                return self.memo[argument]
            case "TUPLE" | "TUPLE1" | "TUPLE2" | "TUPLE3":
                return tuple(self.marked() if step == "TUPLE" else self.last(int(step[-1])))
            case "FROZENSET":
                return frozenset(_key(each) for each in self.marked())
            case "GLOBAL" | "STACK_GLOBAL":
                return self.find(*(argument.split(" ", 1) if step == "GLOBAL" else self.last(2)))
            case "REDUCE" | "NEWOBJ":
                maker, arguments = self.last(2)
                return self.call(maker, arguments, step == "NEWOBJ")
            case "BINPERSID":
                return self.outside(self.stack.pop())
        raise ValueError(f"has the opcode {step}" + (f" {argument!r:.100}" if step == "INST" else "") + ", which plain data does not need")


def reject_parts(result: object) -> None:
    """Raise ValueError if there is a Part in nested lists, tuples and dicts."""
    seen, waiting = set(), [result]
    while waiting:
        each = waiting.pop()
        if isinstance(each, Part):
            raise ValueError(f"has {each.name} by itself, but only tensors, numbers, strings and containers of them are loaded")
        if isinstance(each, (list, tuple, dict)) and id(each) not in seen:
            seen.add(id(each))
            waiting.extend(dict.values(each) if isinstance(each, dict) else each)
            if isinstance(each, collections.OrderedDict):
                waiting.append(vars(each).get("_metadata"))  # the __getattr__ of a subclass may raise anything


def read(file: typing.IO[bytes], end: int, names: typing.Mapping[str, object], outside: typing.Callable[[object], object],
         budget: Budget) -> typing.Any:
    """Return the object in the next pickle of a file. Raises ValueError if the pickle is invalid or not allowed.

    `end` is the offset of the end of the file. `names` maps "module.name" to a Maker or to a value. `outside` returns the object for a
    persistent ID. The objects that are made count against `budget`.
    """
    machine, first = _Machine(names, outside, budget), file.tell()
    try:
        for code, argument, place in pickletools.genops(typing.cast(typing.BinaryIO, _Bounded(file, end))):
            machine.step(code.name, argument)
            if machine.given > _MAX_GIVEN_A_BYTE * (typing.cast(int, place) - first + 1):
                raise ValueError("expands to far more data than its size allows")
        result = machine.stack.pop()
    except (LookupError, TypeError, OverflowError, DeprecationWarning):  # the last: an invalid string escape under -W error
        raise ValueError(f"its pickle is damaged, before byte {file.tell() - first}") from None
    reject_parts(result)
    return result
