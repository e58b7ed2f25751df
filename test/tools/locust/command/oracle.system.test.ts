// Runs the same command under real Locust and under loadswarm, and compares the requests, the reports and the exit code.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { LOCUST_1, LOCUST_2 } from "../../../support/python.ts";
import { folderWith, ours, real, startTarget } from "./support.ts";

/** Each user does its work once, so both programs send the same requests however busy the machine is. */
const SHOP = `
from locust import HttpUser, constant, events, tag, task
from locust.contrib.fasthttp import FastHttpUser
from helpers.paths import ITEM

seen = []

@events.init_command_line_parser.add_listener
def _(parser):
    parser.add_argument("--area", env_var="LOCUST_AREA", default="none")
    parser.add_argument("--workers", type=int, default=0)

@events.quitting.add_listener
def _(environment, **_rest):
    print("quitting after", len(seen), "users and", environment.stats.total.num_requests, "requests")

class Buyer(HttpUser):
    wait_time = constant(600)

    @tag("buy")
    @task
    def buy(self):
        seen.append(self)
        options = self.environment.parsed_options
        self.client.get(f"/{options.area}/{options.workers + 1}")
        self.client.post(ITEM, name="item, with a comma")
        self.client.get(ITEM, name="item, with a comma")
        self.client.get("/503")
        with self.client.get("/text", catch_response=True) as response:
            response.failure("no price")
        raise ValueError("no basket")

    @tag("skipped")
    @task(100)
    def other(self):
        self.client.get("/never")

class Absent(FastHttpUser):
    @task
    def visit(self):
        self.client.get("/never")
`;
const FILES = { "helpers/__init__.py": "", "helpers/paths.py": "ITEM = '/item'" };

async function both(python: string, files: Record<string, string>, line: string, env = {}, more = "") {
  const run = async (start: typeof ours, added: string) => {
    using target = await startTarget();
    const cwd = folderWith(files);
    const result = await start(`locust ${line} -H ${target.url} --stop-timeout 30${added}`, { python, cwd, env });
    const read = (name: string) => readFileSync(join(cwd, name), "utf8").replaceAll(target.url, "");
    return { ...result, stderr: result.stderr.replaceAll(target.url, ""), received: target.received.sort(), read };
  };
  const expected = await run(real, "");
  const actual = await run(ours, more);
  assert.notEqual(expected.received.length, 0, expected.stderr);
  assert.deepEqual(actual.received, expected.received, actual.stderr);
  assert.equal(actual.code, expected.code, actual.stderr);
  const same = (of: (result: typeof actual) => unknown) => assert.deepEqual(of(actual), of(expected));
  return { actual, same };
}

/** Returns the header of a CSV file, and its rows up to the columns that depend on time. */
function rowsOf(text: string, columns: number) {
  const [header, ...rows] = text.trim().split(/\r?\n/);
  return [
    header,
    ...rows
      .map((row) =>
        row
          .match(/"(?:[^"]|"")*"|[^,]+/g)!
          .slice(0, columns)
          .join(),
      )
      .sort(),
  ];
}

/** Returns the names and counts in the table of requests. */
const tableOf = ({ stderr, stdout }) => (stdout + stderr).match(/^.* \d+ +\d+\(\d+\.\d\d%\)/gm);

describe("loadswarm locust", { concurrency: 2 }, () => {
  it("reads Locust's flags, variables and files, and writes its reports", { skip: LOCUST_2.skip }, async () => {
    const files = {
      ...FILES,
      "load/shop.py": SHOP,
      "locust.conf": "headless = true\nusers = 3\nexit-code-on-error = 7\n",
      "pyproject.toml": '[tool.locust]\nlocustfile = "load"\nspawn-rate = 10\n',
    };
    const line = "Buyer -t 5 --workers 4 --csv out/r --html r_{u}.html --json-file r --only-summary -T buy";
    const { actual, same } = await both(LOCUST_2.python, files, line, { LOCUST_AREA: "north" });
    assert.equal(actual.code, 7);
    assert.ok(actual.received.includes("GET /north/5"));
    same(({ stdout }) => stdout);
    same(({ read }) => rowsOf(read("out/r_stats.csv"), 4).map((row) => row.replace(/^(Aggregated,\d+,\d+).*/, "$1")));
    same(({ read }) => rowsOf(read("out/r_failures.csv"), 4));
    same(({ read }) => read("out/r_stats_history.csv").split("\n")[0]);
    same(({ read }) => read("out/r_exceptions.csv").match(/^Count.*|^\d+,[^,]*/gm));
    assert.match(actual.read("out/r_exceptions.csv"), /no basket[^]*shop\.py/);
    const counts = ({ name, method, num_requests, num_failures, total_content_length, response_times }) =>
      [name, method, num_requests, num_failures, total_content_length, Object.keys(response_times).length > 0].join();
    same(({ read }) => JSON.parse(read("r.json")).map(counts).sort());
    same(({ read }) => read("r_3.html").match(/"num_requests": \d+/g));
  });

  it("fires quitting once, with the statistics of all agents", { skip: LOCUST_2.skip }, async () => {
    const file = `
from locust import HttpUser, constant, events, task

@events.quitting.add_listener
def _(environment, **_rest):
    print("quitting")
    environment.process_exit_code = 10 * environment.stats.total.num_failures + environment.stats.get("/a", "GET").num_requests

class User(HttpUser):
    wait_time = constant(600)

    @task
    def once(self):
        self.client.get("/a")
        self.client.get("/404")
`;
    const line = "--headless -u 4 -r 10 -t 5 --only-summary";
    const { actual, same } = await both(LOCUST_2.python, { "locustfile.py": file }, line, {}, " --agents 2");
    assert.equal(actual.code, 44);
    same(({ stdout }) => stdout);
    same(tableOf);
    // Our verdict follows Locust's report.
    same(({ stderr }) =>
      stderr
        .slice(stderr.indexOf("Error report"))
        .split(/^(?:FAILED|the run failed|  To see these requests): /m)[0]
        .trim(),
    );
  });

  it(
    "takes -E, --csv-full-history, --expect-workers and a host without a scheme",
    { skip: LOCUST_2.skip },
    async () => {
      const file = `
from locust import HttpUser, constant, tag, task

class User(HttpUser):
    wait_time = constant(600)

    @task
    def once(self):
        self.client.get(f"http://{self.host}/a")

    @tag("rare")
    @task(100)
    def never(self):
        self.client.get(f"http://{self.host}/never")
`;
      const results = [];
      for (const start of [real, ours]) {
        using target = await startTarget();
        const cwd = folderWith({ "locustfile.py": file });
        const flags = `-u 2 -r 10 -t 8 -E rare --csv r --csv-full-history --expect-workers 3 -H ${new URL(target.url).host}`;
        const { code } = await start(`locust --headless --only-summary ${flags}`, { python: LOCUST_2.python, cwd });
        const [header, ...rows] = readFileSync(join(cwd, "r_stats_history.csv"), "utf8").trim().split(/\r?\n/);
        const last = rows.slice(-2).map((row) =>
          row
            .split(",")
            .filter((_, i) => [2, 3, 17, 18].includes(i))
            .join(),
        );
        results.push({ code, received: target.received, header, last });
      }
      assert.deepEqual(results[0].last, ["GET,/a,2,0", ",Aggregated,2,0"]);
      assert.deepEqual(results[1], results[0]);
    },
  );

  it("does the same with Locust 1.1", { skip: LOCUST_1.skip }, async () => {
    const line = "Buyer -f shop.py --headless -u 3 --hatch-rate 100 -t 5s --csv r --only-summary --area west -T buy";
    const { actual, same } = await both(LOCUST_1.python, { ...FILES, "shop.py": SHOP }, line);
    assert.equal(actual.code, 1);
    same(tableOf);
    same(({ read }) => rowsOf(read("r_failures.csv"), 4));
    same(({ stdout }) => stdout.match(/quitting.*/g));
  });
});
