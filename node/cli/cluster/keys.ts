// Makes the Secrets of a swarm that it still lacks. A key that exists is never replaced, because agents are using it.

import { randomBytes } from "node:crypto";
import { OPERATOR_SECRET, operatorKeyIn } from "../../client/kubernetes/operator-key.ts";
import { newOperator, operatorOf } from "../../wire/permit.ts";
import { newSwarmKey } from "../swarm-key.ts";
import type { KubeObject } from "./objects.ts";

const SWARM_KEY = "loadswarm-swarm-key";
const TOKENS = "loadswarm-api-tokens";
export const SECRET_NAMES = [SWARM_KEY, TOKENS, OPERATOR_SECRET];

export interface Keys {
  readonly missing: readonly KubeObject[];
  /** This is the operator's public key. */
  readonly operator: string;
}

/** `existing` are the objects of the namespace. @throws LoadswarmError CONFIG_INVALID */
export function keysBeside(existing: readonly KubeObject[]): Keys {
  const found = (name: string) => existing.find(({ kind, metadata }) => kind === "Secret" && metadata.name === name);
  const encoded = (text: string): string => Buffer.from(text).toString("base64");
  // Jobs read the token beside the operator's key, and agents from a Secret of their own.
  const token =
    found(TOKENS)?.["data"]?.tokens ??
    found(OPERATOR_SECRET)?.["data"]?.token ??
    encoded(`kubernetes ${randomBytes(32).toString("hex")}\n`);
  const operator =
    found(OPERATOR_SECRET) ?? secret(OPERATOR_SECRET, { "operator.key": encoded(newOperator().pem), token });
  const all = [secret(SWARM_KEY, { "swarm.key": encoded(newSwarmKey()) }), secret(TOKENS, { tokens: token }), operator];
  return {
    missing: all.filter(({ metadata }) => found(metadata.name) === undefined),
    operator: operatorOf(operatorKeyIn(operator["data"])),
  };
}

function secret(name: string, data: Readonly<Record<string, string>>): KubeObject {
  const labels = { "app.kubernetes.io/name": "loadswarm", "app.kubernetes.io/part-of": "loadswarm" };
  return { apiVersion: "v1", kind: "Secret", metadata: { name, labels }, data };
}
