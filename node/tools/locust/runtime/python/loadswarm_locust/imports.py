"""Says which installed modules a locustfile has imported on the user's machine, and which fail on an agent."""

from __future__ import annotations

import importlib.util
import os
import sys
from contextlib import suppress
from typing import Any, Iterable

from .loading import is_installed, is_own_file

#: At most this many failed imports are reported. Libraries try a few dozen.
MAX_MISSED = 200


def top_of(name: str) -> str:
    return name.split(".")[0]


def locations_of(top: str) -> list[str]:
    """Returns the file or the folders of a top-level module, without importing it."""
    with suppress(ImportError, ValueError, AttributeError):
        if spec := importlib.util.find_spec(top):
            return list(spec.submodule_search_locations or filter(None, [spec.origin]))
    return []


def _is_machinery(frame: Any) -> bool:
    return top_of(str(frame.f_globals.get("__name__"))) in ("importlib", "_frozen_importlib", "pkgutil", __package__)


def importer() -> Any:
    """Returns the frame of the code whose import is under way."""
    frame: Any = sys._getframe(1)
    while frame.f_back and _is_machinery(frame):
        frame = frame.f_back
    return frame


def site_folders() -> list[str]:
    return [os.path.abspath(entry) for entry in sys.path if is_installed(entry)]


def imported(written: Iterable[str]) -> dict[str, Any]:
    """Returns the job for packages.py. `written` are the modules that the test's source names anywhere."""
    # Read `__dict__` directly, because a lazily loading module may run any code in `__getattr__`.
    files = {name: getattr(module, "__dict__", {}).get("__file__") for name, module in list(sys.modules.items())}
    # Python moves a module to the end of the list when its import has finished.
    before_locust = set(list(files)[: list(files).index("locust")])
    loaded = {name for name, file in files.items() if isinstance(file, str) and is_installed(file)}
    # setuptools loads such a finder for each editable install, whether or not the test uses that.
    loaded = {name for name in loaded if not name.startswith("__editable__")}
    return {
        "python": sys.executable,
        "path": site_folders(),
        "named": sorted(written),
        "ofTest": sorted(
            top for top in {*map(top_of, written)} - {"locust"} if any(map(is_installed, locations_of(top)))
        ),
        "loaded": sorted(loaded),
        "loadedAtStart": sorted(loaded & before_locust),
    }


class MissedImports:
    """Collects the modules that Python has not found. The command checks whether the user's Python has them."""

    def __init__(self) -> None:
        self._known: set[tuple[str, str]] = set()
        self._fresh: list[tuple[str, str]] = []
        #: A module that a library has missed, with the module that the test was importing at that moment.
        self._undecided: set[tuple[str, str]] = set()

    def find_spec(self, name: str, _path: Any = None, _target: Any = None) -> None:
        """Python asks this last finder for a module that it has not found."""
        frame = importer()
        if is_own_file(frame.f_code.co_filename):
            return self._note(name, "test")
        # A package that has a fallback for its compiled part does the same without it.
        if top_of(name) != top_of(str(frame.f_globals.get("__name__"))):
            self._note(name, "library")
        wanted = None
        while frame and not is_own_file(frame.f_code.co_filename):
            if frame.f_code.co_name == "_find_and_load":
                wanted = frame.f_locals["name"]
            elif not _is_machinery(frame):
                wanted = None
            frame = frame.f_back
        if frame and wanted and len(self._undecided) < MAX_MISSED:
            self._undecided.add((name, wanted))

    def take(self) -> list[tuple[str, str]]:
        # If the library's miss has made the test's own import fail, the test may have caught that and gone on.
        for name, wanted in self._undecided:
            if wanted not in sys.modules:
                self._note(name, "test")
        self._undecided.clear()
        fresh, self._fresh = self._fresh, []
        return fresh

    def on_exception(self, error: BaseException) -> None:
        """A library's miss that ends a task counts as the test's."""
        cause: BaseException | None = error
        for _ in range(10):
            if isinstance(cause, ModuleNotFoundError) and cause.name:
                self._note(cause.name, "test")
            cause = None if cause is None else cause.__cause__ or cause.__context__

    def _note(self, name: str, reader: str) -> None:
        if (name, reader) not in self._known and len(self._known) < MAX_MISSED * (1 + (reader == "test")):
            self._known.add((name, reader))
            self._fresh.append((name, reader))
