// Runs a scenario, seed after seed, until a guarantee is violated or an assertion fails. mutations.ts starts this script.

import "../../node/tools/table.ts";
import { BrokenInvariant } from "../../node/core/assert.ts";
import { Target } from "../../sim/agent/target.ts";
import { runScenario } from "../../sim/run.ts";
import { scenarioNamed } from "../../sim/scenarios/all.ts";

const [scenario = "", agents = "", seeds = ""] = process.argv.slice(2);

// A simulation that throws returns no outcome, so its target is watched from here.
let duplicates = 0;
const { hit } = Target.prototype;
Target.prototype.hit = function (...args) {
  hit.apply(this, args);
  duplicates = this.duplicates;
};

function firstFailure(): string {
  for (let seed = 1; seed <= Number(seeds); seed++) {
    try {
      const { held, findings } = runScenario({ scenario: scenarioNamed(scenario), agents: Number(agents), seed });
      const violated = findings.filter((finding) => !finding.held).map(({ promise }) => promise);
      if (!held) return `seed ${seed} violates: ${violated.join(", ")}`;
    } catch (error) {
      if (!(error instanceof BrokenInvariant)) throw error;
      return `seed ${seed} trips after ${duplicates} duplicates: ${error.message}`;
    }
  }
  return `not caught by ${seeds} seeds`;
}

console.log(firstFailure());
