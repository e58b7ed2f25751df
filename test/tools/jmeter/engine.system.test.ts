// Runs a JMeter plan in one engine, whose lease the test holds.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import "../../../node/tools/table.ts";
import { monotonicMs } from "../../../node/engine/base/clock.ts";
import { LoadEngine } from "../../../node/engine/engine.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { startTarget } from "../../engine/support.ts";
import { JMETER } from "../../support/jmeter.ts";
import { group, http, jmx, script, timer } from "../../support/jmx.ts";
import { until } from "../../support/until.ts";

process.env.JVM_ARGS = "-XX:TieredStopAtLevel=1";

it(
  "a JVM sends only under the lease, and the next one continues its loops after a crash",
  { skip: JMETER.skip },
  async (t) => {
    await using target = await startTarget();
    const pid = script('vars.put("pid", "" + ProcessHandle.current().pid());');
    const text = Buffer.from(
      jmx(
        group(
          { threads: 2, loops: 100_000 },
          pid,
          http(target.url, "/${pid}/${__threadNum}-${__counter(TRUE)}"),
          timer(10),
        ),
      ),
    );
    const files = { "plan.jmx": { sha256: createHash("sha256").update(text).digest("hex"), sizeBytes: text.length } };
    const only = { name: "ThreadGroup", threads: 2, loops: 100_000, curve: [[0, 2]], endsEarly: true, sequences: 1 };
    const layout = { serial: false, setup: false, teardown: false, groups: [only] };
    const { plan } = parsePlan(JSON.stringify({ name: "plan", files, jmeter: { file: "plan.jmx", layout } }));
    const inputs = { files: { "plan.jmx": text }, secrets: {}, setupData: null };
    const aborts = [];
    const engine = new LoadEngine({
      member: "agent",
      workers: 1,
      clockBaseMs: 0,
      guard: { allow: ["127.0.0.1"] },
      programs: { jmeter: { path: JMETER.home, isLocal: false } },
      onSnapshot() {},
      onError() {},
      onAbort: (_, reason) => aborts.push(reason),
    });
    t.after(() => engine.close());
    await engine.prepareRun("run", plan, inputs);
    engine.setLease(Number.POSITIVE_INFINITY);
    const segments = [{ fromMs: 0, stripe: { low: 0, width: 2 ** 32 } }];
    engine.assign({ run: "run", plan, startAtMs: monotonicMs() + 100, endAtMs: Number.POSITIVE_INFINITY, segments });
    await until("load", () => target.seen.length > 4);

    engine.setLease(monotonicMs() + 1000);
    await sleep(1100);
    const count = target.seen.length;
    await sleep(1000);
    assert.ok(target.seen.length <= count + 2, "only a request that each thread had begun may follow");
    engine.setLease(Number.POSITIVE_INFINITY);
    await until("load under the new lease", () => target.seen.length > count + 10);

    const [, victim] = target.seen.at(-1).split("/");
    process.kill(Number(victim), "SIGKILL");
    const isNew = (thread) => (path) => !path.startsWith(`/${victim}/`) && path.includes(`/${thread}-`);
    await until("both threads of a new JVM", () => [1, 2].every((thread) => target.seen.some(isNew(thread))), 120_000);
    for (const thread of [1, 2]) {
      const counts = target.seen.filter((path) => path.includes(`/${thread}-`)).map((path) => +path.split("-")[1]);
      assert.equal(new Set(counts).size, counts.length, "no number is used twice");
      assert.ok(Math.max(...counts) <= counts.length + 1, "only the number that was in use is lost");
    }
    assert.deepEqual(aborts, []);
  },
);
