// Makes stored runs for the tests of the history.

import { fullSummary } from "../../summary/summaries.ts";

export function storedRun(run: string, publishedAtMs: number, requests = 100): Buffer {
  const summary = fullSummary({ run });
  summary.requests = { ...summary.requests, total: requests };
  return Buffer.from(`${JSON.stringify({ schema: "loadswarm.stored-run/1", publishedAtMs, summary, plan: {} })}\n`);
}
