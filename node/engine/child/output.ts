// Reads the output of a child process with bounded memory.

import type { Readable } from "node:stream";

/** Calls `take` with each line. A line longer than `maxLength` is passed in pieces, with "" as their `end`. */
export function readLines(input: Readable, maxLength: number, take: (line: string, end: "\n" | "") => void): void {
  let [line, wasReturn] = ["", false];
  const flush = (end: "\n" | ""): void => {
    take(line, end);
    line = "";
  };
  input.setEncoding("utf8").on("data", (chunk: string) => {
    const parts = (wasReturn ? chunk.replace(/^\n/, "") : chunk).split(/\r\n?|\n/);
    wasReturn = chunk.endsWith("\r");
    for (const [index, part] of parts.entries()) {
      line += part;
      if (line.length > maxLength) flush("");
      if (index < parts.length - 1) flush("\n");
    }
  });
  input.on("end", () => line !== "" && flush("\n")).on("error", () => {});
}

/** Returns an object whose `text` is always the first or the last `maxLength` characters that have arrived. */
export function keepText(input: Readable, part: "first" | "last", maxLength: number): { text: string } {
  const kept = { text: "" };
  input.setEncoding("utf8").on("data", (chunk: string) => {
    if (part === "last") kept.text = (kept.text + chunk).slice(-maxLength);
    else kept.text += chunk.slice(0, maxLength - kept.text.length);
  });
  return kept;
}
