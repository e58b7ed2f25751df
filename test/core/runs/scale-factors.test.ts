// Tests rate changes of a run: how they reach the members, and which of two concurrent changes wins.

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

describe("a rate change", () => {
  const replyOf = (swarm: Swarm, id: string, input: Parameters<Swarm["input"]>[1]): Reply => {
    const [reply] = swarm.input(id, input).flatMap((effect) => (effect.kind === "reply" ? [effect.reply] : []));
    return reply!;
  };
  const scale = (swarm: Swarm, id: string, run: string, factor: number) =>
    replyOf(swarm, id, { kind: "scale", token: 1, run, factor });
  const factorsAt = (swarm: Swarm, id: string, run: string) =>
    swarm.of(id).machine.runs.get(run)!.control.scaling?.factors;
  const publishAt = (swarm: Swarm, id: string, minAgents: number, planHash = "hash"): string => {
    const of = plan(10, 60, { start: { minAgents, delayMs: 0 } });
    const reply = replyOf(swarm, id, {
      kind: "publish",
      token: 1,
      plan: of,
      document: "{}",
      planHash,
      keyHash: null,
    });
    assert.ok(reply.kind === "published");
    return reply.run.spec.id;
  };
  const running = (ids = "abc"): [Swarm, string] => {
    const swarm = Swarm.of(ids);
    const run = publishAt(swarm, "a", 1);
    swarm.pass(5000);
    return [swarm, run];
  };

  it("reaches all members and their engines before it takes effect", () => {
    const [swarm, run] = running();
    const reply = scale(swarm, "b", run, 2);
    assert.ok(reply.kind === "scaled" && reply.fromMs! > swarm.nowMs + 500);
    swarm.pass(500);
    const [factor] = reply.run.control.scaling!.factors;
    assert.deepEqual(factor, { fromMs: Math.ceil(reply.fromMs! - reply.run.control.startAtMs!), factor: 2 });
    for (const id of "abc") assert.deepEqual(swarm.of(id).assignment!.factors, [factor]);
  });

  it("applies from the beginning of a run that is waiting or about to start", () => {
    const swarm = Swarm.of("abc");
    for (const minAgents of [4, 1]) {
      const run = publishAt(swarm, "a", minAgents, `${minAgents}`);
      swarm.pass(500);
      for (const factor of [3, 2]) assert.equal(scale(swarm, "c", run, factor).kind, "scaled");
      swarm.pass(500);
      assert.deepEqual(factorsAt(swarm, "a", run), [{ fromMs: 0, factor: 2 }]);
    }
  });

  it("made just before the start keeps the run's initial factor", () => {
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

  it("never takes effect if it is replaced in time", () => {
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

  it("made at two agents at once resolves to the later one, even if that restores the previous rate", () => {
    const [swarm, run] = running();
    scale(swarm, "a", run, 3);
    swarm.nowMs += 0.5;
    scale(swarm, "b", run, 1);
    swarm.pass(500);
    for (const id of "abc") assert.deepEqual(factorsAt(swarm, id, run), []);
  });

  it("is refused if it would reach the members too late or not at all", () => {
    const [swarm, run] = running("abcde");
    assert.equal(scale(swarm, "a", "nope", 2).kind, "unknownRun");
    swarm.partition("e");
    swarm.pass(8000);
    for (const factor of [1, 2]) assert.deepEqual(scale(swarm, "e", run, factor), { kind: "noQuorum" });
    swarm.pass(48_500);
    assert.deepEqual(
      scale(swarm, "a", run, 2),
      { kind: "notScaled", because: "over" },
      "the run ends before the change would take effect",
    );
  });

  it("is refused once the run has reached the limit of rate changes", () => {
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

describe("merging two rate changes", () => {
  const of = (sequence: number, orderedAtMs: number | null, ...factors: readonly number[]): RunControl => {
    const scaling =
      orderedAtMs === null ? undefined : { orderedAtMs, factors: factors.map((factor, i) => ({ fromMs: i, factor })) };
    return withScaling({ ...firstControl("a", NOW, "l"), sequence }, scaling);
  };
  const rows = [
    ["keeps a change when the other register has none", of(1, 5, 2), of(2, null)],
    ["keeps the later change, whatever the number of factors", of(1, 6, 2), of(1, 5, 2, 3)],
    ["picks the same change on all agents if the times are equal", of(1, 5, 2), of(1, 5, 3)],
  ] as const;
  for (const [what, counts, other] of rows) {
    it(what, () => {
      assert.deepEqual(mergeControl(counts, other).scaling, counts.scaling);
      assert.deepEqual(mergeControl(other, counts).scaling, counts.scaling);
    });
  }
});

it("a different plan under the same key neither adds nor removes rate changes", () => {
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
