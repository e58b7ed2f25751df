"""Places each user on the circle that the stripes of the processes divide (node/plan/schedule/stripe.ts)."""

from __future__ import annotations

from typing import Any

CIRCLE = 2**32
PHI = 2654435769
WHOLE = {"low": 0, "width": CIRCLE}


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
