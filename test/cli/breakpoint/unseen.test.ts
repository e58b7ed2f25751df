// Tests that a search never takes a step for a pass if a threshold has not seen it.

import assert from "node:assert/strict";
import { it } from "node:test";
import { fullSummary } from "../../summary/summaries.ts";
import { FakeAgent } from "../fake-agent.ts";
import { runCli } from "../fake-io.ts";

const unseen = { missing: 5, due: 10 };
const threshold = (more) => ({
  thresholds: [{ metric: "target_a", expression: "max<1", ok: true, value: 0, ...more }],
});

/** A second step is stopped, so the exit code 105 shows that the search has gone on. */
for (const [name, change, expected] of [
  ["has all readings", threshold({}), 105],
  ["lacks readings", threshold({ unseen }), 111],
  ["lacks readings, but is crossed", threshold({ unseen, ok: false, value: 2 }), 105],
  ["was aborted for that", { ...threshold({ unseen }), state: "aborted", abort: { cause: "blind", reason: "x" } }, 111],
])
  it(`a search ${expected === 111 ? "ends" : "goes on"} after a step that ${name}`, async (t) => {
    const agent = await new FakeAgent().start(t);
    const healthy = { ...fullSummary(), requests: { ...fullSummary().requests, failed: 0, unanswered: 0 } };
    agent.summaryOf = (asked) => ({ ...healthy, ...(asked === 0 ? change : { state: "stopped" }) });
    const { code, out, err } = await runCli(["breakpoint", agent.url, "--recovery", "1ms", "--to", agent.url]);
    assert.equal(code, expected, err);
    assert.match(out, expected === 111 ? /could not be run or judged\.\n$/ : /was interrupted\.\n$/);
  });
