// Plants faults in the core, which the histories with refusing agents must find.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { it } from "node:test";
import { fileURLToPath } from "node:url";

const pathOf = (file) => fileURLToPath(new URL(file, import.meta.url));
const SCRIPT = `const { runTrial } = await import(${JSON.stringify(new URL("../../../sim/histories/trial.ts", import.meta.url))});
  const fails = (seed) => runTrial({ kind: "refuse", seed, without: [] }).findings.some((one) => one.guarantee === process.argv[1]);
  console.log(Array.from({ length: 60 }, (_, i) => i + 1).some(fails));`;

const DROPS = [
  "control/assignments.ts",
  "received.spec.refusal !== undefined && !this.#membership.agreement.chain.remembers(from)",
  "received.spec.refusal !== undefined",
];

for (const [name, changes, guarantee] of [
  ["an agent drops a run that it refuses", [DROPS], "a refusing agent costs no load"],
  [
    "an agent drops a run that it refuses, and members stop nothing by themselves",
    [DROPS, ["runs/unstopped.ts", "isCovered(run) && maySend(run)", "false"]],
    "no request follows a confirmed stop",
  ],
  [
    "an agent that cannot read a run is awaited",
    [["control/decisions.ts", "tracked.receipts.knownByMs.set(member, 1)", "void member"]],
    "a refusing agent costs no load",
  ],
  [
    "an agent sends before it has checked a run",
    [["phases/phases.ts", '.state !== "accepted") return null', '.state === "refused") return null']],
    "a refusing agent gets no load",
  ],
]) {
  it(`the histories notice if ${name}`, () => {
    const argv = ["--import", pathOf("../../support/mutate.ts"), "--input-type=module", "-e", SCRIPT, guarantee];
    const env = { ...process.env, MUTATIONS: JSON.stringify(changes) };
    const { stdout, stderr } = spawnSync(process.execPath, argv, { env, encoding: "utf8" });
    assert.equal(stdout.trim(), "true", stderr);
  });
}
