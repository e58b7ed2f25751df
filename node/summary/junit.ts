// The summary as JUnit XML: every threshold and every check a test case, for CI systems to show. Something has failed there where
// the exit code says so, and only there.

import type { Summary } from "../core/summary-type.ts";
import { rateFault } from "./exit-code.ts";
import { escaped } from "./markup.ts";
import { thresholdValue } from "./text.ts";

interface Case {
  readonly name: string;
  /** null = none. */
  readonly failure: string | null;
  /** Neither passed nor failed, with why. */
  readonly skipped?: string | null;
}

export function junit(summary: Summary): string {
  const thresholds = summary.thresholds.map(({ metric, expression, ok, value }): Case => ({
    name: `${metric}: ${expression}`,
    failure: ok ? null : `actual value ${thresholdValue(metric, expression, value)}`,
  }));
  const isWhole = summary.state !== "aborted" && summary.state !== "stopped";
  thresholds.push(
    { name: "the run was not ended early", failure: isWhole ? null : `it was ${summary.state}` },
    { name: "the generator met the rate", failure: rateFault(summary) },
  );
  const areJudged = summary.thresholds.some(({ metric, ok }) => !ok && metric.startsWith("checks"));
  const checks = Object.entries(summary.checks).map(([name, { passes, fails }]): Case => {
    const failed = fails === 0 ? null : `${fails} of ${passes + fails} failed`;
    if (passes + fails === 0) return { name, failure: null, skipped: "never ran" };
    return areJudged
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
