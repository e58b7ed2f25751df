// Generates the list of the verdict's rules from their table.

import { RULES } from "../../node/summary/judging/rules.ts";
import { code, table } from "./markdown.ts";
import { fillSections } from "./pages.ts";

export const FILE = "docs/results.md";

export function render(): string {
  const { decides, untested, ...others } = Object.groupBy(RULES, ({ weight }) => weight);
  const rows = [...decides, ...untested].map(({ exitCode = 0, when }) => [String(exitCode), when]);
  const warnings = Object.values(others)
    .flat()
    .filter(({ warning }) => warning);
  return fillSections(FILE, {
    rules: table(["Code", "Rule"], rows),
    warnings: table(
      ["Warning", "Meaning"],
      warnings.map(({ topic, when }) => [code(topic), when]),
    ),
  });
}
