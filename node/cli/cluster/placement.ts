// Checks and applies the settings that decide which Kubernetes nodes the agents run on.

import { usageError } from "../../common/errors.ts";
import type { Invocation } from "../invocation.ts";
import type { Fields } from "./objects.ts";

export interface Placement {
  /** Each entry is KEY[=VALUE]:EFFECT, the syntax of `kubectl taint`. */
  readonly tolerations: readonly string[];
  /** KEY=VALUE entries. If empty, a DaemonSet uses the selector in the manifests and a Deployment runs on any node. */
  readonly nodeSelector: readonly string[];
}

/** These patterns give Kubernetes' syntax for labels and taints. A key may start with a DNS name and a slash. */
const NAME = String.raw`[A-Za-z\d](?:[\w.-]{0,61}[A-Za-z\d])?`;
const DNS_LABEL = String.raw`[a-z\d](?:[a-z\d-]*[a-z\d])?`;
const KEY = String.raw`(?:(?=[^/]{1,253}/)${DNS_LABEL}(?:\.${DNS_LABEL})*/)?${NAME}`;
const TOLERATION = new RegExp(`^(${KEY})(?:=(${NAME}|))?:(NoSchedule|PreferNoSchedule|NoExecute)$`);
const LABEL = new RegExp(`^(${KEY})=(${NAME}|)$`);

/** Returns the settings that the flags change. @throws LoadswarmError USAGE */
export function givenPlacement(values: Invocation<"up">["values"]): Partial<Placement> {
  const { toleration: tolerations, "node-selector": nodeSelector } = values;
  for (const text of tolerations ?? []) tolerationOf(text);
  selectorOf(nodeSelector ?? []);
  return { ...(tolerations !== null && { tolerations }), ...(nodeSelector !== null && { nodeSelector }) };
}

/** Returns the pod's `tolerations` and `nodeSelector` fields with the given placement applied. */
export function placed(pod: Fields, { tolerations, nodeSelector }: Placement): Fields {
  return {
    tolerations: [...pod["tolerations"], ...tolerations.map(tolerationOf)],
    ...(nodeSelector.length > 0 && { nodeSelector: selectorOf(nodeSelector) }),
  };
}

function tolerationOf(text: string): Fields {
  const [, key, value, effect] = TOLERATION.exec(text) ?? [];
  if (key !== undefined)
    return value === undefined ? { key, operator: "Exists", effect } : { key, operator: "Equal", value, effect };
  const hint = "Write it as the taint is written, with NoSchedule, PreferNoSchedule or NoExecute: spot=true:NoSchedule";
  throw usageError(`--toleration ${JSON.stringify(text)} is not KEY[=VALUE]:EFFECT`, hint);
}

function selectorOf(labels: readonly string[]): Record<string, string> {
  const selector = new Map<string, string>();
  for (const text of labels) {
    const [, key, value = ""] = LABEL.exec(text) ?? [];
    if (key === undefined) {
      const message = `--node-selector ${JSON.stringify(text)} is not KEY=VALUE`;
      throw usageError(message, "Give a label of the nodes, such as agentpool=load.");
    }
    if (selector.getOrInsert(key, value) !== value)
      throw usageError(`--node-selector has two values for ${key}`, "A node must have all labels.");
  }
  return Object.fromEntries(selector);
}
