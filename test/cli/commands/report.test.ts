// Tests that `loadswarm report` shows a summary from a file or from an agent.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fullSummary } from "../../summary/summaries.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { unwrapped } from "../../support/unwrapped.ts";
import { FakeAgent } from "../fake-agent.ts";
import { runCli } from "../fake-io.ts";

const FOLDER = temporaryFolder();
const FILE = join(FOLDER, "summary.json");
writeFileSync(FILE, JSON.stringify(fullSummary()));
const FULL = ["--summary-mode", "full"];
const TEXT = readFileSync(new URL("../../summary/fixtures/summary.txt", import.meta.url), "utf8");

test("report prints the summary of a file, a run or the latest run, and exits with 0 although a threshold failed", async (t) => {
  const agent = await new FakeAgent().start(t);
  for (const from of [[FILE], ["r1", "--to", agent.url], ["--to", agent.url]]) {
    assert.deepEqual(await runCli(["report", ...from, ...FULL]), { code: 0, out: TEXT, err: "" });
  }
});

test('watch and report both print "rate not met", but only watch exits with 111', async (t) => {
  const agent = await new FakeAgent().start(t);
  const iterations = { scheduled: 100, started: 50, completed: 50, dropped: {}, lost: 50 };
  agent.summaryOf = () => fullSummary({ thresholds: [], iterations });
  const [shown, followed] = [
    await runCli(["report", "r1", "--to", agent.url]),
    await runCli(["watch", "r1", "--to", agent.url]),
  ];
  assert.deepEqual([shown.code, followed.code], [0, 111]);
  assert.match(
    unwrapped(shown.out),
    /\nrate not met: 50 of 100 iterations \(50\.00%\) were dropped or lost; 1 agent crashed .*\n\nINCOMPLETE: .*\n$/,
  );
  assert.ok(followed.out.endsWith(shown.out), followed.out);
});

test("--html writes a page to a file, or to stdout with the text on stderr", async () => {
  const page = join(FOLDER, "page.html");
  assert.equal((await runCli(["report", FILE, "--html", page, ...FULL])).out, TEXT);
  assert.match(readFileSync(page, "utf8"), /^<!doctype html>[^]*<h1>movies-baseline [^]*<\/html>\n$/);
  assert.deepEqual(await runCli(["report", FILE, "--html", "-", ...FULL]), {
    code: 0,
    out: readFileSync(page, "utf8"),
    err: TEXT,
  });
});

const DEAD = "http://127.0.0.1:65533";
const WRONG: readonly (readonly [string, string[], number, RegExp])[] = [
  [
    "a missing file",
    [join(FOLDER, "none.json")],
    104,
    /cannot read .*none\.json: there is no such file\n {2}Give the id of a run, or a summary. Write one with .* --json FILE/,
  ],
  ["an endless file", ["/dev/zero"], 104, /\/dev\/zero is too large to be a summary/],
  [
    "a file that is not a summary",
    [new URL("../../../package.json", import.meta.url).pathname],
    104,
    /is not a run summary: .* schema is missing/,
  ],
  ["a run id without a reachable agent", ["r1", "--to", DEAD], 112, /cannot reach an agent/],
  ["an unwritable HTML file", [FILE, "--html", FOLDER], 104, /it is a folder\n {2}Give another file; --html - prints/],
];

for (const [name, args, code, message] of WRONG) {
  test(`${name} gives an error with a hint`, async () => {
    const outcome = await runCli(["report", ...args]);
    assert.deepEqual([outcome.code, outcome.out], [code, ""]);
    assert.match(outcome.err, message);
  });
}

test("--summary-mode disabled prints nothing, and an unknown mode is refused", async () => {
  assert.deepEqual(await runCli(["report", FILE, "--summary-mode", "disabled"]), { code: 0, out: "", err: "" });
  const { code, err } = await runCli(["report", FILE, "--summary-mode", "short"]);
  assert.equal(code, 104);
  assert.match(err, /compact, full or disabled/);
});
