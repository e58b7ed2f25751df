// Tests the shell: how it executes each effect, which clock it gives the core, and when it wakes the core.

import assert from "node:assert/strict";
import { describe, it, mock, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { pino } from "pino";
import type { SwarmClock } from "../../../node/agent/runtime/clock.ts";
import { Shell } from "../../../node/agent/runtime/shell.ts";
import type { LoadswarmError } from "../../../node/common/errors.ts";
import type { Effect, In } from "../../../node/core/events.ts";
import { type Network, SOLO } from "../../../node/mesh/network.ts";
import { member } from "../../core/support.ts";

const SELF = { id: "self", name: "self", zone: "", addresses: [], api: "", weight: 1, startLeadMs: 0 };
const B = member("b");

/** Creates a shell around a mock core that records its inputs and returns the effects given by `react`. */
function setUp(t: TestContext, react: (input: In) => Effect[] = () => [], more = {}) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const calls: string[] = [];
  const record = (what: string) => (value: unknown) =>
    void calls.push(`${what} ${JSON.stringify(value) ?? String(value)}`);
  const inputs: { readonly input: In; readonly localMs: number }[] = [];
  const local = { nowMs: 1000 };
  const clock = { localMs: () => local.nowMs, nowMs: () => local.nowMs + 77, takeWallStep: () => null } as SwarmClock;
  const network: Network = {
    ...SOLO,
    send: (to, frame) => record("send")({ to: to.id, frame }),
    broadcast: record("broadcast"),
    hold: (members) => record("hold")(members.map(({ id }) => id)),
    probe: ({ id }) => record("probe")(id),
    unlink: record("unlink"),
  };
  const shell = new Shell({
    self: SELF,
    clock,
    network,
    log: pino({ level: "silent" }),
    assign: record("assign"),
    lease: (untilMs) => record("lease")(String(untilMs)),
    clockOffset: record("clockOffset"),
    event: record("event"),
    store: record("store"),
    ...more,
  });
  mock.method(shell.machine, "handle", (input: In, localMs: number) => {
    inputs.push({ input, localMs });
    return react(input);
  });
  /** Advances both local time and the mock timers. */
  const pass = (ms: number): void => {
    local.nowMs += ms;
    t.mock.timers.tick(ms);
  };
  return { shell, network, calls, inputs, local, pass, kinds: () => inputs.map(({ input }) => input.kind) };
}

const EFFECTS: readonly (readonly [Effect, string])[] = [
  [{ kind: "send", to: "b", frame: { goodbye: true } }, 'send {"to":"b","frame":{"goodbye":true}}'],
  [{ kind: "broadcast", frame: { hello: true } }, 'broadcast {"hello":true}'],
  [{ kind: "neighbours", members: [B] }, 'hold ["b"]'],
  [{ kind: "probe", member: B }, 'probe "b"'],
  [{ kind: "unlink", peer: "b" }, 'unlink "b"'],
  [{ kind: "lease", untilMs: 1234.5 }, 'lease "1234.5"'],
  [{ kind: "lease", untilMs: Number.POSITIVE_INFINITY }, 'lease "Infinity"'],
  [{ kind: "clock", offsetMs: -0.25 }, "clockOffset -0.25"],
  [{ kind: "store", state: { view: 2 } }, 'store {"view":2}'],
  [{ kind: "store", state: null }, "store null"],
  [
    { kind: "emit", event: { type: "left", member: "b", name: "b", atMs: 1 } },
    'event {"type":"left","member":"b","name":"b","atMs":1}',
  ],
];

describe("effects", () => {
  for (const [effect, expected] of EFFECTS) {
    it(`the effect ${effect.kind} calls ${expected.split(" ")[0]}`, (t) => {
      const { shell, calls } = setUp(t, () => [effect]);
      shell.linkUp("b");
      assert.deepEqual(calls, [expected]);
    });
  }

  it("run in order, and an input that one of them causes is handled after all of them", (t) => {
    const { shell, calls, kinds, network } = setUp(t, ({ kind }) =>
      kind === "linkUp"
        ? [
            { kind: "unlink", peer: "x" },
            { kind: "lease", untilMs: 5 },
          ]
        : [{ kind: "lease", untilMs: 6 }],
    );
    mock.method(network, "unlink", (peer: string) => {
      calls.push("unlink");
      shell.linkDown(peer);
    });
    shell.linkUp("b");
    assert.deepEqual(kinds(), ["linkUp", "linkDown"]);
    assert.deepEqual(calls, ["unlink", 'lease "5"', 'lease "6"']);
  });
});

describe("inputs", () => {
  it("carry local time, not swarm time", (t) => {
    const { shell, inputs } = setUp(t);
    shell.start();
    shell.refused("b");
    assert.deepEqual(inputs, [
      { input: { kind: "wake" }, localMs: 1000 },
      { input: { kind: "refused", peer: "b" }, localMs: 1000 },
    ]);
  });

  it("are ignored after the shell stops, and no timer remains", (t) => {
    const { shell, kinds, pass } = setUp(t, () => [{ kind: "wakeAt", atMs: 1050 }]);
    shell.start();
    shell.stop();
    shell.linkUp("b");
    pass(1000);
    assert.deepEqual(kinds(), ["wake"]);
  });
});

describe("a pending command", () => {
  for (const when of ["before", "after"]) {
    it(`is rejected immediately if it was sent ${when} the stop`, async (t) => {
      const { shell } = setUp(t);
      if (when === "after") shell.stop();
      const result = shell.request({ kind: "summarise", run: "r" }).catch((error: LoadswarmError) => error.code);
      shell.stop();
      assert.equal(await Promise.race([result, nextTurn("nothing")]), "UNREACHABLE");
    });
  }
});

/** Each row holds a name, wake-up requests as [made at, wake at], and the expected wake-ups, in ms after the start. */
const WAKE_REQUESTS: readonly (readonly [string, readonly (readonly [number, number])[], readonly number[]])[] = [
  ["once, at the requested time", [[0, 40]], [40]],
  ["immediately, if the requested time has passed", [[10, 5]], [10]],
  [
    "at the later time, if the request was postponed",
    [
      [0, 40],
      [20, 90],
    ],
    [90],
  ],
  [
    "at the earlier time, if the request was brought forward",
    [
      [0, 90],
      [20, 40],
    ],
    [40],
  ],
  [
    "never, if the request was cancelled",
    [
      [0, 40],
      [20, Number.POSITIVE_INFINITY],
    ],
    [],
  ],
  [
    "at the new time, if a cancelled request was renewed",
    [
      [0, 40],
      [20, Number.POSITIVE_INFINITY],
      [30, 60],
    ],
    [60],
  ],
  ["no earlier than a fractional millisecond", [[0, 40.5]], [41]],
];

describe("the core is woken", () => {
  for (const [what, requests, expected] of WAKE_REQUESTS) {
    it(what, (t) => {
      const { shell, inputs, local, pass } = setUp(t, (input) =>
        input.kind === "linkUp" ? [{ kind: "wakeAt", atMs: 1000 + Number(input.peer) }] : [],
      );
      for (let ms = 0; ms < 200; ms++) {
        for (const [madeAt, wakeAtMs] of requests) if (madeAt === ms) shell.linkUp(String(wakeAtMs));
        pass(1);
      }
      const woken = inputs
        .filter(({ input }) => input.kind === "wake")
        .map(({ localMs }) => Math.floor(localMs - 1000));
      // A timer with a delay of 0 fires on the next tick, so a wake-up may be 1 ms late.
      assert.deepEqual(
        woken.map((ms) => (expected.includes(ms - 1) ? ms - 1 : ms)),
        expected,
      );
      assert.equal(local.nowMs, 1200);
    });
  }

  it("repeatedly, each time it requests a wake-up", (t) => {
    const { shell, inputs, pass, local } = setUp(t, () => [{ kind: "wakeAt", atMs: local.nowMs + 100 }]);
    shell.start();
    for (let ms = 0; ms < 450; ms++) pass(1);
    assert.deepEqual(
      inputs.map(({ localMs }) => localMs),
      [1000, 1100, 1200, 1300, 1400],
    );
  });
});

it("frames wait in order while a sandbox may still use a share, and other effects do not", async (t) => {
  const sends = ["b", "c"].map((to) => ({ kind: "send", to, frame: {} }));
  const { shell, calls } = setUp(t, () => [...sends, { kind: "lease", untilMs: 5 }]);
  const released = Promise.withResolvers();
  shell.holdFrames(released.promise);
  shell.start();
  assert.deepEqual(calls.splice(0), ['lease "5"']);
  released.resolve();
  await nextTurn();
  assert.deepEqual(calls, ['send {"to":"b","frame":{}}', 'send {"to":"c","frame":{}}']);
});

it("an agent neither closes a link nor leaves until the last hold on its frames has ended", async (t) => {
  const { shell, calls } = setUp(t, () => [{ kind: "unlink", peer: "b" }, { kind: "left" }]);
  const last = Promise.withResolvers();
  void shell.left.then(() => calls.push("left"));
  shell.holdFrames(Promise.resolve());
  shell.holdFrames(last.promise);
  shell.start();
  await nextTurn();
  assert.deepEqual(calls, []);
  last.resolve();
  await nextTurn();
  assert.deepEqual(calls, ['unlink "b"', "left"]);
});

it("a lease tells the engine since when the share was kept, so that it sends nothing that others have sent", (t) => {
  const lease = t.mock.fn();
  setUp(t, () => [{ kind: "lease", untilMs: 9, shareKeptSinceMs: 4 }], { lease }).shell.start();
  assert.deepEqual(lease.mock.calls[0].arguments, [9, 4]);
});
