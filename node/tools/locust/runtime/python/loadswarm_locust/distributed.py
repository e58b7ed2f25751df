"""Finds out from the source of a locustfile, and of the plugins that it imports, what it expects of a master."""

from __future__ import annotations

import ast
import re
import sys
from types import ModuleType
from typing import Any, Iterable, Iterator

#: node/tools/locust/plan/types.ts explains these kinds. A file is of the first kind of which it uses a name.
NAMES = {
    "data": {"register_message", "worker_index", "get_worker_index", "worker_count", "options.expect_workers"},
    "runners": {
        *("MasterRunner", "WorkerRunner", "LocalRunner", "options.master", "options.worker", "runner.clients"),
        *("report_to_master", "worker_report", "worker_connect", "heartbeat_sent", "heartbeat_received"),
        "runner.client_id",
    },
    "events": {"test_start", "test_stopping", "test_stop", "events.quitting", "spawning_complete", "hatch_complete"},
}
#: Parsing takes long, and most modules of a project have none of the names.
_ANY_NAME = re.compile("|".join(name.split(".")[-1] for names in NAMES.values() for name in names).encode())


def use_of_master(files: Iterable[str]) -> dict[str, Any] | None:
    used = {name for file in {*files, *_plugin_files()} if file.endswith(".py") for name in _names_in(file)}
    kinds = [{"kind": kind, "names": sorted(used & names)} for kind, names in NAMES.items() if used & names]
    return kinds[0] if kinds else None


def _is_from_locust(value: Any) -> bool:
    if issubclass(type(value), ModuleType):
        name = vars(value).get("__name__")
    else:
        name = value.__module__ if issubclass(type(value), type) else type(value).__module__
    return isinstance(name, str) and name.split(".")[0] == "locust"


def _plugin_files() -> Iterator[str]:
    """Yields the files of the modules that import something of Locust."""
    for name, module in list(sys.modules.items()):
        members = getattr(module, "__dict__", {})
        file = members.get("__file__")
        # Some releases of Locust import locust_cloud themselves.
        is_foreign = isinstance(file, str) and name.split(".")[0] not in ("locust", "locust_cloud", __package__)
        if is_foreign and any(map(_is_from_locust, list(members.values()))):
            yield str(file)


def _names_in(file: str) -> Iterator[str]:
    """A variable may be called worker_count for any reason, so only classes count without a dot before them."""
    try:
        with open(file, "rb") as source:
            text = source.read()
        tree = ast.parse(text if _ANY_NAME.search(text) else "")
    except (OSError, SyntaxError, ValueError):
        return
    for node in ast.walk(tree):
        if isinstance(node, ast.Attribute):
            yield from _spellings(node.value, node.attr)
        elif isinstance(node, ast.Call) and getattr(node.func, "id", "") in ("getattr", "hasattr") and node.args[1:]:
            yield from _spellings(node.args[0], str(getattr(node.args[1], "value", "")))
        elif isinstance(node, ast.Name) and node.id.endswith("Runner"):
            yield node.id
        elif isinstance(node, ast.alias) and node.asname:
            yield node.name
        elif isinstance(node, ast.Constant) and isinstance(node.value, str) and node.value.endswith("Runner"):
            yield node.value


def _spellings(owner: ast.expr, attribute: str) -> tuple[str, str]:
    """Returns `master` and `options.master` for `environment.parsed_options.master`."""
    name = getattr(owner, "attr", None) or getattr(owner, "id", "")
    return attribute, f"{name.split('_')[-1]}.{attribute}"
