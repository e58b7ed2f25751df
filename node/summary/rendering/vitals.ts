// Prepares the Web Vitals for display, so that the terminal, the reports and the console agree.

import type { BrowserPage, Summary } from "../../core/summary-type.ts";
import { OTHER } from "../../metrics/series/series.ts";
import { type Vital, VITAL_FACTS, VITALS } from "../../metrics/series/vitals.ts";
import type { ChartProps, Colour } from "../chart.ts";
import { clipped } from "../columns.ts";
import { duration } from "../format.ts";
import { rowName, select, type Selection } from "../selection.ts";

export const VITALS_TITLE = "Web Vitals, p(75)";

const COLOURS: readonly Colour[] = ["blue", "amber", "purple", "green", "red"];
/** A longer name would not fit into a legend on a phone. */
const MAX_LEGEND_COLUMNS = 40;

const textOf = (vital: Vital, value: number): string =>
  vital === "cls" ? String(Number(value.toFixed(3))) : duration(value < 10 ? value : Math.round(value));

/** Such a test has no requests of its own to show. */
export const hasOnlyPages = ({ browser, requests }: Summary): boolean => browser !== undefined && requests.total === 0;

export const pageName = ({ name }: BrowserPage, summary: Summary): string =>
  name === OTHER ? "(other pages)" : rowName(name, summary);

/** Selects the slowest pages and those with the most views. */
export function selectPages({ browser }: Summary, limit = Number.POSITIVE_INFINITY): Selection<BrowserPage> {
  return select(
    browser?.pages ?? [],
    limit,
    ({ lcp }) => lcp?.["p(75)"] ?? 0,
    ({ views }) => views,
  );
}

/** A value that is not good has a mark too, for readers without colours. */
export function vitalCell(page: BrowserPage, vital: Vital): { text: string; tone: "warn" | "bad" | null } {
  const value = page[vital]?.["p(75)"];
  if (value === undefined) return { text: "-", tone: null };
  const [good, poor] = VITAL_FACTS[vital].limits;
  const tone = value > poor ? "bad" : value > good ? "warn" : null;
  return { text: (tone === null ? "" : tone === "bad" ? "!! " : "! ") + textOf(vital, value), tone };
}

export const VITALS_NOTE = "By Google's limits, ! needs improvement and !! is poor. Only thresholds decide the run.";

/** Returns a chart for each vital that ends at `endS`, as the run's other charts do. A page keeps its colour. */
export function vitalCharts(summary: Summary, endS: number): ChartProps[] {
  const { pages = [], periodSeconds = 1 } = summary.browser ?? {};
  const length = Math.ceil(endS / periodSeconds);
  const atS = Array.from({ length }, (_, i) => Math.min(endS, (i + 1) * periodSeconds));
  return VITALS.flatMap((vital) => {
    const lines = pages.flatMap((page, index) => {
      const course = page[vital]?.course ?? [];
      // The charts leave out an incomplete last interval, which may have the only value of a short run.
      const values = atS.map(
        (_, i) => course[i] ?? (i === length - 1 ? (course.slice(i).find((one) => one !== null) ?? null) : null),
      );
      const name = clipped(pageName(page, summary), MAX_LEGEND_COLUMNS);
      return values.every((one) => one === null)
        ? []
        : { name, colour: COLOURS[index] ?? "faint", values, isSparse: true };
    });
    const title = `${VITAL_FACTS[vital].name} (${vital.toUpperCase()}), p(75)`;
    // Most pages shift nothing, which the table says.
    return lines.every(({ values }) => values.every((one) => !one))
      ? []
      : { title, atS, lines, format: (value: number) => textOf(vital, value) };
  });
}
