// Tests that a Locust user class or an Artillery scenario that always throws keeps a run from passing, although the
// others work, and that one which throws only at times does not.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { LOCUST_2 } from "../support/python.ts";

/** Runs a command in which `argsOf` names the files, and returns its summary and what it printed. */
async function run(t, files, argsOf) {
  const server = createServer((_, response) => response.end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const folder = temporaryFolder();
  const at = (name) => join(folder, name);
  for (const [name, text] of Object.entries(files)) writeFileSync(at(name), text);
  const args = argsOf(at, `http://127.0.0.1:${server.address().port}`);
  const { stdout, stderr } = await loadswarm(...args, at("summary.json"), "--workers", "1");
  return { ...JSON.parse(readFileSync(at("summary.json"), "utf8")), printed: stdout + stderr };
}

test("Locust", { skip: LOCUST_2.skip }, async (t) => {
  const file = `from locust import HttpUser, constant, task
from locust.exception import StopUser
class Base(HttpUser):
    abstract = True
    wait_time = constant(0.1)
    turns = 0
    @task
    def visit(self):
        self.client.get("/")
        self.turns += 1
        self.then()
class Buyer(Base):
    def then(self):
        raise KeyError("cart")
class Unlucky(Base):
    def then(self):
        if self.turns == 1:
            raise KeyError("cart")
class Once(Base):
    def then(self):
        raise StopUser
`;
  const load = ["--headless", "-u", "3", "-r", "100", "-t", "2s", "--exit-code-on-error", "0"];
  const { throwingFlows, outcome, printed } = await run(t, { "locustfile.py": file }, (at, url) => [
    "locust",
    "-f",
    at("locustfile.py"),
    "-H",
    url,
    "--python",
    LOCUST_2.python,
    ...load,
    "--summary-json",
  ]);
  assert.deepEqual([throwingFlows, outcome.result], [["Buyer"], "failed"], printed);
});

test("Artillery", async (t) => {
  const processor = `let turns = 0;
    exports.buy = async () => { throw new Error("no cart"); };
    exports.unlucky = async () => { if (turns++ === 0) throw new Error("no cart"); };`;
  const scenarios = ["buy", "unlucky"].map((name) => ({ name, flow: [{ get: { url: "/" } }, { function: name }] }));
  const config = { processor: "./processor.cjs", phases: [{ duration: 1, arrivalCount: 8 }] };
  const files = { "processor.cjs": processor, "test.yml": JSON.stringify({ config, scenarios }) };
  const { throwingFlows, outcome, printed } = await run(t, files, (at, url) => [
    "artillery",
    "run",
    at("test.yml"),
    "--target",
    url,
    "--late-limit",
    "10s",
    "--json",
  ]);
  assert.deepEqual([throwingFlows, outcome.result], [["buy"], "failed"], printed);
});
