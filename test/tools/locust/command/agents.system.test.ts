// Runs files that were written for a distributed Locust with `--to`. The command is the master, and agents run the workers.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { untilMembers } from "../../../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../../../support/agents.ts";
import { itNightly } from "../../../support/nightly.ts";
import { LOCUST_2 } from "../../../support/python.ts";
import { until } from "../../../support/until.ts";
import { EXPECTED, locust, outcome, place } from "./distributed-files.ts";
import { folderWith, ours, startAgentIn, startTarget } from "./support.ts";

const LATE_NAMES = `import glob, os, pathlib
from locust import HttpUser, constant, task
ACCOUNTS = list("abcdef")
SETTINGS = dict(os.environ)
os.makedirs("out", exist_ok=True)
rows = open("out/rows.csv", "w")
rows.write("status\\n")
class Buyer(HttpUser):
    wait_time = constant(60)
    @task
    def buy(self):
        ACCOUNTS.pop()
        cache = pathlib.Path("TOKENS".lower())
        cache.exists() or cache.write_text("new")
        cache.read_text()
        path = pathlib.Path("data") / f"{1000 - 1}.txt"
        parts = [path.read_text() if path.exists() else "none", len(glob.glob("data/*.txt")), os.getenv("ETAL"[::-1])]
        rows.write(f"{self.client.get('/' + '/'.join(map(str, parts))).status_code}\\n")
`;

describe("on three agents", { skip: LOCUST_2.skip }, () => {
  const agents = [];
  let to = "";
  const processes = new AgentProcesses();
  async function addAgent() {
    const env = { AREA: "agent", GIVEN: "agent", AWS_SECRET_ACCESS_KEY: "agent", SHOP_TOKEN: "shared" };
    const seeds = agents.map(({ listen }) => listen);
    const flags = ["--share-env", "SHOP_TOKEN"];
    agents.push(await startAgentIn(processes, { name: `agent-${agents.length}`, join: seeds, flags, env }));
  }
  const stopAll = () => ours(`stop --all ${to}`, place);
  before(async () => {
    for (let i = 0; i < 3; i++) await addAgent();
    to = `--to ${agents[0].apiUrl}`;
    for (const { apiUrl } of agents) await untilMembers(apiUrl, 3, 60_000);
  });
  after(() => processes.end());

  // The test of publish runs reports.py.
  for (const [line, expected] of Object.entries(EXPECTED).filter(([each]) => !each.startsWith("reports.py")))
    it(`${line} does the same`, async () => {
      const { result, stderr } = await outcome(ours, locust(`${line} --expect-workers 3 ${to}`));
      assert.deepEqual(result, expected, stderr);
    });

  itNightly("publish is a master too, and says that --detach is none", async () => {
    const line = `publish reports.py --vus 2 --duration 4s --target HOST ${to}`;
    const { result, stderr } = await outcome(ours, line);
    assert.deepEqual(result, EXPECTED["reports.py -u 2 -t 4"], stderr);
    const detached = await outcome(ours, `${line} --detach`);
    await stopAll();
    assert.match(detached.stderr, /uses WorkerRunner, report_to_master, worker_report, but this run has no master/);
  });

  it("a file that sets an exit code passes only if a command has followed its run", async () => {
    using target = await startTarget();
    const file = `from locust import HttpUser, constant, events, task
class Visitor(HttpUser):
    wait_time = constant(60)
    @task
    def visit(self):
        self.client.get("/")
@events.quitting.add_listener
def gate(environment, **_):
    environment.process_exit_code = 0
`;
    const own = { ...place, cwd: folderWith({ "gated.py": file }) };
    const line = `publish gated.py --vus 3 --spawn-rate 9 --duration 3s --target ${target.url} ${to}`;
    const followed = await ours(line, own);
    assert.doesNotMatch(followed.stdout + followed.stderr, /condition was skipped/);
    await ours(`${line} --detach`, own);
    const { code, stdout } = await ours(`watch ${to}`, own);
    assert.deepEqual([code, /a condition was skipped/.test(stdout)], [111, true], stdout);
  });

  it("run calls a listener of quitting that sets no exit code, alone and on a swarm", async () => {
    const file = `from urllib.request import urlopen
from locust import HttpUser, constant, events, task
class Visitor(HttpUser):
    wait_time = constant(60)
    @task
    def visit(self):
        self.client.get("/")
@events.quitting.add_listener
def clean_up(environment, **_):
    urlopen(environment.host + "/quitting")
`;
    // As in Locust, each of the three workers and the master call it.
    for (const [where, calls] of [
      ["", 1],
      [to, 4],
    ]) {
      using target = await startTarget();
      const line = `run tidy.py --vus 3 --spawn-rate 9 --duration 2s --target ${target.url} ${where}`;
      const { stderr } = await ours(line.trim(), { ...place, cwd: folderWith({ "tidy.py": file }) });
      assert.equal(target.received.filter((each) => each === "GET /quitting").length, calls, stderr);
    }
  });

  it("sends the variables that a file reads, and takes none of its own names for Locust's", async () => {
    using target = await startTarget();
    const line = locust(`variables.py -u 3 -t 4 --env GIVEN=flag --include-env LATE ${to}`).replace("HOST", target.url);
    const env = { TENANT: "blue", AREA: "user", LATE: "user" };
    const { code, stderr } = await ours(line, { ...place, env });
    const expected = ["GET /blue/user/flag/user", "GET /withheld/shared"].flatMap((each) => Array(3).fill(each));
    assert.deepEqual([code, target.received.sort()], [3, expected], stderr);
    assert.match(stderr, /own AWS_SECRET_ACCESS_KEY may be a secret/);
  });

  itNightly("gives up after --expect-workers-max-wait with Locust's exit code", async () => {
    const line = locust(`listens.py --expect-workers 4 --expect-workers-max-wait 1 ${to}`);
    const { result, stderr } = await outcome(ours, line);
    assert.deepEqual(result, { code: 1, received: [] }, stderr);
    assert.match(stderr, /Gave up waiting for workers to connect: 3 of 4/);
  });

  itNightly("names what a task lacks, takes it with thousands of files, and returns what the tasks write", async () => {
    using target = await startTarget();
    const cwd = folderWith({ "data/0.txt": "", tokens: "old", "late.py": LATE_NAMES });
    for (let i = 1; i < 1000; i++) await writeFile(join(cwd, `data/${i}.txt`), `text${i}`);
    const start = (more) =>
      ours(locust(`late.py -u 6 -t 5 --expect-workers 3 ${more}${to}`).replace("HOST", target.url), {
        ...place,
        cwd,
        env: { LATE: "shell" },
      });
    const lacking = await start("");
    assert.equal(lacking.code, 111, lacking.stderr);
    assert.match(lacking.stderr, /, on 3 agents/);
    assert.match(lacking.stderr.replace(/\s+/g, " "), /add --include data --include tokens .*add --include-env LATE/);
    target.received.length = 0;
    const { code, stderr } = await start("--include data --include tokens --include-env LATE ");
    assert.deepEqual([code, target.received], [0, Array(6).fill("GET /text999/1000/shell")], stderr);
    assert.equal(readFileSync(join(cwd, "out/rows.csv"), "utf8"), `status\n${"200\n".repeat(6)}`, stderr);
    assert.match(stderr, /Each process has its own ACCOUNTS, .*worker_index/);
    assert.match(stderr, /goes through all environment variables/);
    await rm(cwd, { recursive: true });
  });

  itNightly("keeps the load when the command dies, and the index when a process does", async () => {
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
    await stopAll();
  });

  itNightly("runs all users if a worker has quit and an agent then joins", async () => {
    using target = await startTarget();
    using command = ours(locust(`one-quits.py -u 30 ${to}`).replace("HOST", target.url), place);
    // Each request names its worker and that worker's number of users. The count must hold for several rounds.
    const allUsersOn = (workers: number) => () => {
      const counts = [...new Set(target.received.slice(-90))].map((line) => Number(line.split("/")[2]));
      return counts.length === workers && counts.reduce((a, b) => a + b) === 30;
    };
    await until("all users on two workers", allUsersOn(2), 60_000);
    await addAgent();
    await until("all users on three workers", allUsersOn(3), 60_000);
    await stopAll();
    await command;
  });
});
