"""Copies a request and its response from a client's objects, as `Details` of node/engine/child/sightings.ts."""

from __future__ import annotations

import base64
import sys
from contextlib import suppress
from typing import Any
from urllib.parse import urlsplit

from .unanswered import CLIENTS

#: Locust's clients fire their events within this many calls of a listener.
MAX_FRAMES = 12


def status_of(holder: Any) -> int:
    try:
        status = holder.status_code
    except Exception:
        return 0
    return status if isinstance(status, int) and 0 <= status < 1000 else 0


def completed(url: Any, response: Any) -> tuple[Any, Any]:
    """Finds the URL and the response of the current event on the stack, as an old Locust passes neither on."""
    if response is not None:
        return url, response
    frame: Any = sys._getframe()
    for _ in range(MAX_FRAMES):
        if (frame := frame.f_back) is None:
            break
        if frame.f_globals.get("__name__") in CLIENTS:
            values = frame.f_locals
            return url or values.get("url"), values.get("response", values.get("self"))
    return url, None


def _part(holder: Any, *names: str) -> Any:
    """Returns the first of these attributes that has a value. A user's own client may pass any object."""
    for name in names:
        with suppress(Exception):
            if (value := getattr(holder, name)) is not None:
                return value
    return None


def _text(value: Any) -> str:
    return value.decode("latin-1") if isinstance(value, bytes) else str(value)


def _head(headers: Any) -> str:
    """Gives each value its own line, because only the first cookie of a line of Set-Cookie is masked."""
    with suppress(Exception):
        values_of = _part(headers, "getlist", "get_list") or (lambda name: [headers[name]])
        names = {_text(name).lower(): name for name in headers.keys()}.values()
        return "".join(f"{_text(name)}: {_text(value)}\n" for name in names for value in values_of(name))
    return ""


def _message(head: str, body: Any, settings: dict[str, Any], is_kept: bool = True) -> list[Any]:
    if isinstance(body, str):
        body = body.encode(errors="replace")
    # To read a file or a stream would take its bytes from the test.
    if not isinstance(body, (bytes, bytearray)):
        return [head[: settings["textLength"]], "", None]
    start = body[: settings["bodyBytes"]] if is_kept else b""
    return [head[: settings["textLength"]], base64.b64encode(start).decode(), len(body)]


def _address(url: str, sent: str, response: Any) -> tuple[str, str]:
    """Returns the URL with the path as it was sent, and its host."""
    with suppress(ValueError):
        # With `catch_response`, the FastHttpUser of Locust 1 keeps only the head.
        parts = urlsplit(url or _text(_part(_part(response, "environment"), "host") or ""))
        host = parts.netloc.rpartition("@")[2]
        path = sent.split(" ", 2)[1] if " " in sent else ""
        if not path.startswith("/"):
            return url, host
        is_of_host = url or (host and f"\nhost: {host}\r".lower() in sent.lower())
        return (f"{parts.scheme}://{parts.netloc}{path}" if is_of_host else path), host
    return url, ""


def details_of(method: Any, url: Any, response: Any, has_failed: bool, settings: dict[str, Any]) -> dict[str, Any]:
    """After a redirect this describes the last request, as the target's log does."""
    request = _part(response, "request", "_request")
    # Only FastHttpUser keeps the head as it was sent.
    sent = _text(_part(_part(response, "_response"), "_sent_request") or "")
    url, host = _address(_text(_part(request, "url") or url or ""), sent, response)
    status = status_of(response)
    method = _text(_part(request, "method") or method or "")
    details = {"method": method[: settings["textLength"]], "url": url[: settings["textLength"]], "status": status}
    if not settings["keepsSamples"]:
        return details
    head = sent or _head(_part(request, "headers"))
    if head and host and "\nhost:" not in f"\n{head.lower()}":
        head = f"Host: {host}\n{head}"
    details["request"] = _message(head, _part(request, "body", "payload", "_content"), settings)
    if isinstance(response, (str, bytes, bytearray)):
        details["response"] = _message("", response, settings, has_failed)
    elif status > 0:
        headers = _part(_part(response, "raw"), "headers") or _part(response, "headers")
        details["response"] = _message(
            _head(headers), _part(response, "_cached_content", "_content"), settings, has_failed
        )
    return details
