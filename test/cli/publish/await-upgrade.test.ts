// Tests when a command waits for the upgrade of the agent that it asks, and when it refuses to publish.
// Kind: simulated, because the test sets the clock.
// Process: its own, because it replaces the sleep of `node:timers/promises`.

import assert from "node:assert/strict";
import { syncBuiltinESMExports } from "node:module";
import { it } from "node:test";
import timers from "node:timers/promises";
import { membersOfThisRelease } from "../../../node/cli/publish/await-upgrade.ts";
import { NOT_AFTER_GRACE_MS } from "../../../node/core/limits.ts";
import { PROTOCOL_LEVEL } from "../../../node/core/view/levels.ts";

/** The command asks the agent "a". A capital letter is an agent of this release. */
function responseOf(letters) {
  const members = Array.from(letters, (letter) => {
    const id = letter.toLowerCase();
    return { id, name: id, protocolLevel: PROTOCOL_LEVEL - Number(letter === id) };
  });
  return { self: "a", members };
}

// The last response is repeated. The result is the swarm that gets the plan, or the agents that the refusal names.
for (const [name, responses, expected, waitedMs, notes] of [
  ["a swarm of this release gets the plan at once", ["AB"], "AB", 0, 0],
  ["an upgraded agent gets the plan, and waits for the others itself", ["Ab"], "Ab", 0, 0],
  ["a swarm in which no upgrade has begun is refused", ["ba"], /upgrade a\b.*\bb, or use/, 0, 0],
  ["an old agent is waited for, and each change is said once", ["abC", "abC", "aBC", "ABC"], "ABC", 3000, 2],
  ["the wait goes on if the only new agent is away for a moment", ["aB", "a", "AB"], "AB", 2000, 1],
  ["an agent that is about to exit is not trusted during an upgrade", ["Bc", "ABc"], "ABc", 1000, 1],
  ["an old agent is not trusted once it no longer lists itself", ["aB", "B", "AB"], "AB", 2000, 1],
  ["an agent that is about to exit is no sign of an upgrade", ["B"], "B", 0, 0],
  ["an upgrade that takes longer than a run would wait is refused", ["aB"], /upgrade a, or/, NOT_AFTER_GRACE_MS, 1],
])
  it(name, async (t) => {
    let [nowMs, asked, said] = [0, 0, 0];
    t.mock.method(performance, "now", () => nowMs);
    t.mock.method(timers, "setTimeout", async (ms) => void (nowMs += ms));
    syncBuiltinESMExports();
    const caller = { call: async () => responseOf(responses[asked++] ?? responses.at(-1)) };
    const swarm = membersOfThisRelease(caller, caller, "plan.yaml", { env: {}, stderr: { write: () => said++ } });
    if (expected instanceof RegExp) await assert.rejects(swarm, ({ faults }) => expected.test(faults[0].message));
    else assert.deepEqual(await swarm, responseOf(expected));
    assert.deepEqual([nowMs, said], [waitedMs, notes]);
  });
