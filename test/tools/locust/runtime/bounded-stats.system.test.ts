// Checks that Locust's own statistics in a process stop growing, and that neither they nor the summary lose a count.

import assert from "node:assert/strict";
import { it } from "node:test";
import { MAX_REASONS, MAX_SERIES } from "../../../../node/metrics/series/series.ts";
import { LOCUST_1, LOCUST_2 } from "../../../support/python.ts";
import { runOnAgent, startTarget } from "./support.ts";

const REPORTED = 8000;

for (const [version, locust] of Object.entries({ 1: LOCUST_1, 2: LOCUST_2 })) {
  it(`Locust ${version} keeps a bounded number of names, errors and seconds`, locust, async () => {
    using target = await startTarget();
    const file = { file: "endless_names.py", host: target.url };
    const { summary, log } = await runOnAgent(file, { config: { python: locust.python } });
    assert.equal(target.to("/held").length, 1, log);
    const { names, errors, seconds, requests, failures } = target.to("/held")[0].query;
    assert.deepEqual([names, requests, failures].map(Number), [MAX_SERIES + 1, REPORTED, REPORTED]);
    // Each name counts its further errors together.
    assert.ok(errors <= MAX_REASONS + MAX_SERIES + 1, `${errors} errors`);
    assert.ok(seconds >= 12 && seconds <= 40, `${seconds} seconds`);
    assert.deepEqual([summary.requests.total, summary.requests.failed], [REPORTED + 1, REPORTED]);
  });
}
