// Turns the bytes of a streamed body, such as JSON Lines, into one event for each line.

import { MAX_EVENT_CHARS, type ServerEvent } from "./event-parser.ts";

export class LineParser {
  /** True if the line that is being read exceeds the limit. The caller must then stop. */
  isTooLarge = false;
  readonly #decoder = new TextDecoder();
  #unfinished = "";

  /** Returns the lines that these bytes complete. */
  read(bytes: Uint8Array): ServerEvent[] {
    // Split only the new text, so that a long unfinished line is not scanned again on every read.
    const lines = this.#decoder.decode(bytes, { stream: true }).split("\n");
    lines[0] = this.#unfinished + lines[0]!;
    this.isTooLarge ||= lines.some((line) => line.length > MAX_EVENT_CHARS);
    this.#unfinished = lines.pop()!;
    return this.isTooLarge ? [] : eventsOf(lines);
  }

  /** Returns the last line of a complete body, if no line feed follows it. */
  end(): ServerEvent[] {
    return eventsOf([this.#unfinished + this.#decoder.decode()]);
  }
}

/** Turns lines into events. Blank lines are skipped, because servers send them as keep-alives. */
function eventsOf(lines: readonly string[]): ServerEvent[] {
  return lines
    .filter((line) => /\S/.test(line))
    .map((line) => ({ type: "message", data: line.endsWith("\r") ? line.slice(0, -1) : line, id: "" }));
}
