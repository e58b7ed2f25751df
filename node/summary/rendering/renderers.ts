// Lists the formats of a summary. Each is imported on demand, so that it does not delay the start of a run.

import type { Summary } from "../../core/summary-type.ts";

export const RENDERERS = {
  junit: async (summary) => (await import("./junit.ts")).junit(summary),
  html: async (summary, listsAll) => (await import("./page.ts")).summaryPage(summary, null, listsAll),
  csv: async (summary) => (await import("./csv.ts")).csv(summary),
  "series-csv": async (summary) => (await import("./csv.ts")).seriesCsv(summary),
  "failures-csv": async (summary) => (await import("./csv.ts")).failuresCsv(summary),
  markdown: async (summary) => (await import("./markdown.ts")).markdown(summary),
} satisfies Record<string, (summary: Summary, listsAll: boolean) => Promise<string>>;
