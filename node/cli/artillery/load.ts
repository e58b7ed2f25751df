// Loads an Artillery file as the plan that it converts to.

import { readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { readYaml } from "../../plan/syntax/source.ts";
import type { ArtilleryFlags } from "../args/artillery-options.ts";
import type { Io } from "../io.ts";
import { type LoadedPlan, loadPlanText, warn } from "../plan-loading/plan-file.ts";
import { convertArtillery } from "./plan.ts";
import type { Values } from "./values.ts";

export function loadArtillery(file: string, text: string, flags: ArtilleryFlags, env: Io["env"], io: Io): LoadedPlan {
  const folder = dirname(file);
  const read = (path: string): string => readFileSync(resolve(folder, path), "utf8");
  const converted = convertArtillery(readYaml(text).value as Values, "artillery", flags.environment ?? null, read);
  for (const note of converted.notes) warn(`${file}: ${note}`, io);
  return loadPlanText(converted.text, { name: file, folder, env, target: flags.target ?? null });
}
