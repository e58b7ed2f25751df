"""Places each user on the circle that the stripes of the processes divide (node/plan/schedule/stripe.ts)."""

from __future__ import annotations

from typing import Any

CIRCLE = 2**32
PHI = 2654435769
WHOLE = {"low": 0, "width": CIRCLE}
#: The stripes of equal workers differ by up to this much, because they are rounded for agents and then for processes.
ROUNDING = 2


def holds(stripe: dict[str, int], position: int) -> bool:
    return stripe["low"] <= position < stripe["low"] + stripe["width"]


def position_of(user: int, deals: list[Any]) -> int:
    """Each deal is a stripe, and the stripes among which the users in it are dealt in turn.

    Stripes alone give six users to two workers as four and two, and a file that sends each worker three accounts
    expects three and three. A dealt user still has one position, so it has one owner however the stripes change.
    """
    position = user * PHI % CIRCLE
    for source, stripes in deals:
        if holds(source, position):
            turn, index = divmod(user, len(stripes))
            position = stripes[index]["low"] + turn * PHI % CIRCLE * stripes[index]["width"] // CIRCLE
    return position


def runs_of(stripes: list[dict[str, int]]) -> list[list[int]]:
    """Returns the start, end and count of each run of equal stripes that follow each other on the circle.

    Each worker must know all stripes, since it may take over any user without a message. A list of them for each
    would grow with the square of the workers, whereas equal workers that are numbered along the circle are one run.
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
    """Returns a stripe within each of the original ones. A margin makes up for their rounding."""
    stripes = []
    for low, end, count in runs:
        margin = ROUNDING * (count - 1)
        width = (end - low) // count - 2 * margin
        stripes += [{"low": low + (end - low) * i // count + margin, "width": width} for i in range(count)]
    return stripes


def unfolded(deals: list[Any]) -> list[Any]:
    """Turns the master's deals, each of which has several sources and runs, into those of `position_of`."""
    return [[source, stripes] for sources, runs in deals for stripes in [stripes_of(runs)] for source in sources]
