// Checks k6's feature `async-metric-context`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./support.ts";

const SCRIPT = `
  const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
  const note = (name) => check(null, { [name]: true });
  export default async () => {
    const one = group("one", async () => {
      sleep(0.001);
      exec.vu.metrics.tags.own = exec.vu.metrics.metadata.own = "yes";
      setTimeout(() => note("timer"), 1);
      await pause(30);
      sleep(0.001);
      await group("inner", () => pause(1).then(() => note("then")));
      note("await " + exec.vu.metrics.metadata.own);
      return 1;
    });
    note("beside " + exec.vu.metrics.metadata.own);
    const two = group("two", async () => { await pause(1); note("other"); throw 2; }).catch((thrown) => thrown);
    note("after " + (await Promise.all([one, two])));
  };`;

test("groups and tags follow await, then and timers, and do not leak", async () => {
  using script = await load(`export const options = { features: ["async-metric-context"] }; ${SCRIPT}`);
  await script.iterate();
  await script.iterate();
  const checks = script.rows("checks").map(({ check, group, own, total }) => [check, group, own, total].join("|"));
  assert.deepEqual(checks, [
    "after 1,2|||2",
    "await yes|::one|yes|2",
    "beside undefined|||2",
    "other|::two||2",
    "then|::one::inner|yes|2",
    "timer|::one|yes|2",
  ]);
  const groups = script.rows("group_duration");
  assert.deepEqual(
    groups.map(({ group }) => group),
    ["::one", "::one::inner", "::two"],
  );
  assert.ok(groups[0].sketch.min >= 30);
});

test("without the feature, an async group names it", async () => {
  using script = await load(SCRIPT);
  await script.iterate();
  assert.match(script.logs[0], /--features async-metric-context/);
});
