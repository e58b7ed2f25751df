"""Defines the messages that coordinate a run between the master and its workers, in addition to Locust's own.

A worker sends HELLO with its zone, and gets WELCOME with its index. It sends LOADED after its own `init` event, and
gets INITIALISED after the master's. When the run begins it sends BEGIN with its stripe, and gets START once the master
has fired `test_start`. At the end it sends ENDING, stops its users, sends STOPPED, and gets FINISH once the master has
fired `test_stop`. After START the users depend on no message, so the load continues if the master dies.
"""

from __future__ import annotations

import base64
from typing import Any

from locust.rpc import Message

HELLO, WELCOME = "loadswarm:hello", "loadswarm:welcome"
LOADED, INITIALISED = "loadswarm:loaded", "loadswarm:initialised"
BEGIN, START = "loadswarm:begin", "loadswarm:start"
ENDING, STOPPED, FINISH = "loadswarm:ending", "loadswarm:stopped", "loadswarm:finish"
#: A worker sends SPAWNED when a ramp is over, and HAND_OVER when other workers must run its users. It sends STRIPE when
#: the interval that selects its users has changed, unless START has said that the next heartbeat is soon enough. After
#: HAND_OVER it always sends STRIPE, because the users of its new interval must move to other workers too.
SPAWNED, STRIPE, HAND_OVER = "loadswarm:spawned", "loadswarm:stripe", "loadswarm:hand_over"
#: The master sends TARGET when the file calls `runner.start`, and MORE_DEALS when it reassigns users (see deals.py).
TARGET, MORE_DEALS = "loadswarm:target", "loadswarm:more_deals"
#: A worker reports its iterations and asks for more with ITERATIONS, and the master answers with PORTION.
ITERATIONS, PORTION = "loadswarm:iterations", "loadswarm:portion"
#: In such a run, a worker asks for rows of a CSV reader with WANTED_ROWS, and gets their numbers with ROWS.
WANTED_ROWS, ROWS = "loadswarm:wanted_rows", "loadswarm:rows"

#: In base64, this fits into MAX_MESSAGE_LENGTH of node/engine/mailbox/mail-schema.ts.
MAX_MESSAGE_BYTES = 8 * 2**20


def packed(message: Any) -> str:
    """Uses Locust's own serialisation, so that a listener gets the types that it would get from Locust."""
    data = message.serialize()
    if len(data) > MAX_MESSAGE_BYTES:
        limit = f"{MAX_MESSAGE_BYTES >> 20} MiB"
        raise ValueError(
            f"the message {message.type} has {len(data)} bytes, and the limit is {limit}; send it in parts"
        )
    return base64.b64encode(data).decode()


def unpacked(text: str) -> Any:
    return Message.unserialize(base64.b64decode(text))
