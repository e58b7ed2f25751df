// Tests how often a run is polled, and that an unresponsive agent never keeps the user from exiting.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { pollIntervalMs, follower, type RunSource } from "../../../node/cli/follow/follow.ts";
import type { Summary } from "../../../node/core/summary-type.ts";
import { withOutcome } from "../../../node/summary/judging/judge.ts";
import { fullSummary } from "../../summary/summaries.ts";
import { unwrapped } from "../../support/unwrapped.ts";
import { FakeIo } from "../fake-io.ts";

const OPTIONS = { json: null, junit: null, html: null, onInterrupt: "stop", pollMs: 1 } as const;

/** Creates a run source that counts its polls. The run ends at poll number `lastPoll` or when `ending` resolves. */
function source(lastPoll: number, ending?: Promise<void>) {
  let isOver = false;
  void ending?.then(() => (isOver = true));
  const counted = { polls: 0 };
  const summary = async (): Promise<Summary> =>
    fullSummary({ state: ++counted.polls >= lastPoll || isOver ? "finished" : "running" });
  const followed: RunSource = { run: "r1", summary, stop: async () => {}, ...(ending === undefined ? {} : { ending }) };
  return { ...followed, counted };
}

it("a run that signals its end is polled only when a progress line is due", async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  const followed = source(Number.POSITIVE_INFINITY, promise);
  setTimeout(resolve, 100);
  const { finish } = await follower(OPTIONS, new FakeIo());
  await finish(followed);
  assert.equal(followed.counted.polls, 2);
});

it("a run that does not signal its end is polled until it has ended", async () => {
  const followed = source(7);
  const { finish } = await follower(OPTIONS, new FakeIo());
  await finish(followed);
  assert.equal(followed.counted.polls, 7);
});

it(
  "a scheduled run is polled until it starts, so that its start is shown immediately",
  { timeout: 4_000 },
  async () => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const followed = source(Number.POSITIVE_INFINITY, promise);
    const states = ["scheduled", "scheduled", "running"] as const;
    const inner = followed.summary;
    const summary = async (): Promise<Summary> => {
      const state = states[followed.counted.polls];
      if (state === "running") setTimeout(resolve, 10);
      const known = await inner();
      return known.state === "running" && state !== undefined ? { ...known, state } : known;
    };
    const { finish } = await follower(OPTIONS, new FakeIo());
    await finish({ ...followed, summary });
    assert.equal(followed.counted.polls, 4);
  },
);

it("Ctrl-C between two polls stops the run without waiting for the next", async (t) => {
  const io = new FakeIo();
  const { finish } = await follower(OPTIONS, io);
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const followed = { ...source(2), stop: t.mock.fn(async () => {}) };
  const ended = finish(followed);
  while (followed.counted.polls === 0) await nextTurn();
  await nextTurn();
  io.interrupt();
  await nextTurn();
  assert.equal(followed.stop.mock.callCount(), 1);
  await ended;
});

const NEVER = new Promise<never>(() => undefined);

it("Ctrl-C ends a watch while no agent responds", { timeout: 4_000 }, async () => {
  const io = new FakeIo();
  const { finish } = await follower({ ...OPTIONS, onInterrupt: "detach" }, io);
  const code = finish({ run: "r1", summary: () => NEVER, stop: async () => {} });
  io.interrupt();
  assert.equal(await code, 130);
});

it("a second Ctrl-C exits while the stop request is still pending", { timeout: 4_000 }, async () => {
  const io = new FakeIo();
  const { finish } = await follower(OPTIONS, io);
  const stop = () => {
    setImmediate(() => io.interrupt());
    return NEVER;
  };
  const code = finish({ ...source(Number.POSITIVE_INFINITY), stop });
  io.interrupt();
  assert.equal(await code, 130);
});

const LEFT: [where: string, stop: () => Promise<void>, ending: Promise<void> | undefined, expectedText: RegExp][] = [
  ["in this process", () => NEVER, NEVER, /exiting; run r1 is stopped/],
  ["that a swarm has stopped", async () => {}, undefined, /exiting; run r1 is stopped/],
  ["whose stop is unconfirmed", () => NEVER, undefined, /exiting; run r1 may still be running/],
];
for (const [where, stop, ending, expectedText] of LEFT) {
  it(`a user who exits a run ${where} sees what happens to the run`, { timeout: 4_000 }, async () => {
    const io = new FakeIo();
    const { finish } = await follower(OPTIONS, io);
    const stopping = () => {
      setImmediate(() => io.interrupt());
      return stop();
    };
    const code = finish({ ...source(Number.POSITIVE_INFINITY, ending), stop: stopping });
    io.interrupt();
    assert.equal(await code, 130);
    assert.match(io.stderr.text, expectedText);
  });
}

it("a run that lost too many iterations prints the reason and exits with 111", async () => {
  const io = new FakeIo();
  const iterations = { scheduled: 100, started: 90, completed: 90, dropped: {}, lost: 10 };
  const { finish } = await follower(OPTIONS, io);
  const code = await finish({ ...source(1), summary: async () => fullSummary({ iterations, thresholds: [] }) });
  assert.equal(code, 111);
  assert.match(
    unwrapped(io.stdout.text),
    /\nrate not met: 10 of 100 iterations \(10\.00%\) were dropped or lost, which is unexplained; 1 agent crashed or lost contact with the swarm; .*\n\nINCOMPLETE: .*\n$/,
  );
});

it("a large summary is polled less often, but the end of its run is not noticed later", () => {
  const full = fullSummary();
  const steps = Object.fromEntries(Array.from({ length: 5000 }, (_, i) => [i, full.steps["search"]]));
  const at = (progress, change) =>
    pollIntervalMs({ ...full, scenarios: { a: { ...full.scenarios["browse"], progress } }, ...change }, 1000);
  assert.deepEqual([at(0.5, {}), at(0.5, { steps }), at(0.999, { steps }), at(1, { steps })], [1000, 3000, 1000, 1000]);
});

it("a command that takes another tool's command line keeps that tool's code, and says when the verdict differs", async () => {
  const crossed = { metric: "checks", expression: "rate>0.99", ok: false, value: 0, default: true };
  const unmetOf = () => [{ text: "too few orders", exitCode: 3 }];
  for (const [thresholds, options, code, outcome, line] of [
    [[crossed], {}, 99, ["failed", 99], null],
    [[crossed], { imitates: { name: "k6" } }, 0, ["failed", 99], /FAILED, but the exit code is 0, .* k6; .* with 99/],
    [[], { imitates: { name: "Locust", exitCodeOf: () => 1 } }, 1, ["passed", 0], /PASSED, but the exit code is 1/],
    [[], { imitates: { name: "Locust" }, unmetOf }, 3, ["failed", 3], null],
    [[], { unmetOf }, 3, ["failed", 3], null],
  ]) {
    const io = new FakeIo();
    const { finish } = await follower({ ...OPTIONS, json: "-", ...options }, io);
    assert.equal(await finish({ ...source(1), summary: async () => withOutcome(fullSummary({ thresholds })) }), code);
    const { result, exitCode } = JSON.parse(io.stdout.text).outcome;
    assert.deepEqual([result, exitCode], outcome);
    if (line === null) assert.doesNotMatch(io.stderr.text, /but the exit code/);
    else assert.match(io.stderr.text, line);
  }
});

it("an error after the run decides the verdict, as it does the exit code", async () => {
  const io = new FakeIo();
  const { finish } = await follower({ ...OPTIONS, afterRun: () => Promise.reject(new Error("no disk")) }, io);
  await assert.rejects(finish(source(1)), /no disk/);
  assert.match(io.stdout.text, /^FAILED: no disk/m);
});

it("a follower says from when its tables are, and a partial summary has them with the latest totals", async () => {
  const whole = fullSummary({ state: "running", durationSeconds: 3 });
  const requests = { ...whole.requests, total: whole.requests.total + 1 };
  const later = { ...whole, durationSeconds: 4, requests, steps: {}, checks: {}, tablesAtSeconds: 3 };
  const [asked, replies] = [[], [whole, later, later]];
  const summary = async (tablesAt) => {
    asked.push(tablesAt);
    return replies.shift() ?? Promise.reject(new Error("gone"));
  };
  const io = new FakeIo();
  const { finish } = await follower({ ...OPTIONS, json: "-" }, io);
  await assert.rejects(finish({ run: "r1", summary, stop: async () => {} }), /gone/);
  assert.deepEqual(asked, [undefined, 3, 3, 3]);
  const written = JSON.parse(io.stdout.text);
  assert.deepEqual([written.requests, written.steps, written.tablesAtSeconds], [requests, whole.steps, 3]);
});

it("Ctrl-C names the agents that have not confirmed the stop, and does not call the run stopped", async () => {
  const io = new FakeIo();
  const { finish } = await follower(OPTIONS, io);
  const stop = async () => {
    setImmediate(() => io.interrupt());
    return { unreached: ["b"] };
  };
  const code = finish({ ...source(Number.POSITIVE_INFINITY), stop });
  io.interrupt();
  await code;
  assert.match(unwrapped(io.stderr.text), /may still be sending load: b.*run r1 may still be running/s);
});

it("a verdict that the agents cannot know is stored with the run, and a stored one is followed", async () => {
  for (const [stored, own, code, expected] of [
    [0, 0, 0, []],
    [0, 3, 3, [3]],
    [3, 0, 3, []],
    [3, 4, 3, []],
  ]) {
    const kept = [];
    const unmet = (exitCode) => (exitCode === 0 ? [] : [{ text: "unmet", exitCode }]);
    const end = withOutcome(fullSummary({ thresholds: [] }), { unmet: unmet(stored) });
    if (stored !== 0) end.outcome.byCommand = true;
    const { finish } = await follower({ ...OPTIONS, unmetOf: () => unmet(own) }, new FakeIo());
    const keepVerdict = async ({ outcome }) => kept.push(outcome.exitCode);
    assert.deepEqual([await finish({ ...source(1), summary: async () => end, keepVerdict }), kept], [code, expected]);
  }
});
