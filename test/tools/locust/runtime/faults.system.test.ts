// Checks what an agent does about a locustfile that cannot run, misbehaves or is too much for its process.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { describe, it } from "node:test";
import { EXIT } from "../../../../node/common/errors.ts";
import { exitCode } from "../../../../node/summary/judging/judge.ts";
import { verdictOf } from "../../../../node/summary/judging/verdict.ts";
import { itNightly } from "../../../support/nightly.ts";
import { LOCUST_2 } from "../../../support/python.ts";
import { until } from "../../../support/until.ts";
import { isRunning, publish, runOnAgent, startOwnAgent, startTarget } from "./support.ts";

const trouble = (target, name, rest = {}) => ({ file: "trouble.py", host: target.url, classes: [name], ...rest });
const pidsOf = (target) => new Set(target.to("/here").map(({ query }) => query.pid));

// Most of the time goes into waiting, such as for a hang to be noticed.
describe("a locustfile that causes trouble", { concurrency: 2 }, () => {
  it("refuses a locustfile unless it was given both flags", LOCUST_2, async () => {
    for (const [config, reason] of [
      [{ python: null }, /started without --python/],
      [{ allowScripts: false }, /started without --allow-scripts/],
    ]) {
      const agent = await startOwnAgent(config);
      await assert
        .rejects(publish(agent, { file: "trouble.py" }), ({ faults }) => reason.test(faults[0].message))
        .finally(agent.leave);
    }
    await assert.rejects(startOwnAgent({ python: "/no/such/python" }), /there is no Python at \/no\/such\/python/);
  });

  it("is not ready for a file that it cannot run, and says why", LOCUST_2, async () => {
    using target = await startTarget();
    for (const [rest, config, reason] of [
      [{ env: { IMPORT: "no_such_package" } }, {}, /has no module no_such_package \(trouble\.py:\d+\)/],
      [{ host: undefined }, {}, /the user class Crashing has no host/],
      [{}, { allowTargets: ["127.0.0.9"] }, /--allow-target 127\.0\.0\.1/],
    ]) {
      const { summary } = await runOnAgent(trouble(target, "Crashing", rest), { config });
      assert.equal(summary.abort.cause, "unready");
      assert.match(summary.unready[0].reason, reason);
    }
    assert.deepEqual(target.requests, []);
  });

  it("keeps other hosts and the agent's variables from the file", LOCUST_2, async () => {
    using target = await startTarget();
    using other = await startTarget("127.0.0.2");
    process.env.SECRET_OF_AGENT = "1";
    const locust = trouble(target, "Straying", { env: { OTHER: other.url }, quitting: true });
    const { summary, log } = await runOnAgent(locust, { config: { allowTargets: ["127.0.0.1"] } });
    // The variables for proxies and certificates are passed on if the machine has them.
    const isOfNetwork = (name) => /_PROXY$|_CA_BUNDLE$|^SSL_CERT_/i.test(name);
    const names = target
      .to("/variables")[0]
      .query.names.split(",")
      .filter((name) => !isOfNetwork(name));
    assert.match(names.join(), /^HOME,LANG,OTHER,PATH(,PYTHONUSERBASE)?$/);
    assert.deepEqual(other.requests, []);
    assert.equal(summary.failures[0].kind, "blocked");
    assert.equal(summary.refusals[0].target, "127.0.0.2");
    assert.match(log, /--allow-target 127\.0\.0\.2/);
    assert.equal(target.to("/goodbye").length, 1);
    assert.equal(summary.locust.exitCode, 44);
  });

  for (const [name, reason] of [
    ["Crashing", /it ended with exit code 3/],
    ["Hanging", /it did not respond for 10 s/],
    ["Flooding", /it sent a message of more than 128 MiB/],
  ]) {
    it(`replaces the process of the class ${name}, and counts its users as lost meanwhile`, LOCUST_2, async () => {
      using target = await startTarget();
      const during = async (agent, run) => {
        await until("a second process", () => pidsOf(target).size === 2);
        await agent.stop(run);
      };
      const { summary, log } = await runOnAgent(trouble(target, name), { during });
      const [last, next] = target.to("/here").slice(4);
      // These are the sender's times, because the target shares its thread with the agents and may read a request late.
      const gapSeconds = next.query.at - last.query.at;
      assert.ok(summary.vuTime.lostSeconds > gapSeconds / 2, `${summary.vuTime.lostSeconds} s of ${gapSeconds} s`);
      assert.ok(summary.vuTime.lostSeconds < summary.vuTime.plannedSeconds);
      assert.match(log, reason);
      for (const { query } of target.to("/hang")) assert.ok(!isRunning(query.child) && !existsSync(query.cwd));
      assert.deepEqual([...pidsOf(target)].filter(isRunning), []);
    });
  }

  it("waits ever longer to replace a process that keeps ending, and then aborts the run", LOCUST_2, async () => {
    using target = await startTarget();
    const { summary } = await runOnAgent(trouble(target, "AlwaysCrashing"));
    const times = target.to("/here").map(({ atMs }) => atMs);
    assert.equal(pidsOf(target).size, 5);
    for (const [i, ms] of [500, 1000, 2000, 4000].entries()) assert.ok(times[i + 1] - times[i] >= ms, `${times}`);
    assert.match(verdictOf(summary).headline, /the locustfile's process kept ending \(exit code 3\)/);
    assert.doesNotMatch(verdictOf(summary).reasons.join(), /generator|were lost,/);
    assert.equal(summary.generator.verdict, "ok");
    assert.equal(exitCode(summary), 107);
  });

  it("blames the locustfile for the lost time of a run that ends before that limit", LOCUST_2, async () => {
    using target = await startTarget();
    const { summary } = await runOnAgent(trouble(target, "AlwaysCrashing", { duration: "4s" }));
    assert.match(verdictOf(summary).headline, /^the locustfile's process (kept ending|ended) \(exit code 3\)/);
    assert.doesNotMatch(verdictOf(summary).reasons.join(), /generator|were lost,/);
    assert.deepEqual(
      [exitCode(summary), summary.generator.verdict, summary.locust.errors],
      [EXIT.rateNotMet, "ok", []],
    );
  });

  itNightly("survives a printed line of 600 MiB", LOCUST_2, async () => {
    using target = await startTarget();
    const { summary, log } = await runOnAgent(trouble(target, "Printing"));
    assert.deepEqual([summary.state, target.to("/printed").length], ["finished", 1]);
    assert.match(log, /^info x+…$/m);
  });

  itNightly("calls the generator the bottleneck if Python is saturated", LOCUST_2, async () => {
    using target = await startTarget();
    // The first and the last second are not judged, and on a busy machine the users may start a second late.
    const { summary } = await runOnAgent(trouble(target, "Busy", { users: 5, spawnRate: 5, duration: "6s" }));
    assert.equal(summary.generator.verdict, "bottleneck");
  });

  it("ends the run with the code of sys.exit, and does not start the process again", LOCUST_2, async () => {
    using target = await startTarget();
    const { summary } = await runOnAgent(trouble(target, "Exiting"));
    assert.deepEqual([summary.state, summary.locust.exitCode, target.requests.length], ["finished", 7, 1]);
  });
});
