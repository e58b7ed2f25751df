// Prints the first of some simulated seeds whose summary is wrong. detectors.nightly.test.ts starts this script.

import { draw } from "./draw.ts";
import { faultsOf } from "./judge.ts";
import { simulate } from "./simulated.ts";

for (let seed = 1; seed <= Number(process.argv[2]); seed++) {
  const run = draw(seed);
  const faults = faultsOf(run.causes, simulate(run)[0]);
  if (faults.length === 0) continue;
  console.log(`seed ${seed}: ${faults.join("; ")}`);
  break;
}
