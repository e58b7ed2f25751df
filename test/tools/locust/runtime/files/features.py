"""Uses what Locust offers inside a user. Each user does a fixed amount of work, and the last one ends the run.

The file runs under Locust 1.1 and 2.x.
"""

import logging

import gevent
import requests
from locust import HttpUser, SequentialTaskSet, User, between, constant, events, tag, task
from locust.contrib.fasthttp import FastHttpUser
from locust.exception import RescheduleTask, StopUser

stopped = []


@events.init_command_line_parser.add_listener
def add_options(parser):
    parser.add_argument("--rounds", type=int, default=1)


def announce(name, environment):
    requests.get(f"{environment.host}/event/{name}")


@events.init.add_listener
def on_init(environment, **_):
    announce("init", environment)
    spawned = events.spawning_complete if hasattr(events, "spawning_complete") else events.hatch_complete
    spawned.add_listener(lambda user_count: announce("spawned", environment))


@events.test_start.add_listener
def on_test_start(environment, **_):
    announce("start", environment)
    logging.warning("the test starts")
    print("printed by the file")

    def quit_when_done():
        while len(stopped) < environment.parsed_options.num_users:
            gevent.sleep(0.05)
        environment.runner.quit()

    gevent.spawn(quit_when_done)


@events.test_stop.add_listener
def on_test_stop(environment, **_):
    announce(f"stop-after-{environment.stats.total.num_requests}", environment)


class Counted(User):
    abstract = True
    wait_time = between(0.001, 0.01)
    rounds = 0

    def end_round(self):
        self.rounds += 1
        if self.rounds == self.environment.parsed_options.rounds:
            raise StopUser

    def on_stop(self):
        stopped.append(self)


class Journey(SequentialTaskSet):
    def on_start(self):
        self.client.post("/login", json={"user": "a"})

    @task
    def item(self):
        self.client.get(f"/item/{self.user.rounds}", name="/item/[id]")

    @task
    def failing(self):
        self.client.get("/status/500")

    @task
    def judged(self):
        with self.client.get("/status/404", catch_response=True) as response:
            response.success()
        with self.client.put("/wrong", catch_response=True) as response:
            response.failure("the body is wrong")

    @task
    def rescheduled(self):
        raise RescheduleTask

    @task
    def raising(self):
        raise ValueError("no such item")

    @task
    def last(self):
        self.user.end_round()


class Shopper(Counted, HttpUser):
    weight = 3
    tasks = [Journey]


class Fast(Counted, FastHttpUser):
    weight = 2

    @task
    def both(self):
        self.client.get("/fast")
        self.client.get("/status/503", name="unavailable")
        self.end_round()

    @tag("never")
    @task(100)
    def excluded(self):
        self.client.get("/excluded")


class OwnClient(Counted):
    weight = 1
    wait_time = constant(0)

    @task
    def call(self):
        call = {"request_type": "grpc", "name": "Predict", "response_time": 12, "response_length": 5}
        if hasattr(events, "request"):
            events.request.fire(**call, exception=None, context={})
            events.request.fire(**call, exception=KeyError("model"), context={})
        else:
            events.request_success.fire(**call)
            events.request_failure.fire(**call, exception=KeyError("model"))
        self.end_round()
