// Tests that every output shows warn thresholds, phases, iterations that ended early and the target's own metrics.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { exitCode } from "../../node/summary/judging/judge.ts";
import { readSummary } from "../../node/summary/read.ts";
import { junit } from "../../node/summary/rendering/junit.ts";
import { markdown } from "../../node/summary/rendering/markdown.ts";
import { summaryPage } from "../../node/summary/rendering/page.ts";
import { summaryText } from "../../node/summary/rendering/text.ts";
import { fullSummary } from "./summaries.ts";

const OUTPUTS = {
  text: (summary) => summaryText(summary, { mode: "full" }).replace(/\s+/g, " "),
  junit,
  page: summaryPage,
  markdown,
};

function passing(change) {
  const { iterations } = fullSummary();
  const all = { ...iterations, scheduled: iterations.started, dropped: {}, lost: 0 };
  return fullSummary({ verdict: "pass", thresholds: [], iterations: all, ...change });
}

const phase = (outcome, error) => ({ outcome, agent: "pod-3", attempts: 2, durationSeconds: 1, error });
const WARN = { metric: "target_memory", expression: "max<1e9", ok: false, value: 1.5e9, level: "warn" };

const CASES = [
  ["a repeated setup", { setup: phase("passed") }, 0, /setup repeated.*it began .*left on the target/i],
  ["a repeated teardown", { teardown: phase("passed") }, 0, /teardown repeated.*it began/i],
  ["a warn threshold", { thresholds: [WARN] }, 0, /is not met: 1\.5 GB/],
  [
    "exceptions",
    { failedIterations: { exception: 7, failed: 0, dataExhausted: 0 } },
    0,
    /7 of \d+ were ended by an exception/,
  ],
  [
    "failed iterations",
    { failedIterations: { exception: 0, failed: 7, dataExhausted: 0 } },
    0,
    /7 of \d+ were ended by a failed check/,
  ],
  [
    "a table that ran out",
    {
      failedIterations: { exception: 0, failed: 0, dataExhausted: 1 },
      failures: [{ name: "users", status: 0, kind: "data_exhausted", reason: "", count: 1 }],
    },
    111,
    /unique rows of users ran out/,
  ],
  [
    "an agent that was not ready",
    { unready: [{ agent: "pod-7", reason: "no secret" }] },
    0,
    /agent pod-7 had no share of the load for all or part of the run: no secret/,
  ],
  ["failed scrapes", { observed: { scrapes: 9, failed: 2, error: "status 404" } }, 0, /2 of 9 scrapes .* status 404/],
  [
    "a failed setup",
    { state: "aborted", abort: { cause: "setup", reason: "no login\n  at setup" } },
    107,
    /no login at setup; no load was sent/,
  ],
  ["a failed teardown", { teardown: phase("failed", "no logout") }, 107, /no logout/],
  [
    "test.abort()",
    { state: "aborted", abort: { cause: "script", reason: "test aborted: sold out" } },
    108,
    /aborted\W+sold out/i,
  ],
  [
    "a selector that a script's results lack",
    {
      script: true,
      thresholds: [{ metric: "iterations{a:b}", expression: "count<1", ok: true, value: 0, noData: true }],
    },
    0,
    /matched nothing/,
  ],
  [
    "an exception in a VU's init code",
    { state: "aborted", abort: { cause: "script", reason: "the init code of VU 7 threw x", exception: true } },
    107,
    /VU 7 threw x/,
  ],
  ["test.fail()", { markedFailed: { reason: "too slow" } }, 110, /marked as failed\W+too slow/i],
];

describe("every output", () => {
  for (const [name, change, code, shown] of CASES)
    it(`shows ${name}, and JUnit fails only if the exit code is not 0`, () => {
      const summary = readSummary(JSON.stringify(passing(change)), "file");
      assert.equal(exitCode(summary), code);
      for (const [output, render] of Object.entries(OUTPUTS)) assert.match(render(summary), shown, output);
      assert.equal(junit(summary).includes("<failure "), code !== 0);
    });

  it("has no warning about a setup that ran once", () => {
    assert.doesNotMatch(OUTPUTS.text(passing({ setup: { ...phase("passed"), attempts: 1 } })), /setup repeated/);
  });

  it("says which phase a run is in", () => {
    const summary = passing({ state: "running", phase: "teardown", teardown: phase("running") });
    for (const render of [OUTPUTS.text, summaryPage, markdown]) {
      assert.match(render(summary), /running its teardown/);
      assert.match(render(summary), /running for 1s on pod-3, attempt 2/);
    }
  });
});

describe("the page", () => {
  it("charts the target's CPU and memory, with one line between scrapes and a gap where they are missing", () => {
    const [first] = fullSummary().series;
    const series = Array.from({ length: 30 }, (_, t) => ({
      ...first,
      t,
      ...(t % 3 === 2 && (t < 10 || t > 22) && { targetCpu: 50 + t, targetMemory: 2e9 }),
    }));
    const page = summaryPage(passing({ series, durationSeconds: 30 }));
    const [, cpu] = /Target CPU over time.*?<path class="line purple" d="([^"]+)"/s.exec(page);
    assert.equal(cpu.split("M").length - 1, 2);
    assert.match(page, /of one core 52%.*resident 2 GB/s);
    assert.doesNotMatch(summaryPage(fullSummary()), /Target CPU/);
  });
});
