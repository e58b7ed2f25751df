// Tests which runs an agent assigns to its engine, and how it forwards the run records that it receives.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Effect } from "../../../node/core/events.ts";
import type { SwarmMachine } from "../../../node/core/machine.ts";
import type { RunRecord } from "../../../node/core/records.ts";
import { assignments, machine, NOW, plan, runOf } from "../support.ts";
import { Swarm } from "../swarm.ts";

/** Returns agent a, which is alone in its view but linked to b and c. */
function linked(): SwarmMachine {
  const a = machine("a");
  a.handle({ kind: "wake" }, NOW);
  for (const peer of ["b", "c"]) a.handle({ kind: "linkUp", peer }, NOW);
  return a;
}

const hear = (a: SwarmMachine, ...runs: RunRecord[]) => a.handle({ kind: "frame", from: "b", frame: { runs } }, NOW);
const of = (a: SwarmMachine, run: RunRecord, lineage: string | null = a.view().lineage): RunRecord => ({
  ...run,
  control: { ...run.control, lineage },
});
const forwarded = (effects: readonly Effect[]) =>
  effects.flatMap((one) =>
    one.kind === "send" && one.frame.runs !== undefined
      ? [`${one.to}:${one.frame.runs.map((run) => run.spec.id)}`]
      : [],
  );

describe("a run received from a peer", () => {
  const LONG = plan(10, 60);
  const MANY = plan(10, 60, { start: { minAgents: 3, delayMs: 0 } });
  const rows: readonly [string, RunRecord, "mine" | "other" | null, boolean, boolean][] = [
    ["is assigned and forwarded if it is running in this lineage", runOf(LONG, NOW), "mine", true, true],
    ["is assigned and forwarded if it is scheduled in this lineage", runOf(LONG, NOW + 5000), "mine", true, true],
    [
      "is only stored and forwarded if it has ended in this lineage",
      runOf(plan(10, 1), NOW - 5000),
      "mine",
      false,
      true,
    ],
    ["is only stored and forwarded if it is waiting for agents", runOf(MANY, null), null, false, true],
    ["is only stored and forwarded if it is running in another lineage", runOf(LONG, NOW), "other", false, true],
  ];
  for (const [name, run, lineage, isAssigned, isForwarded] of rows) {
    it(name, () => {
      const a = linked();
      const effects = hear(a, of(a, run, lineage === "mine" ? a.view().lineage : lineage));
      assert.deepEqual(
        assignments(effects).map((one) => one.run),
        isAssigned ? ["r"] : [],
      );
      assert.deepEqual(forwarded(effects), isForwarded ? ["c:r"] : [], "the run is not sent back to its sender");
      assert.equal(a.runs.get("r") !== undefined, isForwarded);
    });
  }

  it("is ignored the second time", () => {
    const a = linked();
    hear(a, of(a, runOf(LONG, NOW)));
    const effects = hear(a, of(a, runOf(LONG, NOW)));
    assert.deepEqual([forwarded(effects), assignments(effects)], [[], []]);
  });

  it("ends its assignment at the stop time, even if the stop arrives late", () => {
    const a = linked();
    const run = of(a, runOf(LONG, NOW - 20_000));
    hear(a, run);
    const stopped = {
      ...run,
      control: { ...run.control, sequence: 1, stopAtMs: NOW - 10_000, stopReason: "stopped" as const },
    };
    assert.deepEqual(
      assignments(hear(a, stopped)).map((one) => one.endAtMs),
      [NOW - 10_000],
    );
  });

  it("is not assigned if it waited here and then started in another lineage", () => {
    const a = linked();
    hear(a, runOf(MANY, null));
    const started = of(a, runOf(MANY, NOW), "other");
    const effects = hear(a, { ...started, control: { ...started.control, sequence: 1 } });
    assert.deepEqual(assignments(effects), []);
    assert.equal(a.runs.get("r")!.control.lineage, "other");
  });

  it("loses its assignment for good if another lineage started it earlier", () => {
    const a = linked();
    const run = of(a, runOf(LONG, NOW - 1000));
    hear(a, run);
    const before = of(a, runOf(LONG, NOW - 2000), "other");
    assert.deepEqual(
      assignments(hear(a, before)).map((one) => [one.startAtMs, one.endAtMs]),
      [[NOW - 1000, NOW]],
    );
    assert.deepEqual(assignments(hear(a, run)), []);
  });

  it("is withdrawn identically by all agents, without a broadcast, if it duplicates a run published at the same moment", () => {
    const swarm = Swarm.of("abc");
    // Run ids change every two seconds. The second run is published before the first has reached any peer.
    swarm.latencyMs = 10;
    swarm.pass(1999 - (swarm.nowMs % 2000));
    for (const agent of swarm.agents.values()) agent.effects.length = 0;
    for (const id of "ab") {
      swarm.input(id, { kind: "publish", token: 1, plan: LONG, document: "{}", planHash: "hash", keyHash: null });
      swarm.pass(2);
    }
    swarm.pass(100);
    const known = [...swarm.agents.values()].map(({ machine }) =>
      machine.runs.all().toSorted((a, b) => (a.spec.id < b.spec.id ? -1 : 1)),
    );
    assert.deepEqual(
      known[0]!.map(({ control }) => control.stopReason),
      [null, "stopped"],
    );
    for (const runs of known) assert.deepEqual(runs, known[0]);
    const broadcasts = [...swarm.agents.values()].map(
      ({ effects }) => effects.filter(({ kind }) => kind === "broadcast").length,
    );
    assert.deepEqual(broadcasts, [1, 1, 0], "only the two publications are broadcast");
  });
});
