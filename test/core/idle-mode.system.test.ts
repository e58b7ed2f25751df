// Tests idle mode: an idle swarm sends few frames, and all members become active as soon as anything happens.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Frame } from "../../node/core/frame.ts";
import {
  IDLE_AFTER_WINDOWS,
  DISSOLVE_MS,
  FLUSH_SOON_MS,
  IDLE_HEARTBEAT_WINDOWS,
  IDLE_MAJORITY_WINDOWS,
  SILENT_MS,
  startOf,
  WINDOW_MS,
  windowOf,
} from "../../node/core/limits.ts";
import { World } from "../../sim/world/world.ts";
import { agreementOf, W } from "./agreement/local-swarm.ts";
import { set, viewOf } from "./agreement/support.ts";
import { frames, GossipFixture } from "./gossip/single-agent.ts";
import { member, NOW, plan } from "./support.ts";

const IDLE_HEARTBEAT_MS = IDLE_HEARTBEAT_WINDOWS * WINDOW_MS;
const STEP_MS = 10;

describe("an agent in idle mode", () => {
  /**
   * Returns the times, in milliseconds since NOW, at which the agent sends to `b` while `b` keeps sending the given
   * frame.
   */
  function sendTimes(
    a: GossipFixture,
    forMs: number,
    frameOf: (a: GossipFixture) => Frame = (one) => ({ peerStatus: one.peerStatus() }),
  ): number[] {
    const times: number[] = [];
    for (let ms = 0; ms < forMs; ms += STEP_MS) {
      a.membership.heard("b", a.nowMs, frameOf(a).peerStatus!.idleFrom);
      a.hear("b", frameOf(a));
      // Agent `b` must send heartbeats too, or there is no majority.
      const { agreement } = a.membership;
      const heartbeats = [
        {
          view: agreement.view.number,
          window: windowOf(a.nowMs),
          excluded: set(agreement.view, ""),
          present: set(agreement.view, "b"),
        },
      ];
      agreement.take({ heartbeats }, a.nowMs);
      a.membership.turn(a.nowMs, a.nowMs, true);
      if (frames(a.turn(STEP_MS), "b").length > 0) times.push(a.nowMs - NOW);
    }
    return times;
  }

  it("sends only at the idle heartbeats, which are at the same instants for all members", () => {
    const a = new GossipFixture("b").link("b");
    sendTimes(a, IDLE_AFTER_WINDOWS * WINDOW_MS + IDLE_HEARTBEAT_MS);
    const times = sendTimes(a, 4 * IDLE_HEARTBEAT_MS);
    assert.equal(times.length, 4);
    assert.ok(
      times.every((ms) => (NOW + ms) % IDLE_HEARTBEAT_MS <= STEP_MS),
      String(times),
    );
  });

  it("sends at once when it becomes active, and at the normal rate afterwards", () => {
    const a = new GossipFixture("b").link("b");
    sendTimes(a, IDLE_AFTER_WINDOWS * WINDOW_MS + IDLE_HEARTBEAT_MS + 600);
    const fromMs = a.nowMs - NOW;
    a.membership.agreement.markActive(a.nowMs);
    const times = sendTimes(a, IDLE_AFTER_WINDOWS * WINDOW_MS);
    assert.ok(times[0]! - fromMs <= FLUSH_SOON_MS + 2 * STEP_MS, `${times[0]! - fromMs}`);
    assert.ok(times.length >= IDLE_AFTER_WINDOWS);
  });

  const activators: readonly [string, (a: GossipFixture) => Frame][] = [
    ["is in another lineage", (a) => ({ peerStatus: a.peerStatus({ lineage: "other", bornMs: NOW + 1 }) })],
  ];
  for (const [name, frameOf] of activators) {
    it(`sends at the normal rate while one of its peers ${name}`, () => {
      const a = new GossipFixture("b").link("b");
      sendTimes(a, 2 * IDLE_AFTER_WINDOWS * WINDOW_MS, frameOf);
      assert.ok(sendTimes(a, 4 * IDLE_HEARTBEAT_MS, frameOf).length >= 4 * IDLE_HEARTBEAT_WINDOWS);
    });
  }

  it("returns to the normal rate when a member record changes", () => {
    const a = new GossipFixture("b").link("b");
    sendTimes(a, IDLE_AFTER_WINDOWS * WINDOW_MS + IDLE_HEARTBEAT_MS);
    a.membership.take([member("d")], a.nowMs);
    assert.ok(sendTimes(a, IDLE_HEARTBEAT_MS).length >= IDLE_HEARTBEAT_WINDOWS);
  });
});

describe("a member in idle mode", () => {
  const view = viewOf("abc", { fromWindow: 0 });
  const at = (window: number) => startOf(window) + 1;
  const present = (window: number): Frame => {
    return { heartbeats: [{ view: view.number, window, excluded: set(view, ""), present: set(view, "bc") }] };
  };

  it("becomes active after seeing no majority for long, and assumes a majority until then", () => {
    const a = agreementOf("a", view, at(W));
    a.take(present(W), at(W));
    const until = (window: number) => {
      for (const id of "bc") a.heard(id, at(window), W);
      a.turn(at(window), at(window));
      return [a.idleMode.isIdle(at(window)), a.hasLease(at(window)), a.seesMajority(at(window))];
    };
    const seen = Array.from({ length: IDLE_MAJORITY_WINDOWS + IDLE_HEARTBEAT_WINDOWS }, (_, i) => until(W + 1 + i));
    assert.deepEqual(seen[IDLE_MAJORITY_WINDOWS - 1], [true, false, true]);
    // The member notices the missing majority at the next idle heartbeat.
    assert.deepEqual(seen.at(-1), [false, false, false]);
  });

  it("sends a heartbeat in the same window in which it becomes active", () => {
    const a = agreementOf("a", view, at(W));
    const window = W + IDLE_AFTER_WINDOWS + 1;
    assert.notEqual(window % IDLE_HEARTBEAT_WINDOWS, 0);
    for (let u = W + 1; u <= window; u++) {
      for (const id of "bc") a.heard(id, at(u), W);
      a.take(present(u), at(u));
      a.turn(at(u), at(u));
    }
    assert.equal(a.idleMode.isIdle(at(window)), true);
    for (const id of "bc") a.heard(id, at(window), W);
    a.takeUpdates();
    a.markActive(at(window));
    a.turn(at(window), at(window));
    assert.deepEqual(
      a.takeUpdates().heartbeats?.map((call) => call.window),
      [window],
    );
  });
});

describe("a swarm", () => {
  const AGENTS = 30;

  function idleWorld(): World {
    const world = new World(7);
    for (let i = 0; i < AGENTS; i++) world.join();
    world.runFor(IDLE_AFTER_WINDOWS * WINDOW_MS + DISSOLVE_MS);
    return world;
  }

  const framesIn = (world: World, ms: number): number => {
    const before = world.frames;
    world.runFor(ms);
    return world.frames - before;
  };

  it("sends about a quarter as many frames in idle mode and keeps its view", () => {
    const world = idleWorld();
    const numbers = world.living().map((id) => world.agent(id).view().number);
    const idleFrames = framesIn(world, 10 * IDLE_HEARTBEAT_MS);
    world.publish(world.living()[0]!, plan(10, 60));
    world.runFor(IDLE_HEARTBEAT_MS);
    const activeFrames = framesIn(world, 10 * IDLE_HEARTBEAT_MS);
    assert.ok(idleFrames <= activeFrames / (IDLE_HEARTBEAT_WINDOWS - 1), `${idleFrames} of ${activeFrames}`);
    assert.deepEqual(
      world.living().map((id) => world.agent(id).view().number),
      numbers,
    );
    assert.equal(new Set(world.living().map((id) => world.agent(id).view().lineage)).size, 1);
  });

  it("still detects a silent member in idle mode, only later", () => {
    const world = idleWorld();
    const [gone, ...rest] = world.living();
    world.unplug(gone!);
    world.runFor(IDLE_HEARTBEAT_MS + 2 * SILENT_MS + 3000);
    assert.ok(rest.every((id) => !world.agent(id).view().members.includes(gone!)));
  });
});
