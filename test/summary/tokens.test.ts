// Tests how the outputs show token metrics, and the warnings about streams.

import assert from "node:assert/strict";
import { test } from "node:test";
import { summaryPage } from "../../node/summary/rendering/page.ts";
import { summaryText } from "../../node/summary/rendering/text.ts";
import { upgraded } from "../../node/summary/upgrade.ts";
import { unwrapped } from "../support/unwrapped.ts";
import { fullSummary } from "./summaries.ts";

const { metrics } = fullSummary();

test("the first token is shown as a time, and the output tokens with their rate", () => {
  const llm_time_to_first_token = { ...metrics.http_req_duration, avg: 600 };
  const llm_output_tokens = { type: "counter", count: 480, rate: 48 };
  const summary = fullSummary({ metrics: { ...metrics, llm_time_to_first_token, llm_output_tokens } });
  for (const mode of ["compact", "full"]) {
    assert.match(summaryText(summary, { mode }), /llm_time_to_first_token\.*: avg=600ms/);
    assert.match(summaryText(summary, { mode }), /llm_output_tokens\.*: 480 +48\/s/);
  }
  assert.match(summaryPage(summary), /Output tokens per second/);
});

test("missing usage, old agents, a threshold without any token and error events are warned of", () => {
  const threshold = { metric: "llm_time_to_first_token", expression: "med<1", ok: true, value: null, noData: true };
  for (const [change, expected] of [
    [
      { metrics: { ...metrics, llm_streams_without_usage: { type: "counter", count: 2, rate: 1 } } },
      /tokens missing: .*include_usage/,
    ],
    [{ agents: { planned: 2, reported: 2, lost: 0, coverage: 1, withoutTokens: 1 } }, /missing for 1 of 2 agents/],
    [{ thresholds: [threshold] }, /not measured: llm_time_to_first_token/],
    [{ failures: [{ name: "a", status: 0, kind: "error_event", reason: "x", count: 2 }] }, /streams sent 2 events/],
  ])
    assert.match(unwrapped(summaryText(upgraded(fullSummary(change)))), expected);
});
