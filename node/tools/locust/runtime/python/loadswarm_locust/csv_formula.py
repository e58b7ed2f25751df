"""Keeps a spreadsheet from running a name or an error in Locust's CSV files, by the rule of common/csv-formula.ts."""

from __future__ import annotations

import csv
import re
import types
from typing import Any, Iterable

_BEFORE_FORMULA = re.compile(r'(?:^|(?<=[;\r\n]))(?=[ \t"]*[=+\-@\uff1d\uff0b\uff0d\uff20])')
_NEGATIVE_NUMBER = re.compile(r"-\d+(?:\.\d+)?(?:[eE][+-]?\d+)?", re.ASCII)


def without_formula(text: str) -> str:
    return text if _NEGATIVE_NUMBER.fullmatch(text) else _BEFORE_FORMULA.sub("'", text)


class _Writer:
    def __init__(self, *arguments: Any, **keywords: Any) -> None:
        self._writer = csv.writer(*arguments, **keywords)

    def writerow(self, cells: Iterable[Any]) -> Any:
        return self._writer.writerow([None if cell is None else without_formula(str(cell)) for cell in cells])

    def writerows(self, rows: Iterable[Iterable[Any]]) -> None:
        for cells in rows:
            self.writerow(cells)


def protect_csv_files() -> None:
    """Changes only Locust's statistics module, so the files that a locustfile writes itself stay as they are."""
    import locust.stats

    stats: Any = locust.stats
    stats.csv = types.SimpleNamespace(**{**vars(csv), "writer": _Writer})
    # Locust 1.1 formats the rows of the history itself, with every text in quotes.
    history = getattr(stats, "stats_history_csv", None)
    if history is not None:
        stats.stats_history_csv = lambda *arguments, **keywords: re.sub(
            r'(?<=,")[^"]*', lambda cell: without_formula(cell.group()), history(*arguments, **keywords)
        )
