"""The first two shapes can be played ahead of the run, and the others cannot."""

import time

from locust import LoadTestShape, User, task

STEPS = [(10, 2), (1, 10)]
errors = []
phase = "warm-up"


class Idle(User):
    done = 0

    @task
    def work(self):
        errors.append(phase)
        Idle.done += 1


class WaitsForUsers(LoadTestShape):
    step = 0

    def tick(self):
        if self.get_current_user_count() == STEPS[self.step][0]:
            self.step += 1
        return STEPS[self.step] if self.step < len(STEPS) else None


class ReadsClock(LoadTestShape):
    began = None

    def tick(self):
        self.began = self.began or time.time()
        return (3, 1) if time.time() - self.began < 599.5 else None


class ReadsStatistics(LoadTestShape):
    def tick(self):
        return (1, 1) if self.get_run_time() < 5 and self.runner.environment.stats.total.fail_ratio < 0.1 else None


class ReadsGlobal(LoadTestShape):
    def tick(self):
        return (1, 1) if self.get_run_time() < 5 and not errors else None


class ReadsClass(LoadTestShape):
    def tick(self):
        return (1, 1) if self.get_run_time() < 5 and Idle.done < 9 else None


class WritesGlobal(LoadTestShape):
    def tick(self):
        global phase
        phase = "peak"
        return (1, 1) if self.get_run_time() < 5 else None


class Endless(LoadTestShape):
    def tick(self):
        return 1, 1
