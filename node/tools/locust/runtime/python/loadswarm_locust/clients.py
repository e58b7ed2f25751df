"""Replaces the master's `runner.clients` with a mapping that keeps one list of workers for each state.

Locust counts the workers in each state whenever one connects or quits. Its own mapping examines every worker for that.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from itertools import count
from typing import Any, Iterator, MutableMapping

from locust import runners

STATE_SPAWNING = getattr(runners, "STATE_SPAWNING", "hatching")


class Clients(MutableMapping[str, Any]):
    all = property(lambda self: self.values())
    ready = property(lambda self: self.get_by_state(runners.STATE_INIT))
    spawning = hatching = property(lambda self: self.get_by_state(STATE_SPAWNING))
    running = property(lambda self: self.get_by_state(runners.STATE_RUNNING))
    missing = property(lambda self: self.get_by_state(runners.STATE_MISSING))

    def __init__(self) -> None:
        self._clients: dict[str, Any] = {}
        #: Locust lists the workers of a state in the order of the mapping, so each worker has a rank to sort by.
        self._ranks: dict[str, int] = defaultdict(count().__next__)
        self._by_state: dict[str, tuple[list[int], list[Any]]] = defaultdict(lambda: ([], []))
        runners.WorkerNode.state = property(lambda client: vars(client)["state"], self._set_state)

    def get_by_state(self, state: str) -> list[Any]:
        return self._by_state[state][1].copy()

    def __getitem__(self, client_id: str) -> Any:
        return self._clients[client_id]

    def __setitem__(self, client_id: str, client: Any) -> None:
        if client_id in self._clients:
            self._unlist(client_id)
        self._clients[client_id] = client
        self._list(client_id)

    def __delitem__(self, client_id: str) -> None:
        self._unlist(client_id)
        del self._clients[client_id], self._ranks[client_id]

    def __iter__(self) -> Iterator[str]:
        # Iterate over a copy, as Locust does, because a worker may quit while the caller's loop waits.
        return iter(list(self._clients))

    def __len__(self) -> int:
        return len(self._clients)

    def _set_state(self, client: Any, state: str) -> None:
        is_moved = self._clients.get(client.id) is client and state != vars(client)["state"]
        if is_moved:
            self._unlist(client.id)
        vars(client)["state"] = state
        if is_moved:
            self._list(client.id)

    def _list(self, client_id: str) -> None:
        ranks, clients = self._by_state[self[client_id].state]
        at = bisect_left(ranks, self._ranks[client_id])
        ranks.insert(at, self._ranks[client_id])
        clients.insert(at, self[client_id])

    def _unlist(self, client_id: str) -> None:
        ranks, clients = self._by_state[self[client_id].state]
        at = bisect_left(ranks, self._ranks[client_id])
        del ranks[at], clients[at]
