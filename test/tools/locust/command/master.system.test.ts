// Runs files that were written for a distributed Locust, and compares with what a real master and its workers do.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { LOCUST_1, LOCUST_2 } from "../../../support/python.ts";
import { until } from "../../../support/until.ts";
import { startOwnAgent } from "../runtime/support.ts";
import { folderWith, ours, real, startTarget } from "./support.ts";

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
${userWith(`self.client.get("/".join(["", TENANT, os.environ["AREA"], os.environ["GIVEN"], os.getenv("late".upper(), "unset")]))
        self.client.get("/".join(["", os.environ["AWS_SECRET_ACCESS_KEY"], os.environ["SHOP_TOKEN"]]))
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
const EXPECTED = {
  "reports.py -u 2 -t 4": { code: 3, received: ["GET /500", "GET /500"] },
  "index.py -u 2 -t 4": { code: 0, received: ["GET /ann", "GET /bob"] },
  "messages.py -u 6 -t 6": { code: 0, received: [...TICKETS, "GET /total/12"].sort() },
};
const cwd = folderWith(FILES);
const place = { python: LOCUST_2.python, cwd };

async function outcome(start: typeof ours, line: string, python = LOCUST_2.python) {
  using target = await startTarget();
  const { code, stderr } = await start(line.replace("HOST", target.url), { python, cwd });
  return { result: { code, received: target.received.sort() }, stderr };
}
const locust = (rest: string) => `locust --headless --only-summary -r 100 -H HOST -f ${rest}`;

describe("with --processes 2", { skip: LOCUST_2.skip }, () => {
  for (const [line, expected] of Object.entries(EXPECTED))
    it(`${line} does what it does under Locust`, async () => {
      const both = await Promise.all([real, ours].map((start) => outcome(start, locust(`${line} --processes 2`))));
      // The total that Locust's own master sees depends on when the workers last reported.
      const timeless = ({ code, received }) => [code, received.filter((one) => !one.includes("/total/"))];
      assert.deepEqual(timeless(both[0].result), timeless(expected), both[0].stderr);
      assert.deepEqual(both[1].result, expected, both[1].stderr);
    });

  it("moves the user of a worker that quits, and ends with the last worker", async () => {
    const { result, stderr } = await outcome(ours, locust("quits.py -u 1 --processes 2"));
    assert.deepEqual(result, { code: 0, received: ["GET /0", "GET /1"] }, stderr);
  });

  it("starts the run time only when the master's listeners of init have ended", async () => {
    const { result, stderr } = await outcome(ours, locust("prepares.py -u 2 -t 4 --processes 2"));
    assert.deepEqual(result, { code: 0, received: ["GET /prepared", "GET /prepared"] }, stderr);
  });

  it("reports to the master with Locust 1.1", LOCUST_1, async () => {
    const { result, stderr } = await outcome(ours, locust("reports.py -u 2 -t 4 --agents 2"), LOCUST_1.python);
    assert.deepEqual(result, EXPECTED["reports.py -u 2 -t 4"], stderr);
  });
});

describe("on three agents", { skip: LOCUST_2.skip }, () => {
  const agents = [];
  let to = "";
  const config = { listen: "127.0.0.1:0", api: "127.0.0.1:0", sharedVariables: ["SHOP_TOKEN"] };
  before(async () => {
    agents.push(await startOwnAgent(config));
    for (let i = 0; i < 2; i++) agents.push(await startOwnAgent({ ...config, join: [agents[0].listen] }));
    to = `--to ${agents[0].apiUrl}`;
    const members = async () => (await (await fetch(`${agents[0].apiUrl}/api/v1/members`)).json()).members;
    await until("three members", async () => (await members()).length === 3);
  });
  after(() => Promise.all(agents.map((agent) => agent.leave())));

  for (const [line, expected] of Object.entries(EXPECTED))
    it(`${line} does the same`, async () => {
      const { result, stderr } = await outcome(ours, locust(`${line} --expect-workers 3 ${to}`));
      assert.deepEqual(result, expected, stderr);
    });

  it("publish is a master too, and says that --detach is none", async () => {
    const line = `publish reports.py --vus 2 --duration 4s --target HOST ${to}`;
    const { result, stderr } = await outcome(ours, line);
    assert.deepEqual(result, EXPECTED["reports.py -u 2 -t 4"], stderr);
    const detached = await outcome(ours, `${line} --detach`);
    await agents[0].stop("all");
    assert.match(detached.stderr, /uses WorkerRunner, report_to_master, worker_report, but this run has no master/);
  });

  it("sends the variables that a file reads, and takes none of its own names for Locust's", async (t) => {
    using target = await startTarget();
    // The agents run in this process.
    const own = { AREA: "agent", GIVEN: "agent", AWS_SECRET_ACCESS_KEY: "agent", SHOP_TOKEN: "shared" };
    Object.assign(process.env, own);
    t.after(() => Object.keys(own).forEach((name) => delete process.env[name]));
    const line = locust(`variables.py -u 3 -t 4 --env GIVEN=flag ${to}`).replace("HOST", target.url);
    const env = { TENANT: "blue", AREA: "user", LATE: "user", AWS_SECRET_ACCESS_KEY: "user", SHOP_TOKEN: "user" };
    const { code, stderr } = await ours(line, { ...place, env });
    const expected = ["GET /blue/agent/flag/unset", "GET /user/shared"].flatMap((each) => Array(3).fill(each));
    assert.deepEqual([code, target.received.sort()], [3, expected], stderr);
    assert.match(stderr, /own AWS_SECRET_ACCESS_KEY may be a secret/);
    assert.match(stderr, /\bLATE\b/);
  });

  it("gives up after --expect-workers-max-wait with Locust's exit code", async () => {
    const line = locust(`listens.py --expect-workers 4 --expect-workers-max-wait 1 ${to}`);
    const { result, stderr } = await outcome(ours, line);
    assert.deepEqual(result, { code: 1, received: [] }, stderr);
    assert.match(stderr, /Gave up waiting for workers to connect: 3 of 4/);
  });

  it("keeps the load when the command dies, and the index when a process does", async () => {
    using target = await startTarget();
    using command = ours(locust(`lasting.py -u 3 ${to}`).replace("HOST", target.url), place);
    const workers = () => [...new Set(target.received)].map((line) => line.split("/").slice(2).map(Number));
    await until("three workers", () => workers().length === 3, 60_000);
    command.child.kill("SIGKILL");
    const [index, pid] = workers()[0];
    process.kill(pid, "SIGKILL");
    target.received.length = 0;
    await until("its replacement", () => workers().some((one) => one[0] === index && one[1] !== pid), 60_000);
    target.received.length = 0;
    await until("all workers", () => workers().length === 3);
    assert.deepEqual(
      workers()
        .map(([each]) => each)
        .sort(),
      [0, 1, 2],
    );
    await agents[0].stop("all");
  });

  it("runs all users if a worker has quit and an agent then joins", async () => {
    using target = await startTarget();
    using command = ours(locust(`one-quits.py -u 30 ${to}`).replace("HOST", target.url), place);
    // Each request names its worker and that worker's number of users. The count must hold for several rounds.
    const allUsersOn = (workers: number) => () => {
      const counts = [...new Set(target.received.slice(-90))].map((line) => Number(line.split("/")[2]));
      return counts.length === workers && counts.reduce((a, b) => a + b) === 30;
    };
    await until("all users on two workers", allUsersOn(2), 60_000);
    agents.push(await startOwnAgent({ ...config, join: [agents[0].listen] }));
    await until("all users on three workers", allUsersOn(3), 60_000);
    await agents[0].stop("all");
    await command;
  });
});
