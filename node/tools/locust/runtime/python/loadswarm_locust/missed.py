"""Estimates how many iterations users miss while they wait for a ceiling, as engine/executors/held-vus.ts does."""

from __future__ import annotations

import math

#: An iteration is taken to last this long if none has ended.
ASSUMED_SECONDS = 0.01
#: An iteration counts as at least this long, because the clock may not have moved during it.
MIN_SECONDS = 1e-5


class Account:
    """Holds the waits of one user, or of several. `others` gives the mean until an iteration of its own has ended."""

    def __init__(self, others: Account | None = None) -> None:
        #: The waits that have not yet been counted as missed iterations.
        self.owed = 0.0
        self._others = others
        self._busy = 0.0
        self._iterations = 0

    def on_iteration(self, seconds: float) -> int:
        """Returns the number of whole iterations that fit into the waits, and forgets that much of them."""
        self._busy += max(MIN_SECONDS, seconds)
        self._iterations += 1
        missed, self.owed = divmod(self.owed, self._mean(0))
        return int(missed)

    def settle(self, running: float | None) -> float:
        """Returns what the other waits have cost a user that ends `running` seconds into an iteration, or in a wait."""
        mean = self._mean(running or 0)
        owed, self.owed = self.owed, 0.0
        if running is None:
            return math.ceil(owed / mean)
        return owed / mean if running >= mean else max(0, math.ceil((owed - (mean - running)) / mean))

    def _mean(self, running: float) -> float:
        if self._iterations:
            return self._busy / self._iterations
        return self._others._mean(running) if self._others else max(ASSUMED_SECONDS, running)
