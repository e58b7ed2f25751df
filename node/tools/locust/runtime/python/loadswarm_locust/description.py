"""Describes imported locustfiles to loadswarm's loader, which builds a plan from the description."""

from __future__ import annotations

import argparse
from typing import Any

from .distributed import use_of_master
from .project_files import ProjectFiles, trees_of


def as_json(value: Any) -> Any:
    """Converts non-JSON values, such as paths, to strings. The option's `type` function converts them back."""
    if isinstance(value, (list, tuple)):
        return [as_json(item) for item in value]
    if isinstance(value, dict):
        return {str(key): as_json(item) for key, item in value.items()}
    return value if value is None or isinstance(value, (bool, int, float, str)) else str(value)


def describe(
    environment: Any, locustfiles: list[str], project: ProjectFiles, duration_ms: float | None = None
) -> dict[str, Any]:
    from locust import HttpUser
    from locust.contrib.fasthttp import FastHttpUser

    from . import shape

    files = project.collect(locustfiles)
    classes = [
        {
            "name": user.__name__,
            "host": user.host if isinstance(user.host, str) and user.host else None,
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
        "master": use_of_master(files["files"]),
        "variables": project.variables.collect(trees_of(files["files"])),
        "shape": shape.record(environment, duration_ms) if has_shape else None,
    }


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
