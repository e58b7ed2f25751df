"""Runs a real Locust MasterRunner that reaches its workers through the pipe to the CLI command, not a socket.

Locust's own code maintains `clients`, fires `worker_report` and calls the listeners of custom messages. The plan starts
and stops the users, so the runner's start and stop methods are replaced.
"""

from __future__ import annotations

import argparse
import time
from types import SimpleNamespace
from typing import Any, Callable, Iterator

import gevent
from gevent.event import Event
from gevent.queue import Queue
from locust import runners
from locust.rpc import Message

from . import pipe, protocol
from .clients import STATE_SPAWNING, Clients
from .deals import CIRCLE, WHOLE, are_disjoint, encoded
from .iterations import Budget, limit_of
from .shape import change_of
from .swarm_runner import Swarm, serialised
from .users import logger, note_start_error

#: All workers begin and end at the same instant. The master waits this long for the last worker's message.
MAX_SKEW_SECONDS = 3
#: `test_stop` waits this long for the results of the last requests, which agents report once a second.
MAX_RESULTS_WAIT_SECONDS = 4
#: A worker that has been silent for this long is missing. Locust's three seconds are too few for relayed messages.
MISSING_SECONDS = 10
#: If several workers quit within this time, their users are reassigned together.
DEAL_SECONDS = 0.1
#: Each reassignment costs a message to every worker, so in a large swarm the next one waits to keep to this rate. With
#: a lower rate, the users of a worker that has quit would pause for longer.
MAX_DEAL_MESSAGES_PER_SECOND = 200


class _MasterOptions(argparse.Namespace):
    """A view of the parsed options with `master` true. Setting the real option would make `main` wait for workers."""

    master = property(lambda _options: True)


def _wait_until(condition: Callable[[], bool], seconds: float, poll_seconds: float = 0.01) -> None:
    until = time.monotonic() + seconds
    while not condition() and time.monotonic() < until:
        gevent.sleep(poll_seconds)


class _Worker:
    def __init__(self, place: tuple[str, int], zone: str) -> None:
        #: The agent, and the index of the process on that agent. A replacement process keeps the same place.
        self.place = place
        self.zone = zone
        self.known_deals = 0
        self.heard_at = time.monotonic()
        self.stripe: dict[str, int] | None = None
        self.is_ending = self.is_stopped = self.has_quit = False


class Master(Swarm):
    def __init__(self, environment: Any, job: dict[str, Any], own_options: list[str]) -> None:
        self._kind = job["kind"]
        self._expected = job["workers"]
        self._has_gate = job["hasGate"]
        self._sent_options = [*own_options, "expect_workers", "tags", "exclude_tags"]
        self._inbox = Queue()
        self._is_initialised = Event()
        options = _MasterOptions()
        options.__dict__ = vars(environment.parsed_options)
        options.expect_workers = job["workers"]
        environment.parsed_options = options
        runners.rpc = SimpleNamespace(Server=lambda *_: self)
        # Do not merge the workers' statistics. The swarm's results are used instead, since they survive a lost report.
        runners.setup_distributed_stats_event_listeners = lambda *_: None
        runners.MasterRunner.heartbeat_worker = lambda _runner: self._mark_missing()
        runners.MasterRunner.check_stopped = lambda _runner: None
        super().__init__(environment.create_master_runner("*", 0))
        self.runner.clients = Clients()
        self.runner.target_user_count = options.num_users
        self.runner.start = self._on_start
        self.runner.hatch_rate = self.runner.spawn_rate = options.spawn_rate
        environment.events.init.add_listener(lambda **_: self._is_initialised.set())
        self._forget_run()

    def _forget_run(self) -> None:
        self._workers: dict[str, _Worker] = {}
        self._indexes: dict[tuple[str, int], int] = {}
        self._ids: dict[tuple[str, int], str] = {}
        self._unnumbered: dict[tuple[str, int], str] = {}
        self._deals: list[Any] = []
        self._dealt_to: list[dict[str, int]] = []
        self._handed_over: dict[_Worker, dict[str, int]] = {}
        self._budget: Budget | None = None
        self._target: dict[str, Any] | None = None
        self._starting = self._stopping = self._spawned = self._finishing = None
        self._has_started = self._is_ending = False
        self._reported_requests = 0
        self._last_hello_at = self._last_stop_at = self._next_deal_at = 0.0

    def begin_run(self) -> None:
        """Resets the state, because the console can start several runs, each with new workers."""
        if self._workers or self._starting is not None:
            super().begin_run()
            self._forget_run()
            for client_id in self.runner.clients:
                del self.runner.clients[client_id]
            self.runner.state = runners.STATE_INIT

    def take(self, letter: dict[str, Any]) -> None:
        self._inbox.put(letter)

    def set_state(self, is_running: bool) -> None:
        """Does nothing, because the workers' messages report the state sooner than the results do."""

    def recv_from_client(self) -> tuple[str, Any]:
        """Implements Locust's `rpc.Server`, together with `send_to_client`."""
        while True:
            letter = self._inbox.get()
            if isinstance(letter, Event):
                letter.set()
                continue
            message = protocol.unpacked(letter["data"])
            if message.type == protocol.HELLO:
                self._add(message.node_id, _Worker((letter["member"], letter["process"]), message.data))
            elif message.node_id in self._workers and not self._handle(self._workers[message.node_id], message):
                return message.node_id, message

    def send_to_client(self, message: Any) -> None:
        if (worker := self._workers.get(message.node_id)) is not None:
            member, process = worker.place
            post = {"kind": "post", "member": member, "process": process, "data": protocol.packed(message)}
            pipe.send_soon(post, expects_more=not self._inbox.empty())

    def _tell(self, client_id: str, kind: str, data: Any) -> None:
        self.send_to_client(Message(kind, data, client_id))

    def _add(self, client_id: str, worker: _Worker) -> None:
        if (replaced := self._ids.get(worker.place)) is not None:
            del self._workers[replaced]
            self.runner.clients.pop(replaced, None)
        self._ids[worker.place] = client_id
        self._workers[client_id] = worker
        self._last_hello_at = time.monotonic()
        if worker.place in self._indexes or self._kind != "data":
            return self._welcome(worker.place)
        if not self._unnumbered:
            self._spawn(self._number_workers)
        self._unnumbered[worker.place] = worker.zone

    def _number_workers(self) -> None:
        """Numbers workers by zone, agent and process. That sorts their intervals, so a deal can merge them."""
        while len(self._ids) < self._expected and time.monotonic() < self._last_hello_at + MAX_SKEW_SECONDS:
            gevent.sleep(0.01)
        for place in sorted(self._unnumbered, key=lambda each: (self._unnumbered[each], each)):
            self._welcome(place)
        self._unnumbered.clear()

    def _welcome(self, place: tuple[str, int]) -> None:
        index = self._indexes.setdefault(place, len(self._indexes))
        getattr(self.runner, "worker_indexes", {})[self._ids[place]] = index
        self._tell(self._ids[place], protocol.WELCOME, {"index": index})

    def _handle(self, worker: _Worker, message: Any) -> bool:
        """Handles one of loadswarm's own messages. Returns False if Locust should handle the message."""
        worker.heard_at = time.monotonic()
        kind, data = message.type, message.data
        if kind == protocol.LOADED:
            self._spawn(self._release_worker, message.node_id)
        elif kind == protocol.BEGIN:
            worker.stripe = data["stripe"]
            if self._starting is None:
                self._starting = self._spawn(self._start, data["target"])
            self._spawn(self._start_worker, message.node_id)
        elif kind == protocol.STRIPE:
            worker.stripe = data
            if worker.has_quit:
                self._hand_over(worker, data)
        elif kind == protocol.SPAWNED:
            self._complete_spawning(message.node_id, data)
        elif kind == protocol.HAND_OVER:
            self._hand_over(worker, data or worker.stripe)
        elif kind == protocol.ITERATIONS and self._budget:
            self._budget.take(message.node_id, data, len(self._workers))
        elif kind == protocol.WANTED_ROWS and self._budget:
            self._tell(message.node_id, protocol.ROWS, self._budget.deal_rows(*data))
        elif kind == protocol.ENDING:
            worker.is_ending = True
        elif kind == protocol.STOPPED:
            worker.is_stopped = True
            self._last_stop_at = time.monotonic()
            self._spawn(self._finish_worker, message.node_id)
        else:
            if kind == "stats":
                self._reported_requests += data.get("stats_total", {}).get("num_requests", 0)
            elif kind == "heartbeat":
                worker.stripe = data.get("stripe", worker.stripe)
            elif kind == "quit" and worker.is_ending:
                # Locust calls `stop` when its last worker quits. Skip that stop request, as the run is already ending.
                self._is_ending |= len(self.runner.clients) - len(self.runner.clients.missing) <= 1
            return False
        return True

    def _spawn(self, function: Callable[..., None], *arguments: Any) -> Any:
        return self.runner.greenlet.spawn(function, *arguments)

    def _living(self) -> Iterator[_Worker]:
        return (self._workers[each.id] for each in self.runner.clients.values() if each.state != runners.STATE_MISSING)

    def _stripes(self) -> list[dict[str, int]]:
        """Returns each live worker's stripe (the interval that selects its users), ordered by worker index."""
        workers = [worker for worker in self._living() if not worker.has_quit]
        workers.sort(key=lambda worker: self._indexes[worker.place])
        return [worker.stripe for worker in workers if worker.stripe and worker.stripe["width"] > 0]

    def _deal(self, sources: list[dict[str, int]]) -> None:
        if stripes := self._stripes():
            self._deals.append(encoded(sources, stripes, self._dealt_to))
            self._dealt_to = stripes

    def _hand_over(self, worker: _Worker, stripe: dict[str, int] | None) -> None:
        if stripe is None:
            return
        worker.has_quit = True
        if not self._handed_over:
            self._spawn(self._deal_handed_over)
        self._handed_over[worker] = stripe

    def _deal_handed_over(self) -> None:
        gevent.sleep(max(DEAL_SECONDS, self._next_deal_at - time.monotonic()))
        # If stripes overlap, some are out of date, and users could be dealt back to a worker that has quit. The next
        # heartbeats correct that, or a dead worker is marked as missing.
        sources = self._handed_over.values()
        _wait_until(lambda: are_disjoint([*sources, *self._stripes()]), MISSING_SECONDS + 1, DEAL_SECONDS)
        self._deal(list(sources))
        self._handed_over = {}
        self._next_deal_at = time.monotonic() + len(self.runner.clients) / MAX_DEAL_MESSAGES_PER_SECOND
        for client_id in self.runner.clients:
            if self._workers[client_id].stripe is not None and not self._workers[client_id].has_quit:
                self._send_deals(client_id)

    def _send_deals(self, client_id: str) -> None:
        if (worker := self._workers.get(client_id)) is None:
            return
        self._tell(client_id, protocol.MORE_DEALS, [worker.known_deals, self._deals[worker.known_deals :]])
        worker.known_deals = len(self._deals)

    def _release_worker(self, client_id: str) -> None:
        self._is_initialised.wait()
        self._tell(client_id, protocol.INITIALISED, True)

    def _start(self, target: int) -> None:
        runner, environment = self.runner, self.runner.environment
        self._is_initialised.wait()
        _wait_until(lambda: sum(stripe["width"] for stripe in self._stripes()) >= CIRCLE, MAX_SKEW_SECONDS)
        if self._kind == "data":
            self._deal([WHOLE])
        if runner.state != runners.STATE_INIT:
            return
        # Sort `clients` by worker index, as in Locust, because locustfiles number the workers by that order.
        for client_id in sorted(runner.clients, key=lambda each: self._indexes[self._workers[each].place]):
            runner.clients[client_id] = runner.clients.pop(client_id)
        runner.target_user_count = target
        environment.parsed_options.expect_workers = runner.worker_count
        for each in environment.user_classes if environment.host else []:
            each.host = environment.host
        self._has_started = True
        environment._filter_tasks_by_tags()
        try:
            environment.events.test_start.fire(environment=environment)
        except Exception as error:
            note_start_error(error)
            self.stop()
        if limit := limit_of(environment.parsed_options):
            self._budget = Budget(limit, lambda client_id, count: self._tell(client_id, protocol.PORTION, count))
        if runner.state == runners.STATE_INIT:
            runner.state = STATE_SPAWNING

    def _start_worker(self, client_id: str) -> None:
        gevent.wait([self._starting])
        environment = self.runner.environment
        if self.runner.state not in (STATE_SPAWNING, runners.STATE_RUNNING):
            return
        options = {}
        for name in self._sent_options:
            value = getattr(environment.parsed_options, name, None)
            # Send only simple values. The worker has already built other values, such as paths, from the same text.
            if value is None or isinstance(value, (bool, int, float, str)) or name in ("tags", "exclude_tags"):
                options[name] = list(value) if isinstance(value, (set, tuple)) else value
        self._send_deals(client_id)
        if self._target is not None:
            self._tell(client_id, protocol.TARGET, self._target)
        self._tell(client_id, protocol.START, {"host": environment.host, "options": options, "readsHeartbeats": True})

    def _complete_spawning(self, client_id: str, data: dict[str, Any]) -> None:
        runner, events = self.runner, self.runner.environment.events
        if client_id in runner.clients:
            runner.clients[client_id].state = runners.STATE_RUNNING
            runner.clients[client_id].user_classes_count = data["classes"]
        if self._spawned is None or data["at"] > self._spawned:
            self._spawned = data["at"]
            self.user_count = runner.target_user_count = data["total"]
            runner.spawning_completed = True
            if runner.state in (STATE_SPAWNING, runners.STATE_RUNNING):
                hook = events.spawning_complete if hasattr(events, "spawning_complete") else events.hatch_complete
                self._spawn(lambda: hook.fire(user_count=data["total"]))

    def _on_start(self, user_count: int, spawn_rate: float = 1, *_: Any, **options: Any) -> None:
        """Replaces `runner.start`. It ignores the calls that Locust makes before the run and when a worker joins."""
        if self._has_started and user_count != self.runner.target_user_count:
            self.runner.target_user_count = user_count
            self._target = change_of((user_count, options.get("hatch_rate", spawn_rate), options.get("user_classes")))
            for client_id in self.runner.clients:
                self._tell(client_id, protocol.TARGET, self._target)

    def stop(self) -> None:
        if self.runner.state != runners.STATE_STOPPED:
            self.runner.state = runners.STATE_STOPPING
        if not self._is_ending:
            super().stop()

    def _finish_worker(self, client_id: str) -> None:
        # Sends FINISH to a stopped worker. All such workers share one polling loop, because a poll scans every worker.
        if self._finishing is None or self._finishing.dead:
            self._finishing = self._spawn(self._stop_if_all_end)
        gevent.wait([self._finishing])
        # The workers give these statistics to their last listeners.
        self._tell(client_id, protocol.FINISH, serialised(self.runner.stats) if self._has_gate else True)

    def _stop_if_all_end(self) -> None:
        # Fires `test_stop` if all workers are ending. If only some are, their agents are just leaving the swarm.
        while not all(worker.is_ending for worker in self._living()):
            if time.monotonic() > self._last_stop_at + MAX_SKEW_SECONDS:
                return
            gevent.sleep(0.01)
        self._is_ending = True
        _wait_until(lambda: all(worker.is_stopped for worker in self._living()), float("inf"))
        self._stop_once()

    def _stop_once(self) -> None:
        if self._stopping is None:
            self._stopping = self._spawn(self._fire_test_stop)
        gevent.wait([self._stopping])

    def _fire_test_stop(self) -> None:
        runner, environment, events = self.runner, self.runner.environment, self.runner.environment.events
        hooks = [getattr(events, name) for name in ("test_stopping", "test_stop") if hasattr(events, name)]
        if self._has_started and (self._has_gate or any(hook._handlers for hook in hooks)):
            # Limit the wait, because after a reset of the statistics the total never reaches the workers' count.
            seconds = 0 if self.is_complete else MAX_RESULTS_WAIT_SECONDS
            _wait_until(lambda: runner.stats.total.num_requests >= self._reported_requests, seconds)
            for hook in hooks:
                hook.fire(environment=environment)
                runner.state = runners.STATE_STOPPING
        runner.state = runners.STATE_STOPPED

    def end_run(self) -> None:
        """Returns when the workers' last messages have been handled and `test_stop` has fired."""
        self._is_ending = True
        handled = Event()
        self._inbox.put(handled)
        # Use a timeout, or a listener that never returns would keep the reports from being written.
        handled.wait(MISSING_SECONDS)
        self._stop_once()

    def _mark_missing(self) -> None:
        while True:
            gevent.sleep(1)
            for client in self.runner.clients.values():
                silent_seconds = time.monotonic() - self._workers[client.id].heard_at
                if silent_seconds > MISSING_SECONDS and client.state != runners.STATE_MISSING and self._inbox.empty():
                    logger.info("Worker %s failed to send heartbeat, setting state to missing.", client.id)
                    client.state = runners.STATE_MISSING
            if self._budget and not self._is_ending:
                living = self.runner.clients.values()
                self._budget.keep_only({each.id for each in living if each.state != runners.STATE_MISSING})
