// Tests that reports leave out what a reader does not need.

import assert from "node:assert/strict";
import { it } from "node:test";
import type { Summary } from "../../node/core/summary-type.ts";
import { lostVuSpans } from "../../node/summary/judging/missing-load.ts";
import { loadChanges } from "../../node/summary/judging/warnings.ts";
import { markdown } from "../../node/summary/rendering/markdown.ts";
import { summaryPage } from "../../node/summary/rendering/page.ts";
import { summaryText, supplementText } from "../../node/summary/rendering/text.ts";
import { fullSummary } from "./summaries.ts";

const BASE = fullSummary();

function withListsOf(length: number): Summary {
  const names = Array.from({ length }, (_, i) => `name-${i}`);
  const each = <T>(value: T): Record<string, T> => Object.fromEntries(names.map((name) => [name, value]));
  return fullSummary({
    steps: each(BASE.steps["movie"]!),
    checks: each({ passes: 1, fails: 1 }),
    failedCaptures: each(1),
    failures: names.map((name) => ({ name, kind: "status", status: 500, reason: name, count: 1 })),
    timeline: names.map((_, i) => ({ kind: "overloaded", side: "generator", atSeconds: 2 * i, seconds: 1 })),
    series: names
      .map((_, i) => ({ ...BASE.series[0]!, t: 2 * i, lostVUs: 1 }))
      .flatMap((point) => [point, { ...point, t: point.t + 1, lostVUs: 0 }]),
  });
}

it("no list spends a line to hide one line", () => {
  const all = Array.from({ length: 60 }, (_, i) => withListsOf(i + 1)).flatMap((one) => [
    summaryText(one),
    summaryText(one, { mode: "full" }),
    markdown(one),
    summaryPage(one),
    ...lostVuSpans(one),
  ]);
  const hidden = all.flatMap((text) => [...text.matchAll(/(?:… |^)and (\d+) /gm)].map(([, count]) => Number(count)));
  assert.equal(Math.min(...hidden), 2);
});

it("the cost is in the full summary, and not in the default ones", () => {
  const cores = { base: 0.01, load: 0.05, available: 2 };
  const summary = fullSummary({ generator: { verdict: "ok", cpuMsPerIteration: 1, memoryMb: 90, cores } });
  for (const render of [summaryText, supplementText]) {
    assert.doesNotMatch(render(summary, {}), /MB per agent/);
    assert.match(render(summary, { mode: "full" }), /cost +1ms of CPU per iteration, 90 MB per agent/);
  }
});

it("a return to the load before a pause is called a resume", () => {
  const changes = [2, 0, 2, 0, 3].map((factor, i) => ({ atSeconds: i + 1, factor }));
  assert.match(loadChanges(fullSummary({ changes }))[0]!, /paused at 2s, resumed at 3s, paused at 4s, scaled to 3/);
  assert.match(summaryPage(fullSummary({ changes })), /resumed at 0:03/);
});

it("agents that were overloaded for a while are not said to have kept up", () => {
  const summary = fullSummary({
    agents: { planned: 3, reported: 3, lost: 0, coverage: 1 },
    generator: { verdict: "ok" },
    timeline: [{ kind: "overloaded", side: "generator", atSeconds: 2, seconds: 1 }],
  });
  assert.doesNotMatch(summaryPage(summary), /kept up/);
  assert.match(summaryPage({ ...summary, timeline: [] }), /kept up/);
});
