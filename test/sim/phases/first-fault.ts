// Runs one kind of trial, seed after seed, and prints the first violation. planted-faults.nightly.test.ts starts this script.

import "../../../node/tools/table.ts";
import { violationsOf } from "../../../sim/phases/checks.ts";
import { runTrial } from "../../../sim/phases/run.ts";
import { aimedTrialOf, leaverTrialOf, loginTrialOf } from "../../../sim/phases/trial.ts";

const [kind, seeds] = process.argv.slice(2);
for (let seed = 1; seed <= Number(seeds); seed++) {
  const trial = { aimedTrialOf, leaverTrialOf, loginTrialOf }[kind](seed);
  const violations = violationsOf(trial, runTrial(trial));
  if (violations.length === 0) continue;
  console.log(`seed ${seed}: ${violations.join("; ")}`);
  break;
}
