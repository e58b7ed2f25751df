"""Starts and stops the users of this process, and counts their requests and tasks."""

from __future__ import annotations

import logging
import math
import sys
from time import monotonic, perf_counter
from typing import Any

import gevent
import locust.log
from gevent import GreenletExit, getcurrent
from gevent.event import Event
from gevent.pool import Group
from locust import TaskSet
from locust.stats import StatsError
from locust.user.task import LOCUST_STATE_STOPPING, LOCUST_STATE_WAITING

from . import pipe
from .ceilings import LAST_RESPONSES_SECONDS, Ceilings
from .details import status_of
from .lease import Lease
from .results import Results

#: A user that is stopped during a request gets this long to finish it, so that our count matches the target's.
REQUEST_GRACE_SECONDS = 0.5

#: Users send a heartbeat at this interval, because blocking clients can delay results while requests continue.
ALIVE_SECONDS = 1

#: A user that is refused a request first sleeps this long, so that a loop that catches every exception blocks no other.
REFUSAL_SECONDS = 0.01

logger = logging.getLogger("locust.runners")


def note_unhandled(error: BaseException) -> None:
    """Logs an exception from outside the users, and sets the flag that makes Locust exit with code 2."""
    logger.critical("Unhandled exception", exc_info=error)
    locust.log.unhandled_greenlet_exception = True


def note_start_error(error: Exception) -> None:
    """Logs an exception that keeps the test from starting. A listener may raise StopTest on purpose."""
    if type(error).__name__ == "StopTest":
        logger.error(error)
    else:
        note_unhandled(error)


def _name_on_stop(user: Any) -> None:
    """Makes `on_stop` show by that name on the stack, even if the locustfile has defined it under another."""
    own = user.on_stop

    def on_stop() -> None:
        own()

    user.on_stop = on_stop


def _is_in_on_stop(greenlet: Any) -> bool:
    frame = sys._getframe() if greenlet is getcurrent() else greenlet.gr_frame
    while frame is not None and frame.f_code.co_name != "on_stop":
        frame = frame.f_back
    return frame is not None


class Users:
    def __init__(self, environment: Any, results: Results) -> None:
        self._environment = environment
        self._results = results
        #: The users by their number in the swarm. A user that ends by itself stays here, so that it is not replaced.
        self.running: dict[int, Any] = {}
        #: The users that have moved to another process, and finish their task or their `on_stop` here first.
        self.moving: dict[int, Any] = {}
        #: The numbers of all stopped users whose greenlets have not ended, and the event that is set when one does.
        self.ending: dict[Any, int] = {}
        self.has_ended = Event()
        #: When the current iteration of each user's greenlet began. An iteration is a task and the wait after it.
        self._since: dict[Any, float] = {}
        #: The class name of each user that has never thrown an exception, and the users whose current task has.
        self._never_thrown: dict[Any, str] = {}
        self._throwing: set[Any] = set()
        #: These greenlets end as soon as they have recorded a request.
        self._finishing: set[Any] = set()
        #: The stopped users that still have time to finish their task.
        self._in_grace: set[Any] = set()
        self._leaving: set[Any] = set()
        #: The number of each greenlet's user, from 1 as that of a VU, and its current iteration, from 0.
        self._own: dict[Any, list[int]] = {}
        results.sightings.actor_of = self._actor_of
        self._stopping = Group()
        self._alive_at = 0.0
        self.lease = Lease(self._needs_lease, self._refuse_after_ceiling)
        self.lease.install()
        self.ceilings = Ceilings(self._leave_out_of_iteration)
        self._listen()

    def _user_of(self, greenlet: Any) -> Any:
        """Returns the greenlet of the user that is or has spawned this one, or None."""
        while greenlet is not None and greenlet not in self._own:
            spawner = getattr(greenlet, "spawning_greenlet", None)
            greenlet = spawner() if spawner else None
        return greenlet

    def _actor_of(self, greenlet: Any) -> Any:
        return self._own.get(greenlet) or self._own.get(self._user_of(greenlet), (None, None))

    def _needs_lease(self, greenlet: Any) -> bool:
        """A user that has been stopped needs no lease, so that it can run `on_stop` and end."""
        user = self._user_of(greenlet)
        return user is not None and (user not in self.ending or self.ending[user] in self.moving)

    def _refuse_after_ceiling(self) -> None:
        """After the ceiling on the duration, a stopped user may send only in `on_stop`."""
        user = self._user_of(getcurrent())
        if user is None or monotonic() < self.ceilings.until or _is_in_on_stop(user):
            return
        if user in self._in_grace:
            self._in_grace.remove(user)
            self.ceilings.cut_short += 1
        self._count_interrupted(user)
        gevent.sleep(REFUSAL_SECONDS)
        raise GreenletExit

    def _listen(self) -> None:
        events, results, finishing, since = self._environment.events, self._results, self._finishing, self._since
        stalls, lease, ceilings = results.stalls, self.lease, self.ceilings

        def on_request(
            request_type: Any,
            name: Any,
            response_time: Any,
            response_length: Any,
            exception: Any = None,
            response: Any = None,
            # The next parameter is unused. Naming it is faster than having `**_` collect it on each call.
            context: Any = None,
            start_time: Any = None,
            url: Any = None,
            **_: Any,
        ) -> None:
            if exception:
                status = status_of(getattr(exception, "response", None) if response is None else response)
                error = StatsError.parse_error(exception)
            else:
                status, error = 0 if response is None else status_of(response), None
            results.request(
                (request_type, name, status, error), response_time, response_length, url, response, start_time
            )
            now = perf_counter()
            if now >= stalls.suspect_at:
                stalls.on_request(now, response_time)
            if now > self._alive_at:
                self._say_alive()
            # A client that is written in C can wait nowhere else within a task. Locust's own clients give a URL.
            if monotonic() >= lease.until:
                (lease.wait_to_send if url is None else lease.wait)()

        def on_failure(exception: Any, **rest: Any) -> None:
            on_request(exception=exception or repr(exception), **rest)

        def on_error(user_instance: Any = None, **_: Any) -> None:
            if (current := getcurrent()) in since and user_instance is not None:
                user = user_instance.user if isinstance(user_instance, TaskSet) else user_instance
                results.classes[type(user).__name__, True] += 1
                self._never_thrown.pop(current, None)
                self._throwing.add(current)

        def end_if_finishing(**_: Any) -> None:
            if getcurrent() in finishing:
                finishing.discard(getcurrent())
                raise GreenletExit

        # Older Locust versions build their statistics from `request_success` and `request_failure`, so use those.
        if hasattr(events, "request_success"):
            self._hooks = [events.request_success, events.request_failure]
            events.request_success._handlers.append(on_request)
            events.request_failure._handlers.append(on_failure)
        else:
            self._hooks = [events.request]
            events.request.add_listener(on_request)
        self._end_if_finishing = end_if_finishing
        events.user_error.add_listener(results.exception)
        events.user_error.add_listener(on_error)
        locust_wait = TaskSet.wait
        locust_sleep = TaskSet._sleep

        def sleep(task_set: Any, seconds: float) -> None:
            locust_sleep(task_set, seconds)
            if monotonic() >= lease.until:
                lease.wait()

        def wait(task_set: Any) -> None:
            if finishing:
                end_if_finishing()
            locust_wait(task_set)
            current, now = getcurrent(), perf_counter()
            if current in since:
                seconds = now - since[current]
                results.completed_ms.append(1000 * seconds)
                if ceilings.has_limit:
                    ceilings.on_iteration(current, seconds)
                results.started += 1
                self._own[current][1] += 1
                since[current] = now
                if current in self._throwing:
                    self._throwing.remove(current)
                else:
                    results.classes[type(task_set.user).__name__, False] += 1
            if now > self._alive_at:
                self._say_alive()

        TaskSet.wait = wait
        TaskSet._sleep = sleep

    def _leave_out_of_iteration(self, seconds: float) -> None:
        if (current := getcurrent()) in self._since:
            self._since[current] += seconds

    def _say_alive(self) -> None:
        self._alive_at = perf_counter() + ALIVE_SECONDS
        pipe.say_alive()

    def forget_ended(self) -> bool:
        """Frees the numbers of the users that have ended by themselves. Returns True if there were any."""
        ended = [number for number, user in self.running.items() if user is not None and user._greenlet.dead]
        for number in ended:
            del self.running[number]
        return bool(ended)

    def start(self, number: int, user_class: Any) -> None:
        self.running[number] = None
        try:
            user = user_class(self._environment)
            self.ceilings.pace_start(user)
            if self.ceilings.until < math.inf:
                _name_on_stop(user)
            user.start(self._environment.runner.user_greenlets)
        except Exception as error:
            self._results.exception(error, error.__traceback__)
            note_unhandled(error)
            return
        self.running[number] = user
        self._results.started += 1
        self._since[user._greenlet] = perf_counter()
        self._never_thrown[user._greenlet] = user_class.__name__
        self._own[user._greenlet] = [number + 1, 0]
        user._greenlet.rawlink(self._ended)

    def _settle(self, greenlet: Any) -> None:
        since = self._since.get(greenlet)
        self.ceilings.on_end(greenlet, 0 if since is None else perf_counter() - since)

    def _ended(self, greenlet: Any) -> None:
        self._own.pop(greenlet, None)
        self._settle(greenlet)
        if (number := self.ending.pop(greenlet, None)) is not None:
            self.moving.pop(number, None)
            self.has_ended.set()
        self._in_grace.discard(greenlet)
        self._leaving.discard(greenlet)
        self._finishing.discard(greenlet)
        self._throwing.discard(greenlet)
        # A user may end in its first task, by StopUser or with the run.
        if (name := self._never_thrown.pop(greenlet, None)) is not None:
            self._results.classes[name, False] += 1
        if (since := self._since.pop(greenlet, None)) is not None:
            self._results.completed_ms.append(1000 * (perf_counter() - since))

    def stop(self, numbers: list[int], timeout_seconds: float) -> None:
        """Stops users without blocking. As in Locust, a user gets the timeout for its task, then runs `on_stop`."""
        if not numbers:
            return
        # The lease also ends at the ceiling on the duration, but a task that needs no further request may then finish.
        if not self.lease.is_valid() and monotonic() < self.ceilings.until:
            timeout_seconds = 0
        busy = []
        for number in numbers:
            user = self.running.pop(number, None) or self.moving.pop(number, None)
            if user is None or user._greenlet.dead:
                continue
            self.ending[user._greenlet] = number
            if user._greenlet in self._leaving:
                continue
            if user._state in (None, LOCUST_STATE_WAITING):
                user._greenlet.kill(block=False)
                continue
            busy.append(user._greenlet)
            if timeout_seconds > 0:
                user._state = LOCUST_STATE_STOPPING
        if busy and timeout_seconds > 0:
            self._in_grace.update(busy)
            self._stopping.spawn(self._cut_short_after, busy, timeout_seconds)
        else:
            self._cut_short(busy)
        self.lease.wake()

    def move(self, numbers: list[int]) -> None:
        """Stops users after their current task, however long it takes."""
        for number in numbers:
            user = self.running[number]
            if user is None or user._greenlet.dead or user._state in (None, LOCUST_STATE_WAITING):
                self.stop([number], 0)
                continue
            user._state = LOCUST_STATE_STOPPING
            self.moving[number] = self.running.pop(number)
            self.ending[user._greenlet] = number

    def leave(self) -> None:
        """Ends the calling user, and marks it so that `stop` does not interrupt its `on_stop`."""
        self._leaving.add(getcurrent())
        raise GreenletExit

    def _cut_short_after(self, greenlets: list[Any], seconds: float) -> None:
        allowed_seconds = max(0, self.ceilings.until + LAST_RESPONSES_SECONDS - monotonic())
        gevent.joinall(greenlets, timeout=min(seconds, allowed_seconds))
        if late := [each for each in greenlets if not each.dead]:
            if allowed_seconds < seconds:
                self.ceilings.cut_short += len(self._in_grace.intersection(late))
            else:
                logger.info("Not all users finished their tasks in %s seconds. Stopping them...", seconds)
            self._in_grace.difference_update(late)
            self._cut_short(late)

    def _cut_short(self, greenlets: list[Any]) -> None:
        """Interrupts users that sleep or wait for the lease immediately, and others after their current request."""
        suspended = {self._user_of(each) for each in self.lease.waiting}
        for greenlet in greenlets:
            if greenlet in suspended or (greenlet.gr_frame is not None and greenlet.gr_frame.f_code.co_name == "sleep"):
                self._interrupt(greenlet)
            else:
                self._finishing.add(greenlet)
        for hook in self._hooks:
            # Move this listener to the end, because it raises GreenletExit and later listeners would not run.
            others = [each for each in hook._handlers if each is not self._end_if_finishing]
            hook._handlers = [*others, self._end_if_finishing]
        if waiting := [each for each in greenlets if each in self._finishing]:
            self._stopping.spawn(self._interrupt_after_grace, waiting)

    def _interrupt_after_grace(self, greenlets: list[Any]) -> None:
        gevent.joinall(greenlets, timeout=REQUEST_GRACE_SECONDS)
        for greenlet in self._finishing.intersection(greenlets):
            self._finishing.discard(greenlet)
            self._results.cut_off(greenlet)
            self._interrupt(greenlet)

    def _count_interrupted(self, greenlet: Any) -> None:
        self._settle(greenlet)
        if self._since.pop(greenlet, None) is not None:
            self._results.interrupted += 1

    def _interrupt(self, greenlet: Any) -> None:
        self._count_interrupted(greenlet)
        greenlet.kill(block=False)

    def join(self) -> None:
        """Waits for the stopped users, and kills any users that the locustfile has spawned through the runner."""
        group = self._environment.runner.user_greenlets
        gevent.killall([each for each in group if each not in self._own], block=False)
        self._stopping.join()
        group.join()
        gevent.sleep(0)
