// Compares the examples of a locustfile's failures and slowest requests with the target's log.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { runForExamples } from "../../../support/examples-run.ts";
import { assertMasked, loggedLineOf, SLOW_MS, startLoggedTarget } from "../../../support/logged-target.ts";
import { LOCUST_1, LOCUST_2 } from "../../../support/python.ts";
import { FILES } from "./support.ts";

const FILE = { "locustfile.py": readFileSync(join(FILES, "examples.py"), "utf8") };

async function run(target, { python }, { iterations = 1e9, ...options } = {}, files = FILE) {
  const closed = await startLoggedTarget();
  closed[Symbol.dispose]();
  const load = {
    target: target.url,
    vus: 6,
    "spawn-rate": 6,
    duration: 4000,
    env: [`CLOSED=${closed.url}/`, `ITERATIONS=${iterations}`],
  };
  return { closed: closed.url, ...(await runForExamples(files, { ...load, ...options, python }, { python })) };
}

function assertLogged(example, exchanges, log, options = {}) {
  const { query } = loggedLineOf(example, exchanges, log, options);
  assert.deepEqual([example.vu, example.iteration], [Number(query.vu), Number(query.iteration)]);
}

for (const [title, locust] of Object.entries({ "Locust 2": LOCUST_2, "Locust 1": LOCUST_1 })) {
  it(`gives the failures and the slowest requests of ${title} the examples of the log`, locust, async () => {
    using target = await startLoggedTarget();
    const isNew = locust === LOCUST_2;
    const { summary, exchanges, failureOf, closed } = await run(target, locust, {
      iterations: 20,
      duration: 120_000,
      ...(isNew && { "backend-header": "x-pod" }),
    });
    for (const name of ["always Plain", "always Fast", "judged Plain", "judged Fast", "instance"]) {
      const { examples, firstAt, lastAt, count } = failureOf(name);
      assert.equal(examples.length, Math.min(5, count), name);
      assert.ok(firstAt <= examples[0].at && examples.at(-1).at <= lastAt);
      for (const example of examples) assertLogged(example, exchanges, target.log);
    }
    for (const name of ["closed Plain", "closed Fast"]) {
      const [{ id, url, vu, status }] = failureOf(name).examples;
      assert.deepEqual([url, status, exchanges[id].response], [`${closed}/?vu=${vu}&iteration=1`, 0, undefined]);
    }
    const [own] = failureOf("query").examples;
    assert.deepEqual([own.method, own.iteration, own.durationMs], ["SQL", 1, 3]);
    if (isNew) assert.equal(exchanges[own.id].response.body.text, "error 42");
    assert.deepEqual(
      failureOf("visit", "exception").examples.map((one) => one.iteration),
      [1, 1, 1, 1, 1],
    );
    assert.equal(summary.slowestRequests.length, 5);
    for (const example of summary.slowestRequests) {
      assert.ok(example.name === "slow" && example.durationMs >= SLOW_MS - 5);
      assertLogged(example, exchanges, target.log, { hasFailed: false });
    }
    const commonOf = (name) => summary.failures.filter((one) => one.name === name).map(({ common }) => common);
    assert.deepEqual(failureOf("user").common, { count: 20, vu: 3 });
    if (isNew) assert.deepEqual(new Set(commonOf("instance").map((common) => common?.instance)), new Set(["pod-2"]));
    for (const name of ["random", "pinned"]) assert.deepEqual(commonOf(name).filter(Boolean), [], name);
    assertMasked(summary, exchanges);
  });
}

it("has examples after a warm-up, and no exchanges with --no-samples", LOCUST_2, async () => {
  using target = await startLoggedTarget();
  const { summary, exchanges, failureOf } = await run(target, LOCUST_2, {
    "no-samples": true,
    "warm-up": 2000,
    duration: 6000,
  });
  const { examples } = failureOf("always Plain");
  assert.equal(examples.length, 5);
  for (const { url, at, requestId } of examples) {
    assert.ok(target.log.some((line) => line.url === url));
    assert.ok(Date.parse(at) >= target.log[0].atMs + 1000);
    assert.equal(requestId, undefined);
  }
  assert.equal(summary.slowestRequests.length, 5);
  assert.deepEqual(exchanges, {});
});

it("describes a late cause although every other failure has its own message", LOCUST_2, async () => {
  using target = await startLoggedTarget();
  const text = `
import itertools
from locust import FastHttpUser, task
numbers = itertools.count()
class Visitor(FastHttpUser):
    @task
    def visit(self):
        with self.client.get("/fine", catch_response=True) as response:
            response.failure(f"order {(number := next(numbers))} is missing")
        if number == 700:
            self.client.get("/always")
            self.environment.runner.quit()
`;
  const { exchanges, failureOf } = await run(
    target,
    LOCUST_2,
    { vus: 2, duration: 120_000 },
    { "locustfile.py": text },
  );
  loggedLineOf(failureOf("/always").examples[0], exchanges, target.log);
  assert.ok(Object.keys(exchanges).length <= 40);
});
