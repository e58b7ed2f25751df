// Tests which peer an agent pulls the full state from when several have a differing digest.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  MAX_OPEN_PULLS,
  PULL_EVERY_MS,
  QUIET_FLUSH_MS,
  IDLE_HEARTBEAT_WINDOWS,
  WINDOW_MS,
} from "../../../node/core/limits.ts";
import { GossipFixture, pulls } from "./single-agent.ts";

it("a newer view is pulled from few peers at once, and from others if those do not respond", () => {
  const a = new GossipFixture("bcdef").link(..."bcdef");
  for (const peers of ["bcdef", "def"]) {
    for (const from of peers) a.hear(from, { peerStatus: a.peerStatus({ view: 9 }) });
    assert.equal(pulls(a.sent()), MAX_OPEN_PULLS);
    a.nowMs += PULL_EVERY_MS;
  }
});

describe("neighbours with differing digests", () => {
  for (const [when, everyMs] of [
    ["in active mode", QUIET_FLUSH_MS],
    ["in idle mode", IDLE_HEARTBEAT_WINDOWS * WINDOW_MS],
  ] as const) {
    it(`are pulled from in turn ${when}, even if their frames always arrive in the same order`, () => {
      const a = new GossipFixture("bcde").link("b", "c", "d", "e");
      const asked: string[] = [];
      for (let ms = 0; ms <= 10 * Math.max(everyMs, PULL_EVERY_MS); ms += everyMs) {
        for (const from of "bcd") {
          a.hear(from, { peerStatus: a.peerStatus({ digest: a.peerStatus().digest ^ 1 }) });
          if (pulls(a.sent(from)) > 0) asked.push(from);
          a.nowMs++;
        }
        a.hear("e", { peerStatus: a.peerStatus() });
        a.nowMs += everyMs - 3;
      }
      assert.ok(asked.length >= 6, asked.join(""));
      for (const from of "bcd") assert.ok(asked.slice(0, 5).includes(from), `${from} is not among ${asked.join("")}`);
    });
  }

  it("are still pulled from when one of them falls silent", () => {
    const a = new GossipFixture("bc").link("b", "c");
    const other = () => ({ peerStatus: a.peerStatus({ digest: a.peerStatus().digest ^ 1 }) });
    a.hear("c", other());
    let asked = 0;
    for (let i = 0; i < 10; i++) {
      a.hear("b", other());
      asked += pulls(a.sent("b"));
      a.nowMs += PULL_EVERY_MS;
    }
    assert.ok(asked >= 7, String(asked));
  });
});
