// Generates the lists of the verdict's rules from their tables.

import { DENIALS } from "../../node/summary/judging/denials.ts";
import { HARMLESS } from "../../node/summary/judging/harmless.ts";
import { code, table } from "./markdown.ts";
import { fillSections } from "./pages.ts";

export const FILE = "docs/results/rules.md";

export function render(): string {
  // A reason that several findings share stands once. Their names and messages say what they mean.
  const byReason = [...Map.groupBy(HARMLESS, ({ harmless }) => harmless)];
  const shared = byReason.filter(([, rules]) => rules.length > 1);
  const single = byReason.flatMap(([, rules]) => (rules.length > 1 ? [] : rules));
  return fillSections(FILE, {
    rules: table(
      ["Code", "Claim", "Rule"],
      DENIALS.map(({ exitCode, strict, claim, when }) => [
        `${exitCode}${strict ? " (strict)" : ""}`,
        code(claim),
        when,
      ]),
    ),
    judged: table(
      ["Findings", "Why they decide nothing"],
      shared.map(([reason, rules]) => [rules.map(({ topic }) => code(topic)).join(", "), reason]),
    ),
    warnings: table(
      ["Finding", "Meaning", "Why it decides nothing"],
      single.map(({ topic, when, harmless }) => [code(topic), when, harmless]),
    ),
  });
}
