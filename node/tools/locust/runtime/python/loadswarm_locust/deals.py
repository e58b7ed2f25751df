"""Maps each user to a position in [0, 2**32). A process runs the users in its interval, or stripe (see stripe.ts)."""

from __future__ import annotations

import base64
import json
import zlib
from typing import Any

CIRCLE = 2**32
PHI = 2654435769
#: Multiplying by this undoes a multiplication by PHI, modulo CIRCLE.
PHI_INVERSE = 340573321
WHOLE = {"low": 0, "width": CIRCLE}
#: The intervals of equal workers differ in width by up to this much, because they are rounded per agent and process.
ROUNDING = 2


def holds(stripe: dict[str, int], position: int) -> bool:
    return stripe["low"] <= position < stripe["low"] + stripe["width"]


def are_disjoint(stripes: list[dict[str, int]]) -> bool:
    bounds = sorted([(stripe["low"], stripe["low"] + stripe["width"]) for stripe in stripes if stripe["width"] > 0])
    return all(bounds[i - 1][1] <= bounds[i][0] for i in range(1, len(bounds)))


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


def place_of(user: int, deals: list[Any]) -> int:
    """Returns the number that has the user's position without deals. Agents know no deals, so they get this number."""
    return position_of(user, deals) * PHI_INVERSE % CIRCLE


def encoded(sources: list[dict[str, int]], stripes: list[dict[str, int]], before: list[dict[str, int]]) -> Any:
    """Encodes a deal of the users in `sources` to `stripes`. `before` holds the stripes of the previous deal.

    Every worker must know all intervals, since it may take over any user without a message, so deals must be short.
    If some workers have quit and nothing else has changed, their indexes in `before` suffice. Any other deal is
    compressed, because unequal agents still come in few sizes.
    """
    by_low = {source["low"]: source for source in sources}
    gone = [index for index, stripe in enumerate(before) if by_low.get(stripe["low"]) == stripe]
    if len(gone) == len(sources) and [stripe for stripe in before if stripe["low"] not in by_low] == stripes:
        return {"gone": gone}
    return base64.b64encode(zlib.compress(json.dumps([sources, _runs_of(stripes)]).encode())).decode()


def decoded(deals: list[Any]) -> list[Any]:
    """Expands results of `encoded` into the pairs that `position_of` takes."""
    pairs = []
    for deal in deals:
        if isinstance(deal, str):
            sources, runs = json.loads(zlib.decompress(base64.b64decode(deal)))
            stripes = _stripes_of(runs)
        else:
            gone = set(deal["gone"])
            sources = [_widened(stripes[index]) for index in deal["gone"]]
            stripes = [stripe for index, stripe in enumerate(stripes) if index not in gone]
        pairs += [[source, stripes] for source in sources]
    return pairs


def _runs_of(stripes: list[dict[str, int]]) -> list[list[int]]:
    """Run-length encodes intervals. Each group of adjacent, equal ones becomes [gap before it, total width, count]."""
    runs: list[list[int]] = []
    end = first_width = 0
    for stripe in stripes:
        low, width = stripe["low"], stripe["width"]
        if runs and low == end and abs(width - first_width) <= ROUNDING and width > 4 * ROUNDING * runs[-1][2]:
            runs[-1][1] += width
            runs[-1][2] += 1
        else:
            runs.append([low - end, width, 1])
            first_width = width
        end = low + width
    return runs


def _stripes_of(runs: list[list[int]]) -> list[dict[str, int]]:
    """Decodes the result of `_runs_of`. Each interval shrinks by a rounding margin, to lie within the original."""
    stripes = []
    end = 0
    for gap, total, count in runs:
        low = end + gap
        margin = ROUNDING * (count - 1)
        width = total // count - 2 * margin
        stripes += [{"low": low + total * i // count + margin, "width": width, "margin": margin} for i in range(count)]
        end = low + total
    return stripes


def _widened(stripe: dict[str, int]) -> dict[str, int]:
    """Grows an interval from `_stripes_of` so that it contains the original, but none of the other decoded ones."""
    return {"low": stripe["low"] - 2 * stripe["margin"], "width": stripe["width"] + 4 * stripe["margin"]}
