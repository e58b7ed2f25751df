// Changes of a run's rate: who hears of them, and which of two lists counts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Reply } from "../../../node/core/events.ts";
import type { RunControl } from "../../../node/core/records.ts";
import { firstControl, mergeControl } from "../../../node/core/runs/run-record.ts";
import { Runs } from "../../../node/core/runs/runs.ts";
import { withScaling } from "../../../node/core/runs/scale-factors.ts";
import { MAX_FACTORS } from "../../../node/plan/schedule/scaling.ts";
import { NOW, plan, runOf } from "../support.ts";
import { Swarm } from "../swarm.ts";

describe("changing the rate of a run", () => {
  const answerOf = (swarm: Swarm, id: string, input: Parameters<Swarm["input"]>[1]): Reply => {
    const [answer] = swarm.input(id, input).flatMap((effect) => (effect.kind === "answer" ? [effect.reply] : []));
    return answer!;
  };
  const scale = (swarm: Swarm, id: string, run: string, factor: number) =>
    answerOf(swarm, id, { kind: "scale", token: 1, run, factor });
  const factorsAt = (swarm: Swarm, id: string, run: string) =>
    swarm.of(id).machine.runs.get(run)!.control.scaling?.factors;
  const publishAt = (swarm: Swarm, id: string, minAgents: number, planHash = "hash"): string => {
    const of = plan(10, 60, { start: { minAgents, delayMs: 0 } });
    const answer = answerOf(swarm, id, {
      kind: "publish",
      token: 1,
      plan: of,
      document: "{}",
      planHash,
      keyHash: null,
    });
    assert.ok(answer.kind === "published");
    return answer.run.spec.id;
  };
  const running = (ids = "abc"): [Swarm, string] => {
    const swarm = Swarm.of(ids);
    const run = publishAt(swarm, "a", 1);
    swarm.pass(5000);
    return [swarm, run];
  };

  it("is known to all, and to their engines, before it counts", () => {
    const [swarm, run] = running();
    const told = scale(swarm, "b", run, 2);
    assert.ok(told.kind === "scaled" && told.fromMs! > swarm.nowMs + 500);
    swarm.pass(500);
    const [factor] = told.run.control.scaling!.factors;
    assert.deepEqual(factor, { fromMs: Math.ceil(told.fromMs! - told.run.control.startAtMs!), factor: 2 });
    for (const id of "abc") assert.deepEqual(swarm.of(id).assignment!.factors, [factor]);
  });

  it("of a run that waits, or is about to begin, holds from its beginning", () => {
    const swarm = Swarm.of("abc");
    for (const minAgents of [4, 1]) {
      const run = publishAt(swarm, "a", minAgents, `${minAgents}`);
      swarm.pass(500);
      for (const factor of [3, 2]) assert.equal(scale(swarm, "c", run, factor).kind, "scaled");
      swarm.pass(500);
      assert.deepEqual(factorsAt(swarm, "a", run), [{ fromMs: 0, factor: 2 }]);
    }
  });

  it("given just before the start leaves what the run begins with", () => {
    const swarm = Swarm.of("abc");
    const run = publishAt(swarm, "a", 1);
    swarm.pass(500);
    scale(swarm, "a", run, 0.01);
    swarm.pass(800);
    scale(swarm, "b", run, 0.02);
    swarm.pass(100);
    assert.deepEqual(
      factorsAt(swarm, "c", run)!.map(({ factor }) => factor),
      [0.01, 0.02],
    );
  });

  it("that is corrected before it counts never does", () => {
    const [swarm, run] = running();
    scale(swarm, "b", run, 1000);
    swarm.pass(100);
    scale(swarm, "c", run, 2);
    swarm.pass(3000);
    scale(swarm, "a", run, 2);
    assert.deepEqual(
      factorsAt(swarm, "a", run)!.map(({ factor }) => factor),
      [2],
    );
  });

  it("given at once to two agents is the later one, also if that one asks for what there was", () => {
    const [swarm, run] = running();
    scale(swarm, "a", run, 3);
    swarm.nowMs += 0.5;
    scale(swarm, "b", run, 1);
    swarm.pass(500);
    for (const id of "abc") assert.deepEqual(factorsAt(swarm, id, run), []);
  });

  it("is refused where it would be heard of too late or not at all", () => {
    const [swarm, run] = running("abcde");
    assert.equal(scale(swarm, "a", "nope", 2).kind, "unknownRun");
    swarm.cut("e");
    swarm.pass(8000);
    for (const factor of [1, 2]) assert.deepEqual(scale(swarm, "e", run, factor), { kind: "cutOff" });
    swarm.pass(48_500);
    assert.deepEqual(
      scale(swarm, "a", run, 2),
      { kind: "notScaled", because: "over" },
      "it ends before that would count",
    );
  });

  it("is refused when it has been changed as often as may be", () => {
    const all = Array.from({ length: MAX_FACTORS }, (_, i) => ({ fromMs: i, factor: i % 2 }));
    const swarm = Swarm.of("a");
    const run = publishAt(swarm, "a", 1);
    swarm.pass(5000);
    const known = swarm.of("a").machine.runs.get(run)!;
    const frame = {
      runs: [{ spec: known.spec, control: { ...known.control, scaling: { orderedAtMs: swarm.nowMs, factors: all } } }],
    };
    swarm.input("a", { kind: "frame", from: "", frame });
    assert.deepEqual(scale(swarm, "a", run, 2), { kind: "notScaled", because: "tooOften" });
  });
});

describe("of two orders on a rate", () => {
  const of = (sequence: number, orderedAtMs: number | null, ...factors: readonly number[]): RunControl => {
    const scaling =
      orderedAtMs === null ? undefined : { orderedAtMs, factors: factors.map((factor, i) => ({ fromMs: i, factor })) };
    return withScaling({ ...firstControl("a", NOW, "l"), sequence }, scaling);
  };
  const rows = [
    ["none is lost to a version that knows of none", of(1, 5, 2), of(2, null)],
    ["the later one counts, however many there were", of(1, 6, 2), of(1, 5, 2, 3)],
    ["given at one instant the same one counts for all", of(1, 5, 2), of(1, 5, 3)],
  ] as const;
  for (const [what, counts, other] of rows) {
    it(what, () => {
      assert.deepEqual(mergeControl(counts, other).scaling, counts.scaling);
      assert.deepEqual(mergeControl(other, counts).scaling, counts.scaling);
    });
  }
});

it("another plan under the same key brings no changes of its own, nor takes any away", () => {
  const nowMs = NOW + 1000;
  for (const scaling of [undefined, { orderedAtMs: NOW, factors: [{ fromMs: 0, factor: 0.5 }] }]) {
    const runs = new Runs();
    runs.lineage = "l";
    const known = runOf(plan(10, 60), NOW);
    const control = withScaling({ ...known.control, startAtMs: NOW, lineage: "l" }, scaling);
    runs.merge({ ...known, control }, nowMs);
    const rival = { ...known.spec, planHash: "another" };
    const itsScaling = { orderedAtMs: nowMs, factors: [{ fromMs: 9, factor: 2 }] };
    runs.merge(
      {
        spec: rival,
        control: { ...control, sequence: 9, stopAtMs: nowMs + 5000, stopReason: "stopped", scaling: itsScaling },
      },
      nowMs,
    );
    const { control: merged } = runs.get(known.spec.id)!;
    assert.deepEqual([merged.scaling, merged.stopReason], [scaling, "stopped"]);
  }
});
