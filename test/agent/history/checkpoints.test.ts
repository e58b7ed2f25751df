// Tests what is reported of a run that all agents have lost.

import assert from "node:assert/strict";
import { test } from "node:test";
import { asInterrupted } from "../../../node/agent/history/checkpoints.ts";
import { entryOf, readStoredRun, SCHEMA } from "../../../node/agent/history/stored-run.ts";
import { emptySummary } from "../../../node/cli/follow/last-known.ts";
import { fullSummary } from "../../summary/summaries.ts";

for (const [label, live] of [
  ["never started", { ...emptySummary("r", "p"), queued: { runsAhead: 1, behind: [] } }],
  ["never started", { ...emptySummary("r", "p"), startedAt: "2027-01-01T00:00:00.000Z" }],
  ["interrupted", fullSummary({ run: "r", state: "running", verdict: "pass", endedAt: null, endsWithinSeconds: 5 })],
])
  test(`a lost run that was ${live.state} is stored as ${label}, and has not passed`, () => {
    const stored = { schema: SCHEMA, publishedAtMs: 1, summary: asInterrupted(live), plan: {} };
    const { summary } = readStoredRun(Buffer.from(JSON.stringify(stored)));
    const { view } = entryOf(stored, 0);
    assert.deepEqual([view.outcome.text, view.verdict, view.requests], [label, "none", live.requests.total]);
    assert.deepEqual([summary.outcome.result, summary.outcome.exitCode], ["incomplete", 112]);
    assert.deepEqual([summary.queued, summary.endsWithinSeconds], [undefined, undefined]);
  });
