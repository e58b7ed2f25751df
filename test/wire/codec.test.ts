// Tests that frames round-trip, that neighbouring versions understand each other, and that invalid values are rejected.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import protobuf from "protobufjs";
import { LoadswarmError } from "../../node/common/errors.ts";
import type { Frame, Report, Scope } from "../../node/core/frame.ts";
import { BATCH_CHARACTERS } from "../../node/core/limits.ts";
import type { MemberRecord, RunRecord } from "../../node/core/records.ts";
import { decodeFrame, encodeFrame, MAX_FRAME_BYTES } from "../../node/wire/codec.ts";
import { MAX_PLAN_BYTES, planHash } from "../../node/wire/plan-hash.ts";
import { ALIVE, document, FRAMES, LOST, REPORT, RUN, STOPPED } from "./frames.ts";

describe("a frame", () => {
  for (const [name, frame] of Object.entries(FRAMES)) {
    it(`round-trips: ${name}`, () => {
      assert.deepEqual(decodeFrame(encodeFrame(frame)), frame);
    });
  }

  it("carries the largest hello that the core makes", () => {
    assert.ok(3 * BATCH_CHARACTERS + MAX_PLAN_BYTES < MAX_FRAME_BYTES);
  });

  it("from a newer version is decoded, and its unknown fields are skipped", () => {
    const writer = protobuf.Writer.create();
    writer.raw(encodeFrame(FRAMES["hello"]!));
    writer.uint32((99 << 3) | 0).uint64(7);
    writer.uint32((100 << 3) | 2).string("news");
    writer.uint32((101 << 3) | 1).double(1.5);
    writer.uint32((102 << 3) | 5).float(1.5);
    assert.deepEqual(decodeFrame(writer.finish()), FRAMES["hello"]);
  });

  it("with a member record from a newer version is decoded too", () => {
    const newer = protobuf.Writer.create().raw(encodeFrame({ members: [ALIVE] }).subarray(2));
    newer.uint32((50 << 3) | 2).string("news");
    const body = newer.finish();
    const frame = protobuf.Writer.create()
      .uint32((2 << 3) | 2)
      .bytes(body)
      .finish();
    const known = encodeFrame({ members: [ALIVE] });
    assert.equal(known[0], (2 << 3) | 2);
    assert.ok(known[1]! < 128, "the length prefix that was removed above is one byte");
    assert.deepEqual(decodeFrame(frame).members, [ALIVE]);
  });
});

describe("an agent with an older schema", () => {
  // This schema has only a subset of the fields of members and runs.
  const old = protobuf
    .parse(`
    syntax = "proto3";
    message Frame { bool hello = 1; repeated Member members = 2; repeated Run runs = 26; QueryResponse query_response = 6; }
    message Member {
      string id = 1; uint32 incarnation = 2; uint32 state = 3; string name = 4; string zone = 5; repeated string addresses = 6;
      string api = 7; double weight = 8; double from_ms = 9; double until_ms = 10;
    }
    message Run {
      string id = 1; string document = 2; string plan_hash = 3; string author = 4;
      double published_at_ms = 5; double not_after_ms = 6; Control control = 7;
    }
    message Control {
      uint32 sequence = 1; string author = 2; double start_at_ms = 3; double stop_at_ms = 4; uint32 stop_reason = 5;
    }
    message QueryResponse { uint32 id = 1; }
  `)
    .root.lookupType("Frame");

  it("sends frames that decode correctly", () => {
    const { untilMs: _none, ...alive } = ALIVE;
    const { plan: _parsed, ...spec } = STOPPED.spec;
    const bytes = old
      .encode({
        hello: true,
        members: [
          { ...alive, state: 0 },
          { ...LOST, state: 2 },
        ],
        runs: [{ ...spec, control: { ...STOPPED.control, stopReason: 2 } }],
      })
      .finish();
    assert.deepEqual(decodeFrame(bytes), {
      hello: true,
      members: [
        { ...ALIVE, view: 0 },
        { ...LOST, view: 0 },
      ],
      runs: [{ ...STOPPED, control: { ...STOPPED.control, lineage: null } }],
    });
  });

  it("decodes the fields that it knows", () => {
    const decoded = old.decode(encodeFrame({ ...FRAMES["hello"], ...FRAMES["agreement"] }));
    const { members, runs } = old.toObject(decoded) as {
      members: { id: string; weight: number }[];
      runs: { id: string }[];
    };
    assert.deepEqual(
      members.map(({ id, weight }) => [id, weight]),
      [
        [ALIVE.id, 1.75],
        [LOST.id, 1.75],
      ],
    );
    assert.deepEqual(
      runs.map(({ id }) => id),
      ["wire-1", "wire-2"],
    );
  });
});

describe("the decoder rejects", () => {
  const member = (more: Partial<MemberRecord>): Frame => ({ members: [{ ...ALIVE, ...more }] });
  const gone = (more: Partial<MemberRecord>): Frame => ({ members: [{ ...LOST, ...more }] });
  const spec = (more: Partial<RunRecord["spec"]>): Frame => ({ runs: [{ ...RUN, spec: { ...RUN.spec, ...more } }] });
  const control = (more: Partial<RunRecord["control"]>): Frame => ({
    runs: [{ ...STOPPED, control: { ...STOPPED.control, ...more } }],
  });
  const report = (more: Partial<Report["snapshot"]>): Frame => ({
    reports: [{ since: 0, snapshot: { ...REPORT.snapshot, ...more } }],
  });
  const sketch = (more: object): Frame => {
    const [point] = REPORT.snapshot.points;
    return report({ points: [{ ...point!, duration: { ...point!.duration, ...more } }] });
  };
  const scope = (more: Partial<Scope>): Frame => {
    const { query } = FRAMES["a query of many members"]!;
    return { query: { ...query!, scope: { ...query!.scope!, ...more } } };
  };
  const planned = (text: string): Frame => spec({ document: text, planHash: planHash(text) });
  const YEAR_2201 = Date.UTC(2202, 0);

  const cases: readonly [string, Frame, RegExp][] = [
    ["a negative weight", member({ weight: -1 }), /weight/],
    ["a weight of zero", member({ weight: 0 }), /weight/],
    ["a weight near zero", member({ weight: 1e-9 }), /weight/],
    ["more workers than an agent may have", member({ weight: 1025 }), /weight/],
    ["a weight that is not a number", member({ weight: NaN }), /weight/],
    ["an infinite weight", member({ weight: Infinity }), /weight/],
    ["a billionfold weight", member({ weight: 1e9 }), /weight/],
    ["a share that starts after the year 2200", member({ fromMs: YEAR_2201 }), /fromMs/],
    ["a share that starts at a negative time", member({ fromMs: -1 }), /fromMs/],
    ["a share start that is not a number", member({ fromMs: NaN }), /fromMs/],
    ["a share that ends after the year 2200", gone({ untilMs: YEAR_2201 }), /untilMs/],
    ["a share end that is not a number", member({ untilMs: NaN }), /untilMs/],
    ["a view beyond 2^53", member({ view: 2 ** 60 }), /view/],
    ["an incarnation beyond 2^53", member({ incarnation: 2 ** 60 }), /incarnation/],
    ["a member without an id", member({ id: "" }), /id/],
    ["a name of a kilobyte", member({ name: "x".repeat(1024) }), /name/],
    ["seventeen addresses", member({ addresses: new Array(17).fill("x") }), /addresses/],
    ["an address of a kilobyte", member({ addresses: ["x".repeat(1024)] }), /text/],
    ["too many members", { members: new Array(10_001).fill(ALIVE) }, /members/],
    ["too many runs", { runs: new Array(201).fill(RUN) }, /runs/],
    ["a run without an id", spec({ id: "" }), /id/],
    ["a run without an author", spec({ author: "" }), /author/],
    ["a plan that does not match its hash", spec({ document: `${document} ` }), /hash/],
    ["a plan that is not canonical", planned(document.replace("{", "{ ")), /canonical/],
    ["a plan in YAML", planned("name: x"), /canonical/],
    ["a plan that is invalid", planned('{"name":"x"}'), /invalid/],
    ["a plan that is nothing but brackets", planned("[".repeat(500_000)), /canonical/],
    ["a plan that is nothing but nested maps", planned('{"a":'.repeat(100_000)), /canonical/],
    ["a plan of more than 1 MiB", planned("x".repeat(MAX_PLAN_BYTES + 1)), /document/],
    [
      "a scaling factor above the maximum",
      control({ scaling: { orderedAtMs: 0, factors: [{ fromMs: 0, factor: 1001 }] } }),
      /factor/,
    ],
    [
      "rate changes that are not in order",
      control({ scaling: { orderedAtMs: 0, factors: [5, 4].map((fromMs) => ({ fromMs, factor: 1 })) } }),
      /not in order/,
    ],
    [
      "a miss beyond the circle",
      control({
        decisions: [
          {
            decidedAtMs: 1,
            fromMs: 2,
            misses: [{ memberHash: 1, stripe: { low: 1, width: 2 ** 32 }, fromMs: 2, untilMs: 3 }],
          },
        ],
      }),
      /a miss/,
    ],
    ["a stop without a reason", control({ stopReason: null }), /stop/],
    ["a reason without a stop", control({ stopAtMs: null }), /stop/],
    ["a start beyond the year 2200", control({ startAtMs: YEAR_2201 }), /startAtMs/],
    ["a lineage of a kilobyte", control({ lineage: "x".repeat(1024) }), /lineage/],
    ["a start that is not a number", control({ startAtMs: NaN }), /startAtMs/],
    ["a notAfter beyond the year 2200", spec({ notAfterMs: YEAR_2201 }), /notAfterMs/],
    ["a report without a member", report({ member: "" }), /member/],
    ["a report without a run", report({ run: "" }), /run/],
    [
      "a count beyond 2^53",
      report({ totals: { scenarios: [{ ...REPORT.snapshot.totals.scenarios[0], dropped: [2 ** 60] }] } }),
      /not within/,
    ],
    [
      "too many reasons for dropping",
      report({ totals: { scenarios: [{ ...REPORT.snapshot.totals.scenarios[0], dropped: new Array(99).fill(1) }] } }),
      /dropped/,
    ],
    ["a query timeout above the maximum", scope({ timeoutMs: 60_001 }), /timeoutMs/],
    ["a query scope without a lineage", scope({ lineage: "" }), /lineage/],
    ["too many points", report({ points: new Array(1001).fill(REPORT.snapshot.points[0]) }), /points/],
    [
      "an interval index above the maximum",
      report({ points: [{ ...REPORT.snapshot.points[0]!, index: 100_001 }] }),
      /index/,
    ],
    ["a sketch whose buckets do not rise", sketch({ index: [3, 3], count: [1, 1] }), /buckets/],
    ["a sketch whose buckets fall", sketch({ index: [3, 2], count: [1, 1] }), /sketch|buckets|gap/],
    ["a sketch with a bucket beyond the last", sketch({ index: [2304], count: [1] }), /buckets/],
    ["a sketch with more counts than buckets", sketch({ index: [1], count: [1, 1] }), /buckets/],
    ["a sketch with a negative sum", sketch({ sum: -1 }), /sum/],
    ["a sketch with a maximum that is not a number", sketch({ max: NaN }), /max/],
    ["a query without a run", { query: { id: 1, run: "", have: [] } }, /run/],
    [
      "a query that lists too many stored reports",
      { query: { id: 1, run: "r", have: new Array(10_001).fill({ member: "a", sequence: 1 }) } },
      /have/,
    ],
  ];
  for (const [name, frame, message] of cases) {
    it(name, () => {
      assert.throws(
        () => decodeFrame(encodeFrame(frame)),
        (error) => error instanceof LoadswarmError && error.code === "WIRE_INVALID" && message.test(error.message),
      );
    });
  }

  const raw: readonly [string, (writer: protobuf.Writer) => unknown, RegExp][] = [
    [
      "an unknown state",
      (w) =>
        w
          .uint32((2 << 3) | 2)
          .fork()
          .uint32(10)
          .string("a")
          .uint32(24)
          .uint32(3)
          .ldelim(),
      /state/,
    ],
    [
      "a run without a control register",
      (w) =>
        w
          .uint32((26 << 3) | 2)
          .fork()
          .uint32(10)
          .string("r")
          .ldelim(),
      /control/,
    ],
  ];
  for (const [name, write, message] of raw) {
    it(name, () => {
      const writer = protobuf.Writer.create();
      write(writer);
      assert.throws(() => decodeFrame(writer.finish()), { code: "WIRE_INVALID", message });
    });
  }

  it("a frame larger than the limit, before reading any of it", () => {
    assert.throws(() => decodeFrame(new Uint8Array(MAX_FRAME_BYTES + 1)), /larger/);
  });

  it("invalid protobuf, keeping the cause and giving a hint about versions", () => {
    assert.throws(
      () => decodeFrame(new Uint8Array([0xff])),
      (error) => error instanceof LoadswarmError && error.cause instanceof Error && /versions/.test(error.hint),
    );
  });
});
