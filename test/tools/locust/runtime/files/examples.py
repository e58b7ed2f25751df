"""Sends the requests of ../examples.system.test.ts. The query of each says which user and task has sent it."""

import itertools
import os

from locust import HttpUser, User, constant, task
from locust.contrib.fasthttp import FastHttpUser
from locust.exception import StopUser

numbers, finished = itertools.count(1), itertools.count(1)
HEADERS = {"Authorization": "Bearer " + "k3J9xQv7LmP2" + "sRt8WzYb4NcD", "X-Own": "own header"}


class Visitor(User):
    abstract = True
    wait_time = constant(0.02)

    def on_start(self):
        self.number, self.iterations = next(numbers), itertools.count()

    def visit(self):
        iteration, client, own = next(self.iterations), self.client, type(self).__name__
        if iteration == int(os.environ["ITERATIONS"]):
            if next(finished) == self.environment.runner.target_user_count:
                self.environment.runner.quit()
            raise StopUser
        query = f"?vu={self.number}&iteration={iteration}"
        for path in ("instance", "random", "pinned"):
            client.post(f"/{path}{query}", data=f"from {self.number}", headers=dict(HEADERS), name=path)
        # Locust 1 puts the URL into its error, so these failures have one cause only if the URL stays the same.
        client.get(f"/user?user={'revoked' if self.number == 3 else 'valid'}", name="user")
        client.get(f"/always{query}", headers=dict(HEADERS), name=f"always {own}")
        with client.get(f"/fine{query}", name=f"judged {own}", catch_response=True) as response:
            response.failure("it has no basket")
        if iteration == 1:
            client.get(os.environ["CLOSED"] + query, name=f"closed {own}")
            client.get(f"/slow{query}", name="slow")
            self.fire()
            raise ValueError("the task is broken")

    def fire(self):
        events = self.environment.events
        event = events.request if hasattr(events, "request") else events.request_failure
        values = {"response_time": 3, "response_length": 0, "exception": OSError("no such table")}
        if hasattr(events, "request"):
            values["response"] = "error 42"
        event.fire(request_type="SQL", name="query", **values)


class Plain(HttpUser, Visitor):
    tasks = [task(Visitor.visit)]


class Fast(FastHttpUser, Visitor):
    tasks = [task(Visitor.visit)]
