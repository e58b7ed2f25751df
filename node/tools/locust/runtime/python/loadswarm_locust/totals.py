"""Makes the rates and the CSV readers of locust-plugins work for the whole swarm, as they do for one Locust."""

from __future__ import annotations

import itertools
import logging
import os
import sys
import time
from collections import Counter, deque
from typing import Any, Callable, NamedTuple

from .loading import is_own_file

_WAIT_TIME, _READERS = "locust_plugins.wait_time", "locust_plugins.csvreader"


def _on_read(runner: Any, name: str, read: Callable[[Any, Any], Any]) -> None:
    """Passes each read of an attribute of the runner through `read`, with the frame of the code that reads it."""

    def get(_runner: Any) -> Any:
        return read(vars(runner)[name], sys._getframe(1))

    setattr(type(runner), name, property(get, lambda _runner, value: vars(runner).update({name: value})))


class Share(NamedTuple):
    #: The number of users that the swarm has now, that it is moving towards, and the most that it is planned to have.
    users: int
    target: int
    peak: int
    #: True if this process has joined the run, or has replaced one that has died.
    is_late: bool
    #: Tells whether the user with this number belongs to this process.
    holds: Callable[[int], bool]


def divide_rates(runner: Any, share: Callable[[], Share]) -> None:
    """`constant_total_ips` takes a user's wait from the number of users, and corrects it by the rate so far."""
    module: Any = sys.modules.get(_WAIT_TIME)
    if module is None:
        return

    def count(own: int, frame: Any) -> int:
        if frame.f_globals is not vars(module):
            return own
        # The first call in a Locust returns no wait, which must happen only once in the swarm.
        if module._last_run == 0 and not share().holds(0):
            module._last_run = time.monotonic()
        return share().target

    class Window(deque):  # type: ignore[type-arg]
        def __len__(self) -> int:
            return round(super().__len__() * max(1, share().users / max(1, runner.user_count)))

    _on_read(runner, "target_user_count", count)
    module._ips_window = Window()


class _Position:
    """Stands in for a reader's file, to see when the reader rewinds it after the last row."""

    def __init__(self, file: Any, rows_before: int) -> None:
        self._file = file
        #: The number of the next row. The rows that were read before the users started, such as a header, are below 0.
        self.next = 0
        self._rows_before = rows_before
        #: The number of rows in the file, once its end has been seen.
        self.length = 0

    def seek(self, *arguments: Any) -> Any:
        self.length, self.next = self.next + self._rows_before, -self._rows_before
        return self._file.seek(*arguments)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._file, name)


class Rows:
    """Deals the rows of a CSV reader to the users in turn. A process skips the rows of the users of other processes.

    That needs no message, and gives a process as many rows as it has users. Create this before `init` is fired.
    """

    def __init__(self, runner: Any, master: str | None) -> None:
        self._share: Callable[[], Share] | None = None
        #: If set, this returns the number of a reader's next row, in place of the deal to the users.
        self.next_number: Callable[[str], int] | None = None
        self._readers_of_file: Counter[str] = Counter()
        self._is_patched = False
        #: A file with a master of the kind `data` may choose its rows or its CSV files by itself.
        self._has_data_master = master == "data"
        self._has_read_index = False
        self._warned: set[str] = set()
        if _READERS in sys.modules:
            _on_read(runner, "worker_index", self._read_index)
        self._patch()

    def _read_index(self, index: int, frame: Any) -> int:
        self._has_read_index |= is_own_file(frame.f_code.co_filename)
        return index

    def begin(self, share: Callable[[], Share]) -> None:
        """Called before the first user starts."""
        self._patch()
        self._share = share

    def is_divided(self, value: Any) -> bool:
        return self._is_reader(value) and "_is_whole" not in vars(value) and not self._has_read_index

    def _is_reader(self, value: Any) -> bool:
        return any(kind.__module__ == _READERS for kind in type(value).__mro__)

    def _patch(self) -> None:
        if not self._is_patched and (module := sys.modules.get(_READERS)):
            self._is_patched = True
            for kind in (vars(module).get(name) for name in ("CSVReader", "CSVDictReader")):
                if kind is not None:
                    self._patch_class(kind)

    def _patch_class(self, kind: Any) -> None:
        create, read = kind.__init__, kind.__next__

        def init(reader: Any, *args: Any, **kwargs: Any) -> None:
            create(reader, *args, **kwargs)
            # Under Locust too, a reader that a user makes for itself has all rows.
            if self._share is not None or self._has_data_master:
                reader._is_whole = True

        kind.__init__ = init
        kind.__next__ = lambda reader: self._next(reader, read)

    def _next(self, reader: Any, read: Callable[[Any], Any]) -> Any:
        if self._share is None or "_is_whole" in vars(reader):
            return read(reader)
        if self._has_read_index:
            self._warn(f"The locustfile reads worker_index, so it must divide the rows of {_name_of(reader)} itself.")
            return read(reader)
        if self.next_number is not None:
            return self._numbered(reader, read, self.next_number)
        if not isinstance(reader.file, _Position):
            # A DictReader skips its header by itself.
            has_header = hasattr(reader.reader, "fieldnames")
            reader.file = _Position(reader.file, max(0, reader.reader.line_num - has_header))
        position, share = reader.file, self._share()
        if share.is_late:
            self._warn(f"This process has started late, so it may repeat the first rows of {_name_of(reader)}.")
        for skipped in itertools.count():
            row = read(reader)
            position.next += 1
            if share.holds((position.next - 1) % share.peak):
                return row
            if 0 < position.length <= skipped:
                self._warn(f"{_name_of(reader)} has fewer rows than the run has users, so processes share its rows.")
                return row

    def _numbered(self, reader: Any, read: Callable[[Any], Any], next_number: Callable[[str], int]) -> Any:
        if "_key" not in vars(reader):
            # The folder of the run's files differs between agents.
            path = os.path.relpath(str(getattr(reader.file, "name", ".")))
            self._readers_of_file[path] += 1
            reader._key, reader._passed = f"{path} {self._readers_of_file[path]}", 0
        number = next_number(reader._key)
        for _ in range(number - reader._passed):
            read(reader)
        reader._passed = number + 1
        return read(reader)

    def _warn(self, text: str) -> None:
        if text not in self._warned:
            self._warned.add(text)
            logging.warning(text)


def _name_of(reader: Any) -> str:
    return os.path.basename(str(getattr(reader.file, "name", "a CSV file")))
