// Renders a summary as JUnit XML for CI systems, with one test case per threshold and check. The report contains a
// failure exactly when the run's exit code is not 0.

import type { Summary } from "../core/summary-type.ts";
import { whyRateNotMet } from "./exit-code.ts";
import { escaped } from "./markup.ts";
import { thresholdValue } from "./text.ts";

interface Case {
  readonly name: string;
  /** The failure message, or null if the test case did not fail. */
  readonly failure: string | null;
  /** The reason why the test case is reported as skipped, if it is. */
  readonly skipped?: string | null;
}

export function junit(summary: Summary): string {
  const thresholds = summary.thresholds.map(({ metric, expression, ok, value }): Case => ({
    name: `${metric}: ${expression}`,
    failure: ok ? null : `actual value ${thresholdValue(metric, expression, value)}`,
  }));
  const ranToEnd = summary.state !== "aborted" && summary.state !== "stopped";
  thresholds.push(
    { name: "the run was not ended early", failure: ranToEnd ? null : `it was ${summary.state}` },
    { name: "the generator met the rate", failure: whyRateNotMet(summary) },
  );
  const checksThresholdFailed = summary.thresholds.some(({ metric, ok }) => !ok && metric.startsWith("checks"));
  const checks = Object.entries(summary.checks).map(([name, { passes, fails }]): Case => {
    const failed = fails === 0 ? null : `${fails} of ${passes + fails} failed`;
    if (passes + fails === 0) return { name, failure: null, skipped: "never ran" };
    return checksThresholdFailed
      ? { name, failure: failed }
      : { name, failure: null, skipped: failed && `${failed}, which no threshold forbids` };
  });
  const suites = [suite("thresholds", thresholds, summary), suite("checks", checks, summary)].join("");
  const cases = [...thresholds, ...checks];
  const counts = `tests="${cases.length}" failures="${cases.filter((each) => each.failure !== null).length}"`;
  const root = `<testsuites name="${escaped(summary.plan)}" ${counts}>\n${suites}</testsuites>`;
  return `<?xml version="1.0" encoding="UTF-8"?>\n${root}\n`;
}

function suite(name: string, cases: readonly Case[], summary: Summary): string {
  const lines = cases.map(({ name: caseName, failure, skipped }) => {
    const open = `    <testcase classname="${escaped(`${summary.plan}.${name}`)}" name="${escaped(caseName)}"`;
    if (skipped) return `${open}><skipped message="${escaped(skipped)}"/></testcase>`;
    return failure === null ? `${open}/>` : `${open}><failure message="${escaped(failure)}"/></testcase>`;
  });
  const skipped = cases.filter((each) => each.skipped).length;
  const failures = cases.filter((each) => each.failure !== null).length;
  const time = summary.startedAt === null ? "" : ` timestamp="${escaped(summary.startedAt)}"`;
  const counts = `tests="${cases.length}" failures="${failures}" skipped="${skipped}" time="${summary.durationSeconds}"${time}`;
  return `  <testsuite name="${name}" ${counts}>\n${lines.map((each) => `${each}\n`).join("")}  </testsuite>\n`;
}
