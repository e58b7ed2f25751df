// Reads an Artillery file as a script. For loadswarm's own commands it becomes a plan, if a plan can do what it says.

import { checkTarget, variablesOf } from "../../../loader/options/checks.ts";
import { withOverrides } from "../../../loader/overridden.ts";
import type { Reader } from "../../../loader/source.ts";
import type { ArtilleryFlags } from "../flags.ts";
import { loadArtillery } from "./load.ts";
import { needsJavaScript, readScript } from "./script.ts";
import { mapOf } from "./values.ts";

export const read: Reader = async (input, context) => {
  const { options, warn } = context;
  checkTarget(options.target ?? null);
  const env = variablesOf(options, context.env);
  const script = readScript(input.name, input.text(), options);
  const { command } = options as ArtilleryFlags;
  const isInterpreted = needsJavaScript(script) || (command !== undefined && command.isConverted !== true);
  const plan = isInterpreted ? null : loadArtillery(script, options, env, warn);
  if (plan !== null) {
    const { loaded, document } = withOverrides(input, plan, context);
    // An Artillery user has an HTTP agent of its own, so it finds no TLS session to resume unless there is a pool. The
    // plan that an agent publishes stays as it was released, or an upgrade would start a second run of it.
    const hasPool = mapOf(mapOf(script.values["config"])["http"])["pool"] !== undefined;
    if (!hasPool && context.origin !== "agent" && loaded.plan.targets.some((url) => /^(?:http|ws)s:/.test(url)))
      document["tls"] = { ...loaded.plan.tls, resume: false };
    return { loaded, document };
  }
  context.needScripts();
  const { loadWithProcessor } = await import("./processor/load.ts");
  return withOverrides(input, await loadWithProcessor(script, options, env, context), context);
};
