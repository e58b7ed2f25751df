// Loads the script of a plan from the files of its run.

import { posix } from "node:path";
import { UNSENT } from "../../../engine/recording/unsent.ts";
import { NO_INPUTS, type RunResources, agentVariables } from "../../../engine/resources.ts";
import type { Plan } from "../../../plan/types.ts";
import type { Bundle } from "./contract.ts";
import { Script } from "./vu/script.ts";

export const NO_RESOURCES: RunResources = { ...NO_INPUTS, log() {}, abort() {} };

/** Caches one `Script` per run in each thread. The key is the `RunResources` that the run's scenarios share. */
const loaded = new WeakMap<RunResources, Script>();

export function scriptOf(plan: Plan, resources: RunResources = NO_RESOURCES): Script {
  return loaded.getOrInsertComputed(resources, () => load(plan, resources));
}

function load(plan: Plan, resources: RunResources): Script {
  const { bundle, options } = plan.script!;
  const { [UNSENT]: unsent = "", ...sent } = plan.script!.env;
  const env = { ...sent, ...agentVariables(resources) };
  const readFile = (path: string): Uint8Array => {
    // A file of --include has the shortest form of its path.
    const name = [path, posix.normalize(path)].find((each) => Object.hasOwn(resources.files, each));
    if (name !== undefined) return new Uint8Array(resources.files[name]!);
    script.misses.noteFile(posix.normalize(path));
    throw new Error(
      `open() cannot read "${path}", because the init code did not open it when the script was published, so it ` +
        "was not sent to the agents. Send it with --include.",
    );
  };
  const code = JSON.parse(Buffer.from(readFile(bundle)).toString()) as Bundle;
  const script: Script = new Script({ bundle: code, env, unsent, options, isInspected: false, resources, readFile });
  return script;
}
