// Plants faults in the code of renewals and of scenarios in sequence, and expects the simulator to find each.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { it } from "node:test";

const SEEDS = 200;
const [RECORD, RESUMPTION] = ["runs/renewal-record.ts", "../engine/threads/resumption.ts"];

/** Each row has a file relative to node/core, a text in it, its replacement, the trials, and what the judge must then say. */
const FAULTS = {
  "an interval counts from the end of a renewal": [
    RECORD,
    ": beganAtMs + everyMs;",
    ": result.endedAtMs + everyMs;",
    "loginTrialOf",
    /a token of/,
  ],
  "a failed renewal stays on its agent": [
    "phases/renewer.ts",
    'latest.result?.outcome !== "passed"',
    "false",
    "loginTrialOf",
    /a token of/,
  ],
  "an attempt may hang for a whole interval": [RECORD, "* RENEWAL.timeoutFraction", "", "loginTrialOf", /a token of/],
  "load resumes at once": [RESUMPTION, "wasLost && this.#waits(lease, nowMs)", "false", "loginTrialOf", /a token of/],
  "iterations resume with their old token": [
    RESUMPTION,
    "return wasLost",
    "return false",
    "loginTrialOf",
    /a token of|an expired token/,
  ],
  "the timeline has no renewals": ["phases/phases.ts", "...renewer.problems", "", "loginTrialOf", /no period covers/],
  "a dependent does not wait for a leaver": [
    "phases/poll.ts",
    "untilMs + drainMs",
    "untilMs",
    "leaverTrialOf",
    /cut a predecessor short/,
  ],
  "only the author asks for votes": ["phases/sequence.ts", "rank < 0 ?", "true ?", "aimedTrialOf", /second ran \d+ of/],
  "an author needs no votes": [
    "phases/sequence.ts",
    "view.isQuorum(view.setWhere((id) => yes.has(id)))",
    "true",
    "aimedTrialOf",
    /ran twice|before the start/,
  ],
};

for (const [name, [file, from, to, trials, violation]] of Object.entries(FAULTS))
  it(`a seed fails if ${name}`, () => {
    const [hook, script] = ["../../support/mutate.ts", "first-fault.ts"].map((path) => join(import.meta.dirname, path));
    const env = { ...process.env, MUTATIONS: JSON.stringify([[file, from, to]]) };
    const { stdout, stderr } = spawnSync(process.execPath, ["--import", hook, script, trials, String(SEEDS)], { env });
    assert.match(`${stdout}${stderr}`, violation);
  });
