// Reads an Artillery file as a plan, or as a script if it needs JavaScript.

import { checkTarget, variablesOf } from "../../../loader/options/checks.ts";
import { withOverrides } from "../../../loader/overridden.ts";
import type { Reader } from "../../../loader/source.ts";
import { loadArtillery } from "./load.ts";
import { needsJavaScript, readScript } from "./script.ts";

export const read: Reader = async (input, context) => {
  const { options, warn } = context;
  checkTarget(options.target ?? null);
  const env = variablesOf(options, context.env);
  const script = readScript(input.name, input.text(), options);
  if (!needsJavaScript(script)) return withOverrides(input, loadArtillery(script, options, env, warn), context);
  context.needScripts();
  const { loadWithProcessor } = await import("./processor/load.ts");
  return withOverrides(input, await loadWithProcessor(script, options, env, context), context);
};
