// Tests the progress display by emulating what a terminal would show.

import assert from "node:assert/strict";
import { it } from "node:test";
import { startProgress } from "../../../node/cli/output/progress.ts";
import { fullSummary } from "../../summary/summaries.ts";
import { FakeIo } from "../fake-io.ts";

const COLUMNS = 80;

/** Returns the lines that a terminal would show for this text. Only the escape codes of cli-progress are emulated. */
function seen(text: string): string[] {
  const lines = [""];
  let [row, column, wraps] = [0, 0, true];
  const put = (at: number, rest: string) => (lines[row] = (lines[row] ?? "").slice(0, at).padEnd(at) + rest);
  for (const [, count, command, character] of text.matchAll(/\x1b\[(\??\d*)([A-Za-z])|([^])/g)) {
    if (character === "\n") [row, column] = [row + 1, 0];
    else if (character !== undefined) {
      if (column === COLUMNS) [row, column] = wraps ? [row + 1, 0] : [row, column - 1];
      put(column, character + (lines[row] ?? "").slice(column + 1));
      column++;
    } else if (command === "A") row -= Number(count);
    else if (command === "G") column = Number(count || 1) - 1;
    else if (command === "K") put(count === "2" ? 0 : column, "");
    else if (command === "J") {
      put(column, "");
      lines.length = row + 1;
    } else if (count === "?7") wraps = command === "h";
  }
  return Array.from(lines, (line = "") => line.trimEnd());
}

async function terminal(rows: number) {
  const io = new FakeIo();
  const stream = Object.assign(io.stdout, { isTTY: true, columns: COLUMNS, rows });
  return { io, progress: await startProgress(stream, io) };
}

const summary = fullSummary({ state: "running" });
const [scenario] = Object.values(summary.scenarios);
const three = { ...summary, scenarios: { first: scenario!, second: scenario!, third: scenario! } };

it("a message longer than a line is shown in full above the bars", async () => {
  const { io, progress } = await terminal(24);
  progress.update(three);
  progress.note("before");
  const message = Array.from({ length: 22 }, (_, i) => `word-${i}`).join(" ");
  progress.note(message);
  progress.stop();
  const [before, ...lines] = seen(io.stdout.text);
  assert.equal(before, "before");
  assert.equal(
    lines
      .slice(0, 3)
      .map((line) => line.padEnd(COLUMNS))
      .join("")
      .trimEnd(),
    message,
  );
  assert.deepEqual(
    lines.slice(3).map((line) => line.trim().split(" ")[0]),
    ["first", "second", "third"],
  );
});

it("progress falls back to lines if there are more scenarios than terminal rows", async () => {
  const { io, progress } = await terminal(2);
  progress.update(three);
  progress.stop();
  assert.match(io.stdout.text, /^running .* first \d+%, .*; second .*; third /);
});
