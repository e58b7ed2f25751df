// These tests check that an agent enters idle mode after a period without activity, and that one frame makes it active
// again.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { IdleMode, slackOf } from "../../../../node/core/agreement/lease/idle-mode.ts";
import {
  IDLE_AFTER_WINDOWS,
  IDLE_HEARTBEAT_WINDOWS,
  startOf,
  ACTIVATING_WINDOWS,
  WINDOW_MS,
} from "../../../../node/core/limits.ts";

/** W is a window that has a heartbeat even in idle mode. */
const W = 100 * IDLE_HEARTBEAT_WINDOWS;
const LATER = W + IDLE_AFTER_WINDOWS;
const at = (window: number) => startOf(window) + 1;

describe("an agent enters idle mode", () => {
  it("after exactly `IDLE_AFTER_WINDOWS` windows without activity", () => {
    const one = new IdleMode(at(W));
    assert.equal(one.idleFrom, LATER);
    assert.deepEqual(
      [LATER - 1, LATER].map((window) => one.isIdle(at(window))),
      [false, true],
    );
  });

  it("later after each new activity", () => {
    const one = new IdleMode(at(W));
    assert.equal(one.markActive(at(W + 7)), "unchanged", "the agent was already active");
    assert.equal(one.idleFrom, LATER + 7);
  });

  const heard: readonly [string, number, number][] = [
    ["later if a peer announces a later window", LATER + 3, LATER + 3],
    ["no earlier if a peer announces an earlier window", LATER - 3, LATER],
    ["at most `IDLE_AFTER_WINDOWS` windows from now, whatever a peer announces", Infinity, LATER + 5],
  ];
  for (const [name, announced, expected] of heard) {
    it(name, () => {
      const one = new IdleMode(at(W));
      assert.equal(one.hear(announced, at(W + 5)), "unchanged");
      assert.equal(one.idleFrom, expected);
    });
  }
});

describe("an idle agent", () => {
  const idleAgent = () => new IdleMode(at(W));

  it("becomes active on local or remote activity", () => {
    assert.equal(idleAgent().markActive(at(LATER)), "activated");
    assert.equal(idleAgent().hear(LATER + 1, at(LATER)), "activated");
  });

  it("stays idle if a peer announces a window that has already begun", () => {
    const one = idleAgent();
    assert.deepEqual(
      [LATER, LATER + 2].map((announced) => one.hear(announced, at(LATER + 2))),
      ["unchanged", "unchanged"],
    );
    assert.equal(one.isIdle(at(LATER + 2)), true);
  });

  it("reports for a few windows that it has just become active", () => {
    const one = idleAgent();
    assert.equal(one.isActivating(at(W)), false);
    one.markActive(at(LATER));
    assert.deepEqual(
      [LATER, LATER + ACTIVATING_WINDOWS - 1, LATER + ACTIVATING_WINDOWS].map((window) => one.isActivating(at(window))),
      [true, true, false],
    );
    assert.equal(one.activatedWindow, LATER);
  });

  it("sends heartbeats only in windows that are the same for all agents", () => {
    const heartbeatWindows = Array.from({ length: 3 * IDLE_HEARTBEAT_WINDOWS }, (_, i) => LATER + i).filter((window) =>
      idleAgent().isHeartbeatWindow(window),
    );
    assert.deepEqual(
      heartbeatWindows.map((window) => window % IDLE_HEARTBEAT_WINDOWS),
      [0, 0, 0],
    );
    assert.equal(
      Array.from({ length: IDLE_AFTER_WINDOWS }, (_, i) => W + i).every((window) =>
        idleAgent().isHeartbeatWindow(window),
      ),
      true,
      "an active agent sends a heartbeat in every window",
    );
  });

  it("schedules its next turn for the next heartbeat window", () => {
    const one = idleAgent();
    assert.equal(one.nextHeartbeatMs(at(W)), startOf(W + 1), "awake");
    const idleWindow = LATER - (LATER % IDLE_HEARTBEAT_WINDOWS) + IDLE_HEARTBEAT_WINDOWS;
    for (const window of [idleWindow, idleWindow + IDLE_HEARTBEAT_WINDOWS - 1]) {
      assert.equal(one.lastIdleHeartbeatMs(at(window)), startOf(idleWindow));
      assert.equal(one.nextHeartbeatMs(at(window)), startOf(idleWindow + IDLE_HEARTBEAT_WINDOWS));
    }
  });
});

describe("a peer's next frame", () => {
  const rows: readonly [string, number, number][] = [
    ["is expected on time if the peer is active", W + 4, 0],
    [
      "may be late if the peer is about to go idle, because clocks differ",
      W + 3,
      (IDLE_HEARTBEAT_WINDOWS - 1) * WINDOW_MS,
    ],
    ["may be late if the peer is idle", W - 10, (IDLE_HEARTBEAT_WINDOWS - 1) * WINDOW_MS],
  ];
  for (const [name, announced, slackMs] of rows) it(name, () => assert.equal(slackOf(announced, at(W)), slackMs));
});
