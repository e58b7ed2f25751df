"""Applies the agent's allow-list to Python's sockets. It only guards against mistakes: C extensions bypass it."""

from __future__ import annotations

import errno
import http.client
import ipaddress
import re
from typing import Any, Callable
from urllib.parse import urlsplit

import gevent
from gevent import monkey
from geventhttpclient.client import HTTPClient

from . import audit

#: The outcome of the allow-list check is cached for this many addresses.
MAX_REMEMBERED = 10_000
#: A request to a proxy names the target in its first line.
PROXY_REQUEST = re.compile(rb"(?:CONNECT |[A-Z]+ https?://)([^/?# ]+)\S* HTTP/1\.[01]\r\n")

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
        self._allowed_behind_proxy: set[str] = set()
        #: The name that each address was last resolved from.
        self._name_of: dict[str, str] = {}

    def install(self) -> None:
        resolver = gevent.get_hub().resolver
        resolve = resolver.getaddrinfo

        # Record the addresses that the client actually gets, because a second lookup could return different ones.
        def getaddrinfo(host: Any, *args: Any, **kwargs: Any) -> Any:
            infos = resolve(host, *args, **kwargs)
            name = host.decode() if isinstance(host, bytes) else host or ""
            if len(self._name_of) > MAX_REMEMBERED:
                self._name_of.clear()
            self._name_of.update((info[4][0], name) for info in infos if info[4][0] != name)
            return infos

        def on_sending(_event: str, args: tuple[Any, ...]) -> None:
            if isinstance(args[1], tuple):
                host = args[1][0]
                self._check(host.decode() if isinstance(host, bytes) else host)

        resolver.getaddrinfo = getaddrinfo
        audit.listen(audit.SENDING, on_sending)
        self._watch_proxies()

    def _watch_proxies(self) -> None:
        """Checks the targets of proxied requests in requests, urllib and FastHttpUser. Sockets see only the proxy."""
        connection_class: Any = http.client.HTTPConnection
        client_class: Any = HTTPClient
        send, create = connection_class.send, client_class.__init__

        def checked_send(connection: Any, data: Any) -> Any:
            if isinstance(data, bytes) and (line := PROXY_REQUEST.match(data)):
                self._check_behind_proxy(urlsplit(f"//{line[1].decode('latin-1')}").hostname or "")
            return send(connection, data)

        def checked_create(client: Any, *args: Any, **kwargs: Any) -> None:
            create(client, *args, **kwargs)
            if client.use_proxy:
                self._check_behind_proxy(client.host.strip("[]"))

        connection_class.send, client_class.__init__ = checked_send, checked_create

    def _check_behind_proxy(self, host: str) -> None:
        """Checks the target of a proxied request. A name that does not resolve here must be allowed by name."""
        if host in self._allowed_behind_proxy:
            return
        addresses = [host] if _address(host) else _resolve(host)
        is_listed = host.lower().rstrip(".") in self._names
        if not (all(self._allows(each, host) for each in addresses) if addresses else is_listed):
            self._refuse(host)
        if len(self._allowed_behind_proxy) < MAX_REMEMBERED:
            self._allowed_behind_proxy.add(host)

    def _refuse(self, name: str) -> None:
        self._on_refused(name)
        # Put the code TARGET_REFUSED in the message, because libraries wrap this error and keep only its text.
        raise PermissionError(errno.EACCES, f"TARGET_REFUSED: {name} is not allowed by --allow-target")

    def _check(self, host: Any) -> None:
        if not isinstance(host, str) or host in self._allowed:
            return
        name = self._name_of.get(host, host)
        addresses = [host] if _address(host) else _resolve(host or "0.0.0.0")
        if not all(self._allows(each, name) for each in addresses):
            self._refuse(name)
        if _address(host) and len(self._allowed) < MAX_REMEMBERED:
            self._allowed.add(host)

    def _allows(self, text: str, name: str) -> bool:
        address = _address(text)
        if address is None or any(address in network for network in self._forbidden):
            return False
        if name.lower().rstrip(".") in self._names or any(address in network for network in self._networks):
            return True
        return name == text and any(text in _resolve(each) for each in self._names)
