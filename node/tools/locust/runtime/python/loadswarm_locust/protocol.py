"""What the master and its workers send each other: Locust's own messages, and those below, which pace a run.

A worker says HELLO with its zone, and gets WELCOME with its index. It says LOADED after its own `init`, and gets
INITIALISED after the master's. When the run begins it says BEGIN with its stripe, and gets START once the master has
fired `test_start`. At the end it says ENDING, stops its users, says STOPPED, and gets FINISH once the master has fired
`test_stop`. No message starts or stops a user after START, so the load outlives the master.
"""

from __future__ import annotations

import base64
from typing import Any

from locust.rpc import Message

HELLO, WELCOME = "loadswarm:hello", "loadswarm:welcome"
LOADED, INITIALISED = "loadswarm:loaded", "loadswarm:initialised"
BEGIN, START = "loadswarm:begin", "loadswarm:start"
ENDING, STOPPED, FINISH = "loadswarm:ending", "loadswarm:stopped", "loadswarm:finish"
#: A worker says that a ramp is over, that its stripe has changed, or that others must run its users.
SPAWNED, STRIPE, HAND_OVER = "loadswarm:spawned", "loadswarm:stripe", "loadswarm:hand_over"
#: The master says that the file has called `runner.start`, or adds deals. A worker of release 0.4, whose HELLO has no
#: data, gets DEALS instead, with all of them unfolded.
TARGET, MORE_DEALS, DEALS = "loadswarm:target", "loadswarm:more_deals", "loadswarm:deals"

#: In base64, this fits into MAX_MESSAGE_LENGTH of node/engine/base/mail-schema.ts.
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
