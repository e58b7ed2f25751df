// Judges a run as Artillery's ensure plugin does, by expressions on the metrics of its report.

import { compileExpression } from "./expression.ts";
import { apdexOf, type Period } from "./period.ts";

export interface Check {
  readonly text: string;
  readonly expression: string;
  readonly isStrict: boolean;
}

export interface Result {
  readonly text: string;
  readonly isStrict: boolean;
  readonly isMet: boolean;
  readonly lacksData: boolean;
}

export function quotedName(name: string): string {
  return `'${name.replace(/['\\]/g, "\\$&")}'`;
}

/** As under Artillery, a comparison with a metric that was never recorded fails, unless `otherwise` gives it a value. */
export function resultsOf(
  checks: readonly Check[],
  aggregate: Period,
  otherwise: (name: string) => number | undefined = () => undefined,
): Result[] {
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
      const compiled = compileExpression(
        expression.replace(known, (name) => (values.has(name) ? quotedName(name) : name)),
      );
      const isMet = compiled((name) => values.get(name) ?? otherwise(name) ?? void missing.push(name)) === 1;
      const lacksData = !isMet && missing.length > 0;
      return { isMet, isStrict, lacksData, text: lacksData ? `${text} (the run has no ${missing[0]})` : text };
    } catch (error) {
      return {
        isMet: false,
        lacksData: missing.length > 0,
        isStrict,
        text: `${text} (it is not valid or names a missing metric: ${(error as Error).message})`,
      };
    }
  });
}
