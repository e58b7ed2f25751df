// Tests the limits on how many non-members are linked and how fast they may connect, even with ever new peer ids.

import assert from "node:assert/strict";
import { connect, type Socket } from "node:net";
import { describe, it } from "node:test";
import { MAX_NON_MEMBERS, NON_MEMBER_GRACE_MS, Admission } from "../../node/mesh/admission.ts";
import { until } from "../support/until.ts";
import { startNode } from "./support.ts";

const BURST = 300;

/** Connects `times` times from one address and returns how many connections were accepted. */
function accepted(admission: Admission, times: number, nowMs: number, ip = "10.0.0.1"): number {
  let yes = 0;
  for (let i = 0; i < times; i++) if (admission.connects(ip, nowMs) !== null) yes++;
  return yes;
}

describe("inbound connections", () => {
  it("from one address are accepted up to a burst and then at 20 a second, and refusals are counted", () => {
    const admission = new Admission();
    assert.equal(accepted(admission, 1000, 0), BURST);
    assert.equal(admission.refused, 1000 - BURST);
    assert.equal(accepted(admission, 1000, 10_000), 200);
    assert.equal(accepted(admission, 1000, 20_000, "10.0.0.2"), BURST, "other addresses are not affected");
  });

  const networks: readonly [string, string, boolean][] = [
    ["2001:db8:1:2::1", "2001:db8:1:2:ffff::5", true],
    ["2001:db8:1:2::1", "2001:0DB8:1:2:0:0:0:9", true],
    ["2001:db8::1", "2001:db8::2", true],
    ["2001:db8:1:2::1", "2001:db8:1:3::1", false],
    ["::1", "2001::1", false],
    ["::ffff:10.0.0.1", "::ffff:10.0.0.2", false],
  ];
  for (const [a, b, isSame] of networks) {
    it(`from ${a} and ${b} have ${isSame ? "one shared limit" : "separate limits"}`, () => {
      const admission = new Admission();
      assert.equal(accepted(admission, BURST + 1, 0, a), BURST);
      assert.equal(accepted(admission, BURST, 5000, b), isSame ? 100 : BURST);
    });
  }

  it("start their handshakes at a limited rate, whatever their address", () => {
    const admission = new Admission();
    const waits = (nowMs: number) => Array.from({ length: 7 }, (_, i) => admission.connects(`10.0.0.${i}`, nowMs));
    assert.deepEqual(waits(1000), [0, 0, 0, 0, 10, 20, 30]);
    assert.deepEqual(waits(1010), [30, 40, 50, 60, 70, 80, 90]);
    assert.deepEqual(waits(2000), [0, 0, 0, 0, 10, 20, 30]);
  });

  it("are refused while too many handshakes are queued", () => {
    const admission = new Admission();
    const many = (nowMs: number) =>
      Array.from({ length: 1000 }, (_, i) => admission.connects(`10.${i % 250}.0.1`, nowMs));
    const waits = many(0).filter((waitMs) => waitMs !== null);
    assert.deepEqual([waits.length, waits.at(-1), admission.refused], [305, 3010, 695]);
    assert.equal(many(1000).filter((waitMs) => waitMs !== null).length, 100);
  });

  it("over the limit are refused by a real agent before the handshake", async () => {
    await using node = await startNode();
    const sockets: Socket[] = [];
    let closed = 0;
    await until("many are refused and closed", () => {
      // The accepted connections stay open, waiting for a handshake that never comes.
      for (let i = 0; i < 20 && sockets.length < 2 * BURST; i++) {
        sockets.push(
          connect(node.at.port, node.at.host)
            .resume()
            .on("error", () => {})
            .on("close", () => closed++),
        );
      }
      return node.mesh.counters().connectionsRefused >= 20 && closed >= 20;
    });
    for (const socket of sockets) socket.destroy();
  });
});

describe("another non-member", () => {
  const full = (ageMs: number) => new Array<number>(MAX_NON_MEMBERS - 1).fill(0).toSpliced(7, 0, ageMs);
  const rows: readonly [string, number[], boolean, number | null][] = [
    ["is linked while the limit is not reached", full(NON_MEMBER_GRACE_MS).slice(1), true, null],
    ["is refused if all linked non-members are recent", full(NON_MEMBER_GRACE_MS - 1), false, null],
    ["evicts the non-member that has been linked longest", full(NON_MEMBER_GRACE_MS), true, 7],
  ];
  for (const [name, agesMs, isAdmitted, evictIndex] of rows) {
    it(name, () => {
      const admission = new Admission();
      assert.deepEqual(admission.arrives(agesMs), { isAdmitted, evictIndex });
      assert.equal(admission.refused, agesMs.length < MAX_NON_MEMBERS ? 0 : 1);
    });
  }

  it("sees the true ages of the links even if the wall clock was set back", async (t) => {
    const arrives = t.mock.method(Admission.prototype, "arrives");
    await using node = await startNode();
    await using first = await startNode({ join: [node.at] });
    await until("the first one is linked", () => node.links.has(first.mesh.self));
    const now = Date.now;
    t.mock.method(Date, "now", () => now() - 3_600_000);
    await using second = await startNode({ join: [node.at] });
    await until("the second one is linked", () => node.links.has(second.mesh.self));
    const agesMs = arrives.mock.calls.flatMap((call) => call.arguments[0]);
    assert.ok(agesMs.length > 0 && agesMs.every((ageMs) => ageMs >= 0), `${agesMs.join()} ms`);
  });
});
