"""Sees which files and variables a locustfile asks for, however it makes their names (engine/child/run-folder.ts)."""

from __future__ import annotations

import functools
import gc
import io
import os
import pathlib
import re
import sys
from contextlib import suppress
from typing import Any, Callable

from . import audit, variables
from .imports import MissedImports, importer
from .loading import is_own_file

#: Beyond this many uses, the earlier ones are forgotten, and so are reported again if they recur.
MAX_REMEMBERED = 200_000
#: Code that reads a variable which stayed with the user waits this long for the abort of the run, and then fails.
_ABORT_SECONDS = 30
#: Libraries look here, and in hidden files such as ~/.netrc, for the settings of a machine.
_OF_MACHINE = re.compile(r"/(proc|sys|dev|usr|lib\w*|s?bin|etc)/|.*/\.")
#: These modules work on files for their callers.
_BETWEEN = {"os", "genericpath", "posixpath", "pathlib", "glob", "shutil", "codecs", "configparser", __package__}
#: These modules try many paths for reasons of their own.
_SEARCHING = {"importlib", "zipimport", "linecache", "tokenize", "inspect", "tempfile", "pkgutil", "pkg_resources"}
_SEARCHING |= {"_pytest", "iniconfig"}
#: These functions open each folder relative to its parent's descriptor, of which the audit event says nothing.
_BY_DESCRIPTOR = {"_fwalk", "_rmtree_safe_fd", "_rmtree_safe_fd_step"}
_GLOBS = {"glob.glob": 0, "pathlib.Path.glob": 1, "pathlib.Path.rglob": 1}


def _callers() -> tuple[set[str], Any]:
    """Returns the packages between a use of a file and the code that wants it, and the frame of that code."""
    frame: Any = sys._getframe(1)
    packages = set()
    while True:
        package = str(frame.f_globals.get("__name__")).split(".")[0]
        packages.add(package)
        if package not in _BETWEEN or frame.f_back is None:
            return packages, frame
        frame = frame.f_back


def _is_asked_by_test() -> bool:
    """A library may ask for any file that it is about to write."""
    packages, frame = _callers()
    return "shutil" not in packages and is_own_file(frame.f_code.co_filename)


def watch_probes(on_probe: Callable[[Any], None]) -> None:
    """From now on, calls `on_probe` with each path that is asked for, which raises no audit event."""

    def watched(real: Any) -> Any:
        @functools.wraps(real)
        def probe(path: Any, *args: Any, **kwargs: Any) -> Any:
            if isinstance(path, (str, bytes, os.PathLike)) and kwargs.get("dir_fd") is None:
                on_probe(path)
            return real(path, *args, **kwargs)

        for able in (os.supports_dir_fd, os.supports_fd, os.supports_follow_symlinks, os.supports_effective_ids):
            if real in able:
                able.add(probe)
        # Before Python 3.11, pathlib keeps the functions as members of a class.
        if (accessor := getattr(pathlib, "_NormalAccessor", None)) is not None:
            setattr(accessor, real.__name__, staticmethod(probe))
        return probe

    os.stat, os.access = watched(os.stat), watched(os.access)


def _flush_files() -> None:
    """Writes out what the test's open files have buffered, such as a header or its last rows."""
    for each in gc.get_objects():
        if issubclass(type(each), (io.TextIOWrapper, io.BufferedWriter)):
            with suppress(OSError, ValueError, RuntimeError):
                each.flush()


class Uses:
    """Collects what is new until the agent takes it. `root` is the folder of the run's files."""

    def __init__(self, root: str) -> None:
        self._root = root + os.sep
        self._known: set[tuple[str, str]] = set()
        self._fresh: dict[str, list[str]] = {}
        #: The files that this process has begun anew. What it reads there or adds is its own.
        self._emptied: set[str] = set()
        #: Those of them that all processes have begun alike, and so may share.
        self._of_loading: set[str] = set()
        #: The test has asked for these in vain. If it creates and reads one, it would have read the user's instead.
        self._absent: set[str] = set()
        self._is_looking = False
        self._unsent = os.environ.pop("LOADSWARM_UNSENT", "")
        self.imports = MissedImports()

    def install(self) -> None:
        import ssl

        audit.listen(["open", "sqlite3.connect", "os.listdir", "os.scandir", *_GLOBS], self._on_event)
        watch_probes(lambda path: self._look("probed", path))
        variables.watch(self._on_unset, only_missing=True)
        variables.watch_listing(self._on_listing)
        sys.meta_path += [self, self.imports]
        # OpenSSL opens certificates by itself. gevent's class extends the original one.
        context: Any = next(each for each in reversed(ssl.SSLContext.__mro__) if each.__module__ == "ssl")
        for name in ("load_cert_chain", "load_verify_locations"):
            setattr(context, name, self._reading(getattr(context, name)))

    def _on_unset(self, name: str, is_own: bool) -> None:
        # The command has read Locust's own variables, and their values are in the plan.
        if not is_own and name.startswith("LOCUST_"):
            return
        if self._unsent and variables.is_unsent(self._unsent, name, is_own):
            self._await_abort([name], {"kind": "unsent", "name": name})
        self._note("unset" if is_own else "unsetInLibraries", name)

    def _on_listing(self, is_own: bool) -> None:
        if is_own and (names := variables.unsent_addresses(self._unsent)):
            self._await_abort(names, {"kind": "listed", "names": names})
        self._note("unset", "*")

    def _await_abort(self, names: list[str], message: dict[str, Any]) -> None:
        """Does not raise at once, because the test might catch that and go on with a fallback."""
        import gevent

        from . import pipe

        for name in names:
            self._note("unset", name)
        pipe.send(message)
        gevent.sleep(_ABORT_SECONDS)
        raise gevent.GreenletExit(f"the agent lacks {', '.join(names)}")

    def end_loading(self) -> None:
        """Forgets the uses that all processes have in common."""
        _flush_files()
        self._known.clear()
        self._of_loading = set(self._emptied)
        for way in ("read", "probed"):
            self._fresh.pop(way, None)

    def missed(self) -> list[str]:
        """Returns the relative names of the files and folders that were not found since the last `take`."""
        folders = [os.path.dirname(each) for each in self._fresh.get("listed", [])]
        paths = [*self._fresh.get("missed", []), *(each for each in folders if not os.path.isdir(each))]
        return [os.path.relpath(path) for path in paths if path.startswith(self._root)]

    def missed_elsewhere(self) -> list[str]:
        """Returns the paths outside the run's folder that were not found since the last `take`."""
        return [path for path in self._fresh.get("missed", []) if not path.startswith(self._root)]

    def take(self, is_final: bool) -> dict[str, Any]:
        if is_final:
            _flush_files()
        fresh, self._fresh = self._fresh, {}
        return {**fresh, "imports": self.imports.take(), "isFinal": is_final}

    def find_spec(self, name: str, path: Any = None, _target: Any = None) -> None:
        """Python asks this last finder for a module that it has not found."""
        for folder in list(sys.path if path is None else path):
            base = os.path.abspath(os.path.join(folder, name.rpartition(".")[2]))
            if base.startswith(self._root) and is_own_file(importer().f_code.co_filename):
                self._note("absent", base + ".py")
                self._note("absent", os.path.join(base, "__init__.py"))

    def _reading(self, load: Any) -> Any:
        def watched(context: Any, *args: Any, **kwargs: Any) -> Any:
            for path in [*args[:2], *(kwargs.get(name) for name in ("certfile", "keyfile", "cafile"))]:
                self._look("read", path)
            return load(context, *args, **kwargs)

        return watched

    def _on_event(self, event: str, args: tuple[Any, ...]) -> None:
        # The frame between is that of the hook.
        caller = sys._getframe(2).f_code.co_name
        if event == "open":
            if caller in _BY_DESCRIPTOR:
                return
            flags = args[2]
            if not flags & (os.O_WRONLY | os.O_TRUNC):
                self._look("read", args[0], may_create=bool(flags & os.O_CREAT))
            if flags & (os.O_WRONLY | os.O_RDWR):
                self._look("written", args[0], is_emptied=bool(flags & os.O_TRUNC))
            if flags & os.O_APPEND:
                self._look("appended", args[0])
        elif event == "sqlite3.connect":
            self._look("read", args[0])
        elif event in ("os.listdir", "os.scandir") and not isinstance(args[0], int):
            if not _callers()[0] & {"glob", "shutil"} and caller != "_select_from":
                self._look("listed", os.path.join(os.fsdecode(args[0] or "."), "*"))
        elif event in _GLOBS:
            pattern = os.path.join(*map(os.fsdecode, args[: _GLOBS[event] + 1]))
            if event.endswith("rglob"):
                pattern = os.path.join(args[0], "*")
            # Deeper wildcards need no pattern of their own, because the hint is to send the whole folder.
            if first := re.match(r"[^*?[]*[*?[][^/]*", pattern):
                self._look("listed", first[0].replace("**", "*"))

    def _look(self, way: str, given: Any, may_create: bool = False, is_emptied: bool = False) -> None:
        if self._is_looking or not isinstance(given, (str, bytes, os.PathLike)):
            return
        self._is_looking = True
        try:
            path = os.path.abspath(os.fsdecode(given))
            if way == "read" and path in self._absent:
                self._absent.remove(path)
                self._fresh.setdefault("missed", []).append(path)
            if is_emptied and len(self._emptied) < MAX_REMEMBERED:
                self._emptied.add(path)
            if path in self._emptied and (way == "appended" or (way == "read" and path not in self._of_loading)):
                return
            if (way, path) in self._known or not self._is_of_test(path):
                return
            self._note(way, path)
            if way in ("read", "probed") and not may_create and not os.path.exists(path):
                self._fresh.setdefault("missed" if way == "read" else "absent", []).append(path)
                if way == "probed" and len(self._absent) < MAX_REMEMBERED and _is_asked_by_test():
                    self._absent.add(path)
            if way == "written" and path.startswith(self._root):
                # The user may have the folder, and folders do not travel without files.
                os.makedirs(os.path.dirname(path), exist_ok=True)
        except (OSError, ValueError):
            pass
        finally:
            self._is_looking = False

    def _is_of_test(self, path: str) -> bool:
        packages, frame = _callers()
        if packages & _SEARCHING or "importlib" in frame.f_code.co_filename or path.startswith(("/proc/", "/dev/")):
            return False
        if path.startswith(self._root) or is_own_file(frame.f_code.co_filename):
            return True
        # python-dotenv looks for the settings of a project in all folders above it.
        return os.path.basename(path) == ".env" or (is_own_file(path) and not _OF_MACHINE.match(path))

    def _note(self, way: str, name: str) -> None:
        if len(self._known) >= MAX_REMEMBERED:
            self._known.clear()
        if (way, name) not in self._known:
            self._known.add((way, name))
            self._fresh.setdefault(way, []).append(name)
