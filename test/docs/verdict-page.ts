// Generates the lists of the verdict's rules from their tables.

import { DENIALS } from "../../node/summary/judging/denials.ts";
import { HARMLESS } from "../../node/summary/judging/harmless.ts";
import { code, table } from "./markdown.ts";
import { fillSections } from "./pages.ts";

export const FILE = "docs/results/rules.md";

export function render(): string {
  return fillSections(FILE, {
    rules: table(
      ["Code", "Claim", "Rule"],
      DENIALS.map(({ exitCode, strict, claim, when }) => [
        `${exitCode}${strict ? " (strict)" : ""}`,
        code(claim),
        when,
      ]),
    ),
    warnings: table(
      ["Finding", "Meaning", "Why it decides nothing"],
      HARMLESS.map(({ topic, when, harmless }) => [code(topic), when, harmless]),
    ),
  });
}
