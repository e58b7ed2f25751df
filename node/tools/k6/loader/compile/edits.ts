// Applies changes to the bundled script and to its source map. No change adds or removes a line, so only columns move.

import { encodedMappings, LEAST_UPPER_BOUND, originalPositionFor, TraceMap } from "@jridgewell/trace-mapping";
import { MagicString } from "magic-string";
import type { Place } from "../../../../common/diagnostic.ts";
import { namesByPosition, withMovedColumns } from "./mappings.ts";

export class Edits {
  readonly code: string;
  readonly #map: TraceMap;
  readonly #lineStarts = [0];
  readonly #changed: MagicString;
  /** Maps a position to the length of the text that was inserted there. */
  readonly #inserted = new Map<number, number>();
  /** Maps the last position of a replaced range to the distance by which the rest of its line moves. */
  readonly #replaced = new Map<number, number>();
  #names: Map<number, number> | undefined;

  constructor(code: string, map: string) {
    this.code = code;
    this.#map = new TraceMap(map);
    this.#changed = new MagicString(code);
    for (let i = code.indexOf("\n"); i >= 0; i = code.indexOf("\n", i + 1)) this.#lineStarts.push(i + 1);
  }

  /** Returns the number of the line, counted from 1. */
  lineOf(position: number): number {
    let low = 0;
    let high = this.#lineStarts.length;
    while (high - low > 1) {
      const middle = (low + high) >> 1;
      if (this.#lineStarts[middle]! <= position) low = middle;
      else high = middle;
    }
    return low + 1;
  }

  originOf(position: number): Place | undefined {
    const line = this.lineOf(position);
    const column = position - this.#lineStarts[line - 1]!;
    let found = originalPositionFor(this.#map, { line, column });
    if (found.source === null) found = originalPositionFor(this.#map, { line, column, bias: LEAST_UPPER_BOUND });
    if (found.source === null) return undefined;
    return { file: found.source, line: found.line, column: found.column + 1 };
  }

  /** Returns the name that the user wrote at a position, if the bundler changed it. */
  nameAt(position: number): string | undefined {
    this.#names ??= namesByPosition(encodedMappings(this.#map), this.#lineStarts);
    return this.#map.names[this.#names.get(position) ?? -1];
  }

  insert(position: number, text: string): void {
    this.#changed.appendRight(position, text);
    this.#noteInsertion(position, text);
  }

  /** Inserts text before and after a range. If ranges are nested, the outer range must be wrapped first. */
  wrap({ start, end }: { start: number; end: number }, before: string, after: string): void {
    this.insert(start, before);
    this.#changed.prependLeft(end, after);
    this.#noteInsertion(end, after);
  }

  replace(start: number, end: number, text: string, overwrite = false): void {
    if (start === end) return this.insert(start, text);
    const lastLine = this.lineOf(end);
    const lineBreaks = "\n".repeat(lastLine - this.lineOf(start));
    this.#changed.update(start, end, text + lineBreaks, { overwrite });
    this.#replaced.set(end - 1, (lineBreaks === "" ? start + text.length : this.#lineStarts[lastLine - 1]!) - end);
  }

  /**
   * Replaces a range with all its earlier changes, and returns what it had become, as one line. With `movesLines` the
   * result keeps its line breaks, and the source map is inexact from the range to where the caller inserts the result.
   */
  exchange({ start, end }: { start: number; end: number }, text: string, movesLines: boolean): string {
    const before = this.#changed.slice(start, end);
    for (let position = start; position <= end; position++) {
      this.#inserted.delete(position);
      this.#replaced.delete(position);
    }
    this.replace(start, end, text, true);
    if (!movesLines) return before.replaceAll("\n", " ");
    this.#changed.overwrite(start, end, text);
    return before;
  }

  /** Returns the edited code, prefixed by `head` (no line breaks). */
  apply(head: string): { code: string; map: string } {
    this.#noteInsertion(0, head);
    const growth = new Map(this.#inserted);
    for (const [position, length] of this.#replaced) growth.set(position, (growth.get(position) ?? 0) + length);
    const { sources, names } = this.#map;
    const mappings = withMovedColumns(encodedMappings(this.#map), this.#lineStarts, growth);
    return { code: head + this.#changed.toString(), map: JSON.stringify({ version: 3, sources, names, mappings }) };
  }

  #noteInsertion(position: number, text: string): void {
    this.#inserted.set(position, (this.#inserted.get(position) ?? 0) + text.length);
  }
}
