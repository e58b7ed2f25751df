"""Applies the agent's allow-list to Python's sockets. It catches mistakes, and C extensions pass it by."""

from __future__ import annotations

import errno
import ipaddress
import sys
from typing import Any, Callable

import gevent
from gevent import monkey

#: The results for this many addresses are remembered.
MAX_REMEMBERED = 10_000

_getaddrinfo = monkey.get_original("socket", "getaddrinfo")


def _address(text: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        address = ipaddress.ip_address(text.split("%")[0])
    except ValueError:
        return None
    return getattr(address, "ipv4_mapped", None) or address


def _resolve(host: str) -> list[str]:
    try:
        return [info[4][0] for info in _getaddrinfo(host, None)]
    except (OSError, UnicodeError):
        return []


class Guard:
    def __init__(self, policy: dict[str, list[str]], on_refused: Callable[[str], None]) -> None:
        self._forbidden = [ipaddress.ip_network(entry, strict=False) for entry in policy["forbidden"]]
        self._networks = []
        self._names = set()
        for entry in policy["allow"]:
            try:
                self._networks.append(ipaddress.ip_network(entry.replace("[", "").replace("]", ""), strict=False))
            except ValueError:
                self._names.add(entry.lower().rstrip("."))
        self._on_refused = on_refused
        self._allowed: set[str] = set()
        #: The name that each address was last resolved from.
        self._name_of: dict[str, str] = {}

    def install(self) -> None:
        resolver = gevent.get_hub().resolver
        resolve = resolver.getaddrinfo

        # A name may give other addresses at each lookup, so the very answers that the client gets are noted.
        def getaddrinfo(host: Any, *args: Any, **kwargs: Any) -> Any:
            infos = resolve(host, *args, **kwargs)
            name = host.decode() if isinstance(host, bytes) else host or ""
            if len(self._name_of) > MAX_REMEMBERED:
                self._name_of.clear()
            self._name_of.update((info[4][0], name) for info in infos if info[4][0] != name)
            return infos

        def audit(event: str, args: tuple[Any, ...]) -> None:
            if event in {"socket.connect", "socket.sendto", "socket.sendmsg"} and isinstance(args[1], tuple):
                host = args[1][0]
                self._check(host.decode() if isinstance(host, bytes) else host)

        resolver.getaddrinfo = getaddrinfo
        sys.addaudithook(audit)

    def _check(self, host: Any) -> None:
        if not isinstance(host, str) or host in self._allowed:
            return
        name = self._name_of.get(host, host)
        addresses = [host] if _address(host) else _resolve(host or "0.0.0.0")
        if not all(self._allows(each, name) for each in addresses):
            self._on_refused(name)
            # Libraries wrap this error and keep only its text, so the code that the agent reads is part of that.
            raise PermissionError(errno.EACCES, f"TARGET_REFUSED: {name} is not allowed by --allow-target")
        if _address(host) and len(self._allowed) < MAX_REMEMBERED:
            self._allowed.add(host)

    def _allows(self, text: str, name: str) -> bool:
        address = _address(text)
        if address is None or any(address in network for network in self._forbidden):
            return False
        if name.lower().rstrip(".") in self._names or any(address in network for network in self._networks):
            return True
        return name == text and any(text in _resolve(each) for each in self._names)
