// Tests how the lines of a run's log are printed.

import assert from "node:assert/strict";
import { it } from "node:test";
import { logPrinter, RepeatedErrors } from "../../../node/cli/follow/script-log.ts";

it("an error that several agents repeat is printed once and then counted, and other lines are all printed", async () => {
  const line = (agent, level, text) => ({ agent, level, text });
  const thrown = "Error: no\n    at script.js:3";
  const page = [line("a", "error", thrown), line("b", "error", thrown), line("a", "info", "hello")];
  const pages = [page, [...page, line("b", "error", "Error: other")]];
  const printed = [];
  const note = (text) => printed.push(text);
  {
    using errors = new RepeatedErrors(note);
    const print = logPrinter(async (after) => ({ lines: pages[after], next: after + 1 }), note, false, errors);
    await print();
    await print();
  }
  assert.deepEqual(printed, [
    "ERROR [a] Error: no",
    "      at script.js:3",
    "INFO [a] hello",
    "INFO [a] hello",
    "ERROR [b] Error: other",
    "ERROR logged 4 times: Error: no",
  ]);
});
