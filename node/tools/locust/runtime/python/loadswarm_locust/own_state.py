"""Finds the objects of the locustfile's modules that change during a run. Each process has its own copy of them."""

from __future__ import annotations

import ctypes
import gc
import io
import itertools
import logging
import random
import re
import sys
import time
from array import array
from collections import deque
from contextlib import suppress
from types import BuiltinFunctionType, CodeType, FrameType, FunctionType, MethodType, ModuleType
from typing import Any, Callable, Iterator

import gevent
from greenlet import greenlet

from .loading import is_own_file

#: One comparison visits about this many objects, shared among the names. More would take CPU time from the users.
MAX_VISITED = 50_000
#: Each name gets a share within these bounds.
MIN_PER_NAME, MAX_PER_NAME = 20, 1000
#: Of a large container, only this many items at each end are compared, besides its length.
MAX_ITEMS = 50
#: The objects are compared after this time, and then at intervals that double up to the second value.
FIRST_SECONDS, MAX_SECONDS = 1, 60
#: A comparison lets the users run after this time.
TURN_SECONDS = 0.001

_VALUES = (str, bytes, int, float, complex, bool, type(None))
#: These change without holding the test's data.
_MACHINERY = (ModuleType, CodeType, greenlet, logging.Logger, logging.Handler, re.Pattern, property)
_LOCK = re.compile(r"(_?thread|gevent).*(lock|semaphore)", re.IGNORECASE)
_POINTER_BYTES = ctypes.sizeof(ctypes.c_void_p)


def _members(holder: Any) -> Iterator[tuple[str, Any]]:
    items = list(vars(holder).items())
    return ((key, value) for key, value in items if not key.startswith(("__", "_abc_")))


def _is_of(value: Any, module: str, name: str) -> bool:
    """Tests for a class of a library without importing that."""
    return issubclass(type(value), getattr(sys.modules.get(module), name, ()))


def _is_ignored(value: Any) -> bool:
    kind = type(value)
    if issubclass(kind, (*_MACHINERY, type)) or _LOCK.match(f"{kind.__module__}.{kind.__name__}"):
        return True
    if kind is FunctionType:
        return not is_own_file(value.__code__.co_filename)
    if kind in (MethodType, BuiltinFunctionType):
        # The functions of `random` are methods of one object, which each process seeds differently.
        return bool(value.__self__ is vars(random)["_inst"])
    if issubclass(kind, io.IOBase):
        # What a test writes comes back from all agents.
        return not value.closed and not value.readable()
    # These hold only what pandas has derived from a table, and fill their caches when they are read.
    if _is_of(value, "pandas", "Index") or _is_of(value, "pandas.core.groupby", "GroupBy"):
        return True
    return any(str(each.__module__).split(".")[0] == "locust" for each in kind.__mro__)


def _memory_of(value: Any) -> bytes:
    """Returns an object's C structure, as iterators, readers and random generators show their position nowhere else."""
    kind, start = type(value), object.__basicsize__
    memory = bytearray(ctypes.string_at(id(value), kind.__basicsize__))
    for offset in (kind.__weakrefoffset__, kind.__dictoffset__):
        if offset > 0:
            memory[offset : offset + _POINTER_BYTES] = bytes(_POINTER_BYTES)
    return bytes(memory[start:])


def _ends(items: Any) -> list[Any]:
    last = reversed(items) if len(items) > MAX_ITEMS and not isinstance(items, (set, frozenset)) else ()
    return [*itertools.islice(items, MAX_ITEMS), *itertools.islice(last, MAX_ITEMS)]


def _state_of_table(table: Any) -> tuple[Any, list[Any]]:
    """Reading a table of NumPy or pandas fills caches inside it, so only its shape and the cells at its ends count."""
    if _is_of(table, "numpy", "ndarray"):
        ends = [table.flat[:MAX_ITEMS], table.flat[-MAX_ITEMS:]]
    else:
        columns = (slice(MAX_ITEMS),) * (table.ndim - 1)
        rows = (slice(MAX_ITEMS), slice(-MAX_ITEMS, None))
        ends = [table.iloc[(each, *columns)].to_numpy().ravel() for each in rows]
    cells = [cell for end in ends for cell in end.tolist()]
    # Other cells, such as times, are new objects at each reading.
    values = tuple(cell for cell in cells if type(cell) in _VALUES and cell == cell)
    return (table.shape, values), [cell for cell in cells if type(cell) in (list, dict, set)]


def _state_of(value: Any) -> tuple[Any, list[Any]]:
    """Returns an object's own state and the objects that it holds. Except for a table, it runs no code of its class."""
    kind = type(value)
    if _is_of(value, "numpy", "ndarray") or _is_of(value, "pandas", "DataFrame") or _is_of(value, "pandas", "Series"):
        return _state_of_table(value)
    if kind in (list, tuple, set, frozenset):
        return len(value), _ends(value)
    if kind is dict:
        return len(value), [part for item in _ends(value.items()) for part in item]
    if kind is deque:
        return _memory_of(value), _ends(value)
    if kind in (bytearray, array):
        return (len(value), bytes(value[:4096])), []
    if kind is FunctionType:
        return None, [value.__closure__, value.__defaults__, value.__kwdefaults__, value.__dict__]
    if kind is FrameType:
        return value.f_lasti, list(value.f_locals.values())
    with suppress(AttributeError):
        # Python makes this dictionary at its first use, which would otherwise look like a change.
        object.__getattribute__(value, "__dict__")
    # Faker, for example, keeps its random generator in a class.
    classes = (each for each in kind.__mro__ if each.__module__ != "builtins")
    shared = [member for each in classes for _, member in _members(each) if not hasattr(type(member), "__get__")]
    return _memory_of(value), [*shared[:MAX_ITEMS], *_ends(gc.get_referents(value))]


class OwnState:
    """Create this just before the first user starts. Objects for which `is_divided` is true are left out."""

    def __init__(self, is_divided: Callable[[Any], bool], on_changed: Callable[[list[str]], None]) -> None:
        self._is_divided, self._on_changed = is_divided, on_changed
        modules = [each for each in list(sys.modules.values()) if type(each) is ModuleType]
        self._namespaces = {id(vars(each)) for each in modules}
        self._modules = [each for each in modules if is_own_file(str(vars(each).get("__file__") or "<"))]
        self._named: set[str] = set()
        places = dict(self._places())
        self._share = max(MIN_PER_NAME, min(MAX_PER_NAME, MAX_VISITED // (len(places) or 1)))
        self._before = {place: self._digest(value) for place, value in places.items()}
        self._watcher = gevent.spawn(self._watch)

    def _places(self) -> Iterator[tuple[tuple[int, str], Any]]:
        """Yields each variable of the test's modules and classes, with its holder's id and its name."""
        for module in self._modules:
            for name, value in _members(module):
                if not issubclass(type(value), type):
                    yield (id(module), name), value
                elif value.__module__ == module.__name__:
                    yield from (((id(value), f"{name}.{key}"), member) for key, member in _members(value))

    def _digest(self, root: Any) -> int:
        marks: list[Any] = []
        waiting, seen = [root], set()
        for value in itertools.islice(waiting, self._share):
            if type(value) in _VALUES:
                marks.append(value if value == value else "nan")
            elif id(value) not in seen and id(value) not in self._namespaces:
                seen.add(id(value))
                with suppress(Exception):
                    if not _is_ignored(value) and not self._is_divided(value):
                        mark, held = _state_of(value)
                        marks.append((id(type(value)), mark))
                        waiting += held if len(waiting) < self._share else ()
        return hash(tuple(marks))

    def _watch(self) -> None:
        seconds = FIRST_SECONDS
        while True:
            gevent.sleep(seconds)
            self._compare(takes_turns=True)
            seconds = min(2 * seconds, MAX_SECONDS)

    def _compare(self, takes_turns: bool) -> None:
        names, turn_at, nothing = [], time.monotonic(), hash(())
        for place, value in list(self._places()):
            if place[1] not in self._named and self._digest(value) != self._before.get(place, nothing):
                names.append(place[1])
            if takes_turns and time.monotonic() > turn_at + TURN_SECONDS:
                gevent.sleep(TURN_SECONDS)
                turn_at = time.monotonic()
        self._named.update(names)
        if names:
            self._on_changed(list(dict.fromkeys(names)))

    def end(self) -> None:
        self._watcher.kill()
        self._compare(takes_turns=False)
