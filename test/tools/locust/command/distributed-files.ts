// Holds locustfiles that were written for a master and its workers, and what a target receives from them under Locust.

import { LOCUST_2 } from "../../../support/python.ts";
import { folderWith, type ours, startTarget } from "./support.ts";

const HEAD = `
import os, requests
from locust import HttpUser, constant, events, task
from locust.runners import MasterRunner, WorkerRunner
`;
const userWith = (body: string, waitSeconds = 600) => `
class Visitor(HttpUser):
    wait_time = constant(${waitSeconds})

    @task
    def visit(self):
        runner = self.environment.runner
        ${body}
`;

const FILES = {
  "reports.py": `${HEAD}
seen = []

@events.report_to_master.add_listener
def _(data, **_rest):
    data["seen"] = seen[:]
    seen.clear()

@events.worker_report.add_listener
def _(data, **_rest):
    seen.extend(data["seen"])

@events.quitting.add_listener
def _(environment, **_rest):
    if not isinstance(environment.runner, WorkerRunner):
        environment.process_exit_code = 1 + seen.count(500)
${userWith('seen.append(self.client.get("/500").status_code)')}`,

  // A worker's `target_user_count` is its own number of users, which is 1 here.
  "index.py": HEAD + userWith('self.client.get("/" + ["ann", "bob"][runner.worker_index] * runner.target_user_count)'),

  // Each worker gets its part of the accounts at the start, and each user asks the master for a ticket.
  "messages.py": `${HEAD}
from gevent.queue import Queue
accounts, tickets, numbers = [], Queue(), iter(range(100))

@events.init.add_listener
def _(environment, runner, **_rest):
    if type(runner) is MasterRunner and environment.parsed_options.master:
        runner.register_message("ask", lambda msg, **_: runner.send_message("ticket", next(numbers), msg.node_id))
    if type(runner) is WorkerRunner and environment.parsed_options.worker:
        runner.register_message("accounts", lambda msg, **_: accounts.extend(msg.data))
        runner.register_message("ticket", lambda msg, **_: tickets.put(msg.data))
        runner.register_message("bye", lambda msg, **_: accounts and requests.get(environment.host + "/left"))

@events.test_start.add_listener
def _(environment, **_rest):
    runner = environment.runner
    if isinstance(runner, MasterRunner):
        names = [b"a%d" % i for i in range(runner.target_user_count)]
        for i, worker in enumerate(runner.clients):
            runner.send_message("accounts", names[i :: runner.worker_count], worker)

@events.test_stop.add_listener
def _(environment, **_rest):
    if isinstance(environment.runner, MasterRunner):
        requests.get(f"{environment.host}/total/{environment.stats.total.num_requests}")
        environment.runner.send_message("bye")
${userWith('runner.send_message("ask"); self.client.get(f"/ticket/{tickets.get()}"); self.client.get("/" + accounts.pop().decode())')}`,

  // The master's `init` waits for its workers, and then takes longer than the run.
  "prepares.py": `${HEAD}
import time
pages = []

@events.init.add_listener
def _(environment, runner, **_rest):
    if isinstance(runner, MasterRunner):
        while len(runner.clients.ready) < environment.parsed_options.expect_workers:
            time.sleep(0.1)
        time.sleep(5)
        runner.send_message("page", "/prepared")
    else:
        runner.register_message("page", lambda msg, **_: pages.append(msg.data))
${userWith("self.client.get(pages[0])")}`,

  "variables.py": `${HEAD}
TENANT = os.getenv("TENANT", "default")
class Settings:
    worker_count = test_start = 3
${userWith(`self.client.get("/".join(["", TENANT, os.environ["AREA"], os.environ["GIVEN"], os.getenv("ETAL"[::-1], "unset")]))
        self.client.get("/".join(["", os.getenv("AWS_SECRET_ACCESS_KEY", "withheld"), os.environ["SHOP_TOKEN"]]))
        self.environment.process_exit_code = Settings.worker_count`)}`,
  "quits.py": HEAD + userWith('self.client.get(f"/{runner.worker_index}"); runner.quit()'),
  "one-quits.py":
    HEAD +
    userWith(
      `if runner.worker_index == 1: runner.quit()
        self.client.get(f"/{runner.worker_index}/{runner.user_count}")`,
      0.5,
    ),
  "lasting.py": HEAD + userWith('self.client.get(f"/w/{runner.worker_index}/{os.getpid()}")', 0.2),
  "listens.py": `${HEAD}events.test_start.add_listener(lambda **_: None)\n${userWith('self.client.get("/")')}`,
};
const TICKETS = [0, 1, 2, 3, 4, 5].flatMap((n) => [`GET /a${n}`, `GET /ticket/${n}`]);
export const EXPECTED = {
  "reports.py -u 2 -t 4": { code: 3, received: ["GET /500", "GET /500"] },
  "index.py -u 2 -t 4": { code: 0, received: ["GET /ann", "GET /bob"] },
  "messages.py -u 6 -t 6": { code: 0, received: [...TICKETS, "GET /total/12"].sort() },
};
const cwd = folderWith(FILES);
export const place = { python: LOCUST_2.python, cwd };

export async function outcome(start: typeof ours, line: string, python = LOCUST_2.python) {
  using target = await startTarget();
  const { code, stderr } = await start(line.replace("HOST", target.url), { python, cwd });
  return { result: { code, received: target.received.sort() }, stderr };
}
export const locust = (rest: string) => `locust --headless --only-summary -r 100 -H HOST -f ${rest}`;
