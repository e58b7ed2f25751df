// Reads an Artillery file. `loadswarm artillery` runs it as a script; other commands convert it to a plan if they can.

import { checkTarget, variablesOf } from "../../../loader/options/checks.ts";
import { withOverrides } from "../../../loader/overridden.ts";
import type { Reader } from "../../../loader/source.ts";
import type { ArtilleryFlags } from "../flags.ts";
import { mapOf } from "../plan/values.ts";
import { loadArtillery } from "./load.ts";
import { modulesAmong, needsJavaScript, readScript } from "./script.ts";

export const read: Reader = async (input, context) => {
  const { options, warn } = context;
  checkTarget(options.target ?? null);
  const env = variablesOf(options, context.env);
  const { command, modules: evaluated } = options as ArtilleryFlags;
  const unread = evaluated === undefined ? modulesAmong(input.name, options) : [];
  let modules = evaluated;
  if (unread.length > 0) {
    context.needScripts();
    modules = await (await import("./processor/test-module.ts")).evaluateModules(unread, env, context);
  }
  const script = readScript(input.name, () => input.text(), { ...options, ...(modules && { modules }) });
  const isInterpreted =
    needsJavaScript(script) || unread.length > 0 || (command !== undefined && command.isConverted !== true);
  const plan = isInterpreted ? null : loadArtillery(script, options, env, warn);
  if (plan !== null) {
    const { loaded, document } = withOverrides(input, plan, context);
    // Without `http.pool`, each Artillery user has its own HTTP client, so turn off TLS resumption. Skip this if an
    // agent publishes the plan: the plan's hash would change, and an upgrade would start a second run.
    const hasPool = mapOf(mapOf(script.values["config"])["http"])["pool"] !== undefined;
    if (!hasPool && context.origin !== "agent" && loaded.plan.targets.some((url) => /^(?:http|ws)s:/.test(url)))
      document["tls"] = { ...loaded.plan.tls, resume: false };
    return { loaded, document };
  }
  context.needScripts();
  const { loadWithProcessor } = await import("./processor/load.ts");
  return withOverrides(input, await loadWithProcessor(script, options, env, context), context);
};
