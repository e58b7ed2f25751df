// Plants faults in the queue, and expects the histories to find each.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { it } from "node:test";
import { fileURLToPath } from "node:url";

/**
 * Each fault has a file below node/core, a text in it, its replacement, and the check that must fail. Few
 * seeds show some faults, so the search for those begins at a seed near one that does.
 */
const FAULTS = {
  "a run does not wait for iterations in their graceful stop": [
    "control/queue.ts",
    "!assignments.wasAssigned(id) ||",
    "true ||",
    "takes turns",
    60,
  ],
  "a run does not wait for a teardown": [
    "runs/runs.ts",
    "this.isOurs(run) && isUnfinished(run, nowMs));\n  }\n\n  /** Returns the unfinished",
    "this.isOurs(run) && isActive(run, nowMs));\n  }\n\n  /** Returns the unfinished",
    "takes turns",
  ],
  "the first member asks nobody": [
    "control/queue.ts",
    "if (this.#poll.isUnanimous(",
    "if (true || this.#poll.isUnanimous(",
    "takes turns",
    330,
  ],
  "the publisher's clock decides the order": [
    "runs/queue-record.ts",
    "return control.place ?? Number.POSITIVE_INFINITY;",
    "return spec.publishedAtMs;",
    "takes turns",
  ],
  "a run waits out the whole graceful stop": [
    "control/queue.ts",
    "results.isDone(id, membership.self)",
    "false",
    "starts in time",
  ],
};

const SEARCH = `
  import { runTrial } from ${JSON.stringify(import.meta.resolve("../../../sim/histories/trial.ts"))};
  const isCaught = (seed) =>
    runTrial({ kind: "queue", seed, without: [] }).findings.some(({ guarantee }) => guarantee === process.argv[1]);
  console.log(Array.from({ length: 400 }, (_, i) => i + Number(process.argv[2])).find(isCaught) ?? "no seed");`;

for (const [name, [file, from, to, check, firstSeed = 1]] of Object.entries(FAULTS))
  it(`the histories notice if ${name}`, (t) => {
    const hook = fileURLToPath(new URL("../../support/mutate.ts", import.meta.url));
    const env = { ...process.env, MUTATIONS: JSON.stringify([[file, from, to]]) };
    const args = ["--import", hook, "--input-type=module", "--eval", SEARCH, check, String(firstSeed)];
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8", env });
    assert.match(stdout, /^\d+\n$/, stdout + stderr);
    t.diagnostic(`seed ${stdout.trim()}`);
  });
