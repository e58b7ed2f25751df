// Generates the lists of k6's flags and options in docs/k6-command-line.md.

import { GLOBAL_FLAGS, RUN_FLAGS } from "../../node/tools/k6/command/flags.ts";
import { OPTIONS } from "../../node/tools/k6/plan/option-table.ts";
import { code, listOf } from "./markdown.ts";
import { fillSections } from "./pages.ts";
import { flagTable } from "./tool-flags.ts";

export const FILE = "docs/k6-command-line.md";

export function render(): string {
  const names = Object.keys(OPTIONS).toSorted();
  const applied = names.filter((name) => !OPTIONS[name]!.noEffect && !OPTIONS[name]!.refused);
  const ignored = names.filter((name) => OPTIONS[name]!.noEffect);
  return fillSections(FILE, {
    flags: flagTable([...RUN_FLAGS, ...GLOBAL_FLAGS]),
    options: `These options apply: ${listOf(applied.map(code))}.\n\nThese have no effect, and a warning says why: ${listOf(ignored.map(code))}.\nOnly \`cloud.distribution\` [divides the load by zone](zones.md), and \`ext.loadswarm\` holds [\`renewEvery\`](plans/setup.md#renewal) and [\`startAfter\`](plans/load.md#scenarios-in-sequence).`,
  });
}
