// Creates and verifies permits. A permit is an operator's signature (Ed25519, RFC 8032) that allows one run of one plan
// in one swarm until a given time. Any holder of the swarm key can forward a permit, but only an operator can create
// one.

import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  sign,
  verify,
} from "node:crypto";
import { orElse } from "../common/or-else.ts";
import type { RunRecord, RunSpec } from "../core/records.ts";
import { keyedId } from "../core/runs/runs.ts";
import { firstScaling, withScaling } from "../core/runs/scale-factors.ts";
import type { BlobRef } from "../plan/types.ts";

/** The fields that an operator signs in a permit. */
export interface Permission {
  readonly swarm: string;
  /** The SHA-256 of the plan's canonical document, in hex. */
  readonly planHash: string;
  /** The SHA-256 of the run's idempotency key, in hex. With it, publishing twice with one permit gives one run. */
  readonly keyHash: string;
  /** The latest `notAfter` that the run may have, in milliseconds since the epoch. */
  readonly notAfterMs: number;
}

/**
 * The text form of a permit, about 220 characters: version, operator, expiry, key hash and signature, joined by dots.
 */
const PERMIT = /^1\.(ed25519:[\w-]{43})\.(\d{1,13})\.([0-9a-f]{64})\.([\w-]{86})$/;
const OPERATOR = /^ed25519:([\w-]{43})$/;
/** At most this many verified permits are cached. The cache matters because every full-state frame repeats all runs. */
const MAX_CACHED_PERMITS = 1000;
/** The maximum number of refused runs that are logged. Later ones are only counted. */
const MAX_LOGGED_RUNS = 100;

/**
 * Returns the swarm's name in permits, a hash that does not reveal the swarm key. A swarm without a key runs on one
 * machine and is named "local".
 */
export function swarmName(swarmKey: Uint8Array | null): string {
  if (swarmKey === null) return "local";
  return createHash("sha256").update("loadswarm swarm\n").update(swarmKey).digest("hex").slice(0, 16);
}

/**
 * Generates an operator key pair: the private key as PEM (PKCS #8), and the public key in the form `--operators` takes.
 */
export function newOperator(): { readonly pem: string; readonly operator: string } {
  const { privateKey } = generateKeyPairSync("ed25519");
  return { pem: privateKey.export({ type: "pkcs8", format: "pem" }) as string, operator: operatorOf(privateKey) };
}

/** Parses an operator's private key. Throws if the text is not an Ed25519 key in PEM format. */
export function readOperatorKey(pem: string): KeyObject {
  const key = createPrivateKey(pem);
  if (key.asymmetricKeyType !== "ed25519") throw new Error(`its key type is ${key.asymmetricKeyType}`);
  return key;
}

/** Returns true if the text is an operator's public key in the form that `newOperator` returns. */
export function isOperator(text: string): boolean {
  return orElse(() => publicKeyOf(text).asymmetricKeyType === "ed25519", false);
}

export function makePermit(key: KeyObject, permission: Permission): string {
  const { keyHash, notAfterMs } = permission;
  const signature = sign(null, payloadOf(permission), key).toString("base64url");
  return ["1", operatorOf(key), notAfterMs, keyHash, signature].join(".");
}

/** Returns the hash of the idempotency key in a permit, or null if the text is not a permit. */
export function keyHashOf(permit: string): string | null {
  return PERMIT.exec(permit)?.[3] ?? null;
}

/** The fields of a run that determine whether it is permitted. */
type Wanted = Pick<RunSpec, "id" | "plan" | "planHash" | "notAfterMs" | "permit">;

/** Identifies the plan in the agent's own configuration, which needs no permit, by its plan hash and key hash. */
export interface OwnPlan extends Pick<Permission, "planHash" | "keyHash"> {
  /** Returns null unless a peer's run is that plan with a script that another release has compiled. That code never runs. */
  codeFor?(spec: RunSpec): BlobRef | null;
}

/** Checks runs against the operators whose permits this agent accepts. Without operators, every run is permitted. */
export class Operators {
  readonly swarm: string;
  /** The number of run records from peers that were refused. */
  refused = 0;
  readonly #keys: ReadonlyMap<string, KeyObject>;
  readonly #own: OwnPlan | null;
  readonly #onRefused: (run: string, why: string) => void;
  readonly #verified = new Set<string>();
  readonly #logged = new Set<string>();

  constructor(
    operators: readonly string[],
    swarm: string,
    own: OwnPlan | null = null,
    onRefused: (run: string, why: string) => void = () => {},
  ) {
    this.swarm = swarm;
    this.#keys = new Map(operators.map((operator) => [operator, publicKeyOf(operator)]));
    this.#own = own;
    this.#onRefused = onRefused;
  }

  get areRequired(): boolean {
    return this.#keys.size > 0;
  }

  /** Returns the reason why this agent may not execute the run, or null if it may. */
  refusalOf({ id, plan, planHash, notAfterMs, permit }: Wanted): string | null {
    if (!this.areRequired) return null;
    const own = this.#own;
    if (own !== null && planHash === own.planHash && id === keyedId(plan.name, own.keyHash)) return null;
    if (permit === undefined) return "no operator has signed it";
    const [, operator, until, keyHash, signature] = PERMIT.exec(permit) ?? [];
    if (operator === undefined || keyHash === undefined) return "its permit cannot be read";
    if (id !== keyedId(plan.name, keyHash)) return "its permit is for another run";
    if (notAfterMs > Number(until)) return "its permit ends before the run may";
    const known = `${planHash} ${permit}`;
    if (this.#verified.has(known)) return null;
    const key = this.#keys.get(operator);
    if (key === undefined) return `${operator} is not one of the configured operators`;
    const payload = payloadOf({ swarm: this.swarm, planHash, keyHash, notAfterMs: Number(until) });
    if (!verify(null, payload, key, Buffer.from(signature!, "base64url")))
      return "its permit is for another plan or swarm, or forged";
    if (this.#verified.size >= MAX_CACHED_PERMITS) this.#verified.delete(this.#verified.values().next().value!);
    this.#verified.add(known);
    return null;
  }

  /**
   * Returns the reason why a run may not be scaled by `factor`, or null if it may. Like a stop, scaling down needs no
   * permit.
   */
  refusalOfFactor(factor: number, { factor: signed = 1 }: RunSpec["plan"]): string | null {
    return this.areRequired && factor > signed ? "its rate is higher than what was signed" : null;
  }

  /** Removes a run's rate changes if any exceeds the signed rate. The rest of the run record still applies. */
  withPermitted(run: RunRecord): RunRecord {
    const factors = run.control.scaling?.factors ?? [];
    const why = this.refusalOfFactor(Math.max(0, ...factors.map(({ factor }) => factor)), run.spec.plan);
    if (why === null) return run;
    this.refuse(run.spec.id, why);
    return { spec: run.spec, control: withScaling(run.control, firstScaling(run.spec.plan)) };
  }

  /** Returns a peer's run as this agent may keep it. If it is not permitted, it has a `refusal`, which is also reported. */
  checked(run: RunRecord): RunRecord {
    const { spec, control } = run;
    const why = this.refusalOf(spec);
    if (why === null || (spec.permit === undefined && this.#own?.codeFor?.(spec))) return this.withPermitted(run);
    this.refuse(spec.id, why);
    return { spec: { ...spec, refusal: `it runs only what its operators have signed, and ${why}` }, control };
  }

  /** Counts a refused run from a peer, and reports the reason once per run. */
  refuse(run: string, why: string): void {
    this.refused++;
    if (this.#logged.has(run) || this.#logged.size >= MAX_LOGGED_RUNS) return;
    this.#logged.add(run);
    this.#onRefused(run, why);
  }
}

/** Returns the canonical bytes that an operator signs for a permit. */
function payloadOf({ swarm, planHash, keyHash, notAfterMs }: Permission): Buffer {
  return Buffer.from(JSON.stringify(["loadswarm run 1", swarm, planHash, keyHash, notAfterMs]));
}

/** Derives the public key from a private key, in the format that `--operators` takes. */
export function operatorOf(key: KeyObject): string {
  return `ed25519:${createPublicKey(key).export({ format: "jwk" }).x}`;
}

/** Parses an operator's public key. Throws if the text is not a valid key. */
function publicKeyOf(operator: string): KeyObject {
  const x = OPERATOR.exec(operator)?.[1];
  if (x === undefined) throw new Error(`${operator} is not a public key`);
  return createPublicKey({ key: { kty: "OKP", crv: "Ed25519", x }, format: "jwk" });
}
