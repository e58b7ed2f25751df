// Creates the Secrets that a swarm still lacks. Existing keys are never replaced, because agents are using them.

import { randomBytes } from "node:crypto";
import { loadswarmText, type Place, placeText } from "../../client/kubernetes/failures.ts";
import type { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { OPERATOR_SECRET, operatorKeyIn } from "../../client/kubernetes/operator-key.ts";
import { usageError } from "../../common/errors.ts";
import { newOperator, operatorOf } from "../../wire/permit.ts";
import { newSwarmKey } from "../swarm-key.ts";
import type { KubeObject } from "./objects.ts";

export const SWARM_KEY = "loadswarm-swarm-key";
const TOKENS = "loadswarm-api-tokens";
export const SECRET_NAMES = [SWARM_KEY, TOKENS, OPERATOR_SECRET];

export interface Keys {
  readonly missing: readonly KubeObject[];
  /** This is the operator's public key. */
  readonly operator: string;
}

/** The keys that all clusters of one swarm share, encoded in base64 as in a Secret. The API token is not shared. */
export interface SharedKeys {
  readonly swarm: string;
  readonly operator: string;
}

/** Reads the keys of the cluster `source`, and checks that any `existing` keys match. @throws LoadswarmError USAGE */
export async function sharedKeys(source: Kubectl, here: Place, existing: readonly KubeObject[]): Promise<SharedKeys> {
  const place = placeText(source.place);
  const read = async (name: string, field: string): Promise<string> => {
    const theirs = await source.find<KubeObject>("secret", name);
    const key: string | undefined = theirs?.["data"]?.[field];
    if (!key) {
      const hint = `Nothing was changed. Start that site first: ${loadswarmText(source.place, "up")}`;
      throw usageError(`--keys-from finds no Secret ${name} with ${field} in ${place}`, hint);
    }
    if ((secretIn(existing, name)?.["data"]?.[field] ?? key) === key) return key;
    const hint = `Nothing was changed. Agents are using that key, so remove them first: ${loadswarmText(here, "down")}`;
    throw usageError(`this swarm already has another ${field} than ${place}`, hint);
  };
  return { swarm: await read(SWARM_KEY, "swarm.key"), operator: await read(OPERATOR_SECRET, "operator.key") };
}

export function secretIn(objects: readonly KubeObject[], name: string): KubeObject | undefined {
  return objects.find(({ kind, metadata }) => kind === "Secret" && metadata.name === name);
}

/** Generates the Secrets that are not among the `existing` objects. @throws LoadswarmError CONFIG_INVALID */
export function keysBeside(existing: readonly KubeObject[], shared?: SharedKeys): Keys {
  const found = (name: string) => secretIn(existing, name);
  const encoded = (text: string): string => Buffer.from(text).toString("base64");
  // The token is stored twice: in the operator's Secret for Jobs, and in the `TOKENS` Secret for agents.
  const token =
    found(TOKENS)?.["data"]?.tokens ??
    found(OPERATOR_SECRET)?.["data"]?.token ??
    encoded(`kubernetes ${randomBytes(32).toString("hex")}\n`);
  const operator =
    found(OPERATOR_SECRET) ??
    secret(OPERATOR_SECRET, { "operator.key": shared?.operator ?? encoded(newOperator().pem), token });
  const all = [
    secret(SWARM_KEY, { "swarm.key": shared?.swarm ?? encoded(newSwarmKey()) }),
    secret(TOKENS, { tokens: token }),
    operator,
  ];
  return {
    missing: all.filter(({ metadata }) => found(metadata.name) === undefined),
    operator: operatorOf(operatorKeyIn(operator["data"])),
  };
}

function secret(name: string, data: Readonly<Record<string, string>>): KubeObject {
  const labels = { "app.kubernetes.io/name": "loadswarm", "app.kubernetes.io/part-of": "loadswarm" };
  return { apiVersion: "v1", kind: "Secret", metadata: { name, labels }, data };
}
