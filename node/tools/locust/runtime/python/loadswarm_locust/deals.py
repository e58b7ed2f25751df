"""Maps each user to a position in [0, 2**32). A process runs the users in its interval, or stripe (see stripe.ts)."""

from __future__ import annotations

from typing import Any

CIRCLE = 2**32
PHI = 2654435769
WHOLE = {"low": 0, "width": CIRCLE}
#: The intervals of equal workers differ in width by up to this much, because they are rounded per agent and process.
ROUNDING = 2


def holds(stripe: dict[str, int], position: int) -> bool:
    return stripe["low"] <= position < stripe["low"] + stripe["width"]


def position_of(user: int, deals: list[Any]) -> int:
    """Returns a user's position in [0, 2**32). The worker whose stripe (interval) contains that position runs the user.

    Each entry `(source, stripes)` of `deals` reassigns the users in the interval `source` round-robin to `stripes`.
    Hashing alone could split six users four to two between two workers that were each sent three accounts. A user
    always has exactly one position, and so exactly one worker.
    """
    position = user * PHI % CIRCLE
    for source, stripes in deals:
        if holds(source, position):
            turn, index = divmod(user, len(stripes))
            position = stripes[index]["low"] + turn * PHI % CIRCLE * stripes[index]["width"] // CIRCLE
    return position


def runs_of(stripes: list[dict[str, int]]) -> list[list[int]]:
    """Run-length encodes the workers' intervals. Each group of adjacent, equal intervals becomes [start, end, count].

    Every worker must know all intervals, since it may take over any user without a message. Sending each worker the
    full list would be quadratic in the number of workers, whereas equal workers in sorted order encode as one group.
    """
    runs: list[list[int]] = []
    first_width = 0
    for stripe in stripes:
        low, width = stripe["low"], stripe["width"]
        if runs and runs[-1][1] == low and abs(width - first_width) <= ROUNDING and width > 4 * ROUNDING * runs[-1][2]:
            runs[-1][1:] = low + width, runs[-1][2] + 1
        else:
            runs.append([low, low + width, 1])
            first_width = width
    return runs


def stripes_of(runs: list[list[int]]) -> list[dict[str, int]]:
    """Decodes the result of `runs_of`. Each interval shrinks by a rounding margin, to lie within the original."""
    stripes = []
    for low, end, count in runs:
        margin = ROUNDING * (count - 1)
        width = (end - low) // count - 2 * margin
        stripes += [{"low": low + (end - low) * i // count + margin, "width": width} for i in range(count)]
    return stripes


def unfolded(deals: list[Any]) -> list[Any]:
    """Expands the master's encoded user assignments, `(sources, runs)`, into the pairs that `position_of` takes."""
    return [[source, stripes] for sources, runs in deals for stripes in [stripes_of(runs)] for source in sources]
