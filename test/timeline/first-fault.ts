// Prints the first of some simulated seeds whose summary has a given fault. detectors.nightly.test.ts starts this script.

import { draw, drawSubtle } from "./draw.ts";
import { faultsOf } from "./judge.ts";
import { simulate } from "./simulated.ts";

for (let i = 0; i < 2 * Number(process.argv[2]); i++) {
  const run = (i % 2 === 0 ? draw : drawSubtle)(1 + (i >> 1));
  const faults = faultsOf(run.causes, simulate(run)[0]);
  if (!new RegExp(process.argv[3]).test(faults.join("; "))) continue;
  console.log(`seed ${run.seed}: ${faults.join("; ")}`);
  break;
}
