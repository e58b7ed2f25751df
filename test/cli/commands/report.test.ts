// A summary is shown again, from wherever it is.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fullSummary } from "../../summary/summaries.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { FakeAgent } from "../fake-agent.ts";
import { runCli } from "../fake-io.ts";

const FOLDER = temporaryFolder();
const FILE = join(FOLDER, "summary.json");
writeFileSync(FILE, JSON.stringify(fullSummary()));
const TEXT = readFileSync(new URL("../../summary/fixtures/summary.txt", import.meta.url), "utf8");

test("from a file, a run, or the latest run: the text, and success although a threshold failed", async (t) => {
  const agent = await new FakeAgent().start(t);
  for (const from of [[FILE], ["r1", "--to", agent.url], ["--to", agent.url]]) {
    assert.deepEqual(await runCli(["report", ...from]), { code: 0, out: TEXT, err: "" });
  }
});

test("that the rate was not met is said where the exit code says so: by those who follow a run, not with its summary", async (t) => {
  const agent = await new FakeAgent().start(t);
  const iterations = { scheduled: 100, started: 50, completed: 50, dropped: {}, lost: 50 };
  agent.summaryOf = () => fullSummary({ thresholds: [], iterations });
  const [shown, followed] = [
    await runCli(["report", "r1", "--to", agent.url]),
    await runCli(["watch", "r1", "--to", agent.url]),
  ];
  assert.deepEqual([shown.code, followed.code], [0, 111]);
  const why = "lost is the share of agents that died or heard no majority of the swarm: see the agents' logs";
  assert.ok(
    followed.out.endsWith(
      `${shown.out}rate not met: 50 of 100 iterations (50.00%) were dropped or lost by the generator; ${why}\n`,
    ),
    followed.out,
  );
});

test("as a page in a file, and as one on stdout with the text elsewhere", async () => {
  const page = join(FOLDER, "page.html");
  assert.equal((await runCli(["report", FILE, "--html", page])).out, TEXT);
  assert.match(readFileSync(page, "utf8"), /^<!doctype html>[^]*<h1>movies-baseline [^]*<\/html>\n$/);
  assert.deepEqual(await runCli(["report", FILE, "--html", "-"]), {
    code: 0,
    out: readFileSync(page, "utf8"),
    err: TEXT,
  });
});

const DEAD = "http://127.0.0.1:65533";
const WRONG: readonly (readonly [string, string[], number, RegExp])[] = [
  [
    "a file that is not there",
    [join(FOLDER, "none.json")],
    104,
    /cannot read .*none\.json: there is no such file\n {2}Give a file that --json FILE wrote/,
  ],
  ["a file that is endless", ["/dev/zero"], 104, /\/dev\/zero is too long for a summary/],
  [
    "a file that is something else",
    [new URL("../../../package.json", import.meta.url).pathname],
    104,
    /is no summary of a run: schema is missing/,
  ],
  ["a run, and no agent", ["r1", "--to", DEAD], 112, /no agent answers/],
  [
    "a page where none can be written",
    [FILE, "--html", FOLDER],
    1,
    /it is a folder\n {2}Give another file; --html - prints/,
  ],
];

for (const [name, args, code, message] of WRONG) {
  test(`${name}: an error that says what to do`, async () => {
    const outcome = await runCli(["report", ...args]);
    assert.deepEqual([outcome.code, outcome.out], [code, ""]);
    assert.match(outcome.err, message);
  });
}
