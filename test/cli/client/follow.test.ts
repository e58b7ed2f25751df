// How often a run is looked at, and that nobody is kept by an agent that does not answer.

import assert from "node:assert/strict";
import { it } from "node:test";
import { follower, type RunSource } from "../../../node/cli/client/follow.ts";
import type { Summary } from "../../../node/core/summary-type.ts";
import { fullSummary } from "../../summary/summaries.ts";
import { FakeIo } from "../fake-io.ts";

const OPTIONS = { json: null, junit: null, html: null, onInterrupt: "stop", pollMs: 1 } as const;

/** A run that ends at the look with this number, or when told; counts the looks. */
function source(lastLook: number, ending?: Promise<void>) {
  let isOver = false;
  void ending?.then(() => (isOver = true));
  const counted = { looks: 0 };
  const summary = async (): Promise<Summary> =>
    fullSummary({ state: ++counted.looks >= lastLook || isOver ? "finished" : "running" });
  const followed: RunSource = { run: "r1", summary, stop: async () => {}, ...(ending === undefined ? {} : { ending }) };
  return { ...followed, counted };
}

it("whose end is told is not looked at for it, but only when a line is to be printed", async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  const followed = source(Number.POSITIVE_INFINITY, promise);
  setTimeout(resolve, 100);
  const { finish } = await follower(OPTIONS, new FakeIo());
  await finish(followed);
  assert.equal(followed.counted.looks, 2);
});

it("whose end nobody tells is looked at until it has ended", async () => {
  const followed = source(7);
  const { finish } = await follower(OPTIONS, new FakeIo());
  await finish(followed);
  assert.equal(followed.counted.looks, 7);
});

it("that has not begun is looked at until it has: that is worth a line at once", { timeout: 4_000 }, async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  const followed = source(Number.POSITIVE_INFINITY, promise);
  const states = ["scheduled", "scheduled", "running"] as const;
  const inner = followed.summary;
  const summary = async (): Promise<Summary> => {
    const state = states[followed.counted.looks];
    if (state === "running") setTimeout(resolve, 10);
    const known = await inner();
    return known.state === "running" && state !== undefined ? { ...known, state } : known;
  };
  const { finish } = await follower(OPTIONS, new FakeIo());
  await finish({ ...followed, summary });
  assert.equal(followed.counted.looks, 4);
});

const NEVER = new Promise<never>(() => undefined);

it("Ctrl-C ends a watch while no agent answers", { timeout: 4_000 }, async () => {
  const io = new FakeIo();
  const { finish } = await follower({ ...OPTIONS, onInterrupt: "detach" }, io);
  const code = finish({ run: "r1", summary: () => NEVER, stop: async () => {} });
  io.interrupt();
  assert.equal(await code, 130);
});

it("a second Ctrl-C leaves while no agent answers that the run is to stop", { timeout: 4_000 }, async () => {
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

const LEFT: [where: string, stop: () => Promise<void>, ending: Promise<void> | undefined, said: RegExp][] = [
  ["in this process", () => NEVER, NEVER, /left; run r1 is stopped/],
  ["that a swarm has stopped", async () => {}, undefined, /left; run r1 is stopped/],
  ["that nobody has said to be stopped", () => NEVER, undefined, /left; run r1 may go on/],
];
for (const [where, stop, ending, said] of LEFT) {
  it(`whoever leaves a run ${where} is told what becomes of it`, { timeout: 4_000 }, async () => {
    const io = new FakeIo();
    const { finish } = await follower(OPTIONS, io);
    const stopping = () => {
      setImmediate(() => io.interrupt());
      return stop();
    };
    const code = finish({ ...source(Number.POSITIVE_INFINITY, ending), stop: stopping });
    io.interrupt();
    assert.equal(await code, 130);
    assert.match(io.stderr.text, said);
  });
}

it("that lost more than is tolerated is told so, with the exit code that says it", async () => {
  const io = new FakeIo();
  const iterations = { scheduled: 100, started: 90, completed: 90, dropped: {}, lost: 10 };
  const { finish } = await follower(OPTIONS, io);
  const code = await finish({ ...source(1), summary: async () => fullSummary({ iterations, thresholds: [] }) });
  assert.equal(code, 111);
  assert.match(
    io.stdout.text,
    /\nrate not met: 10 of 100 iterations \(10\.00%\) were dropped or lost by the generator; lost is the share of agents that died or heard no majority.*\n$/,
  );
});
