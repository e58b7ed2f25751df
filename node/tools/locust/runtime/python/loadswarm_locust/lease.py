"""Makes users wait while this process has no lease (permission to send load), so that they keep their state."""

from __future__ import annotations

import math
import socket
import ssl
import sys
from functools import wraps
from time import monotonic
from typing import Any, Callable

from gevent import getcurrent
from gevent.event import Event
from locust.clients import HttpSession


class Lease:
    def __init__(self, is_needed_by: Callable[[Any], bool], on_exempt: Callable[[], None]) -> None:
        """`on_exempt` is called before a greenlet sends without a lease, and may raise an exception to prevent it."""
        #: The greenlets that wait for a renewal.
        self.waiting: set[Any] = set()
        self._is_needed_by = is_needed_by
        self._on_exempt = on_exempt
        #: Code that runs for each request compares this itself, which is cheaper than calling `wait`.
        self.until = -math.inf
        self._changed = Event()

    def install(self) -> None:
        """Locust's clients wait before they start to time a request. Other clients wait when they write to a socket."""
        self._wait_before(HttpSession, "request")
        if fast := sys.modules.get("locust.contrib.fasthttp"):
            self._wait_before(fast.FastHttpSession, "request")
        self._wait_before_sendall()
        for name in ("connect", "send", "sendto"):
            self._wait_before(socket.socket, name)
        for name in ("send", "write"):
            self._wait_before(ssl.SSLSocket, name)

    def is_valid(self) -> bool:
        return monotonic() < self.until

    def renew(self, until: float) -> None:
        self.until = until
        if self.is_valid():
            self.wake()

    def wake(self) -> None:
        """Lets each waiting greenlet check again whether it must wait."""
        changed = self._changed
        self._changed = Event()
        changed.set()

    def wait(self) -> None:
        while monotonic() >= self.until and self._is_needed_by(current := getcurrent()):
            self.waiting.add(current)
            try:
                self._changed.wait()
            finally:
                self.waiting.discard(current)

    def wait_to_send(self) -> None:
        self.wait()
        if not self.is_valid():
            self._on_exempt()

    def _wait_before(self, owner: Any, name: str) -> None:
        method = getattr(owner, name)

        @wraps(method)
        def leased(*args: Any, **kwargs: Any) -> Any:
            # A request that has begun may finish, because the wait would count as the target's time.
            if monotonic() >= self.until and not _is_nested(sys._getframe()):
                self.wait_to_send()
            return method(*args, **kwargs)

        setattr(owner, name, leased)

    def _wait_before_sendall(self) -> None:
        """gevent's `sendall` would pass through our wrapper of `send` too, so a request is first tried as one write."""
        plain: Any = socket.socket
        send, sendall = plain.send, plain.sendall

        @wraps(sendall)
        def leased(sock: Any, data: Any, flags: int = 0) -> Any:
            if monotonic() >= self.until and not _is_nested(sys._getframe()):
                self.wait_to_send()
            # A subclass, such as that of TLS, has a `send` of its own.
            if type(sock) is not plain or type(data) is not bytes or not data:
                return sendall(sock, data, flags)
            sent = send(sock, data, flags)
            return None if sent == len(data) else sendall(sock, memoryview(data)[sent:], flags)

        plain.sendall = leased


def _is_nested(frame: Any) -> bool:
    """Returns whether another wrapper of this module is among the frame's callers."""
    caller = frame.f_back
    while caller is not None and caller.f_globals is not frame.f_globals:
        caller = caller.f_back
    return caller is not None
