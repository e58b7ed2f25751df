// Tests the memory that converting a recording takes.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { it } from "node:test";
import { write } from "./support.ts";

const MAIN = `${import.meta.dirname}/../../../node/main.ts`;
const PEAK = "data:text/javascript,process.on('exit',()=>console.error(process.resourceUsage().maxRSS))";

function converted(count) {
  const entries = Array.from({ length: count }, (_, i) => ({
    startedDateTime: "2024-01-01T00:00:00Z",
    request: { method: "GET", url: `http://a.test/a/${i}` },
    response: { status: 200, content: { mimeType: "application/json", text: JSON.stringify("x".repeat(2000)) } },
  }));
  const text = JSON.stringify({ log: { entries } });
  // A shell stands in between, because Linux would count this process's memory in the peak of its child.
  const command = [
    "-c",
    '"$@"; exit $?',
    "sh",
    process.execPath,
    "--import",
    PEAK,
    MAIN,
    "convert",
    write("many.har", text),
  ];
  const { status, stderr } = spawnSync("sh", command, { encoding: "utf8" });
  assert.equal(status, 0, stderr);
  return { sizeBytes: text.length, peakBytes: 1024 * Number(stderr) };
}

it("4,000 small requests take at most ten times their size, beyond the program's own memory", () => {
  // The first conversion fills the compile cache.
  const [, one, many] = [1, 1, 4000].map(converted);
  const factor = (many.peakBytes - one.peakBytes) / many.sizeBytes;
  assert.ok(factor <= 10, String(factor));
});
