// Tests `--baseline last` over many nights, with seeded noise between the runs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { judgeByLast } from "../../node/summary/comparing/last-runs.ts";
import { withOutcome } from "../../node/summary/judging/judge.ts";
import { verdictOf } from "../../node/summary/judging/verdict.ts";
import { readSummary } from "../../node/summary/read.ts";
import { runMaker } from "./noisy-runs.ts";

const many = (count, make) => Array.from({ length: count }, make);

/** Returns a function that judges a run with --max-worse 10 and adds it to the history, as a nightly job does. */
function gate(history = []) {
  return (summary) => {
    const baseline = {
      ...judgeByLast(summary, history, 10),
      ...(summary.baseline && { source: summary.baseline.source }),
    };
    history.push(readSummary(JSON.stringify(withOutcome({ ...summary, baseline })), "the history"));
    return history.at(-1);
  };
}

test("in 60 nights, unchanged runs pass, every regression fails at once, and a drift is reported", (t) => {
  const OUTLIERS = { 7: 0.5, 11: 2, 15: 0.8, 26: 1.3, 35: 0.6 };
  // A cold start of the application, as the first run of a history or one of the next.
  const COLD = { 1: { 1: 3 }, 7919: { 1: 1.6 }, 104_729: { 3: 4 } };
  const [IMPROVED, SLOWED, DRIFTING] = [20, 30, 41];
  let [unchanged, alarms] = [0, 0];
  for (const seed of [1, 7919, 104_729, 1_299_709]) {
    const [run, history] = [runMaker(0.02, seed), []];
    const night = gate(history);
    let level = 1;
    for (let n = 1; n <= 60; n++) {
      // The regression is only tried, so that every night can have one.
      const cold = COLD[seed] ?? {};
      // Nothing shows that a first run was slow, until a second has passed.
      const isUnknown = n === 1 || (n === 2 && 1 in cold);
      const tried = isUnknown ? "failed" : judgeByLast(run({ level: 1.25 * level }), history, 10).result;
      assert.equal(tried, "failed", `seed ${seed}, night ${n}`);
      level *= n === IMPROVED ? 0.6 : n === SLOWED ? 1.4 : n >= DRIFTING ? 1.008 : 1;
      const summary = night(run({ level: level * (cold[n] ?? OUTLIERS[n] ?? 1) }));
      if (n === SLOWED || OUTLIERS[n] > 1 || (n > 1 && n in cold)) assert.equal(summary.outcome.exitCode, 99);
      else {
        unchanged++;
        alarms += Number(summary.outcome.exitCode !== 0);
      }
      if (n === SLOWED) summary.accepted = true;
      if (n < DRIFTING) assert.equal(summary.baseline.drift, undefined);
    }
    const { tone, headline } = verdictOf(history.findLast(({ outcome }) => outcome.exitCode === 0));
    assert.match(`${tone} ${headline}`, /^warn .* has become [12]\d% worse over several runs/);
  }
  t.diagnostic(`${alarms} of ${unchanged} nights without a regression did not pass`);
  assert.ok(alarms <= 0.02 * unchanged);
});

test("a return to the old level after one faster run passes, and is reported", () => {
  const [run, night] = [runMaker(0.005), gate()];
  assert.deepEqual(many(8, () => night(run())).at(-1).baseline.notes, []);
  night(run({ level: 0.8 }));
  const { result, notes } = night(run()).baseline;
  assert.equal(result, "passed");
  assert.match(notes.join(), /^since the last run, .*\(\+2\d.*older runs were just as slow/);
  assert.deepEqual(night(run()).baseline.notes, []);
});

test("a drift is reported although it is slower than the history is long", () => {
  const [run, night] = [runMaker(0.002), gate()];
  const nights = many(70, (_, i) => night(run({ level: 1.002 ** i })));
  assert.deepEqual([nights[40].baseline.drift, nights[69].baseline.drift.length > 0], [undefined, true]);
});

test("a failed run does not become a baseline by ageing, even when the baselines are gone", () => {
  const [run, history] = [runMaker(0.005), []];
  const night = gate(history);
  many(5, () => night(run()));
  assert.ok(many(30, () => night(run({ level: 1.3 }))).every(({ outcome }) => outcome.exitCode === 99));
  history.splice(0, 5);
  const orphan = night(run({ level: 1.3 }));
  assert.equal(orphan.outcome.exitCode, 111);
  orphan.accepted = true;
  assert.deepEqual(night(run({ level: 1.3 })).baseline.runs, [orphan.run]);
});

test("runs without a stored verdict are baselines only if they would have passed", () => {
  const run = runMaker(0.005);
  const crossed = { thresholds: [{ metric: "checks", expression: "rate==1", ok: false, value: 0 }] };
  const history = [...many(6, () => run()), { ...run(), ...crossed }, ...many(4, () => run({ slower: 1.3 }))];
  const { result, runs } = judgeByLast(run({ slower: 1.3 }), history, 10);
  assert.deepEqual([result, runs], ["failed", ["r2", "r3", "r4", "r5", "r6"]]);
  assert.equal(judgeByLast(run({ rate: 10 }), history, 10).first, true);
});

test("a test keeps its history if it is edited, moved or aimed at a new host, and another test does not get it", () => {
  const run = runMaker(0.002);
  const script = ({ host = "shop.test", area = "shop", source = ["path", "content"], level = 1 }) => {
    const summary = run({ level });
    const steps = Object.entries(summary.steps).map(([name, step]) => [`https://${host}/${area}/${name}`, step]);
    const baseline = source && { baseline: { result: "passed", runs: [], worse: [], notes: [], source } };
    return { ...summary, targets: [`https://${host}`], steps: Object.fromEntries(steps), ...baseline };
  };
  const resultOf = (changes, before = {}) =>
    judgeByLast(
      script({ ...changes, level: 2 }),
      many(5, () => script(before)),
      10,
    ).result;
  const elsewhere = { source: ["other path", "other content"] };
  assert.equal(resultOf({ area: "store", source: ["path", "edited"] }), "failed");
  assert.equal(resultOf({ host: "pr-7.shop.test", source: ["path", "edited"] }), "failed");
  assert.equal(resultOf({ host: "pr-7.shop.test", source: ["other path", "content"] }), "failed");
  assert.equal(resultOf(elsewhere), "failed");
  assert.equal(resultOf({ ...elsewhere, area: "billing" }), "incomplete");
  assert.equal(resultOf({ ...elsewhere, host: "billing.test" }), "incomplete");
  // The previous release did not store the source.
  assert.equal(resultOf({ host: "pr-7.shop.test" }, { source: null }), "failed");
  assert.equal(resultOf({ area: "billing" }, { source: null }), "incomplete");
});

test("a narrow failure says so and teaches the noise, but never lets a lasting regression pass", () => {
  const nightsAt = (levels) => {
    const [run, night] = [runMaker(0.002), gate()];
    return levels.map((level) => night(run({ level })).outcome);
  };
  const noisy = nightsAt([1, 1.22, 1.05, 1.24, 1.1, 1.22]);
  assert.deepEqual(
    noisy.map(({ exitCode }) => exitCode),
    [111, 99, 0, 0, 0, 0],
  );
  assert.match(noisy[1].reasons[0], /may be noise/);
  const [, ...slower] = nightsAt([1, ...Array(12).fill(1.22)]);
  assert.ok(slower.every(({ exitCode }) => exitCode === 99));
  assert.doesNotMatch(slower.at(-1).reasons[0], /may be noise/);
});

test("a short history allows for more noise than it shows, and a long one does not", () => {
  const run = runMaker(0.002);
  const resultAfter = (count) =>
    judgeByLast(
      run({ level: 1.12 }),
      many(count, () => run()),
      10,
    ).result;
  assert.deepEqual([1, 4, 5].map(resultAfter), ["passed", "passed", "failed"]);
});
