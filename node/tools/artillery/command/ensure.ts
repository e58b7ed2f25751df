// Reads the checks of Artillery's ensure plugin as Artillery does.

import { warn } from "../../../cli/warnings.ts";
import { LoadswarmError } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { ENSURE_KEYS, OLDER_KEYS } from "../loader/ensure.ts";
import { setting } from "../loader/templates.ts";
import { listOf, mapOf } from "../plan/values.ts";
import { type Check, quotedName } from "../runtime/conditions.ts";
import type { TestFile } from "./totals.ts";

/** @throws LoadswarmError PLAN_INVALID if a check uses an environment variable that is not set */
export function checksOf({ values, env }: Omit<TestFile, "plan">, io: Io): Check[] {
  const config = mapOf(values["config"]);
  const plugins = mapOf(config["plugins"]);
  if (config["ensure"] && !("ensure" in plugins))
    warn("config.ensure is not checked, as under Artillery 2, because config.plugins.ensure is missing", io);
  if (!("ensure" in plugins) || env["ARTILLERY_DISABLE_ENSURE"] !== undefined) return [];
  const ensure = mapOf(setting(config["ensure"] || plugins["ensure"], env));
  const { thresholds, conditions, maxErrorRate } = ensure;
  for (const key of Object.keys(ensure))
    if (!ENSURE_KEYS.includes(key)) warn(`ensure.${key} has no effect, as under Artillery`, io);
  const below = (name: string, bound: unknown, shown = name): Check => ({
    text: `${shown} < ${bound}`,
    expression: `${quotedName(name)} < ${bound}`,
    isStrict: true,
  });
  const errorRate = `(vusers.created - vusers.completed) / vusers.created * 100 <= ${Number(maxErrorRate)}`;
  const checks = [
    ...listOf(thresholds).flatMap((each) =>
      Object.entries(mapOf(each))
        .slice(0, 1)
        .map(([name, bound]) => below(name, bound)),
    ),
    ...listOf(conditions)
      .map(mapOf)
      .map(({ expression, strict }) => ({
        text: String(expression),
        expression: String(expression),
        isStrict: strict !== false,
      })),
    ...OLDER_KEYS.filter((key) => key in ensure).map((key) =>
      below(`http.response_time.${key}`, Number.parseInt(String(ensure[key]), 10), key),
    ),
    ...(maxErrorRate === undefined
      ? []
      : [{ text: `maxErrorRate < ${maxErrorRate}`, expression: errorRate, isStrict: true }]),
  ];
  const unset = checks.map(({ text }) => /\{\{ env\.(\w+) \}\}/.exec(text)?.[1]).find(Boolean);
  if (unset !== undefined)
    throw new LoadswarmError("PLAN_INVALID", `ensure needs the environment variable ${unset}`, "Set it.");
  return checks;
}
