// Judges a run as Artillery's ensure plugin does, by expressions on the metrics of its report.

import { warn } from "../../../cli/warnings.ts";
import { LoadswarmError } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { ENSURE_KEYS, OLDER_KEYS } from "../loader/ensure.ts";
import { setting } from "../loader/templates.ts";
import { listOf, mapOf } from "../plan/values.ts";
import { compileExpression } from "../runtime/expression.ts";
import { apdexOf, type Period, type Result } from "./report.ts";
import type { TestFile } from "./totals.ts";

export interface Check {
  readonly text: string;
  readonly expression: string;
  readonly isStrict: boolean;
}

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
    expression: `${quoted(name)} < ${bound}`,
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

function quoted(name: string): string {
  return `'${name.replace(/['\\]/g, "\\$&")}'`;
}

/** As under Artillery, a metric that was never recorded has no value, so a comparison with it fails. */
export function resultsOf(checks: readonly Check[], aggregate: Period): Result[] {
  const statistics = Object.entries(aggregate.summaries).flatMap(([name, all]) =>
    Object.entries(all).map(([key, value]) => [`${name}.${key}`, value] as const),
  );
  const values = new Map([
    ["apdex", apdexOf(aggregate)],
    ...Object.entries({ ...aggregate.counters, ...aggregate.rates }),
    ...statistics,
  ]);
  // Metric names may contain spaces and operators, so quote the known names before parsing, longest first.
  const names = [...values.keys()]
    .filter(Boolean)
    .sort((a, b) => b.length - a.length)
    .map(RegExp.escape);
  const known = new RegExp(String.raw`'(?:[^'\\]|\\.)*'|(?<![\w.])(?:${names.join("|")})(?![\w.])`, "g");
  return checks.map(({ text, expression, isStrict }) => {
    const missing: string[] = [];
    try {
      const compiled = compileExpression(expression.replace(known, (name) => (values.has(name) ? quoted(name) : name)));
      const isMet = compiled((name) => values.get(name) ?? void missing.push(name)) === 1;
      return { isMet, isStrict, text: isMet || missing.length === 0 ? text : `${text} (the run has no ${missing[0]})` };
    } catch (error) {
      return {
        isMet: false,
        isStrict,
        text: `${text} (it is not valid or names a missing metric: ${(error as Error).message})`,
      };
    }
  });
}
