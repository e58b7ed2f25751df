"""Gives a worker one audit hook for all purposes, because Python calls every hook whenever gevent takes a lock."""

from __future__ import annotations

import sys
from typing import Any, Callable, Iterable

#: With these events, a socket reaches an address.
SENDING = ("socket.connect", "socket.sendto", "socket.sendmsg")

_listeners: dict[str, Callable[[str, tuple[Any, ...]], None]] = {}


def _hook(event: str, args: tuple[Any, ...]) -> None:
    if event in _listeners:
        _listeners[event](event, args)


def listen(events: Iterable[str], listener: Callable[[str, tuple[Any, ...]], None]) -> None:
    """An event has one listener, so this replaces the one before."""
    if not _listeners:
        sys.addaudithook(_hook)
    _listeners.update(dict.fromkeys(events, listener))
