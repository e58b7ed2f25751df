// Tests that a permit allows exactly one run of the signed plan, and nothing else.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { createRequire } from "node:module";
import { describe, it } from "node:test";
import { checkFactor, stepOf } from "../../node/agent/permission.ts";
import type { RunRecord, RunSpec } from "../../node/core/records.ts";
import { keyedId } from "../../node/core/runs/runs.ts";
import { canonical } from "../../node/plan/syntax/canonical.ts";
import { decodeFrame, encodeFrame } from "../../node/wire/codec.ts";
import {
  isOperator,
  keyHashOf,
  makePermit,
  newOperator,
  Operators,
  type Permission,
  readOperatorKey,
  swarmName,
} from "../../node/wire/permit.ts";
import { planHash } from "../../node/wire/plan-hash.ts";
import { RUN } from "./frames.ts";

const [ours, other] = [newOperator(), newOperator()];
const KEY = "0123456789".repeat(6) + "abcd";
const UNTIL_MS = RUN.spec.notAfterMs + 1000;
const SWARM = swarmName(new TextEncoder().encode("key"));
const PERMISSION: Permission = { swarm: SWARM, planHash: RUN.spec.planHash, keyHash: KEY, notAfterMs: UNTIL_MS };

function signed(change: Partial<Permission> = {}, pem = ours.pem): string {
  return makePermit(readOperatorKey(pem), { ...PERMISSION, ...change });
}

function spec(change: Partial<RunSpec> = {}): RunSpec {
  return { ...RUN.spec, id: keyedId(RUN.spec.plan.name, KEY), permit: signed(), ...change };
}

const operators = (): Operators => new Operators([ours.operator], SWARM);
const without = ({ permit: _none, ...rest }: RunSpec): RunSpec => rest;

const permits = (by: Operators, spec: RunSpec): boolean => by.checked({ ...RUN, spec }).spec.refusal === undefined;

describe("a run that an operator permits", () => {
  it("is accepted until its permit expires, whichever operator signed it", () => {
    assert.equal(operators().refusalOf(spec()), null);
    assert.equal(operators().refusalOf(spec({ notAfterMs: UNTIL_MS })), null);
    const both = new Operators([other.operator, ours.operator], SWARM);
    assert.equal(both.refusalOf(spec({ permit: signed({}, other.pem) })), null);
  });

  it("is accepted repeatedly, because every hello repeats it", () => {
    const same = operators();
    for (let i = 0; i < 3; i++) assert.equal(permits(same, spec()), true);
    assert.equal(same.refused, 0);
  });

  it("is needed unless a peer's run is that of the agent's own script and claims no permit", () => {
    const codeFor = ({ id }) => (id === spec().id ? { sha256: "own" } : null);
    const strict = new Operators([ours.operator], SWARM, { planHash: "other", keyHash: "other", codeFor });
    const runs = [without(spec()), without(spec({ id: "another" })), spec({ permit: "1.x" })];
    assert.deepEqual(
      runs.map((run) => permits(strict, run)),
      [true, false, false],
    );
    assert.match(strict.refusalOf(runs[0]), /no operator has signed/, "a client may not publish it");
  });

  const refused: readonly [string, RunSpec, RegExp][] = [
    ["is not signed", without(spec()), /no operator has signed/],
    ["has a malformed permit", spec({ permit: "1.x" }), /cannot be read/],
    ["has a permit with trailing characters", spec({ permit: `${signed()}x` }), /cannot be read/],
    ["is signed by an unknown key", spec({ permit: signed({}, other.pem) }), /not one of the configured operators/],
    ["was signed for another plan", spec({ planHash: planHash("{}") }), /forged/],
    ["was signed for another swarm", spec({ permit: signed({ swarm: "local" }) }), /forged/],
    ["reuses another run's permit", spec({ id: `${RUN.spec.plan.name}-another` }), /another run/],
    ["may last longer than was signed", spec({ notAfterMs: UNTIL_MS + 1 }), /ends before/],
    [
      "has a permit with an altered expiry",
      spec({ permit: signed().replace(`.${UNTIL_MS}.`, `.${UNTIL_MS + 5}.`) }),
      /forged/,
    ],
    [
      "names a known operator but is signed by another key",
      spec({ permit: signed({}, other.pem).replace(other.operator, ours.operator) }),
      /forged/,
    ],
  ];
  for (const [what, run, why] of refused) {
    it(`is refused, counted and logged once if it ${what}`, () => {
      const logged: string[] = [];
      const strict = new Operators([ours.operator], SWARM, null, (_run, reason) => logged.push(reason));
      // A valid permit is cached first, to show that the cache does not admit the invalid run.
      assert.equal(permits(strict, spec()), true);
      assert.match(strict.refusalOf(run) ?? "", why);
      assert.deepEqual([permits(strict, run), permits(strict, run)], [false, false]);
      assert.equal(strict.refused, 2);
      assert.equal(logged.length, 1);
    });
  }

  it("may be scaled down; scaling up is removed, and the rest of the record applies", () => {
    const [strict, trusting] = [operators(), new Operators([], SWARM)];
    const run = (factor: number): RunRecord => {
      const control = {
        ...RUN.control,
        stopAtMs: 1,
        stopReason: "stopped",
        scaling: { orderedAtMs: 1, factors: [{ fromMs: 0, factor }] },
      } as const;
      return { spec: spec(), control };
    };
    for (const factor of [0, 1])
      assert.equal(strict.withPermitted(run(factor)).control.scaling!.factors[0]!.factor, factor);
    const { scaling, stopReason } = strict.withPermitted(run(1.01)).control;
    assert.deepEqual([scaling, stopReason, strict.refused], [undefined, "stopped", 1]);
    assert.deepEqual(trusting.withPermitted(run(2)), run(2));
  });

  it("may be scaled up to the factor of its plan, and falls back to that", () => {
    for (const signed of [0.5, 3]) {
      const permitted = (factor: number) => {
        const control = { ...RUN.control, scaling: { orderedAtMs: 1, factors: [{ fromMs: 0, factor }] } };
        const run = { spec: { ...spec(), plan: { ...RUN.spec.plan, factor: signed } }, control };
        return operators().withPermitted(run).control.scaling!.factors[0]!.factor;
      };
      assert.deepEqual([0.1, signed, 2 * signed].map(permitted), [0.1, signed, signed]);
    }
  });

  it("may be restored by the factor 1, whatever the factor of its plan", () => {
    for (const signed of [0.1, 2 / 3, 3]) {
      const run = { ...RUN, spec: { ...spec(), plan: { ...RUN.spec.plan, factor: signed } } };
      const check = (factor: number) => checkFactor(run, stepOf(run, { factor }, 0).factor, operators());
      assert.doesNotThrow(() => [0, 0.5, 1].forEach(check));
      assert.throws(() => check(1.01), { code: "KEY_MISSING" });
    }
  });

  it("needs no permit if no operators are configured", () => {
    assert.equal(new Operators([], SWARM).refusalOf(without(spec())), null);
  });

  it("needs no permit if the agent's own configuration names the plan and the run", () => {
    const own = new Operators([ours.operator], SWARM, { planHash: RUN.spec.planHash, keyHash: KEY });
    assert.equal(own.refusalOf(without(spec())), null);
    assert.notEqual(own.refusalOf(without(spec({ id: "wire-2" }))), null);
    assert.notEqual(own.refusalOf(without(spec({ planHash: planHash("{}") }))), null);
  });
});

describe("a frame of runs", () => {
  it("carries permits", () => {
    const frame = { runs: [{ ...RUN, spec: spec() }] };
    assert.deepEqual(decodeFrame(encodeFrame(frame)), frame);
  });

  it("marks the runs that no operator permits, and does not send that mark on", () => {
    const good = { ...RUN, spec: spec() };
    const strict = operators();
    const decoded = decodeFrame(encodeFrame({ hello: true, runs: [RUN, good] }), null, strict);
    assert.match(decoded.runs[0].spec.refusal, /no operator has signed it/);
    assert.deepEqual(decoded.runs[1], good);
    assert.deepEqual(decodeFrame(encodeFrame(decoded)).runs, [RUN, good]);
    assert.equal(strict.refused, 1);
  });
});

describe("a plan from a future version", () => {
  const document = JSON.stringify(canonical({ ...(JSON.parse(RUN.spec.document) as object), news: true }));
  const unknown = { ...RUN, spec: { ...RUN.spec, id: "news-1", document, planHash: planHash(document) } };
  const bytes = encodeFrame({ hello: true, runs: [unknown, RUN] });

  it("is skipped, counted and logged, but its frame is kept so that links survive an upgrade", () => {
    const logged: string[] = [];
    const noOperators = new Operators([], SWARM, null, (run, why) => logged.push(`${run}: ${why}`));
    const { skipped, ...rest } = decodeFrame(bytes, null, noOperators);
    assert.deepEqual(rest, { hello: true, runs: [RUN] });
    assert.deepEqual(
      skipped.map(({ run, control }) => [run, control]),
      [["news-1", RUN.control]],
    );
    assert.match(skipped[0].reason, /cannot read the run: a plan is invalid: .*news/);
    assert.equal(noOperators.refused, 1);
    assert.match(logged.join(), /^news-1: a plan is invalid: .*news/);
  });

  it("is reported to the peer, which lists the agent in the record", () => {
    const control = { ...RUN.control, unreadable: [{ member: "b", reason: "why" }] };
    const spec = { ...RUN.spec, origins: ["http://127.0.0.1:8080"] };
    const frame = { unreadable: [{ run: "news-1", reason: "why" }], runs: [{ spec, control }] };
    assert.deepEqual(decodeFrame(encodeFrame(frame)), frame);
  });

  it("is rejected without the YAML parser, which would block all agents for seconds on a large plan", () => {
    const { cache } = createRequire(import.meta.url);
    const ofYaml = () => Object.keys(cache).filter((file) => file.includes("/node_modules/yaml/"));
    // The YAML parser was loaded for the sample plan. Clearing the cache shows whether decoding loads it again.
    for (const file of ofYaml()) delete cache[file];
    decodeFrame(bytes, null, new Operators([], SWARM));
    assert.deepEqual(ofYaml(), []);
  });

  it("is logged once per run and for at most a hundred runs, so that a flood cannot fill the log", () => {
    let logged = 0;
    const noOperators = new Operators([], SWARM, null, () => logged++);
    for (let i = 0; i < 300; i++) noOperators.refuse(`news-${i % 150}`, "why");
    assert.deepEqual([logged, noOperators.refused], [100, 300]);
  });

  it("is still invalid if it does not match its hash", () => {
    const forged = encodeFrame({ runs: [{ ...unknown, spec: { ...unknown.spec, planHash: RUN.spec.planHash } }] });
    assert.throws(() => decodeFrame(forged, null, operators()), { code: "WIRE_INVALID" });
  });
});

describe("keys and names", () => {
  const texts: readonly [string, boolean][] = [
    [ours.operator, true],
    ["", false],
    ["ed25519:", false],
    [ours.operator.slice(0, -1), false],
    [`${ours.operator}A`, false],
    [ours.operator.replace("ed25519", "rsa"), false],
    [` ${ours.operator}`, false],
  ];
  for (const [text, expected] of texts) {
    const name = `"${text.slice(0, 12)}" (${text.length} long) is ${expected ? "an" : "not an"} operator`;
    it(name, () => assert.equal(isOperator(text), expected));
  }

  it("a key of another type is rejected as an operator key", () => {
    const { privateKey } = generateKeyPairSync("x25519");
    assert.throws(() => readOperatorKey(privateKey.export({ type: "pkcs8", format: "pem" }) as string));
  });

  it("a swarm's name is derived from its key and does not contain it", () => {
    const key = new TextEncoder().encode("/key/swarm/psk/1.0.0/\n/base16/\nabcdef");
    assert.match(swarmName(key), /^[0-9a-f]{16}$/);
    assert.notEqual(swarmName(key), SWARM);
    assert.equal(swarmName(null), "local");
  });

  it("a permit names the run it is for", () => {
    assert.equal(keyHashOf(signed()), KEY);
    assert.equal(keyHashOf("nonsense"), null);
  });
});
