// Lists what happened in a run, for the terminal, Markdown, the report and the console. It only reads the timeline.

import { mostSeriousFirst } from "../../common/seriousness.ts";
import type { Period, Summary } from "../../core/summary-type.ts";
import type { Colour } from "../chart.ts";
import { duration } from "../format.ts";
import { periodBrief, periodLabel, periodsOf, periodText } from "../periods.ts";
import { select, type Selection } from "../selection.ts";

export const HAPPENED_TITLE = "What happened";

/** Each side has a colour, and a name for the readers who cannot tell the colours apart. */
export const SIDES: Readonly<Record<Period["side"], { readonly name: string; readonly colour: Colour }>> = {
  target: { name: "target", colour: "purple" },
  generator: { name: "generator", colour: "amber" },
  test: { name: "test", colour: "blue" },
  other_run: { name: "other run", colour: "green" },
};

export interface Happening {
  readonly side: string;
  readonly colour: Colour;
  readonly text: string;
}

/**
 * Selects the most serious periods, in the order of their start. `leftOut` includes those that the summary lacks.
 * `headline` is what the reader has already been told.
 */
export function selectHappenings(summary: Summary, headline: string, limit = Infinity): Selection<Happening> {
  const all = periodsOf(summary);
  const chosen = new Set(select(mostSeriousFirst(all), limit).shown);
  const shown = all
    .filter((period) => chosen.has(period))
    .map((period) => {
      const { name, colour } = SIDES[period.side];
      return { side: name, colour, text: textOf(period, summary, headline) };
    });
  return { shown, leftOut: all.length - shown.length + (summary.timelineOmitted ?? 0) };
}

/** The period that the headline names keeps its place in the list, but its sentence is not repeated. */
function textOf(period: Period, summary: Summary, headline: string): string {
  const [brief, text] = [periodBrief(period, summary), periodText(period, summary)];
  // The label of an overlap would not say which run it was with.
  if (period.kind === "overlap" || !headline.includes(brief)) return text;
  const [from, to] = [period.atSeconds, period.atSeconds + period.seconds].map((at) => duration(1000 * Math.round(at)));
  return `${periodLabel(period, summary)} from ${from} to ${to}${text.slice(brief.length)}`;
}

export function lesserPeriodsText(count: number): string {
  return `… and ${count} lesser ${count === 1 ? "period" : "periods"}`;
}
