"""Finds the user's files that a locustfile needs: the modules that it imports and the files that it opens on import."""

from __future__ import annotations

import ast
import os
import site
import sys
import sysconfig
from contextlib import suppress
from typing import Any, Iterable, Iterator

from .imports import site_folders
from .installation import Installation, source_files
from .loading import LoadError, is_installed, is_own_file, shown_path
from .owners import name_of
from .uses import watch_probes
from .variables import Reads

# Compiling a larger file takes gigabytes of memory. `code-limits.ts` has the same limit.
MAX_CODE_BYTES = 64 * 2**20
# A larger package of an editable install sends only what is imported, because it probably holds more than code.
MAX_EDITABLE = {"bytes": 32 * 2**20, "files": 5000}
# Locust's own config files are not sent to the agents, because their settings are already in the plan.
CONFIG_FILES = ("locust.conf", ".locust.conf", "pyproject.toml")


def is_within(path: str, folder: str) -> bool:
    return path == folder or path.startswith(folder.rstrip(os.sep) + os.sep)


class ProjectFiles:
    """Records the files and environment variables that are read between construction and `collect`."""

    def __init__(self) -> None:
        self._cwd = os.getcwd()
        self._opened: set[str] = set()
        self._is_recording = True
        self.variables = Reads()
        paths = sysconfig.get_paths()
        installed = [paths[name] for name in ("stdlib", "platstdlib", "purelib", "platlib")]
        self._installed = [*installed, site.getusersitepackages(), os.path.dirname(os.path.abspath(__file__))]
        sys.addaudithook(self._on_event)
        watch_probes(self._on_probe)

    def _on_probe(self, path: Any) -> None:
        """A file that the test asks for counts too, as an agent without it would take the other branch."""
        frame: Any = sys._getframe(2)
        while frame.f_back and str(frame.f_globals.get("__name__")).split(".")[0] in ("genericpath", "pathlib"):
            frame = frame.f_back
        if self._is_recording and is_own_file(frame.f_code.co_filename):
            self._opened.add(os.path.abspath(os.fsdecode(path)))

    def _on_event(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event != "open" or not self._is_recording or isinstance(arguments[0], int):
            return
        path, _mode, flags = arguments
        if not flags & (os.O_WRONLY | os.O_TRUNC):
            path = os.path.abspath(os.fsdecode(path))
            self._opened.add(path)
            if path.endswith(".py") and os.path.isfile(path) and os.path.getsize(path) > MAX_CODE_BYTES:
                message = f"{shown_path(path)} has more than {MAX_CODE_BYTES >> 20} MiB of code, which is the limit"
                raise LoadError(message, "Move the data into a file that the test opens and reads.")

    def collect(self, locustfiles: list[str]) -> dict[str, list[str]]:
        """Returns the files that the test needs, and the folders that Python's path needs in order to import them."""
        self._is_recording = False
        near = [self._cwd, *(os.path.dirname(file) for file in locustfiles)]
        modules = dict(self._imported())
        on_path = [os.path.abspath(entry) for entry in sys.path]
        roots = [root for root in dict.fromkeys([*on_path, *modules.values()]) if self._is_own(root)]
        self._add_imports_in_functions(modules, locustfiles, [*near, *roots])
        used = [root for root in roots if root in modules.values()]
        linked = {os.path.realpath(path): path for folder in near for path in _links_in(folder)}
        opened = [linked.get(path, path) for path in self._opened]
        opened = [path for path in opened if self._is_data(path, [*near, *used])]
        files = {*locustfiles, *modules, *opened, *_rest_of_editable(modules)}
        return {"files": sorted(files), "pythonPath": [root for root in used if root not in near]}

    def _is_own(self, path: str) -> bool:
        return not is_installed(path) and not any(is_within(path, folder) for folder in self._installed)

    def _imported(self) -> Iterator[tuple[str, str]]:
        """Yields the file of each of the user's imported modules, with the folder from which it was imported."""
        for name, module in list(sys.modules.items()):
            # Read `__dict__` directly, because a lazily loading module may run any code in `__getattr__`.
            file = getattr(module, "__dict__", {}).get("__file__")
            if not isinstance(file, str) or not os.path.isfile(file) or name.split(".")[0] == "locust":
                continue
            root = file = os.path.abspath(file)
            for _ in range(name.count(".") + 1 + (os.path.basename(file) == "__init__.py")):
                root = os.path.dirname(root)
            if self._is_own(file):
                yield file, root

    def _add_imports_in_functions(self, modules: dict[str, str], locustfiles: list[str], roots: list[str]) -> None:
        """Adds the modules that import statements name, because a task may import a module only when it runs."""
        waiting = [*locustfiles, *modules]
        while waiting:
            importer = waiting.pop()
            for parts, level in _imports_of(importer):
                package = os.path.abspath(os.path.join(importer, *[os.pardir] * level))
                for root in [package] if level > 0 else roots:
                    found = [file for file in _files_of(root, parts) if file not in modules]
                    modules.update(dict.fromkeys(found, modules.get(importer, root) if level > 0 else root))
                    waiting += found

    def _is_data(self, path: str, near: Iterable[str]) -> bool:
        """Returns True for the test's data. System files and credentials, such as ~/.netrc, must not be sent."""
        if not os.path.isfile(path) or not self._is_own(path) or path.endswith(".pyc"):
            return False
        if os.path.basename(path) in CONFIG_FILES:
            # pytest has its settings there too.
            return path.endswith(".toml") and "pytest_locust" in sys.modules
        home = os.path.expanduser("~")
        for folder in near:
            shared = os.path.commonpath([path, folder])
            is_hidden = any(part.startswith(".") for part in os.path.relpath(path, shared).split(os.sep))
            # Be stricter in the home folder and its parents, which hold many files unrelated to the test.
            if is_within(home, shared):
                if not is_hidden and (shared == folder == home or os.path.dirname(path) == folder):
                    return True
            elif shared == folder or not is_hidden:
                return True
        return False


def _rest_of_editable(modules: Iterable[str]) -> Iterator[str]:
    """Completes the packages of editable installs, because the imported modules would hide a whole copy."""
    for source in (path for each in Installation(site_folders()).by_name.values() for path in each.sources):
        if any(is_within(module, source) for module in modules):
            files = list(source_files(source))
            if len(files) <= MAX_EDITABLE["files"] and sum(map(os.path.getsize, files)) <= MAX_EDITABLE["bytes"]:
                yield from files


def _links_in(folder: str) -> list[str]:
    """Lists a folder's symlinks. They matter because a Kubernetes ConfigMap's link targets differ between pods."""
    try:
        return [entry.path for entry in os.scandir(folder) if entry.is_symlink()]
    except OSError:
        return []


def trees_of(files: Iterable[str], words: Iterable[str] = ("",)) -> Iterator[ast.AST]:
    """Parses the Python files that contain one of `words`. Skips invalid files, which Python reports on import."""
    wanted = [word.encode() for word in words]
    for file in (each for each in files if each.endswith(".py")):
        with suppress(OSError, SyntaxError, ValueError), open(file, "rb") as source:
            text = source.read()
            if any(word in text for word in wanted):
                yield ast.parse(text)


def modules_named_in(files: Iterable[str]) -> set[str]:
    return {".".join(parts) for file in files for parts, level in _imports_of(file) if level == 0}


def _imports_of(file: str) -> Iterator[tuple[list[str], int]]:
    """Yields each imported name split at its dots, with the number of leading dots of a relative import."""
    for node in (each for tree in trees_of([file]) for each in ast.walk(tree)):
        if isinstance(node, ast.Import):
            yield from ((alias.name.split("."), 0) for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            package = node.module.split(".") if node.module else []
            yield from (([*package, alias.name], node.level) for alias in node.names)
        elif isinstance(node, ast.Call) and name_of(node.func) in ("import_module", "__import__") and node.args:
            name = getattr(node.args[0], "value", None)
            if isinstance(name, str) and all(part.isidentifier() for part in name.split(".")):
                yield name.split("."), 0


def _files_of(root: str, parts: list[str]) -> Iterator[str]:
    if parts[0] == "locust":
        return
    for depth in range(1, len(parts) + 1):
        base = os.path.join(root, *parts[:depth])
        yield from filter(os.path.isfile, (base + ".py", os.path.join(base, "__init__.py")))
