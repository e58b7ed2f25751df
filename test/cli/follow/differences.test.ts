// Tests how the command compares what the agents have missed with its own machine.
// Process: its own, because it changes the working directory.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { dirname, join } from "node:path";
import { after, it } from "node:test";
import { Differences, withCausesInSwarm } from "../../../node/cli/follow/differences.ts";
import { emptySummary } from "../../../node/cli/follow/last-known.ts";
import { leftBehindText } from "../../../node/cli/follow/left-behind.ts";
import { Misses } from "../../../node/engine/recording/misses.ts";
import { seriesKey } from "../../../node/engine/session/keys.ts";
import { LEFT_BEHIND } from "../../../node/loader/options/environment.ts";
import { packed, unpacked } from "../../../node/plan/own-files.ts";
import { lenientExitCode, withOutcome } from "../../../node/summary/judging/judge.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { Random } from "../../support/random.ts";

const folder = temporaryFolder();
const before = process.cwd();
process.chdir(folder);
after(() => {
  process.chdir(before);
  rmSync(folder, { recursive: true });
});
mkdirSync("empty");
for (const name of ["data/1.json", "data/2.json", "data/README.md", "prompts/a.md", "my key.pem"]) {
  mkdirSync(dirname(name), { recursive: true });
  writeFileSync(name, "");
}

const empty = emptySummary("r", "plan");
const ended = (more, requests = { total: 5 }) => ({
  ...empty,
  state: "finished",
  startedAt: new Date().toISOString(),
  iterations: { ...empty.iterations, scheduled: 5, started: 5, completed: 5 },
  requests: { ...empty.requests, ...requests },
  ...more,
});
const outcomeOf = (more, requests = undefined) =>
  withOutcome(new Differences({ source: "test" }, { TENANT: "a", HOME: "/h" }).addTo(ended(more, requests), true))
    .outcome;
const missed = (...all) => ({ missedFiles: all.map(([name, found = 0]) => ({ name, found })) });

it("a file that this machine has gives 111 and the flag that sends it", () => {
  const { exitCode, result, reasons } = outcomeOf(missed(["data/1.json"], ["my key.pem"], ["data/*"], ["nowhere"]));
  assert.deepEqual([exitCode, result], [111, "incomplete"]);
  assert.match(reasons[0], /; add --include data --include 'my key.pem'$/);
  assert.match(outcomeOf(missed([join(folder, "my key.pem")])).reasons[0], /by a relative path/);
});

it("what this machine lacks too, and a folder of which the agents have all, changes nothing", () => {
  const lacking = missed(["nowhere"], ["empty"], ["data/*", 2], ["data/*.csv"], ["a\0b"]);
  assert.equal(outcomeOf({ ...lacking, unsetVariables: ["OTHER", "HOME"] }).exitCode, 0);
  assert.equal(outcomeOf(missed(["data/*.json", 1])).exitCode, 111);
  assert.equal(outcomeOf(missed(["prompts/*.md"])).exitCode, 111);
});

it("a variable of the shell gives 111", () => {
  const { exitCode, reasons } = outcomeOf({ unsetVariables: ["TENANT"] });
  assert.equal(exitCode, 111);
  assert.match(reasons[0], /--include-env TENANT$/);
});

it("a target that the agents never reached is the swarm's fault only if this machine reaches it", async () => {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const more = { targets: [`http://127.0.0.1:${server.address().port}`], errors: [{ kind: "refused", count: 5 }] };
  const codeOf = async () => lenientExitCode(await withCausesInSwarm(ended(more, { total: 5, failed: 5 })));
  assert.equal(await codeOf(), 111);
  await once(server.close(), "close");
  assert.equal(await codeOf(), 0);
});

it("names that a test invents become one pattern, and leave room for others", () => {
  const names = [];
  const misses = new Misses();
  const intern = (key) => {
    assert.deepEqual(key, seriesKey(key.metric, key.tags), "other agents refuse tags that are not sorted");
    names.push(key.tags.at(-1).value);
  };
  misses.recordIn({ mask: String, intern, add() {} });
  for (let i = 0; i < 5000; i++) misses.noteFile(`cache/${i}.json`);
  misses.noteFile("users.csv");
  assert.deepEqual(names.slice(20), ["cache/*.json", "users.csv"]);
});

it("a file or variable that was missed while the test was loading gives 111", () => {
  const misses = new Misses(() => 1);
  misses.noteFile("my key.pem");
  misses.noteListing("data/*.json");
  misses.noteVariable("TENANT");
  const recorded = [];
  const intern = ({ tags }) => Object.fromEntries(tags.map(({ name, value }) => [name, value]));
  misses.recordIn({ mask: String, intern, add: (tags) => recorded.push(tags) });
  const [variable, ...files] = recorded;
  const { exitCode, reasons } = outcomeOf({
    unsetVariables: [variable.name],
    ...missed(...files.map(({ name, found }) => [name, Number(found)])),
  });
  assert.equal(exitCode, 111);
  for (const flag of [/--include 'my key.pem'/, /--include '?data/, /--include-env TENANT/])
    assert.match(reasons.join(), flag);
});

it("packed files come out as they went in, or not at all", () => {
  const random = new Random(1);
  for (let round = 0; round < 200; round++) {
    const bytesOf = () => Buffer.from(Array.from({ length: random.integer(0, 9) }, () => random.pick([10, 34, 255])));
    const files = Array.from({ length: random.integer(1, 5) }, (_, i) => [`é\n/${i}`, bytesOf()]);
    const bytes = packed(files);
    assert.deepEqual(unpacked(bytes, 5), files);
    assert.throws(() => unpacked(bytes.subarray(0, random.integer(0, bytes.length - 1)), 5));
  }
  for (const name of ["../up", "/root", "a//b", "a\\b"])
    assert.throws(() => unpacked(packed([[name, Buffer.of()]]), 5));
});

it("a variable stops a run only if the test's own code has read it", () => {
  const env = { CI: "true", HOME: "/h" };
  const judged = (more) => {
    let stops = 0;
    const active = { ...ended(more), state: "running" };
    const differences = new Differences({ source: "test" }, env);
    const { unsentVariables } = differences.watch(active, { stop: async () => stops++ });
    return [stops, withOutcome(differences.addTo(ended(more), true)).outcome.exitCode, unsentVariables];
  };
  assert.deepEqual(judged({ unsetVariables: ["CI"] }), [1, 111, ["CI"]]);
  assert.deepEqual(judged({ unsetLibraryVariables: ["CI", "HOME", "DEBUG"] }), [0, 0, ["CI"]]);
});

it("a Job differs if its test could not import a module that the user's Python has", () => {
  writeFileSync("hashes", leftBehindText("salt", [], [], ["only_of_user"]));
  const missedImports = ["only_of_user", "of_nobody"].map((name) => ({ name, isOfTest: true }));
  const { differences } = new Differences({}, { [LEFT_BEHIND]: "hashes" }).addTo(ended({ missedImports }));
  assert.deepEqual(differences, [{ kind: "import", name: "only_of_user" }]);
});
