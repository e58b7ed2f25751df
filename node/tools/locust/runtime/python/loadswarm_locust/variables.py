"""Finds out which environment variables the user's own code reads."""

from __future__ import annotations

import ast
import hashlib
import os
import re
import sys
from typing import Any, Callable, Dict, Iterable

from .loading import is_own_file
from .owners import name_of

#: Stack frames in these packages are skipped when looking for the code that read a variable.
_BETWEEN = {"os", "collections", "_collections_abc", "string", "decouple", "dotenv", "environs"}
_ACCESS = ("environ", "getenv", "expandvars")
#: Matches strings that look like variable names. Allowing under three characters would match unrelated ones.
_LIKE_A_NAME = re.compile(r"[A-Z][A-Z\d_]{2,}")
#: A file up to this size may hold settings, so its words count. A larger one has data, which would match by chance.
_MAX_SETTINGS_BYTES = 64 * 1024
#: Matches a line of `.env` or `settings.ini` that gives a variable a value.
_DEFINITION = re.compile(r"""^[ \t]*(?:export[ \t]+)?([A-Z][A-Z\d_]*)[ \t]*=[ \t]*["']?[^\s"'#]""", re.MULTILINE)


def is_unsent(hashes: str, name: str, is_own: bool) -> bool:
    """Returns whether the user has a variable that was not sent and matters to its reader (recording/unsent.ts)."""
    return ("" if is_own else "@") + hashlib.sha256(name.encode(errors="replace")).hexdigest()[:10] in hashes


def unsent_addresses(unsent: str) -> list[str]:
    """Returns the names of the addresses that the user may have set for the test and that were not sent."""
    return [item[1:] for item in unsent.split() if item.startswith("*")]


def _package_of(frame: Any) -> str:
    return str(frame.f_globals.get("__name__")).split(".")[0]


def _is_between(frame: Any) -> bool:
    return _package_of(frame) in _BETWEEN or frame.f_code.co_name == "expandvars"


def watch(on_read: Callable[[str, bool], None], only_missing: bool) -> None:
    """From now on, calls `on_read` for each variable that is read, saying whether the user's own code reads it."""
    kind: Any = type(os.environ)
    get = kind.__getitem__

    def watched(environ: Any, name: Any) -> Any:
        is_found = False
        try:
            value = get(environ, name)
            is_found = True
            return value
        finally:
            if isinstance(name, str) and not (is_found and only_missing):
                frame: Any = sys._getframe(1)
                while frame.f_back and _is_between(frame):
                    frame = frame.f_back
                on_read(name, is_own_file(frame.f_code.co_filename))

    kind.__getitem__ = watched

    class Copy(Dict[str, str]):
        def __missing__(self, name: str) -> str:
            on_read(name, is_own_file(sys._getframe(1).f_code.co_filename))
            raise KeyError(name)

        def get(self, name: str, default: Any = None) -> Any:
            if name not in self:
                on_read(name, is_own_file(sys._getframe(1).f_code.co_filename))
            return super().get(name, default)

        def __contains__(self, name: object) -> bool:
            is_found = super().__contains__(name)
            if not is_found and isinstance(name, str):
                on_read(name, is_own_file(sys._getframe(1).f_code.co_filename))
            return is_found

    if only_missing:
        kind.copy = lambda environ: Copy(environ)


def watch_listing(on_listing: Callable[[bool], None]) -> None:
    """Calls `on_listing` when the test goes through all variables, saying whether the user's own code does."""
    kind: Any = type(os.environ)
    iterate = kind.__iter__

    def watched(environ: Any) -> Any:
        frame: Any = sys._getframe(1)
        # The `copy` of `watch` lies in this module.
        while frame.f_back and (
            _package_of(frame) in ("os", "collections", "_collections_abc") or frame.f_globals is globals()
        ):
            frame = frame.f_back
        is_own = is_own_file(frame.f_code.co_filename)
        if is_own or _package_of(frame) == "pydantic_settings":
            on_listing(is_own)
        return iterate(environ)

    kind.__iter__ = watched


class Reads:
    """Records the variables read while the locustfiles are imported, and adds those found in their source."""

    def __init__(self) -> None:
        self._own: set[str] = set()
        self._foreign: set[str] = set()
        self._inherited = set(os.environ)
        watch(lambda name, is_own: (self._own if is_own else self._foreign).add(name), only_missing=False)

    def collect(self, trees: Iterable[ast.AST], files: list[str]) -> dict[str, list[str]]:
        nodes: list[Any] = [node for tree in trees for node in ast.walk(tree)]
        texts = {node.value for node in nodes if isinstance(node, ast.Constant) and isinstance(node.value, str)}
        keys = [key for node in nodes if (key := _key_of(node)) is not None]
        written = [key.value for key in keys if isinstance(key, ast.Constant) and isinstance(key.value, str)]
        # Include variables that a library such as decouple has read, if the user's code has the name as a string.
        names = {*written, *(self._foreign & texts)}
        # Ignore the recorded reads if the code has read every variable, as it does when it copies the environment.
        if not self._own >= self._inherited & set(os.environ):
            names |= self._own
        uses = sum(isinstance(node, (ast.Attribute, ast.Name)) and name_of(node) in _ACCESS for node in nodes)
        fields = [name for node in nodes for name in _settings_of(node)]
        # If a helper such as setting("BASE_URL") may read variables, guess that upper-case strings are their names.
        is_computed = bool(fields) or uses > len(written)
        guessed = set(filter(_LIKE_A_NAME.fullmatch, texts)) if is_computed else set()
        joined: list[str] = []
        # A copy of the variables is read by names in any form, such as attributes, keywords or parts of a format.
        if is_computed:
            words = _words_in(files)
            folded = set(map(_folded, words)) if words & {"lower", "upper", "casefold"} else set()
            names |= _named_by(words, folded, self._inherited)
            upper = {text.upper() for text in texts}
            joined = sorted(
                name
                for name in self._inherited - names
                if (upper >= {*name.upper().split("_")} if "_" in name.strip("_") else name.lower() in folded)
            )
            names |= {text for text in self._inherited & texts if "-" in text or "." in text}
        # pydantic-settings puts its `env_prefix` before each field, and ignores the case.
        names |= self._inherited & {text.upper() + field for text in texts if text.endswith("_") for field in fields}
        prefixes = sorted(text for text in guessed if text.endswith("_"))
        # This comes last, because it reads variables itself.
        of_files = {name for name in set(os.environ) - self._inherited if os.environ[name]} | _defined_in(files)
        read = sorted({*names, *guessed, *fields} - set(prefixes))
        return {"names": read, "prefixes": prefixes, "joined": joined, "ofFiles": sorted(of_files)}


def _defined_in(files: list[str]) -> set[str]:
    """Returns the variables of the files that a library such as decouple reads only if the environment lacks a name."""
    names: set[str] = set()
    for path in files:
        if re.search(r"\.env\b|\.ini$", os.path.basename(path)) and os.path.getsize(path) <= _MAX_SETTINGS_BYTES:
            with open(path, encoding="utf-8", errors="replace") as file:
                names.update(_DEFINITION.findall(file.read()))
    return names


def _named_by(words: set[str], folded: set[str], variables: set[str]) -> set[str]:
    """Returns the variables that are a word or two joined ones. `folded` has the words that match in any case."""
    suffixes = [word for word in words if word.startswith("_") and _LIKE_A_NAME.fullmatch(word[1:])]

    def is_named(name: str) -> bool:
        starts = [name[: -len(suffix)] for suffix in suffixes if name.endswith(suffix)]
        # A name of one word, such as TOKEN, would match in lower case by chance.
        return "_" in name and any(each in words or _folded(each) in folded for each in [name, *starts] if each)

    return (variables & words) | set(filter(is_named, variables))


def _folded(name: str) -> str:
    return name.replace("_", "").lower()


def _words_in(files: list[str]) -> set[str]:
    """Returns the words of the test's code and of its files of settings."""
    words: set[str] = set()
    for path in files:
        if path.endswith(".py") or os.path.getsize(path) <= _MAX_SETTINGS_BYTES:
            with open(path, encoding="utf-8", errors="replace") as file:
                words.update(re.findall(r"\w+", file.read()))
    # A shell sets `_` to the path of the command, and code has that word for other reasons.
    return words - {"_"}


def _key_of(node: Any) -> Any:
    """Returns the expression that names the variable, if the node reads one."""
    if isinstance(node, ast.Subscript) and name_of(node.value) == "environ":
        # Python 3.8 wraps the key in an `ast.Index` node.
        return node.slice.value if type(node.slice).__name__ == "Index" else node.slice  # type: ignore[attr-defined]
    if isinstance(node, ast.Compare) and name_of(node.comparators[0]) == "environ":
        return node.left
    if isinstance(node, ast.Call) and node.args:
        is_method = isinstance(node.func, ast.Attribute) and name_of(node.func.value) == "environ"
        return node.args[0] if is_method or name_of(node.func) == "getenv" else None
    return None


def _settings_of(node: Any) -> list[str]:
    """Returns the variables that a pydantic-settings class reads, which is one for each field."""
    if not isinstance(node, ast.ClassDef) or "BaseSettings" not in map(name_of, node.bases):
        return []
    return [name_of(each.target).upper() for each in node.body if isinstance(each, ast.AnnAssign)]
