"""Describes imported locustfiles to loadswarm's loader, which builds a plan from the description."""

from __future__ import annotations

import argparse
import ast
from typing import Any

from .distributed import use_of_master
from .imports import imported
from .loading import in_seconds
from .owners import name_of
from .project_files import ProjectFiles, modules_named_in, trees_of

_NAMING = (ast.alias, ast.Name, ast.Attribute)


def as_json(value: Any) -> Any:
    """Converts non-JSON values, such as paths, to strings. The option's `type` function converts them back."""
    if isinstance(value, (list, tuple)):
        return [as_json(item) for item in value]
    if isinstance(value, dict):
        return {str(key): as_json(item) for key, item in value.items()}
    return value if value is None or isinstance(value, (bool, int, float, str)) else str(value)


def has_gate(files: list[str]) -> bool:
    """Returns whether the source may set an exit code, by Locust's attribute or by an exit in a late listener."""
    for node in (each for tree in trees_of(files, ["exit"]) for each in ast.walk(tree)):
        if isinstance(node, ast.Attribute) and node.attr == "process_exit_code":
            return True
        if isinstance(node, ast.FunctionDef):
            names = {name_of(each) for each in ast.walk(node) if isinstance(each, _NAMING)}
            if names & {"quitting", "test_stop"} and names & {"exit", "SystemExit"}:
                return True
    return False


def describe(
    environment: Any,
    own_actions: list[argparse.Action],
    locustfiles: list[str],
    project: ProjectFiles,
    duration_ms: float | None = None,
) -> dict[str, Any]:
    from locust import HttpUser
    from locust.contrib.fasthttp import FastHttpUser

    from . import shape

    files = project.collect(locustfiles)
    named = modules_named_in(files["files"])
    for action in own_actions:
        is_of_plugins = str(getattr(vars(action).get("container"), "title", "")).startswith("locust-plugins")
        if is_of_plugins and getattr(environment.parsed_options, action.dest, action.default) != action.default:
            named.add("locust_plugins")
    classes = [
        {
            "name": user.__name__,
            "host": user.host if isinstance(user.host, str) and user.host else None,
            "weight": float(user.weight),
            "fixedCount": getattr(user, "fixed_count", 0) or 0,
            # A class that overrides `__init__` may set its host there.
            "needsHost": any(
                issubclass(user, base) and user.__init__ is base.__init__ for base in (HttpUser, FastHttpUser)
            ),
        }
        for user in environment.user_classes
    ]
    has_shape = getattr(environment, "shape_class", None) is not None
    return {
        **files,
        "locustfiles": locustfiles,
        "classes": classes,
        "imports": imported(named),
        "hasGate": has_gate(files["files"]),
        "master": use_of_master(files["files"], named),
        "variables": project.variables.collect(trees_of(files["files"]), files["files"]),
        "shape": shape.record(environment, duration_ms) if has_shape else None,
    }


def changed_options(actions: list[argparse.Action], options: argparse.Namespace) -> dict[str, Any]:
    """Returns the values of Locust's options that differ from their defaults, with times in seconds."""
    changed = {}
    for action in actions:
        value = getattr(options, action.dest, None)
        if value is not None and not (action.option_strings and str(value) == str(action.default)):
            changed[action.dest] = as_json(in_seconds(action, value))
    return changed


def describe_option(action: argparse.Action, options: argparse.Namespace) -> dict[str, Any]:
    """Describes an option that a locustfile has added to the parser."""
    value = getattr(options, action.dest, None)
    return {
        "dest": action.dest,
        "flag": max(action.option_strings, key=len, default=action.dest),
        "help": "" if action.help in (None, argparse.SUPPRESS) else str(action.help),
        "value": as_json(value),
        "isDefault": value == action.default,
        "choices": as_json(list(action.choices or [])),
        "isInForm": getattr(action, "include_in_web_ui", True),
        "isSecret": getattr(action, "is_secret", False),
    }
