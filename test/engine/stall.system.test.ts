// Tests that a process that was suspended for seconds under a valid lease sends only the arrivals of the last second.
// Kind: real-time, because it holds guarantees to their times.

import assert from "node:assert/strict";
import { test } from "node:test";
import { IS_NIGHTLY } from "../support/nightly.ts";
import { forkStoppable } from "./stoppable-process.ts";
import { assignmentOf, planOf, rate, scenario, startTarget, step, swarmNow } from "./support.ts";

const RATE = 400;
const STALL_MS = 5_000;
const LATE_LIMIT_MS = 1_000;
const later = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

for (const precision of IS_NIGHTLY ? [{}, { precision: "high" }] : [{}]) {
  const name = "precision" in precision ? "high" : "normal";
  test(`after a five-second suspension, no arrival starts that is over a second late (precision ${name})`, async () => {
    const { promise: busy, resolve: isBusy } = Promise.withResolvers<void>();
    const { promise: back, resolve: isBack } = Promise.withResolvers<void>();
    let backAt = Number.POSITIVE_INFINITY;
    await using target = await startTarget((_, response) => {
      response.end("ok");
      if (target.seen.length > RATE) isBusy();
      if (target.seen.length > backAt) isBack();
    });
    const { child, waitFor, send } = forkStoppable();
    try {
      await waitFor((one) => "done" in one);
      const plan = {
        ...planOf(target.url, scenario(rate(RATE, RATE, 60_000), [step("/k/{{ iterationInTest }}")])),
        ...precision,
      };
      const assignment = assignmentOf(plan, 100);
      await send({ leaseUntilMs: swarmNow() + 600_000 });
      await send({ assign: assignment });
      await busy;
      child.kill("SIGSTOP");
      await later(STALL_MS);
      // By now the kernel has delivered everything that was written before the process was suspended.
      const seen = target.seen.length;
      backAt = seen + 2 * RATE;
      const backAtMs = swarmNow();
      const lateReported = waitFor(
        (one) => "late" in one && one.late >= (RATE * (STALL_MS - LATE_LIMIT_MS - 100)) / 1000,
      );
      child.kill("SIGCONT");
      await Promise.all([back, lateReported]);
      const numbers = target.seen.map((url) => Number(url.split("/").at(-1)));
      assert.equal(new Set(numbers).size, numbers.length, "an arrival was started twice");
      const seconds = (swarmNow() - backAtMs) / 1000;
      const added = numbers.length - seen - RATE * seconds;
      assert.ok(added <= (RATE * LATE_LIMIT_MS) / 1000 + 1, `${added} more arrivals came than were due`);
    } finally {
      child.kill("SIGKILL");
    }
  });
}
