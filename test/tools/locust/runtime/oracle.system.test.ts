// Real Locust is the oracle: the same file must send the same requests and report the same results under both.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ownThresholds } from "../../../../node/summary/state.ts";
import { itNightly } from "../../../support/nightly.ts";
import { LOCUST_1, LOCUST_2 } from "../../../support/python.ts";
import { until } from "../../../support/until.ts";
import { countsOf, recordShapes, runOnAgent, runUnderLocust, startTarget } from "./support.ts";

const classesOf = (requests) => countsOf(requests.map(({ query }) => [query.kind, 1]));

// Most of the time goes into waiting for a stage or a run to end.
describe("an agent with a locustfile", { concurrency: 3 }, () => {
  for (const [version, { python, skip }] of [
    ["2.x", LOCUST_2],
    ["1.1", LOCUST_1],
  ]) {
    it(`sends and reports what Locust ${version} does`, { skip }, async () => {
      using target = await startTarget();
      const args = ["-f", "features.py", "-H", target.url, "-u", "6", "-r", "100", "-E", "never", "--rounds", "2"];
      const real = await runUnderLocust(python, args);
      assert.equal(real.code, 1, real.output);
      const expected = target.counts();
      assert.equal(expected["GET /event/stop-after-39"], 1);
      target.requests.length = 0;

      const locust = { file: "features.py", host: target.url, users: 6, spawnRate: 100, excludeTags: ["never"] };
      const thresholds = { "http_reqs{method:grpc}": ["count==4"], "http_req_duration{name:Predict}": ["avg==12"] };
      const options = { config: { python }, plan: { thresholds } };
      const { summary, log } = await runOnAgent({ ...locust, options: { rounds: "2" } }, options);
      assert.deepEqual(target.counts(), expected);
      // Some of the file's requests fail on purpose, which crosses a default threshold.
      assert.deepEqual([summary.state, ownThresholds(summary).map(({ ok }) => ok)], ["finished", [true, true]]);

      const rows = [...real.output.matchAll(/^ ?(?:GET|POST|PUT|grpc) +(\S+) +(\d+) +(\d+)\(/gm)];
      assert.equal(rows.length, 8, real.output);
      assert.deepEqual(
        countsOf(Object.entries(summary.steps).map(([name, { requests, failed }]) => [`${name} ${failed}`, requests])),
        countsOf(rows.map(([, name, requests, failed]) => [`${name} ${failed}`, Number(requests)])),
      );
      const [exceptions, failures] = [true, false].map((is) =>
        summary.failures.filter((f) => (f.kind === "exception") === is),
      );
      assert.equal(failures.length, 4);
      for (const { name, reason, count } of failures) {
        const message = /^CatchResponseError\('(.*)'\)$/.exec(reason)?.[1] ?? reason;
        const line = real.output.split("\n").find((each) => each.includes(`${name}: `) && /^ ?\d+ /.test(each));
        assert.ok(
          line.trim().startsWith(`${count} `) && line.replaceAll("\\'", "'").includes(message),
          `${line} ${reason}`,
        );
      }
      assert.equal(exceptions[0].count, 6);
      assert.match(exceptions[0].reason, /^ValueError: no such item \(features\.py:\d+\)$/);
      assert.match(
        summary.locust.exceptions[0].sample,
        /File "features\.py", line \d+, in raising\n.*no such item"\)\n$/,
      );
      assert.match(log, /^warn the test starts$/m);
      assert.match(log, /^info printed by the file$/m);
      assert.match(log, /^error no such item\nTraceback/m);
    });
  }

  for (const name of ["stages", "live"]) {
    itNightly(`starts the users that Locust starts for the shape "${name}"`, LOCUST_2, async () => {
      using target = await startTarget();
      const env = { SHAPE: name };
      const real = await runUnderLocust(LOCUST_2.python, ["-f", "present.py", "-H", target.url], env);
      assert.equal(real.code, 0, real.output);
      const expected = classesOf(target.to("/start"));
      assert.deepEqual(
        expected,
        name === "live" ? { Admin: 4, Reader: 1, Writer: 1 } : { Admin: 4, Reader: 3, Writer: 4 },
      );
      target.requests.length = 0;

      const [shape] = await recordShapes("present.py", env);
      assert.equal(shape === "live", name === "live");
      const { summary } = await runOnAgent({ file: "present.py", host: target.url, env, shape });
      assert.deepEqual(classesOf(target.to("/start")), expected);
      assert.deepEqual(classesOf(target.to("/stop")), expected);
      assert.equal(summary.state, "finished");
      assert.equal(summary.requests.total, target.requests.length);
      if (name === "stages") assert.deepEqual([summary.durationSeconds, summary.vuTime.plannedSeconds], [7, 59]);
      else assert.ok(summary.vuTime.plannedSeconds >= 8, JSON.stringify(summary.vuTime));
    });
  }

  it("shows a live shape the statistics of all processes", LOCUST_2, async () => {
    using target = await startTarget();
    const env = { SHAPE: "all" };
    const { summary } = await runOnAgent(
      { file: "present.py", host: target.url, env, shape: "live", processes: 2 },
      { config: { workers: 2 } },
    );
    assert.equal(new Set(target.to("/start").map(({ query }) => query.pid)).size, 2);
    assert.deepEqual([summary.state, target.to("/start").length], ["finished", 6]);
    assert.ok(summary.vuTime.plannedSeconds > 0, "the VU time follows the shape");
  });

  it("records a shape unless it depends on the run", LOCUST_2, async () => {
    const [waiting, clock, ...live] = await recordShapes("shapes.py");
    const changes = [
      { at: 0, users: 10, spawnRate: 2 },
      { at: 5, users: 1, spawnRate: 10 },
    ];
    assert.deepEqual(waiting, { changes, end: 6 });
    assert.deepEqual(clock, { changes: [{ at: 0, users: 3, spawnRate: 1 }], end: 600 });
    assert.deepEqual(live, new Array(5).fill("live"));
  });

  it("lets a task finish within the stop timeout, as Locust does", LOCUST_2, async () => {
    using target = await startTarget();
    await runUnderLocust(LOCUST_2.python, [
      "-f",
      "stopping.py",
      "-H",
      target.url,
      "-t",
      "4s",
      "--stop-timeout",
      "30",
      "Patient",
    ]);
    const expected = target.counts();
    assert.deepEqual(expected, { "GET /begin": 1, "GET /end": 1, "GET /stop": 1 });
    target.requests.length = 0;
    await runOnAgent({
      file: "stopping.py",
      host: target.url,
      classes: ["Patient"],
      duration: "4s",
      stopTimeout: "30s",
    });
    assert.deepEqual(target.counts(), expected);
  });

  it("interrupts tasks without a stop timeout, but counts the requests in flight", LOCUST_2, async () => {
    using target = await startTarget();
    const locust = { file: "stopping.py", host: target.url, users: 10, spawnRate: 10, duration: "4s", processes: 2 };
    const { summary } = await runOnAgent({ ...locust, env: { TASK_SECONDS: "20" } }, { config: { workers: 2 } });
    assert.deepEqual(
      ["/begin", "/end", "/stop"].map((path) => target.to(path).length),
      [5, 0, 5],
    );
    assert.equal(summary.requests.total, target.requests.length);
    assert.ok(summary.iterations.completed <= summary.iterations.started - 5);
  });

  it("counts only what follows the ramp if statistics are reset", LOCUST_2, async () => {
    using target = await startTarget();
    const locust = { file: "present.py", host: target.url, users: 2, spawnRate: 0.25, resetStats: true };
    const during = async (agent, run) => {
      await until("both users run", () => new Set(target.to("/here").map(({ query }) => query.user)).size === 2);
      await agent.stop(run);
    };
    const { summary } = await runOnAgent(locust, { during });
    assert.equal(target.to("/start").length, 2);
    assert.deepEqual([summary.steps.start.requests, summary.steps.stop.requests], [1, 2]);
  });
});
