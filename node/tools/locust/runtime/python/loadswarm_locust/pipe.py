"""Exchanges lines of JSON with the parent process over descriptors 3 and 4, which leaves stdout to the locustfile."""

from __future__ import annotations

import json
import os
from contextlib import nullcontext, suppress
from typing import Any, Callable, ContextManager

Message = Any

_IN, _OUT = 3, 4
_read: Callable[[int, int], bytes] = os.read
_write: Callable[[int, bytes], int] = os.write
_lock: ContextManager[Any] = nullcontext()
_pending = bytearray()
_unsent = bytearray()

for _fd in (_IN, _OUT):
    # A program that the locustfile starts must not keep the pipes open.
    os.set_inheritable(_fd, False)
    os.set_blocking(_fd, True)


def cooperate() -> None:
    """Switches the pipe to gevent's non-blocking I/O, so that other greenlets run while one waits for it."""
    global _read, _write, _lock
    from gevent import lock
    from gevent import os as gevent_os

    if _read is gevent_os.nb_read:
        return
    for fd in (_IN, _OUT):
        os.set_blocking(fd, False)
    _read, _write, _lock = gevent_os.nb_read, gevent_os.nb_write, lock.Semaphore()


def receive() -> Message:
    """Returns the next message, or None if the other side has gone."""
    while (end := _pending.find(b"\n")) < 0:
        try:
            chunk = _read(_IN, 65536)
        except ConnectionError:
            return None
        if not chunk:
            return None
        _pending.extend(chunk)
    line = bytes(_pending[:end])
    del _pending[: end + 1]
    return json.loads(line)


def _line(message: Message) -> bytes:
    return json.dumps(message, separators=(",", ":"), default=str).encode() + b"\n"


def _flush() -> None:
    with _lock:
        while _unsent:
            del _unsent[: _write(_OUT, bytes(_unsent[:65536]))]


def send(message: Message) -> None:
    _unsent.extend(_line(message))
    _flush()


def send_soon(message: Message, expects_more: bool = False) -> None:
    """Sends a message without yielding to other greenlets, as Locust's sockets do. Messages keep their order.

    With `expects_more`, the message is buffered and sent with the following ones when this greenlet next yields.
    """
    import gevent

    line = _line(message)
    with suppress(OSError):
        line = line if _unsent or expects_more else line[os.write(_OUT, line) :]
    if line and not _unsent:
        gevent.spawn(_flush)
    _unsent.extend(line)


def say_alive() -> None:
    """Sends a heartbeat without yielding to other greenlets. Does nothing if earlier messages are still unsent."""
    if not _unsent:
        send_soon({"kind": "alive"})
