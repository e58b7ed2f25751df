// These tests check that heartbeats are grouped by window, view and excluded set, and how they are gossiped and
// forgotten.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Heartbeats } from "../../../../node/core/agreement/lease/heartbeats.ts";
import { nothingDropped } from "../../../../node/core/dropped.ts";
import type { Heartbeat } from "../../../../node/core/frame.ts";
import { FRAME_LISTS, MAX_GROUPS_PER_WINDOW, HEARTBEATS_KEPT } from "../../../../node/core/limits.ts";
import { emptyBitset, listed, EMPTY_BITSET, positionsOf } from "../../../../node/core/view/bitset.ts";
import { idsOf, letters, set, viewOf } from "../support.ts";

const VIEW = viewOf("abcde");
const OTHER = viewOf("abcde", { number: 2 });
const OLDER = viewOf("Aabe", { number: 0 });
const WINDOW = 100;

function heartbeat(present: string, excluded = "", more: Partial<Heartbeat> = {}): Heartbeat {
  return { view: 1, window: WINDOW, excluded: set(VIEW, excluded), present: set(VIEW, present), ...more };
}

describe("heartbeats", () => {
  it("with the same window, view and excluded set are merged", () => {
    const heartbeats = new Heartbeats();
    assert.notEqual(heartbeats.set(VIEW, WINDOW, EMPTY_BITSET, 0), null);
    assert.notEqual(heartbeats.merge(heartbeat("bc"), VIEW), null);
    assert.equal(idsOf(VIEW, listed(heartbeats.presentFor(0, VIEW, WINDOW))), "abc");
    assert.equal(heartbeats.in(WINDOW).length, 1, "equal excluded sets of different lengths share one group");
  });

  it("are not reported as new when they arrive again", () => {
    const heartbeats = new Heartbeats();
    heartbeats.merge(heartbeat("bc"), VIEW);
    assert.equal(heartbeats.merge(heartbeat("b"), VIEW), null);
    assert.equal(heartbeats.set(VIEW, WINDOW, EMPTY_BITSET, 1), null);
    assert.notEqual(heartbeats.merge(heartbeat("bd"), VIEW), null);
  });

  it("count for every member except those that their sender excludes", () => {
    const heartbeats = new Heartbeats();
    heartbeats.merge(heartbeat("ab"), VIEW);
    heartbeats.merge(heartbeat("c", "e"), VIEW);
    heartbeats.merge(heartbeat("d", "ae"), VIEW);
    const presentFor = (id: string) => idsOf(VIEW, listed(heartbeats.presentFor(VIEW.positionOf(id), VIEW, WINDOW)));
    assert.deepEqual([presentFor("a"), presentFor("b"), presentFor("e")], ["abc", "abcd", "ab"]);
  });

  it("of another window or another view do not count", () => {
    const heartbeats = new Heartbeats();
    heartbeats.merge(heartbeat("a"), VIEW);
    heartbeats.merge(heartbeat("b", "", { window: WINDOW - 1 }), VIEW);
    heartbeats.merge(heartbeat("c", "", { view: 2 }), OTHER);
    assert.equal(idsOf(VIEW, listed(heartbeats.presentFor(0, VIEW, WINDOW))), "a");
    assert.equal(idsOf(VIEW, listed(heartbeats.presentFor(0, OTHER, WINDOW))), "c");
  });

  it("show presence across several windows, regardless of view and excluded set", () => {
    const heartbeats = new Heartbeats();
    heartbeats.merge(heartbeat("a", "", { window: WINDOW - 3 }), VIEW);
    heartbeats.merge(heartbeat("b", "", { window: WINDOW - 2 }), VIEW);
    heartbeats.merge(heartbeat("c", "ab", { window: WINDOW - 1 }), VIEW);
    const [present, excluded] = [set(OLDER, "Ae"), set(OLDER, "b")];
    heartbeats.merge({ view: 0, window: WINDOW - 1, present, excluded }, OLDER);
    heartbeats.merge({ view: 0, window: WINDOW - 3, present: set(OLDER, "a"), excluded }, OLDER);
    heartbeats.merge(heartbeat("d"), VIEW);
    assert.equal(idsOf(VIEW, listed(heartbeats.presentIn(VIEW, WINDOW - 2, WINDOW))), "bce");
  });

  const forged: readonly [string, Partial<Heartbeat>][] = [
    ["present", { present: positionsOf([5], 6) }],
    ["excluded", { excluded: positionsOf([5], 6) }],
    ["present in a second word", { present: positionsOf([40], 64) }],
  ];
  for (const [name, part] of forged) {
    it(`that mark a position outside the view as ${name} are rejected`, () => {
      const heartbeats = new Heartbeats();
      assert.equal(heartbeats.merge(heartbeat("a", "", part), VIEW), null);
      assert.deepEqual([heartbeats.hasUpdates(), heartbeats.in(WINDOW).length], [false, 0]);
    });
  }

  it("are not modified after they have been sent or received", () => {
    const heartbeats = new Heartbeats();
    const heard = heartbeat("a");
    heartbeats.merge(heard, VIEW);
    const [sent] = heartbeats.takeUpdates();
    const [kept] = heartbeats.all();
    heartbeats.merge(heartbeat("b"), VIEW);
    assert.deepEqual([listed(heard.present), listed(sent!.present), listed(kept!.present)], [[0], [0], [0]]);
  });

  it("are gossiped once, and again when bits are added", () => {
    const heartbeats = new Heartbeats();
    heartbeats.merge(heartbeat("a"), VIEW);
    heartbeats.merge(heartbeat("b"), VIEW);
    assert.deepEqual(
      heartbeats.takeUpdates().map((one) => listed(one.present)),
      [[0, 1]],
    );
    assert.deepEqual([heartbeats.hasUpdates(), heartbeats.takeUpdates()], [false, []]);
    heartbeats.merge(heartbeat("b"), VIEW);
    assert.equal(heartbeats.hasUpdates(), false);
    heartbeats.merge(heartbeat("c"), VIEW);
    assert.deepEqual(
      heartbeats.takeUpdates().map((one) => listed(one.present)),
      [[0, 1, 2]],
    );
  });

  it("that exceed a frame wait for the next one, and the complete state holds the newest windows", () => {
    const ids = letters(26);
    const view = viewOf(ids);
    const heartbeats = new Heartbeats();
    const [windows, excludedSets] = [16, 40];
    for (let window = 0; window < windows; window++) {
      for (let bits = 0; bits < excludedSets; bits++) {
        heartbeats.merge({ view: 1, window, excluded: Uint32Array.of(bits), present: set(view, "a") }, view);
      }
    }
    assert.deepEqual(
      new Set(heartbeats.all().map(({ window }) => window)).size,
      Math.ceil(FRAME_LISTS.heartbeats / excludedSets),
    );
    assert.equal(Math.max(...heartbeats.all().map(({ window }) => window)), windows - 1);
    const sent = [heartbeats.takeUpdates(), heartbeats.takeUpdates(), heartbeats.takeUpdates()].map(
      (updates) => updates.length,
    );
    assert.deepEqual(sent, [FRAME_LISTS.heartbeats, windows * excludedSets - FRAME_LISTS.heartbeats, 0]);
  });

  it("are forgotten after exactly `HEARTBEATS_KEPT` windows", () => {
    const heartbeats = new Heartbeats();
    for (const window of [WINDOW - 1, WINDOW]) heartbeats.merge(heartbeat("ab", "", { window }), VIEW);
    heartbeats.forgetBefore(WINDOW + HEARTBEATS_KEPT);
    assert.deepEqual([heartbeats.in(WINDOW - 1).length, heartbeats.in(WINDOW).length], [0, 1]);
    assert.equal(heartbeats.all().length, 1);
  });

  it("are neither gossiped nor accepted once forgotten, so that they cannot circulate forever", () => {
    const heartbeats = new Heartbeats();
    heartbeats.merge(heartbeat("a"), VIEW);
    heartbeats.merge(heartbeat("b", "", { window: WINDOW + 1 }), VIEW);
    heartbeats.forgetBefore(WINDOW + 1 + HEARTBEATS_KEPT);
    assert.equal(heartbeats.merge(heartbeat("c"), VIEW), null);
    assert.notEqual(heartbeats.merge(heartbeat("c", "", { window: WINDOW + 1 }), VIEW), null);
    assert.deepEqual([heartbeats.in(WINDOW).length, heartbeats.in(WINDOW + 1).length], [0, 1]);
    assert.deepEqual(
      [heartbeats.takeUpdates().map(({ window }) => window), heartbeats.hasUpdates()],
      [[WINDOW + 1], false],
    );
  });

  it("of the newest windows are gossiped first if they exceed a frame, because those renew leases", () => {
    const view = viewOf(letters(26));
    const heartbeats = new Heartbeats();
    const excluding = (bits: number, window: number) => ({
      view: 1,
      window,
      excluded: Uint32Array.of(bits),
      present: set(view, "a"),
    });
    for (let bits = 0; bits < FRAME_LISTS.heartbeats; bits++)
      heartbeats.merge(excluding(bits, WINDOW + (bits % 8)), view);
    heartbeats.merge(excluding(0, WINDOW + 8), view);
    const sent = heartbeats.takeUpdates().map(({ window }) => window);
    assert.deepEqual([sent.length, sent[0], sent.at(-1)], [FRAME_LISTS.heartbeats, WINDOW + 8, WINDOW]);
    assert.deepEqual(
      heartbeats.takeUpdates().map(({ window }) => window),
      [WINDOW],
    );
  });

  it("reuse the received message until bits are added", () => {
    const heartbeats = new Heartbeats();
    const heard = heartbeat("ab");
    heartbeats.merge(heard, VIEW);
    for (const sent of [heartbeats.takeUpdates()[0], heartbeats.all()[0]]) assert.equal(sent, heard);
    heartbeats.merge(heartbeat("abc"), VIEW);
    heartbeats.merge(heartbeat("d"), VIEW);
    const [sent] = heartbeats.all();
    assert.deepEqual(
      [listed(heard.present), listed(sent!.present), heartbeats.all()[0] === sent],
      [[0, 1], [0, 1, 2, 3], true],
    );
  });

  it("that arrive in a short bitset still have room for every position of the view", () => {
    const view = viewOf(letters(40));
    const heartbeats = new Heartbeats();
    heartbeats.merge({ view: 1, window: WINDOW, excluded: EMPTY_BITSET, present: Uint32Array.of(1) }, view);
    heartbeats.set(view, WINDOW, EMPTY_BITSET, 39);
    assert.deepEqual(listed(heartbeats.presentFor(0, view, WINDOW)), [0, 39]);
  });

  it("beyond the limit of groups per window are dropped and counted, while known groups still grow", () => {
    const ids = letters(26);
    const view = viewOf(ids);
    const dropped = nothingDropped();
    const heartbeats = new Heartbeats(dropped);
    const excluding = (bits: number) => ({
      view: 1,
      window: WINDOW,
      excluded: Uint32Array.of(bits),
      present: set(view, "a"),
    });
    for (let bits = 0; bits < MAX_GROUPS_PER_WINDOW; bits++)
      assert.notEqual(heartbeats.merge(excluding(bits), view), null);
    assert.equal(dropped.roll_calls, 0);
    assert.equal(heartbeats.merge(excluding(MAX_GROUPS_PER_WINDOW), view), null);
    assert.equal(heartbeats.set(view, WINDOW, Uint32Array.of(MAX_GROUPS_PER_WINDOW), 1), null);
    assert.notEqual(heartbeats.set(view, WINDOW, emptyBitset(26), 1), null);
    assert.equal(dropped.roll_calls, 2);
    assert.notEqual(
      heartbeats.set(view, WINDOW + 1, Uint32Array.of(MAX_GROUPS_PER_WINDOW), 1),
      null,
      "the next window has room",
    );
  });
});
