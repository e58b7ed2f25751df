// Applies changes to the bundled script and to its source map. No change adds or removes a line, so only columns move.

import { decodedMappings, encodedMappings, presortedDecodedMap, TraceMap } from "@jridgewell/trace-mapping";
import { LEAST_UPPER_BOUND, originalPositionFor, type SourceMapSegment } from "@jridgewell/trace-mapping";

interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
  /** At one position, the wrappers that end there come first, then those that begin there, then a replacement. */
  readonly order: number;
}

export interface Origin {
  readonly file: string;
  readonly line: number;
  readonly column: number;
  /** The name that the user wrote, if the bundler changed it. */
  readonly name: string | null;
}

export class Edits {
  readonly code: string;
  readonly #map: TraceMap;
  readonly #lineStarts = [0];
  readonly #edits: Edit[] = [];

  constructor(code: string, map: string) {
    this.code = code;
    this.#map = new TraceMap(map);
    for (let i = code.indexOf("\n"); i >= 0; i = code.indexOf("\n", i + 1)) this.#lineStarts.push(i + 1);
  }

  /** Returns the number of the line, counted from 1. */
  lineOf(position: number): number {
    let [low, high] = [0, this.#lineStarts.length];
    while (high - low > 1) {
      const middle = (low + high) >> 1;
      if (this.#lineStarts[middle]! <= position) low = middle;
      else high = middle;
    }
    return low + 1;
  }

  originOf(position: number): Origin | undefined {
    const line = this.lineOf(position);
    const column = position - this.#lineStarts[line - 1]!;
    let found = originalPositionFor(this.#map, { line, column });
    if (found.source === null) found = originalPositionFor(this.#map, { line, column, bias: LEAST_UPPER_BOUND });
    if (found.source === null) return undefined;
    return { file: found.source, line: found.line, column: found.column + 1, name: found.name };
  }

  insert(position: number, text: string): void {
    this.#edits.push({ start: position, end: position, text, order: this.#edits.length + 1 });
  }

  /** An outer range must be wrapped before the ranges within it. */
  wrap({ start, end }: { start: number; end: number }, before: string, after: string): void {
    this.insert(start, before);
    this.#edits.push({ start: end, end, text: after, order: -this.#edits.length });
  }

  replace(start: number, end: number, text: string): void {
    const lineEnd = this.code.indexOf("\n", start);
    const isOneLine = lineEnd < 0 || lineEnd >= end;
    this.#edits.push({ start, end: isOneLine ? end : lineEnd, text, order: Number.MAX_SAFE_INTEGER });
    if (!isOneLine) this.replace(lineEnd + 1, end, "");
  }

  /** Returns the changed code with `head`, which has no line break, before it. */
  apply(head: string): { code: string; map: string } {
    this.#edits.push({ start: 0, end: 0, text: head, order: 0 });
    const edits = this.#edits.sort((a, b) => a.start - b.start || a.order - b.order);
    let [code, copied] = ["", 0];
    for (const { start, end, text } of edits) {
      code += this.code.slice(copied, start) + text;
      copied = end;
    }
    const { sources } = this.#map;
    const moved = presortedDecodedMap({ version: 3, sources, names: [], mappings: this.#moveColumns(edits) });
    const map = JSON.stringify({ version: 3, sources, names: [], mappings: encodedMappings(moved) });
    return { code: code + this.code.slice(copied), map };
  }

  #moveColumns(edits: readonly Edit[]): SourceMapSegment[][] {
    let next = 0;
    return decodedMappings(this.#map).map((segments, line) => {
      const lineStart = this.#lineStarts[line]!;
      let [shift, previous] = [0, 0];
      while (next < edits.length && edits[next]!.start < lineStart) next++;
      return segments.map((segment) => {
        // Text that is inserted at the start of a token counts as part of that token.
        for (; next < edits.length && edits[next]!.start < lineStart + segment[0]; next++) {
          shift += edits[next]!.text.length - (edits[next]!.end - edits[next]!.start);
        }
        previous = Math.max(previous, segment[0] + shift);
        return segment.length === 1 ? [previous] : [previous, segment[1], segment[2], segment[3]];
      });
    });
  }
}
