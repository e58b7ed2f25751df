"""Assigns a user class to each user. Every process computes the same list, so the weights hold across the swarm."""

from __future__ import annotations

import heapq
import math
from itertools import chain, islice, repeat
from typing import Any, Iterator


def _in_proportion(weights: dict[Any, float]) -> Iterator[Any]:
    """Keeps yielding the class that brings the mix closest to the weights (by Kullback-Leibler, as in Locust)."""

    def entry(each: Any, count: float) -> tuple[float, float, float, str, int, Any]:
        weight = weights[each]
        return weight * math.log2(count / (count + 1)), count + 1, weight, each.__name__, id(each), each

    heap = sorted(entry(each, weight) for each, weight in weights.items() if weight > 0)
    while heap:
        count, each = heap[0][1], heap[0][-1]
        yield each
        heapq.heapreplace(heap, entry(each, count))


class Mix:
    def __init__(self, chosen: list[Any], all_classes: dict[str, Any]) -> None:
        self._chosen = chosen
        self._by_name = {each.__name__: each for each in all_classes.values()}
        self._layers: list[Any] = []
        self._classes: list[Any] = []
        self._next: Iterator[Any] = iter(())

    def classes(self, total: int, layers: list[Any]) -> list[Any]:
        """Returns the classes of at least `total` users. An entry is None if all classes have their `fixed_count`.

        Each entry of `layers` is (first user number, class names), and gives the classes of the users from that number
        on. None in place of the names means all selected classes.
        """
        if layers != self._layers:
            self._layers, self._classes = layers, []
            for first, names in layers:
                self._classes += islice(self._next, first - len(self._classes))
                self._next = self._sequence(self._chosen if names is None else [self._by_name[n] for n in names])
        self._classes += islice(self._next, max(0, total - len(self._classes)))
        return self._classes

    def _sequence(self, classes: list[Any]) -> Iterator[Any]:
        fixed = [each for each in classes if getattr(each, "fixed_count", 0)]
        missing = {each: max(0, each.fixed_count - self._classes.count(each)) for each in fixed}
        weights = {each: each.weight for each in classes if each not in fixed}
        return chain(islice(_in_proportion(missing), sum(missing.values())), _in_proportion(weights), repeat(None))
