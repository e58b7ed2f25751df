// Gives a locustfile to our own commands, to a swarm and to an agent's console.

import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, it } from "node:test";
import "../../../../node/tools/table.ts";
import { DEFAULT_OPTIONS } from "../../../../examples/target/options.ts";
import { startTarget as startShop } from "../../../../examples/target/target.ts";
import { startAgent } from "../../../../node/api/start.ts";
import { configOf } from "../../../agent/support.ts";
import { itNightly } from "../../../support/nightly.ts";
import { LOCUST_2 } from "../../../support/python.ts";
import { until } from "../../../support/until.ts";
import { folderWith, ours, startTarget } from "./support.ts";

const python = LOCUST_2.python;
const FILES = {
  "load/locustfile.py": `
import os
from locust import HttpUser, constant, task
import on_path

with open("data/early.txt") as file:
    EARLY = file.read()

class Reader(HttpUser):
    wait_time = constant(600)

    @task
    def read(self):
        from helpers import late
        self.client.get(f"/{EARLY}/{open('data/late.txt').read()}/{late.WORD}/{on_path.WORD}/{os.environ.get('AREA')}")
`,
  "load/helpers/late.py": "WORD = 'c'",
  "lib/on_path.py": "WORD = 'd'",
  "data/early.txt": "a",
  "data/late.txt": "b",
  "data/unused.txt": "",
};
const ONE_FILE = `
from locust import HttpUser, constant, task

running = 0

class Visitor(HttpUser):
    wait_time = constant(0.2)

    def on_start(self):
        global running
        running += 1

    @task
    def visit(self):
        self.client.get("/500" if running > 2 else "/fine", headers={"authorization": "Bearer kept-private"})
`;

describe("a locustfile", { skip: LOCUST_2.skip, concurrency: 2 }, () => {
  it("travels to a swarm with its modules and files, and is judged by the thresholds of its plan", async () => {
    using target = await startTarget();
    const plan = `name: wrapped
target: ${target.url}
locust: { file: locustfile.py, users: 2, spawnRate: 2, duration: 4s, include: [../data/late.*] }
thresholds: { http_reqs: ["count>2"] }`;
    const place = { python, cwd: folderWith({ ...FILES, "load/plan.yaml": plan }), env: { PYTHONPATH: "lib" } };
    const { files } = JSON.parse((await ours("validate load/plan.yaml --json", place)).stdout);
    assert.deepEqual(
      files,
      Object.keys(FILES)
        .filter((name) => !name.includes("unused"))
        .sort(),
    );
    const agent = await startAgent(configOf({ allowScripts: true, python }));
    try {
      const { code, stderr } = await ours(`publish load/plan.yaml -e AREA=e --to ${agent.apiUrl}`, place);
      assert.deepEqual(target.received, ["GET /a/b/c/d/e", "GET /a/b/c/d/e"], stderr);
      assert.equal(code, 99);
    } finally {
      await agent.leave();
    }
  });

  it("is taken as an upload only by an agent that allows scripts and has Python", async () => {
    using target = await startTarget();
    const body = new FormData();
    body.set("source", "locustfile.py");
    body.set("options", JSON.stringify({ target: target.url, duration: "10m" }));
    body.append("file", new Blob([ONE_FILE]), "locustfile.py");
    for (const [config, expected] of [
      [{ python }, /--allow-scripts/],
      [{ allowScripts: true }, /--python/],
      [{ allowScripts: true, python }, /"run"/],
    ] as const) {
      const agent = await startAgent(configOf(config));
      try {
        const response = await fetch(`${agent.apiUrl}/api/v1/start`, { method: "POST", body });
        assert.match(await response.text(), expected);
        if (response.ok) await until("a request", () => target.received.includes("GET /fine"));
      } finally {
        await agent.leave();
      }
    }
  });

  it("shows the requests of five tasks in debug, without their credentials", async () => {
    using target = await startTarget();
    const place = { python, cwd: folderWith({ "one.py": ONE_FILE }) };
    const { code, stdout, stderr } = await ours(`debug one.py --target ${target.url}`, place);
    assert.equal(code, 0, stderr);
    assert.equal(target.received.length, 5);
    assert.equal(stdout.match(/GET http:.*\/fine/g)?.length, 5);
    assert.equal(stdout.match(/^ {2}✓ GET \S+\/fine, .*200.*, [\d.]+ ms$/gm)?.length, 5, stdout);
    assert.doesNotMatch(stdout, /authorization|kept-private/i);
    const whole = await ours(`debug one.py --target ${target.url} --verbose`, place);
    assert.match(whole.stdout, /authorization/i);
    assert.doesNotMatch(whole.stdout, /kept-private/);
  });

  it("of the example shop logs in once and searches in each task", async () => {
    const shop = await startShop({ ...DEFAULT_OPTIONS, port: 0 });
    try {
      const cwd = join(import.meta.dirname, "../../../../examples/shop");
      const { code, stdout } = await ours(`debug locustfile.py --target ${shop.url}`, { python, cwd });
      assert.equal(code, 0, stdout);
      const { logins, searches } = (await (await fetch(`${shop.url}/stats`)).json()).shop;
      assert.deepEqual([logins, searches], [1, 5]);
    } finally {
      await shop.close();
    }
  });

  itNightly("has its breaking point found in users", async () => {
    using target = await startTarget();
    const place = { python, cwd: folderWith({ "one.py": ONE_FILE }) };
    const line = `breakpoint one.py --target ${target.url} --vus 2 --max-vus 3 --step-duration 4s --recovery 0s --json`;
    const { stdout, stderr } = await ours(line, place);
    const { unit, sustainedRate, firstFailingRate } = JSON.parse(stdout);
    assert.deepEqual([unit, sustainedRate, firstFailingRate], ["users", 2, 3]);
    assert.match(stderr, /highest sustained load is 2 users/);
  });
});
