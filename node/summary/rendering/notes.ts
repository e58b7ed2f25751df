// Draws what a page says below its first charts: what happened, and the reasons and warnings that are not said elsewhere.
// The report and the console share it.

import { printable } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import { warningText } from "../judging/findings.ts";
import { bannerOf } from "../judging/verdict.ts";
import type { ElementMaker } from "../markup.ts";
import { hasEnded } from "../state.ts";
import { sentence } from "../words.ts";
import { HAPPENED_TITLE, lesserPeriodsText, selectHappenings } from "./happened.ts";

/** A page has this many charts above its text. They fill one row of a wide screen. */
export const LEADING_CHARTS = 2;

export function drawHappenings<T>(h: ElementMaker<T>, summary: Summary): T[] {
  const { shown, leftOut } = selectHappenings(summary, bannerOf(summary).headline);
  if (shown.length === 0) return [];
  const items = shown.map(({ side, colour, text }) =>
    h("li", {}, h("span", { class: `badge ${colour}` }, side), h("span", {}, printable(sentence(text)))),
  );
  const rest = leftOut === 0 ? [] : [h("p", { class: "faint" }, lesserPeriodsText(leftOut))];
  return [h("section", { class: "card happened" }, h("h2", {}, HAPPENED_TITLE), h("ul", {}, ...items), ...rest)];
}

/** Leaves out the warnings whose topic is `skipped`. */
export function drawNotes<T>(h: ElementMaker<T>, summary: Summary, skipped?: string): T[] {
  const { tone, reasons, warnings } = bannerOf(summary);
  const list = (kind: string, texts: readonly string[]): T[] =>
    texts.length === 0
      ? []
      : [h("ul", { class: `notice problems ${kind}` }, ...texts.map((text) => h("li", {}, text)))];
  return [
    ...list(tone, hasEnded(summary) || summary.partial ? reasons : []),
    ...list(
      "warn",
      warnings
        .filter(({ topic }) => topic !== skipped)
        .map(warningText)
        .map(sentence),
    ),
  ];
}
