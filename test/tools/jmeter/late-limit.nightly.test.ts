// Runs an Open Model group whose JVM gets its first turn after the start, as on a busy machine.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import "../../../node/tools/table.ts";
import { LoadEngine } from "../../../node/engine/engine.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { monotonicMs } from "../../../node/timing/clock.ts";
import { ALL, startTarget } from "../../engine/support.ts";
import { JMETER } from "../../support/jmeter.ts";
import { element, http, jmx } from "../../support/jmx.ts";
import { until } from "../../support/until.ts";

it("--late-limit covers the arrivals that were due before a group's first turn", { skip: JMETER.skip }, async (t) => {
  await using target = await startTarget();
  const second = "rate(10/sec) even_arrivals(1 sec) rate(10/sec)";
  const schedule = { "OpenModelThreadGroup.schedule": `${second} pause(598 sec) ${second}` };
  const text = Buffer.from(jmx(element("OpenModelThreadGroup", "open", schedule, http(target.url, "/"))));
  const files = { "plan.jmx": { sha256: createHash("sha256").update(text).digest("hex"), sizeBytes: text.length } };
  const group = { name: "open", threads: 10, loops: 2, arrivals: 20, endMs: 600_000, endsEarly: false, sequences: 0 };
  const layout = { serial: false, setup: false, teardown: false, groups: [{ ...group, curve: [[0, 10]] }] };
  const jmeter = { file: "plan.jmx", layout, args: ["-Jloadswarm.lateLimitMs=600000"] };
  const { plan } = parsePlan(JSON.stringify({ name: "plan", files, jmeter }));
  const engine = new LoadEngine({
    member: "agent",
    workers: 1,
    clockBaseMs: 0,
    guard: { allow: ["127.0.0.1"] },
    programs: { jmeter: { path: JMETER.home, isLocal: false } },
    onSnapshot() {},
    onError: assert.fail,
    onAbort: (_, reason) => assert.fail(reason),
  });
  t.after(() => engine.close());
  await engine.prepareRun("run", plan, { files: { "plan.jmx": text }, secrets: {}, setupData: null });
  engine.setLease(-Infinity);
  const startAtMs = monotonicMs() + 100;
  engine.assign({ run: "run", plan, startAtMs, endAtMs: Infinity, segments: [{ fromMs: 0, stripe: ALL }] });
  await sleep(1500);
  engine.setLease(Infinity, -Infinity);
  await until("the arrivals of the first second", () => target.seen.length === 10, 30_000);
});
