// Tests which failures and slow requests a thread describes, and when it writes them.
// Kind: simulated, because the times are given.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Credentials } from "../../../node/engine/recording/credentials.ts";
import { Evidence } from "../../../node/engine/session/evidence.ts";

const SECRET = "Zq8xK2mW9vLp4Rt7Yb3N";
const REQUEST = { method: "GET", origin: "http://a", path: "/", headers: [], body: null };
const SLOWEST_SLOT = 0;
const credentials = new Credentials({ secrets: { key: SECRET }, files: {} });

/** Returns the evidence of a thread whose swarm is a second ahead, and what it has written. */
function thread(plan = {}, more = {}) {
  const [examples, texts] = [[], new Map()];
  const recorder = {
    credentials,
    mask: credentials.mask,
    placed: (slot) => slot,
    intern: () => SLOWEST_SLOT,
    addExample: (slot, text) => examples.push({ slot, ...JSON.parse(text) }),
    rewrite: (slot, text) => texts.set(slot, text),
    rewritten: () => "",
    ...more,
  };
  const evidence = Evidence.of(recorder).ofLoad(plan, (atMs) => atMs + 1000);
  const fail = (slot, occurrence) => {
    if (evidence.failed(slot, 0)) evidence.addExample({ atMs: 0, status: 500, request: REQUEST, ...occurrence });
  };
  const take = (durationMs, name = "step") => {
    if (evidence.isAmongSlowest(durationMs))
      evidence.addSlow(name, durationMs, { atMs: 0, status: 200, request: REQUEST });
  };
  const written = (slot) => JSON.parse(texts.get(slot) ?? "[]");
  const slowestMs = () => written(SLOWEST_SLOT).map(({ durationMs }) => durationMs);
  return { evidence, examples, fail, take, written, slowestMs };
}

it("each cause gets five examples, with ids of their own and the swarm's time", () => {
  const { evidence, examples, fail } = thread();
  for (const slot of [1, 1, 1, 2, 1, 1, 1, 2]) fail(slot);
  evidence.flush();
  assert.deepEqual(
    examples.map(({ slot }) => slot),
    [1, 1, 1, 2, 1, 1, 2],
  );
  assert.deepEqual([new Set(examples.map(({ id }) => id)).size, examples[0].atMs], [7, 1000]);
});

it("five examples are described in a turn, and all the rest at the end", () => {
  const { evidence, examples, fail } = thread();
  const failAll = () => Array.from({ length: 17 }, (_, i) => fail(i + 1));
  const counts = [failAll, () => evidence.flush(0), () => evidence.flush(), failAll].map((step) => {
    step();
    return examples.length;
  });
  assert.deepEqual(counts, [5, 10, 17, 22]);
});

it("an example that waits keeps the rows that its iteration had", () => {
  const { evidence, examples, fail } = thread();
  const actor = { vu: 1, rows: [] };
  for (let slot = 1; slot <= 6; slot++) fail(slot, { actor });
  actor.rows = [{ source: { placeOf: () => ({ file: "later.csv", line: 2 }) }, row: 0 }];
  evidence.flush();
  assert.deepEqual([examples[5].vu, examples[5].rows], [1, undefined]);
});

it("a run with `samples: false` keeps the URL but no exchange", () => {
  for (const samples of [undefined, false]) {
    const { evidence, examples, fail, take, written } = thread({ samples });
    fail(1);
    take(5);
    evidence.flush();
    for (const example of [examples[0], written(SLOWEST_SLOT)[0]])
      assert.deepEqual([example.url, "exchange" in example], ["http://a/", samples !== false]);
  }
});

it("after a million characters only a cause's first example has an exchange, and after two million none", () => {
  const { evidence, examples, fail } = thread();
  // The exchange has a little more than 100,000 characters.
  const large = { protocol: "x".repeat(100_000) };
  for (let slot = 1; slot <= 16; slot++) for (let rank = 0; rank < 2; rank++) fail(slot, large);
  evidence.flush();
  const kept = examples.map(({ exchange }) => (exchange ? "x" : "-")).join("");
  assert.equal(kept, `${"xx".repeat(5)}${"x-".repeat(10)}--`);
});

it("what the failures have in common is written with an example, and then four times a second", () => {
  const { evidence, fail, written } = thread();
  fail(1);
  const counts = [written(1).iterations];
  for (const nowMs of [0, 249, 250, undefined, 251]) {
    evidence.failed(1, 0);
    evidence.flush(nowMs);
    counts.push(written(1).iterations);
  }
  assert.deepEqual(counts, [1, 2, 2, 4, 5, 6]);
});

it("the failures of the warm-up do not use up the examples of the load", () => {
  let offset = 100;
  const { evidence, examples, fail } = thread({}, { placed: (slot) => slot + offset });
  for (let i = 0; i < 6; i++) fail(1);
  offset = 0;
  fail(1);
  evidence.flush();
  assert.deepEqual(
    examples.map(({ slot }) => slot),
    [101, 101, 101, 101, 101, 1],
  );
});

it("the five slowest requests are kept, and only a slower one is copied after that", () => {
  const { evidence, take, slowestMs } = thread();
  for (const durationMs of [30, 0, 50]) take(durationMs);
  evidence.flush();
  assert.deepEqual(slowestMs(), [50, 30, 0]);
  for (const durationMs of [20, 60, 40, 10]) take(durationMs);
  evidence.flush();
  assert.deepEqual(slowestMs(), [60, 50, 40, 30, 20]);
  assert.deepEqual([evidence.isAmongSlowest(20), evidence.isAmongSlowest(20.1)], [false, true]);
});

it("the slowest requests are written once a second, and at once after a quiet time", () => {
  const { evidence, take, slowestMs } = thread();
  evidence.flush(0);
  const counts = [1, 1000, 1001].map((nowMs) => {
    take(nowMs);
    evidence.flush(nowMs);
    return slowestMs().length;
  });
  assert.deepEqual(counts, [1, 1, 3]);
});

it("a request of the setup or of the warm-up is never among the slowest", () => {
  const inWarmUp = thread({}, { warmUp: { coversNow: () => true } }).evidence;
  assert.deepEqual([Evidence.of({}).isAmongSlowest(9000), inWarmUp.isAmongSlowest(9000)], [false, false]);
});

it("a thread that replaces a crashed one goes on with its slowest requests", () => {
  const { evidence, take, slowestMs } = thread({}, { rewritten: () => '[{"id":"a","durationMs":70}]' });
  take(5);
  evidence.flush();
  assert.deepEqual(slowestMs(), [70, 5]);
});

it("a secret in the name of a slow request is masked", () => {
  const { evidence, take, written } = thread();
  take(5, `/reset/${SECRET}`);
  evidence.flush();
  assert.equal(written(SLOWEST_SLOT)[0].name, "/reset/***");
});
