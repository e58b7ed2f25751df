"""Runs a LoadTestShape in simulated time and records its user counts in the plan, so that agents need not run it."""

from __future__ import annotations

import dis
import inspect
import io
import logging
import math
import sys
import time
from contextlib import contextmanager, redirect_stdout
from types import CodeType, FunctionType, ModuleType
from typing import Any, Iterator

import gevent

#: The plan's schema has the same limit.
MAX_CHANGES = 2000
#: A shape that lasts longer runs live instead, because simulating it would delay the start.
MAX_PLAYED_SECONDS = 86_400
#: Locust calls `tick` just after each full second, which decides comparisons such as `run_time > 10`.
TICK_DELAY_SECONDS = 0.001

_CLOCKS = ("time", "monotonic", "perf_counter")
_HARMLESS_MODULES = {"math", "random", "time", "gevent", "logging", "os", "collections", "bisect", "itertools", "json"}
_CONSTANT_TYPES = (int, float, str, bytes, tuple, frozenset, type(None), logging.Logger)


class _DependsOnRun(BaseException):
    """Raised when a shape reads the run's state. It is a BaseException, so `except Exception` cannot catch it."""


def change_of(tick: Any) -> dict[str, Any]:
    """Converts a result of the shape's `tick`, which must not be None, to the plan's format."""
    users, rate, classes = tick[0], tick[1], tick[2] if len(tick) > 2 else None
    change = {"users": max(0, int(users)), "spawnRate": float(rate) if rate > 0 else 1}
    return {**change, "classes": [each.__name__ for each in classes]} if classes else change


def record(environment: Any, duration_ms: float | None = None) -> Any:
    """Runs the shape and returns the value for the plan's `locust.shape`. The shape cannot be used afterwards."""
    shape = environment.shape_class
    if _shares_state(type(shape)):
        return "live"
    runner = shape.runner = _PlayedRunner(environment)
    end = MAX_PLAYED_SECONDS if duration_ms is None else min(MAX_PLAYED_SECONDS, duration_ms / 1000)
    changes: list[dict[str, Any]] = []
    last = None
    try:
        with _simulated_time(runner), redirect_stdout(io.StringIO()):
            shape.reset_time()
            while runner.now < end and len(changes) <= MAX_CHANGES:
                began = runner.now
                runner.now += TICK_DELAY_SECONDS
                tick = shape.tick()
                runner.now = round(runner.now - TICK_DELAY_SECONDS, 3)
                if tick is None:
                    return {"changes": changes, "end": runner.now}
                if (change := change_of(tick)) != last:
                    runner.change(change["users"], change["spawnRate"])
                    changes.append({"at": runner.now, **change})
                    last = change
                runner.now = max(runner.now, began + 1)
    except (_DependsOnRun, Exception):
        # Run the shape live instead. The simulation may have caused the error, and a real bug will recur there.
        return "live"
    is_whole = duration_ms is not None and runner.now * 1000 >= duration_ms and len(changes) <= MAX_CHANGES
    return {"changes": changes} if is_whole else "live"


class _Only:
    """A stub with only the given attributes. A load shape that reads any other attribute depends on the run."""

    def __init__(self, **known: Any) -> None:
        vars(self).update(known)

    def __getattr__(self, name: str) -> Any:
        raise _DependsOnRun


class _PlayedRunner(_Only):
    def __init__(self, environment: Any) -> None:
        names = ("parsed_options", "user_classes", "user_classes_by_name", "host")
        known = {name: getattr(environment, name, None) for name in names}
        super().__init__(environment=_Only(runner=self, **known), user_classes=environment.user_classes)
        self.now = 0.0
        self.target_user_count = 0
        self._from, self._since, self._rate = 0, 0.0, 1.0

    def change(self, users: int, rate: float) -> None:
        self._from, self._since, self._rate, self.target_user_count = self.user_count, self.now, rate, users

    @property
    def user_count(self) -> int:
        step = max(1, math.floor(self._rate))
        moved = step * math.ceil((self.now - self._since - 2 * TICK_DELAY_SECONDS) * self._rate / step)
        return max(self._from - moved, min(self._from + moved, self.target_user_count))


@contextmanager
def _simulated_time(runner: _PlayedRunner) -> Iterator[None]:
    def sleep(seconds: float = 0) -> None:
        runner.now += seconds

    def clock_from(start: float) -> Any:
        return lambda: start + runner.now

    fakes: list[tuple[Any, str, Any]] = [(time, "sleep", sleep), (gevent, "sleep", sleep)]
    fakes += [(time, name, clock_from(getattr(time, name)())) for name in _CLOCKS]
    real = [(module, name, getattr(module, name)) for module, name, _ in fakes]
    logging.disable()
    try:
        for module, name, fake in fakes:
            setattr(module, name, fake)
        yield
    finally:
        logging.disable(logging.NOTSET)
        for module, name, function in real:
            setattr(module, name, function)


def _functions(holder: Any) -> Iterator[FunctionType]:
    """Yields the functions of a class, or those of a module and of the classes that it defines."""
    for value in list(vars(holder).values()):
        value = value.fget if isinstance(value, property) else getattr(value, "__func__", value)
        if isinstance(value, FunctionType):
            yield inspect.unwrap(value)
        elif inspect.isclass(value) and isinstance(holder, ModuleType) and value.__module__ == holder.__name__:
            yield from _functions(value)


def _instructions(code: CodeType) -> Iterator[dis.Instruction]:
    yield from dis.get_instructions(code)
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _instructions(constant)


def _shares_state(shape: type) -> bool:
    """Returns False only if the shape's code clearly shares no state with users, listeners or the outside world."""
    bases = [base for base in shape.__mro__ if base.__module__.split(".")[0] not in ("locust", "builtins", "abc")]
    own = [function for base in bases for function in _functions(base)]
    read: list[tuple[str, Any]] = []
    for function in own:
        steps = list(_instructions(function.__code__))
        for step, following in zip(steps, steps[1:]):
            if step.opname == "STORE_GLOBAL" or (step.opname == "LOAD_GLOBAL" and step.argval == "open"):
                return True
            if step.opname != "LOAD_GLOBAL" or step.argval not in function.__globals__:
                continue
            value = function.__globals__[step.argval]
            if inspect.isclass(value) and value not in bases and following.opname.endswith(("_ATTR", "_METHOD")):
                return True
            if isinstance(value, FunctionType) and value.__globals__ is function.__globals__:
                own += [] if value in own else [value]
            else:
                read.append((step.argval, value))
    modules = [sys.modules[base.__module__] for base in bases]
    others = [function for module in modules for function in _functions(module) if function not in own]
    steps = [step for function in others for step in _instructions(function.__code__)]
    named = {step.argval for step in steps if step.opname.startswith(("LOAD_GLOBAL", "LOAD_ATTR"))}
    stored = {step.argval for step in steps if step.opname == "STORE_GLOBAL"}
    if {shape.__name__, "shape_class"} & named:
        return True
    return any(name in stored or not _is_fixed(value, name in named) for name, value in read)


def _is_fixed(value: Any, is_shared: bool) -> bool:
    if isinstance(value, ModuleType):
        return value.__name__ in _HARMLESS_MODULES
    if inspect.isclass(value) or isinstance(value, _CONSTANT_TYPES):
        return True
    if callable(value):
        return getattr(value, "__module__", None) in ("math", "random")
    return not is_shared and isinstance(value, (list, dict, set))
