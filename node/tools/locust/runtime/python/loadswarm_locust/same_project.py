"""Tells whether a wheel from an index is of the same project as an installed package of its name.

Neither pip nor uv notes the index from which it installed a package. So the name of a private one is looked up in the
configured index, where it may be a stranger's.
"""

from __future__ import annotations

import re
from pathlib import Path

from .imports import top_of
from .installation import Package

#: The builds of one project have the same values in most of these fields of their metadata.
_FIELDS = ("Summary", "Author", "Author-email", "Home-page", "Project-URL")
#: Two projects may share fewer lines than this because they were made from one template.
MIN_TELLING_LINES = 20
#: Wheels for Windows have these lines, which find their libraries.
_FOR_WINDOWS = re.compile(r'(""""""\s*)?# start delvewheel patch.*?# end delvewheel patch', re.DOTALL)


def _lines_of(package: Package) -> set[str]:
    texts = (Path(path).read_text("utf-8", "replace") for name, path in package.files.items() if name.endswith(".py"))
    code = _FOR_WINDOWS.sub("", "\n".join(texts)).replace(package.version, "")
    return set(map(str.strip, code.splitlines())) - {""}


def difference_of(installed: Package, wheel: Package) -> str | None:
    """Names what shows that they are two projects. Builds for two systems and patch releases differ a little too."""
    if set(map(top_of, installed.modules)).isdisjoint(map(top_of, wheel.modules)) and installed.modules:
        return "modules"
    fewer, more = sorted([_lines_of(installed), _lines_of(wheel)], key=len)
    shared = len(fewer & more)
    # One build may have the project's tests, and another not.
    if shared >= max(MIN_TELLING_LINES, len(fewer) / 2):
        return None
    if shared < len(more) / 2:
        return "Python files"
    pairs = [(installed.fields.get(name), wheel.fields.get(name)) for name in _FIELDS]
    agreements = [ours == theirs for ours, theirs in pairs if ours and theirs and "UNKNOWN" not in (ours, theirs)]
    return "metadata" if agreements.count(False) > agreements.count(True) else None
