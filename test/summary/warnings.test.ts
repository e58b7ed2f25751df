// Tests that the text, the page and JUnit all tell when a run did not send the load of its plan.

import assert from "node:assert/strict";
import { test } from "node:test";
import { emptySummary } from "../../node/cli/follow/last-known.ts";
import type { Summary } from "../../node/core/summary-type.ts";
import { warningsOf } from "../../node/summary/judging/findings.ts";
import { exitCode } from "../../node/summary/judging/judge.ts";
import { readSummary } from "../../node/summary/read.ts";
import { junit } from "../../node/summary/rendering/junit.ts";
import { summaryPage } from "../../node/summary/rendering/page.ts";
import { summaryText } from "../../node/summary/rendering/text.ts";
import { asPartial } from "../../node/summary/state.ts";
import { HOSTILE, RAW_CONTROL, SHOWN } from "../support/controls.ts";
import { unwrapped } from "../support/unwrapped.ts";
import { fullSummary } from "./summaries.ts";

const FULL = fullSummary();
const passing = (change: Partial<Summary>) =>
  fullSummary({
    verdict: "pass",
    thresholds: FULL.thresholds.filter(({ ok, value }) => ok && value !== null),
    ...change,
  });
const outputsOf = (summary: Summary) => [
  unwrapped(summaryText(summary, { mode: "full" })),
  summaryPage(summary),
  junit(summary),
];
const isGreen = (summary: Summary) => /<h1>[^<]*<span class="badge good"/.test(summaryPage(summary));
const claimsRate = (summary: Summary) => junit(summary).includes('name="the generator met the rate"/>');

const LOST_VUS = {
  durationSeconds: 4,
  vuTime: { plannedSeconds: 40, lostSeconds: 15 },
  series: [0, 5, 10, 0].map((lostVUs, t) => ({ ...FULL.series[0]!, t, ...(lostVUs > 0 && { lostVUs }) })),
};
const CHANGES = [0.1, 0, 1].map((factor, i) => ({ atSeconds: 10 * (i + 1), factor }));
const errors = (kind: string, count: number) => ({ errors: [{ kind, count }] });
const inScenarios = (fields: object) => ({
  scenarios: Object.fromEntries(Object.entries(FULL.scenarios).map(([name, one]) => [name, { ...one, ...fields }])),
});

const CASES: [name: string, change: Partial<Summary>, code: number, shown: RegExp][] = [
  ["lost VU time", LOST_VUS, 111, /15 of 40 VU-seconds \(37\.50%\) were lost; 1 agent crashed/],
  [
    "a refusal",
    { refusals: [{ agent: "b", target: "http://x" }] },
    111,
    /agent b refused .* http:..x: .*--allow-target/,
  ],
  ["a partial summary", { state: "running", partial: true }, 112, /artial: the agents stopped sending results/],
  ["every change", { changes: CHANGES }, 0, /0\.1 x the plan at 10s, paused at 20s, scaled to 1 x the plan at 30s/],
  [
    "a limit of the plan",
    { iterations: { ...FULL.iterations, dropped: { max_vus: 9000 } } },
    0,
    /9000 of 45000 .* all VUs were busy/,
  ],
  [
    "too few VUs for more agents",
    { ...inScenarios({ maxVUs: 1 }), generator: { verdict: "bottleneck" } },
    111,
    /too few VUs to use more agents; raise maxVUs/,
  ],
  [
    "too few VUs in the one scenario that is behind",
    {
      scenarios: {
        heavy: { ...Object.values(FULL.scenarios)[0], maxVUs: 1, iterations: { ...FULL.iterations, started: 100 } },
        light: { ...Object.values(FULL.scenarios)[0], maxVUs: 500, iterations: FULL.iterations },
      },
      generator: { verdict: "bottleneck" },
    },
    111,
    /too few VUs to use more agents; raise maxVUs/,
  ],
  ["blocked requests", errors("blocked", 30_000), 0, /30000 of 89778 requests .*blocked\S+ in the list/],
  ["many idle closes", errors("idle_close", 9000), 0, /9000 of 89778 requests .*idle_close\S+ in the list/],
  ["exhausted ports", errors("generator", 30_000), 111, /30000 of 89778 requests .* ran out of ports/],
  ["load lost before a stop", { ...LOST_VUS, state: "stopped" }, 105, /15 of 40 VU-seconds/],
];

test("a run that sent its load is green and has met its rate", () => {
  assert.deepEqual([exitCode(passing({})), isGreen(passing({})), claimsRate(passing({}))], [0, true, true]);
});

for (const [name, change, code, shown] of CASES) {
  test(`every output shows ${name}, none claims the rate, and JUnit agrees with the exit code`, () => {
    const summary = readSummary(JSON.stringify(passing(change)), "a.json");
    for (const output of outputsOf(summary)) assert.match(output, shown);
    assert.deepEqual([exitCode(summary), isGreen(summary), claimsRate(summary)], [code, false, false]);
    assert.equal(junit(summary).includes("<failure"), code !== 0);
  });
}

test("the outputs show VU time, and when the VUs were lost", () => {
  const [text, page, xml] = outputsOf(passing(LOST_VUS));
  for (const output of [text, xml]) {
    assert.match(output, /VU-seconds planned 40 = run 25 \+ lost 15/);
    assert.match(output, /: up to 10 from 1s to 3s\n/);
  }
  assert.match(page, /VU-seconds lost<\/td>\n<td>15</);
  const perSecond = [...page.matchAll(/<title>0:0\d: [^<]*planned but not run (\d+)/g)].map(([, count]) =>
    Number(count),
  );
  assert.deepEqual(perSecond, [0, 5, 10, 0]);
});

test("no threshold has passed while the end of the run is unknown", () => {
  for (const change of [{ partial: true }, { noQuorum: true }, {}] as const) {
    const summary = passing({ state: "running", checks: {}, ...change });
    const [text, page, xml] = outputsOf(summary);
    assert.doesNotMatch(text + page, /✓|class="\w+ good"/);
    assert.doesNotMatch(xml, /<testcase [^>]*\/>/);
    assert.match(xml, /<failure/);
    for (const output of [text, page, xml]) assert.equal(/no quorum/.test(output), "noQuorum" in change);
  }
});

test("a partial summary without any results is marked in every output, and fails in JUnit", () => {
  const summary = asPartial(emptySummary("run-1", "plan"));
  for (const output of outputsOf(summary)) {
    assert.match(output, /partial: the agents stopped sending results/i);
    assert.doesNotMatch(output, /NaN|undefined|Infinity/);
  }
  assert.match(junit(summary), /<failure message="partial/);
});

test("failed captures, the hint for idle_close and a run without success are shown, and fail nothing", () => {
  const summary = passing({
    ...errors("idle_close", 3),
    failedCaptures: { "login: token": 17 },
    requests: { ...FULL.requests, failed: FULL.requests.total },
  });
  for (const output of outputsOf(summary)) {
    assert.match(output, /login: token[^]{0,60}\b17\b/);
    assert.match(output, /idle_close.* not its failures; set `http\.idleTimeout` below/);
    assert.match(output, /every request failed/);
  }
  assert.deepEqual([exitCode(summary), isGreen(summary), junit(summary).includes("<failure")], [0, false, false]);
});

test("names from agents and plans are shown as text in every output", () => {
  const summary = passing({
    plan: HOSTILE,
    refusals: [{ agent: HOSTILE, target: HOSTILE }],
    failedCaptures: { [HOSTILE]: 1, [SHOWN]: 2 },
  });
  for (const output of outputsOf(summary)) {
    assert.doesNotMatch(output, RAW_CONTROL);
    assert.ok(output.includes(`agent ${SHOWN} refused the target ${SHOWN}`));
  }
  assert.match(outputsOf(summary)[0], /found nothing once\n.*found nothing 2 times/);
});

test("every output tells of messages from another run, also after the summary was stored", () => {
  const row = { received: 20, missing: 0, duplicated: 0, unobserved: 0 };
  const delivery = { kept: { ...row, foreign: 7 }, clean: row };
  const stored = readSummary(JSON.stringify(passing({ delivery })), "summary.json");
  assert.deepEqual(stored.delivery, delivery);
  for (const output of outputsOf(stored)) {
    assert.match(output, /kept got 7 messages that another run had sent/);
    assert.doesNotMatch(output, /clean got/);
  }
});

test("every output shows repeated requests, and a script's failures outside http_req_failed", () => {
  const withFailure = (kind) => ({ failures: [{ name: "a", status: 0, kind, reason: "", count: 3 }] });
  for (const [summary, shown] of [
    [passing(withFailure("repeated")), /3 requests had to be sent again/],
    [
      { ...passing(withFailure("status")), script: true, requests: { ...FULL.requests, failed: 0 }, metrics: {} },
      /failed 3 times/,
    ],
  ]) {
    for (const output of outputsOf(summary)) assert.match(output, shown);
    assert.deepEqual([exitCode(summary), isGreen(summary)], [0, false]);
  }
});

test("numbers that a script never got are a warning, although the rate was met", () => {
  const summary = passing(inScenarios({ unusedNumbers: 30 }));
  assert.deepEqual([exitCode(summary), isGreen(summary), claimsRate(summary)], [0, false, true]);
  assert.match(warningsOf(summary).at(-1).text, /skipped up to 30 values of iterationInTest/);
});

test("a run that was stopped while it waited has no length", () => {
  const summary = passing({ state: "stopped", startedAt: null, durationSeconds: 0 });
  assert.match(summaryText(summary, { mode: "full" }), /^INCOMPLETE: the run was stopped before it started$/m);
});
