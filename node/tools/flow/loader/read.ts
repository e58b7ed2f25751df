// Reads a plan in YAML or JSON.

import { dirname } from "node:path";
import { loadPlanText } from "../../../loader/files/plan-file.ts";
import { checkTarget, variablesOf } from "../../../loader/options/checks.ts";
import { withOverrides } from "../../../loader/overridden.ts";
import type { Reader } from "../../../loader/source.ts";

export const read: Reader = (input, context) => {
  const { options, origin } = context;
  checkTarget(options.target ?? null);
  const loaded = loadPlanText(input.text(), {
    name: input.name,
    folder: dirname(input.name),
    defaultTarget: options["target-url"] ?? null,
    target: options.target ?? null,
    env: variablesOf(options, context.env),
    maxFilesBytes: options["max-files-size"] ?? undefined,
  });
  for (const warning of loaded.warnings) {
    // Skip the "--target-url is ignored" warning on an agent, because an agent also uses that flag for POST /tests.
    if (origin === "user" || warning.topic !== "target-url-ignored") context.warn({ file: input.name, ...warning });
  }
  return withOverrides(input, loaded, context);
};
