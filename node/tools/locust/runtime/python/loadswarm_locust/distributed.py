"""Analyses the source of a locustfile and of its plugins to find out which features of Locust's master they use."""

from __future__ import annotations

import ast
import sys
from types import FunctionType, ModuleType
from typing import Any, Iterable, Iterator

from .imports import top_of
from .owners import SOURCES, Owners, name_of
from .project_files import trees_of

CLASSES = {"MasterRunner", "WorkerRunner", "LocalRunner"}
#: node/tools/locust/plan/types.ts explains these kinds. A file gets the first kind whose names it uses.
USES = {
    "data": {
        "runner": {"register_message", "worker_index", "get_worker_index", "worker_count"},
        "options": {"expect_workers"},
    },
    "runners": {
        "class": CLASSES,
        "runner": {"clients", "client_id"},
        "options": {"master", "worker"},
        "events": {"report_to_master", "worker_report", "worker_connect", "heartbeat_sent", "heartbeat_received"},
    },
    "events": {
        "events": {"test_start", "test_stopping", "test_stop", "quitting", "spawning_complete", "hatch_complete"},
    },
}
_NAMES = {name for owners in USES.values() for names in owners.values() for name in names}


def use_of_master(files: Iterable[str], named: Iterable[str]) -> dict[str, Any] | None:
    """`named` are the modules that the test's source names."""
    # Locust imports these by itself if they are installed.
    unused = {"locust_cloud", "locust_plugins", "pytest_locust"}
    if "locust_plugins" in map(top_of, named) or any(_files_using("locust_plugins", unused)):
        unused.remove("locust_plugins")
    # Parse only files that contain one of the names in `USES` or `SOURCES`, because parsing is slow.
    used = set(_uses_in(Owners(trees_of({*files, *_files_using("locust", unused)}, [*_NAMES, *SOURCES]))))
    for kind, owners in USES.items():
        if names := {name for owner, name in used if name in owners.get(owner, ())}:
            return {"kind": kind, "names": sorted(names)}
    return None


def _package_of(value: Any) -> str:
    if issubclass(type(value), ModuleType):
        name = vars(value).get("__name__")
    else:
        name = value.__module__ if issubclass(type(value), (type, FunctionType)) else type(value).__module__
    return top_of(name) if isinstance(name, str) else ""


def _files_using(package: str, unused: set[str]) -> Iterator[str]:
    """Yields the files of the modules outside Locust that import something from `package`."""
    for name, module in list(sys.modules.items()):
        members = getattr(module, "__dict__", {})
        file = members.get("__file__")
        is_foreign = isinstance(file, str) and top_of(name) not in ("locust", __package__, *unused)
        if is_foreign and package in map(_package_of, list(members.values())):
            yield str(file)


def _uses_in(owners: Owners) -> Iterator[tuple[str, str]]:
    """Yields an (owner, name) pair for each use of a Locust object, such as ("runner", "worker_index")."""
    classes = CLASSES - {node.name for node in owners.nodes if isinstance(node, ast.ClassDef)}
    for node in owners.nodes:
        if isinstance(node, ast.Attribute) and node.attr in _NAMES:
            yield from ((owner, node.attr) for owner in owners.of(node.value))
        elif isinstance(node, ast.Call) and name_of(node.func) in ("getattr", "hasattr") and node.args[1:]:
            yield from ((owner, name_of(node.args[1])) for owner in owners.of(node.args[0]))
        names = [name_of(node)] if isinstance(node, (ast.Name, ast.Attribute)) else []
        if isinstance(node, ast.alias) and node.asname:
            names = [node.name]
        elif isinstance(node, ast.Compare):
            # Also detect comparisons with a class name, as in `type(runner).__name__ == "MasterRunner"`.
            names = [name_of(each) for each in ast.walk(node)]
        yield from (("class", name) for name in names if name in classes)
