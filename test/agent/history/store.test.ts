import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Store } from "../../../node/agent/history/store.ts";
import { entryOf, readStoredRun } from "../../../node/agent/history/stored-run.ts";
import { withOutcome } from "../../../node/summary/judging/judge.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { storedRun } from "./runs.ts";

function storeIn(directory = temporaryFolder(), limits = {}) {
  const warnings = [];
  const store = new Store({ directory, maxRuns: 100, maxBytes: 1e8, ...limits }, { warn: (one) => warnings.push(one) });
  const runs = join(directory, "runs");
  const names = async () => (await store.entries()).map(({ run }) => run);
  return { store, warnings, directory, runs, names };
}

test("the oldest runs are removed beyond the count or the size, and are not wanted back", async () => {
  for (const limits of [{ maxRuns: 2 }, { maxBytes: 2.5 * storedRun("a", 1).length }]) {
    const { store, runs, names } = storeIn(undefined, limits);
    for (const bytes of [storedRun("c", 3), storedRun("a", 1), storedRun("b", 2)]) await store.put(bytes);
    assert.deepEqual(await names(), ["c", "b"]);
    assert.equal(readdirSync(runs).length, 2);
    const offered = [storedRun("a", 1), storedRun("c", 3), storedRun("d", 4)];
    const wanted = await store.wanted(offered.map((bytes) => entryOf(readStoredRun(bytes), bytes.length)));
    assert.deepEqual(
      wanted.map(({ run }) => run),
      ["d"],
    );
  }
});

test("other runs never evict a test's baselines, of which the last twenty are kept", async () => {
  const gate = (plan, atMs, result = "passed") => {
    const stored = JSON.parse(storedRun(`${plan}${atMs}`, atMs));
    const summary = withOutcome({ ...stored.summary, plan, thresholds: [] });
    const baseline = { result, runs: [], worse: [], notes: [] };
    return Buffer.from(JSON.stringify({ ...stored, summary, judgement: { baseline, outcome: summary.outcome } }));
  };
  const { store, names } = storeIn(undefined, { maxRuns: 2 });
  await store.put(gate("shop", 1));
  await store.put(gate("shop", 2, "failed"));
  for (let atMs = 10; atMs < 33; atMs++) await store.put(gate("api", atMs));
  for (const atMs of [40, 41, 42]) await store.put(storedRun(`other${atMs}`, atMs));
  const ofApi = Array.from({ length: 20 }, (_, i) => `api${32 - i}`);
  assert.deepEqual(await names(), ["other42", "other41", ...ofApi, "shop1"]);
  const small = storeIn(undefined, { maxBytes: gate("shop", 1).length + 100 });
  for (const bytes of [gate("shop", 1), storedRun("other", 2)]) await small.store.put(bytes);
  assert.deepEqual(await small.names(), ["shop1"]);
});

test("agents that write into one directory at once keep only the most complete copy", async () => {
  const first = storeIn();
  const all = [first, storeIn(first.directory), storeIn(first.directory)];
  await Promise.all(all.map(({ store }, i) => store.put(storedRun("a", 1, 10 * (i + 1)))));
  await first.store.put(storedRun("a", 1, 5));
  for (const { store, warnings } of all) {
    const [entry, ...others] = await store.entries();
    assert.deepEqual([entry.view.requests, others, warnings], [30, [], []]);
    assert.equal(await store.disk(), await first.store.disk());
  }
  const [file, ...others] = readdirSync(first.runs);
  assert.deepEqual([statSync(join(first.runs, file)).mode & 0o777, others], [0o600, []]);
});

test("a file that is damaged later is skipped with a warning and mended by a new copy", async () => {
  const { store, runs, warnings, names } = storeIn();
  await store.put(storedRun("a", 1));
  const file = join(runs, readdirSync(runs)[0]);
  writeFileSync(file, readFileSync(file, "utf8").replace('"requests"', '"requestz"'));
  assert.equal(await store.read({ run: "a", publishedAtMs: 1 }), null);
  assert.deepEqual(await names(), []);
  assert.match(warnings.join(), /is skipped: .*requests is missing/);
  await store.put(storedRun("a", 1));
  assert.deepEqual(await store.read({ run: "a", publishedAtMs: 1 }), storedRun("a", 1));
});

test("a file of a newer format is neither replaced nor removed", async () => {
  const first = storeIn();
  await first.store.put(storedRun("a", 1));
  const file = join(first.runs, readdirSync(first.runs)[0]);
  writeFileSync(file, '{"schema":"loadswarm.stored-run/2"}');
  const { store, warnings } = storeIn(first.directory, { maxRuns: 1 });
  for (const bytes of [storedRun("a", 1), storedRun("b", 2)]) await store.put(bytes);
  assert.equal(readFileSync(file, "utf8"), '{"schema":"loadswarm.stored-run/2"}');
  assert.match(warnings.join(), /a newer version/);
});

test("a run's id cannot name a file outside the directory", async () => {
  const { store, directory, runs, names } = storeIn();
  await store.put(storedRun("../out", 1));
  assert.deepEqual([await names(), readdirSync(directory), readdirSync(runs).length], [["../out"], ["runs"], 1]);
});

test("an id that a later run has taken stays marked after a restart", async () => {
  const { store, directory } = storeIn();
  await store.put(storedRun("a", 1));
  await store.supersede("a", 2);
  assert.equal((await storeIn(directory).store.entries())[0].isSuperseded, true);
});

test("a stored run that is cut off anywhere is refused", () => {
  const bytes = storedRun("a", 1);
  for (let length = 0; length < bytes.length - 1; length += 7)
    assert.throws(() => readStoredRun(bytes.subarray(0, length)), /not JSON/);
});

test("a run whose stored comparison is damaged can be read, says so, and is replaced by an intact copy", async () => {
  const baseline = { result: "failed", runs: ["r"], worse: [], notes: [] };
  const judgement = { baseline, outcome: { result: "failed", exitCode: 99, reasons: ["worse"] } };
  const copyWith = (one) => Buffer.from(JSON.stringify({ ...JSON.parse(storedRun("a", 1)), judgement: one }));
  for (const damaged of [null, "text", {}, { baseline }, { ...judgement, baseline: { ...baseline, worse: 1 } }]) {
    const { summary, judgement: read } = readStoredRun(copyWith(damaged));
    assert.deepEqual([summary.requests.total, read.baseline.notes], [100, ["its stored comparison is damaged"]]);
  }
  const store = new Store({ directory: temporaryFolder(), maxRuns: 10, maxBytes: 1e8 }, { warn() {} });
  for (const copy of [copyWith({}), copyWith(judgement), storedRun("a", 1, 200)]) await store.put(copy);
  assert.deepEqual(readStoredRun(await store.read({ run: "a", publishedAtMs: 1 })).judgement, judgement);
});

test("runs that could not be written are written when the disk takes them again, as far as the limits allow", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const { store, runs, names } = storeIn(undefined, { maxRuns: 2 });
  writeFileSync(runs, "a file in the place of the folder");
  for (const bytes of [storedRun("a", 1), storedRun("b", 2, 1), storedRun("c", 3), storedRun("b", 2, 7)])
    assert.equal(await store.put(bytes), false);
  nowMs += 5000;
  assert.equal(await store.writeAgain(), false);
  rmSync(runs);
  assert.equal(await store.writeAgain(), false, "a failed disk is not tried again at once");
  nowMs += 5000;
  assert.equal(await store.writeAgain(), true);
  assert.deepEqual(await names(), ["c", "b"]);
  assert.equal((await store.entries())[1].view.requests, 7);
  assert.notEqual(await store.disk(), null, "the store takes copies again");
  assert.equal(await store.writeAgain(), false);
});
