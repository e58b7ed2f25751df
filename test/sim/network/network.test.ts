// Tests that simulated agents observe crashes, partitions and pauses exactly as TCP and the kernel would show them.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { FRAME_LISTS } from "../../../node/core/limits.ts";
import type { MemberRecord } from "../../../node/core/records.ts";
import type { PartitionOptions } from "../../../sim/network/partitions.ts";
import { World } from "../../../sim/world/world.ts";
import { numbered, Recorder } from "../fakes.ts";

interface Pair {
  readonly world: World;
  readonly a: string;
  readonly b: string;
  readonly ra: Recorder;
  readonly rb: Recorder;
}

/** Creates two linked agents, each of which wants the other as a neighbour. */
function pair(): Pair {
  const recorders: Recorder[] = [];
  const world = new World(1, {
    make: () => {
      recorders.push(new Recorder());
      return recorders.at(-1)!;
    },
  });
  const [a, b] = [world.join(), world.join()];
  world.runFor(100);
  const [ra, rb] = [recorders[0]!, recorders[1]!];
  emit(world, a, ra, { kind: "neighbours", members: [memberOf(b)] });
  emit(world, b, rb, { kind: "neighbours", members: [memberOf(a)] });
  for (const { log } of [ra, rb]) log.length = 0;
  return { world, a, b, ra, rb };
}

function memberOf(id: string): MemberRecord {
  const person = { name: id, zone: "", addresses: [id], api: "", weight: 1 };
  return { id, incarnation: 1, state: "alive", ...person, view: 0, fromMs: 0, untilMs: Infinity };
}

function emit(world: World, id: string, recorder: Recorder, ...effects: Recorder["todo"]): void {
  recorder.todo.push(...effects);
  world.input(id, { kind: "wake" });
  recorder.log.pop();
}

/** Makes agent `a` send numbered frames to agent `b`, `everyMs` apart. */
function send({ world, a, b, ra }: Pair, numbers: readonly number[], everyMs: number): void {
  for (const id of numbers) {
    emit(world, a, ra, { kind: "send", to: b, frame: numbered(id) });
    world.runFor(everyMs);
  }
}

const SILENT: PartitionOptions = { style: "silent", oneWay: false, parts: [1, 1] };
const REJECT: PartitionOptions = { ...SILENT, style: "reject" };

/**
 * Returns when the first input of a kind arrived, in milliseconds since the simulation began, or Infinity if none did.
 */
function first(recorder: Recorder, kind: string): number {
  return (recorder.log.find(({ input }) => input.kind === kind)?.atMs ?? Infinity) - START;
}

const START = new World(1).nowMs;

describe("a link", () => {
  it("keeps frames in order despite packet loss", () => {
    const all = pair();
    all.world.network.change({ lossRate: 0.3 });
    const numbers = Array.from({ length: 200 }, (_, i) => i);
    send(all, numbers, 5);
    all.world.runFor(30_000);
    assert.deepEqual(
      all.rb.received(),
      numbers.map((id) => `frame ${id}`),
    );
  });

  it("rejects a frame that a real agent would reject", () => {
    const { world, a, b, ra } = pair();
    const frame = (count: number) => ({ commits: new Array<never>(count) });
    assert.throws(
      () => emit(world, a, ra, { kind: "send", to: b, frame: frame(FRAME_LISTS.commits + 1) }),
      /sends 65 commits/,
    );
    emit(world, a, ra, { kind: "send", to: b, frame: frame(FRAME_LISTS.commits) });
  });

  it("duplicates and reorders frames when configured to", () => {
    const all = pair();
    all.world.network.change({ duplicateRate: 0.2, reorderRate: 0.2 });
    const numbers = Array.from({ length: 100 }, (_, i) => i);
    send(all, numbers, 5);
    all.world.runFor(1000);
    const received = all.rb.received();
    assert.ok(received.length > 100);
    assert.deepEqual([...new Set(received)].sort(), numbers.map((id) => `frame ${id}`).sort());
    assert.notDeepEqual(
      [...new Set(received)],
      numbers.map((id) => `frame ${id}`),
    );
  });

  it("delivers pending frames when it is closed, and then goes down at both ends", () => {
    const { world, a, b, ra, rb } = pair();
    emit(world, a, ra, { kind: "send", to: b, frame: numbered(1) }, { kind: "unlink", peer: b });
    world.runFor(50);
    assert.deepEqual(ra.received(), ["linkDown"]);
    assert.deepEqual(rb.received(), ["frame 1", "linkDown"]);
  });

  it("to an unknown peer is refused when a frame is sent", () => {
    const { world, a, ra } = pair();
    emit(world, a, ra, { kind: "send", to: "unknown", frame: numbered(1) });
    world.runFor(100);
    assert.deepEqual(ra.received(), ["refused"]);
  });

  it("is opened on demand for a frame to an unlinked member, and then delivers the frame", () => {
    const all = pair();
    emit(all.world, all.a, all.ra, { kind: "unlink", peer: all.b }, { kind: "send", to: all.b, frame: numbered(7) });
    all.world.runFor(200);
    assert.deepEqual(all.rb.received(), ["linkDown", "linkUp", "frame 7"]);
  });
});

describe("a silent partition", () => {
  it("shorter than TCP's timeout delays frames and then delivers all of them in order", () => {
    const all = pair();
    const partition = all.world.partition(SILENT, [[all.a], [all.b]]);
    send(all, [1, 2, 3], 1000);
    all.world.heal(partition);
    send(all, [4], 10_000);
    assert.deepEqual(all.rb.received(), ["frame 1", "frame 2", "frame 3", "frame 4"]);
    assert.deepEqual(all.ra.received(), []);
    // Retransmissions come 0.2, 0.6, 1.4, 3 and 6.2 s after the send. The partition heals just after the one at 3 s.
    const sincePartitionMs = all.rb.log[0]!.atMs - START - 100;
    assert.ok(sincePartitionMs > 6200 && sincePartitionMs < 6300, `${sincePartitionMs}`);
  });

  it("longer than TCP's timeout closes the sender's end, and dials time out until it heals", () => {
    const all = pair();
    const partition = all.world.partition(SILENT, [[all.a], [all.b]]);
    send(all, [1], 19_900);
    assert.deepEqual(all.ra.received(), ["linkDown"]);
    assert.deepEqual(all.rb.received(), []);
    assert.equal(first(all.ra, "linkDown"), 15_100);
    all.world.heal(partition);
    all.world.runFor(5000);
    assert.equal(all.ra.received().at(-1), "linkUp");
    assert.deepEqual(all.rb.received(), ["linkDown", "linkUp"], "the old end is closed before the new link is up");
  });

  it("that is asymmetric lets frames from the other side through", () => {
    const all = pair();
    all.world.partition({ ...SILENT, oneWay: true }, [[all.a], [all.b]]);
    send(all, [1], 100);
    emit(all.world, all.b, all.rb, { kind: "send", to: all.a, frame: numbered(2) });
    all.world.runFor(100);
    assert.deepEqual([all.ra.received(), all.rb.received()], [["frame 2"], []]);
  });
});

describe("a rejecting partition", () => {
  it("resets links at once and refuses dials, on both sides", () => {
    const all = pair();
    all.world.partition(REJECT, [[all.a], [all.b]]);
    all.world.runFor(3000);
    for (const recorder of [all.ra, all.rb]) {
      assert.ok(first(recorder, "linkDown") <= 110);
      assert.deepEqual(new Set(recorder.received()), new Set(["linkDown", "refused"]));
    }
  });

  it("that is asymmetric leaves the other side in silence", () => {
    const all = pair();
    all.world.partition({ ...REJECT, oneWay: true }, [[all.a], [all.b]]);
    emit(all.world, all.b, all.rb, { kind: "send", to: all.a, frame: numbered(1) });
    all.world.runFor(14_000);
    assert.deepEqual(new Set(all.ra.received()), new Set(["linkDown", "refused"]));
    assert.deepEqual(all.rb.received(), []);
    all.world.runFor(10_000);
    assert.deepEqual(new Set(all.rb.received()), new Set(["linkDown"]));
  });
});

describe("an agent that", () => {
  it("is killed has its links closed promptly, and dials to it are refused", () => {
    const all = pair();
    all.world.crash(all.b);
    all.world.runFor(1700);
    assert.ok(first(all.ra, "linkDown") > 100 && first(all.ra, "linkDown") < 200);
    assert.equal(all.ra.received()[1], "refused");
  });

  it("loses power keeps its links open until a frame sent to it times out", () => {
    const all = pair();
    all.world.unplug(all.b);
    all.world.runFor(30_000);
    assert.deepEqual(all.ra.received(), []);
    send(all, [1], 19_000);
    assert.deepEqual(all.ra.received(), ["linkDown"]);
  });

  it("is paused handles its due timer and then all queued frames when it resumes", () => {
    const all = pair();
    emit(all.world, all.b, all.rb, { kind: "wakeAt", atMs: all.world.nowMs + 1000 });
    all.world.pause(all.b, 5000);
    send(all, [1, 2], 1000);
    all.world.runFor(2900);
    assert.deepEqual(all.rb.received(), []);
    all.world.runFor(200);
    assert.deepEqual(all.rb.received(), ["wake", "frame 1", "frame 2"]);
    assert.deepEqual(
      all.rb.log.map(({ atMs }) => atMs - START),
      [5100, 5100, 5100],
    );
    assert.deepEqual(all.ra.received(), [], "its links stay up");
  });

  it("is paused accepts connections only after it resumes", () => {
    const all = pair();
    emit(all.world, all.a, all.ra, { kind: "unlink", peer: all.b });
    all.world.pause(all.b, 4500);
    all.world.runFor(4400);
    assert.deepEqual(all.ra.received(), ["linkDown"]);
    all.world.runFor(1000);
    assert.equal(all.ra.received().at(-1), "linkUp");
  });

  it("is slow handles all inputs late but in order", () => {
    const all = pair();
    all.world.slow(all.b, [200, 2000], 10_000);
    const numbers = Array.from({ length: 100 }, (_, i) => i);
    send(all, numbers, 50);
    all.world.runFor(10_000);
    assert.deepEqual(
      all.rb.received(),
      numbers.map((id) => `frame ${id}`),
    );
    const turns = new Set(all.rb.log.map(({ atMs }) => atMs));
    assert.ok(turns.size >= 3 && turns.size <= 30, `${turns.size} turns`);
  });
});

it("new agents discover each other, but discover another realm only after a merge", () => {
  const recorders: Recorder[] = [];
  const world = new World(3, {
    make: () => {
      recorders.push(new Recorder());
      return recorders.at(-1)!;
    },
  });
  const near = [world.join(), world.join()];
  const far = world.joinApart(2);
  world.runFor(10_000);
  const peers = (recorder: Recorder): string[] =>
    recorder.log.flatMap(({ input }) => (input.kind === "linkUp" ? [input.peer] : []));
  assert.deepEqual(recorders.map(peers), [[near[1]], [near[0]], [far[1]], [far[0]]]);
  world.merge();
  world.runFor(20_000);
  assert.deepEqual(new Set(peers(recorders[0]!)), new Set([near[1], ...far]));
});
