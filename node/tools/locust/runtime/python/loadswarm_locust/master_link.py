"""Runs a real Locust WorkerRunner that reaches its master through the pipe to the agent instead of a socket."""

from __future__ import annotations

import random
import time
from types import SimpleNamespace
from typing import Any, Callable

import gevent
from gevent.event import Event
from gevent.queue import Queue
from locust import runners
from locust.rpc import Message

from . import pipe, protocol
from .deals import decoded
from .loading import LoadError

#: After its users have stopped, a worker waits this long for the master's `test_stop`, which may send it messages.
MAX_FINISH_WAIT_SECONDS = 15
#: A worker that finds no master takes a random index from this range, far above any that a master assigns.
OWN_INDEXES = (2**20, 2**48)
#: These message types are not sent to the master, because the run's results already contain them.
_NOT_SENT = {"exception", "logs"}
#: These message types may wait for the master's next poll, so that a large swarm does not wake the master constantly.
_ROUTINE = {"heartbeat", "stats"}


class MasterLink:
    def __init__(self, kind: str, zone: str, kept: dict[str, Any] | None) -> None:
        """`kept` holds the worker index and user assignments of the process that this one replaces, or None."""
        self.kind = kind
        self.index: int | None = kept["index"] if kept else None
        self._encoded_deals: list[Any] = kept["deals"] if kept else []
        self.deals = decoded(self._encoded_deals)
        self.is_alone = False
        self.on_deals: Callable[[], None] = lambda: None
        self.on_target: Callable[[dict[str, Any]], None] = lambda _change: None
        self.on_portion: Callable[[int | None], None] = lambda _count: None
        self.on_rows: Callable[[str, int, int], None] = lambda _reader, _first, _count: None
        self._zone = zone
        #: The stripe of this process, or None if it has not changed since the run began.
        self._stripe: dict[str, int] | None = None
        self._id = ""
        self._inbox = Queue()
        self._replies: dict[str, Any] = {}
        self._changed = Event()
        self._has_runner = Event()
        self._is_acknowledged = False
        self._has_handed_over = False
        pipe.cooperate()
        self._reader = gevent.spawn(self._read)

    def create_runner(self, environment: Any) -> None:
        vars(environment.parsed_options).update(worker=True)
        runners.rpc = SimpleNamespace(Client=self._connect)
        # Disable the heartbeat timeout, or the worker would quit after a minute without its master.
        runners.WorkerRunner.heartbeat_timeout_checker = lambda _runner: None
        environment.create_worker_runner("loadswarm", 0)
        # Messages are handled once this greenlet yields, so `init` listeners can register their message types first.
        self._has_runner.set()

    def _read(self) -> None:
        while (command := pipe.receive()) is not None:
            self.take(command)

    def stop_reading(self) -> None:
        """Stops reading the pipe. The caller must then read it and pass the master's messages to `take`."""
        self._reader.kill()

    def take(self, command: dict[str, Any]) -> None:
        if command["kind"] == "follower":
            self.is_alone = not command["isPresent"]
        elif (message := protocol.unpacked(command["data"])).node_id != self._id:
            # Ignore a message for the process that this one has replaced.
            return
        elif message.type == protocol.WELCOME:
            self._replies[message.type] = message.data
        else:
            self._inbox.put(message)
        self._changed.set()

    def tell(self, kind: str, data: Any = None) -> None:
        self.send(Message(kind, data, self._id))

    def ask(self, kind: str, data: Any, reply: str, seconds: float = float("inf")) -> Any:
        """Sends a message and returns the master's reply, or None if the master is gone or `seconds` have passed."""
        self.tell(kind, data)
        until = time.monotonic() + seconds
        while reply not in self._replies and not self.is_alone and time.monotonic() < until:
            self._changed.clear()
            self._changed.wait(1)
        return self._replies.get(reply)

    def begin(self, environment: Any, wanted: dict[str, Any]) -> None:
        """Waits until the master has fired `test_start`, then applies the host and options that it sends."""
        job = self.ask(protocol.BEGIN, {"stripe": wanted["stripe"], "target": wanted["target"]}, protocol.START)
        if job is not None:
            environment.host = job["host"]
            vars(environment.parsed_options).update(job["options"])

    def set_stripe(self, stripe: dict[str, int]) -> None:
        """Tells the master of a new stripe. All stripes change with each agent that joins or leaves."""
        self._stripe = stripe
        if self._has_handed_over or not self._replies.get(protocol.START, {}).get("readsHeartbeats"):
            self.tell(protocol.STRIPE, stripe)

    def hand_over(self) -> None:
        self._has_handed_over = True
        self.tell(protocol.HAND_OVER, self._stripe)

    def _connect(self, _host: str, _port: int, client_id: str) -> MasterLink:
        self._id = client_id
        welcome = self.ask(protocol.HELLO, self._zone, protocol.WELCOME)
        if welcome is not None:
            self.index = welcome["index"]
        elif self.index is None and self.kind == "data":
            message = "the locustfile gets its data or its worker_index from the master, and no command follows the run"
            raise LoadError(message, "Keep the command that has started the run alive.")
        elif self.index is None:
            self.index = random.SystemRandom().randrange(*OWN_INDEXES)
        self._keep()
        return self

    def _set_deals(self, deals: list[Any]) -> None:
        self._encoded_deals = deals
        self.deals = decoded(deals)
        self._keep()
        self.on_deals()

    def _keep(self) -> None:
        pipe.send({"kind": "keep", "kept": {"index": self.index, "deals": self._encoded_deals}})

    def send(self, message: Any) -> None:
        """Implements Locust's `rpc.Client`, together with `recv`."""
        if message.type in _NOT_SENT or (self.is_alone and message.type == "heartbeat"):
            return
        if message.type == "heartbeat" and self._stripe is not None:
            message.data["stripe"] = self._stripe
        post = {"kind": "post", "data": protocol.packed(message), "isUrgent": message.type not in _ROUTINE}
        pipe.send_soon(post)

    def recv(self) -> Any:
        if not self._is_acknowledged and hasattr(runners.WorkerRunner, "connect_to_master"):
            self._is_acknowledged = True
            return Message("ack", {"index": self.index}, self._id)
        self._has_runner.wait()
        while True:
            message = self._inbox.get()
            if message.type == protocol.MORE_DEALS:
                known, more = message.data
                self._set_deals((self._encoded_deals if known else []) + more)
            elif message.type == protocol.TARGET:
                self.on_target(message.data)
            elif message.type == protocol.PORTION:
                self.on_portion(message.data)
            elif message.type == protocol.ROWS:
                self.on_rows(*message.data)
            elif message.type in (protocol.INITIALISED, protocol.START, protocol.FINISH):
                self._replies[message.type] = message.data
                self._changed.set()
            elif message.type != "ack":
                return message
