// `loadswarm debug` runs one iteration of each scenario in this process, and prints everything that it sends and receives.

import { checkConfig } from "../../agent/config/config.ts";
import { EXIT, LoadswarmError } from "../../common/errors.ts";
import { TargetGuard } from "../../load/base/guard.ts";
import { runAlone } from "../../load/flow/run-alone.ts";
import { nearest } from "../../plan/syntax/suggest.ts";
import type { Plan, Scenario } from "../../plan/types.ts";
import { NO_MASKING, Secrets } from "../debug/secrets.ts";
import { Transcript } from "../debug/transcript.ts";
import type { Invocation } from "../invocation.ts";
import { loadSource } from "../source/source.ts";

export async function command({ values, positionals, io }: Invocation<"debug">): Promise<number> {
  const [source] = positionals as [string];
  const { plan } = await loadSource(source, values, io);
  const scenarios = chosenScenarios(plan, values.scenario);
  const guard = guardOf(values["allow-target"]);
  const transcript = new Transcript((text) => io.stdout.write(text), {
    masking: values["show-secrets"] ? NO_MASKING : new Secrets(plan),
    hasFullBodies: values["full-bodies"],
  });
  for (const scenario of scenarios) {
    transcript.beginScenario(scenario);
    await runAlone(plan, plan.scenarios.indexOf(scenario), { guard, observer: transcript, skipsThinking: true });
    transcript.endScenario();
  }
  transcript.end();
  return transcript.hasFailures ? EXIT.thresholdsFailed : EXIT.pass;
}

function chosenScenarios({ scenarios }: Plan, chosen: readonly string[]): readonly Scenario[] {
  const names = scenarios.map(({ name }) => name);
  const unknown = chosen.find((name) => !names.includes(name));
  if (unknown === undefined) return scenarios.filter(({ name }) => chosen.length === 0 || chosen.includes(name));
  const near = nearest(unknown, names);
  const hint = near === null ? `Its scenarios are: ${names.join(", ")}.` : `Did you mean --scenario ${near}?`;
  throw new LoadswarmError("USAGE", `the plan has no scenario ${unknown}`, hint);
}

/** Returns the guard that a solo agent would have, so that `debug` allows exactly what `run` does. */
function guardOf(allowTargets: readonly string[]): TargetGuard {
  const addresses = { listen: null, api: null, health: null, join: [], joinDns: [] };
  const rest = { name: "", zone: "", node: "", workers: 1, swarmKeyFile: null, logLevel: "silent" };
  return new TargetGuard(checkConfig({ ...addresses, ...rest, allowTargets }).guard);
}
