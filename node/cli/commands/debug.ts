// `loadswarm debug` runs setup, one iteration of each scenario and teardown, and prints their requests.

import { guardOf } from "../../agent/config/config.ts";
import { SecretsDirectory } from "../../agent/runs/secrets.ts";
import { LoadswarmError, usageError } from "../../common/errors.ts";
import { Job } from "../../engine/sandbox/job.ts";
import { filesOf, inSharedMemory } from "../../loader/files/plan-files.ts";
import { secretNames } from "../../plan/secret-names.ts";
import { nearest } from "../../plan/syntax/suggest.ts";
import type { Plan, Scenario } from "../../plan/types.ts";
import { type DebugInput, job } from "../debug/job.ts";
import type { Invocation } from "../invocation.ts";
import { allowedTargets } from "../source/allowed-targets.ts";
import { loadSource } from "../source/load-source.ts";
import { toolOf } from "../tools.ts";

/** `debug` skips sleeps, so only a script with an endless loop reaches this timeout. */
const SCRIPT_TIMEOUT_MS = 600_000;

export async function command({ values, positionals, io }: Invocation<"debug">): Promise<number> {
  const [source] = positionals as [string];
  // A test that stays on this machine gets the variables of the shell, as under `run`.
  const here = { ...values, agents: 1 };
  const loaded = await loadSource(source, here, io);
  const { plan } = loaded;
  const scenarios = chosenScenarios(plan, values.scenario).map((scenario) => plan.scenarios.indexOf(scenario));
  // This is the policy of an agent that runs solo, so `debug` allows exactly the targets that `run` does.
  const guard = guardOf(await allowedTargets(plan, values["allow-target"], io), null);
  const isVerbose = values.verbose || values["full-bodies"];
  const debug = toolOf(plan).hooks?.().debug;
  if (debug !== undefined) return debug(plan, guard, { ...values, verbose: isVerbose }, io);
  const files = filesOf(loaded);
  const directory = new SecretsDirectory(values["secrets-dir"], []);
  const input: DebugInput = {
    plan,
    scenarios,
    guard,
    secrets: await directory.read([...secretNames(plan), ...(plan.hasCode ? await directory.list() : [])]),
    showsSecrets: values["show-secrets"],
    hasFullBodies: values["full-bodies"],
    isVerbose,
  };
  const write = (text: string): void => void io.stdout.write(text);
  if (!plan.runsInSandbox) {
    const shared = Object.entries(files).map(([name, bytes]) => [name, inSharedMemory(bytes)]);
    return job(input, { files: Object.fromEntries(shared), emit: write });
  }
  return new Job<DebugInput, number, string>(new URL("../debug/sandbox-job.ts", import.meta.url), { guard })
    .run(input, { files, timeoutMs: SCRIPT_TIMEOUT_MS, onEvent: write })
    .catch(({ message }: Error) => {
      throw new LoadswarmError("SCRIPT_FAILED", `${source} failed: ${message}`, "The output shows how far it came.");
    });
}

function chosenScenarios({ scenarios }: Plan, chosen: readonly string[]): readonly Scenario[] {
  const names = scenarios.map(({ name }) => name);
  const unknown = chosen.find((name) => !names.includes(name));
  if (unknown === undefined) return scenarios.filter(({ name }) => chosen.length === 0 || chosen.includes(name));
  const near = nearest(unknown, names);
  const hint = near === null ? `Its scenarios are: ${names.join(", ")}.` : `Did you mean --scenario ${near}?`;
  throw usageError(`the plan has no scenario ${unknown}`, hint);
}
