// Signs a permit, which authorises one run of a plan. This happens on the operator's machine, so no agent sees the key.

import { randomBytes, type KeyObject } from "node:crypto";
import { keyHash } from "../agent/permission.ts";
import { invalidConfig } from "../common/errors.ts";
import { readOptionFile } from "../common/option-file.ts";
import { notAfterOf } from "../core/runs/run-record.ts";
import type { LoadedPlan } from "../loader/files/plan-file.ts";
import { makePermit, readOperatorKey } from "../wire/permit.ts";
import { planHash } from "../wire/plan-hash.ts";
import type { Caller } from "./client.ts";

/**
 * A permit is valid this much longer than its run needs, to allow for start delays and clock skew.
 * A higher value would keep a leaked permit valid for longer.
 */
const SLACK_MS = 10 * 60_000;

/**
 * Reads an operator key. @throws LoadswarmError KEY_MISSING if the file is unreadable, CONFIG_INVALID if it is not a
 * key
 */
export function readKeyFile(file: string): KeyObject {
  const keygenHint = "create one with `loadswarm keygen --operator --out operator.key`";
  const pem = readOptionFile("the operator key", file, keygenHint, "KEY_MISSING");
  try {
    return readOperatorKey(pem);
  } catch (cause) {
    throw invalidConfig(`${file} is not an operator key`, keygenHint, cause);
  }
}

/** Fetches the swarm's name from an agent and signs the plan for that swarm. `key` is the optional idempotency key. */
export async function permitFor(
  caller: Caller,
  operator: KeyObject,
  { plan, document }: LoadedPlan,
  key: string | null,
): Promise<string> {
  const { swarm } = await caller.call({ method: "GET", path: "/api/v1/swarm" });
  return makePermit(operator, {
    swarm: String(swarm),
    planHash: planHash(document),
    keyHash: keyHash(key ?? randomBytes(16).toString("hex")),
    notAfterMs: notAfterOf(plan, Date.now() + plan.start.delayMs) + SLACK_MS,
  });
}
