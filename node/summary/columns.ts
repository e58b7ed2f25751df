// Measures, shortens and wraps text by the columns that it takes in a terminal.
//
// The package `string-width` takes about 70 ms of CPU time to load. It also gives joiners no width, so a target's text
// could make a line of any length.

/** The lines of the full text summary are wrapped at this width. */
export const MAX_COLUMNS = 100;

/** A line that ends with this marker is not wrapped. Text from `printable` never contains the marker. */
export const UNWRAPPED = "\0";

/** A name in a sentence is never clipped to fewer columns than this, so that it stays recognisable. */
export const MIN_WORD_COLUMNS = 25;

/** These are the emoji and the wide characters of East Asian scripts (Unicode Standard Annex 11). */
const WIDE =
  /[\p{Emoji_Presentation}\u1100-\u115f\u2329\u232a\u2630-\u2637\u268a-\u268f\u2e80-\ua4cf\ua960-\ua97f\uac00-\ud7a3\uf900-\ufaff\ufe10-\ufe19\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6\u{16fe0}-\u{1b2ff}\u{1d300}-\u{1d376}\u{1f000}-\u{1faff}\u{20000}-\u{3fffd}]/u;

/** Splits text into ANSI colour codes and single characters, inside which a line is never broken. */
const UNITS = /\u001b\[\d+m|./gsu;
const ASCII = /^[ -~]*$/;

/** Returns a character's width. Terminals disagree on combining marks and joiners, so each counts as one column. */
function unitWidth(unit: string): number {
  if (unit.startsWith("\u001b")) return 0;
  return WIDE.test(unit) ? 2 : 1;
}

export function widthOf(text: string): number {
  if (ASCII.test(text)) return text.length;
  return (text.match(UNITS) ?? []).reduce((sum, unit) => sum + unitWidth(unit), 0);
}

export function padded(text: string, columns: number, filler = " "): string {
  return text + filler.repeat(Math.max(0, columns - widthOf(text)));
}

/** Shortens a text to `columns`. It cuts out the middle, because names such as URLs often differ only at their end. */
export function clipped(text: string, columns: number): string {
  if (widthOf(text) <= columns) return text;
  const units = text.match(UNITS)!;
  const half = Math.floor((columns - 1) / 2);
  const end = leading(units.toReversed(), half).reverse();
  return `${leading(units, half).join("")}…${end.join("")}`;
}

function leading(units: readonly string[], columns: number): string[] {
  let used = 0;
  const end = units.findIndex((unit) => (used += unitWidth(unit)) > columns);
  return units.slice(0, end < 0 ? undefined : end);
}

/**
 * Wraps a line at spaces, or inside a word that is too long. Continuation lines are indented by `indent`, by default
 * two more than the first line, so that text from a target cannot imitate a line of the summary.
 */
export function wrapped(line: string, columns = MAX_COLUMNS, indent = line.search(/[^ ]|$/) + 2): string[] {
  if (line.endsWith(UNWRAPPED)) return [line.slice(0, -1)];
  if (widthOf(line) <= columns) return [line];
  const margin = " ".repeat(Math.min(indent, columns / 2));
  const lines: string[] = [];
  let current = "";
  let used = 0;
  const add = (gap: string, text: string, width: number): void => {
    const fits = used + gap.length + width <= columns;
    if (!fits) lines.push(current);
    current = (fits ? current + gap : margin) + text;
    used = (fits ? used + gap.length : margin.length) + width;
  };
  for (const [, gap, word] of line.matchAll(/( *)([^ ]+)/g)) {
    const width = widthOf(word!);
    if (margin.length + width <= columns) add(gap!, word!, width);
    else word!.match(UNITS)!.forEach((unit, i) => add(i === 0 ? gap! : "", unit, unitWidth(unit)));
  }
  return [...lines, current];
}

/** Joins fields after `start`. A field that does not fit starts a new line, aligned with the first field. */
export function packed(start: string, fields: readonly string[], gap = "   ", columns = MAX_COLUMNS): string[] {
  const lines = [start + (fields[0] ?? "")];
  for (const field of fields.slice(1)) {
    const longer = lines.at(-1)! + gap + field;
    if (widthOf(longer) <= columns) lines[lines.length - 1] = longer;
    else lines.push(" ".repeat(widthOf(start)) + field);
  }
  return lines;
}
