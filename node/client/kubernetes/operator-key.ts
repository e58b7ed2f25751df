// Reads the operator's key from its Secret, so that Kubernetes' own roles decide who may sign a plan.

import type { KeyObject } from "node:crypto";
import { invalidConfig, LoadswarmError } from "../../common/errors.ts";
import { decodeText } from "../../common/text-encoding.ts";
import { readOperatorKey } from "../../wire/permit.ts";
import type { Kubectl } from "./kubectl.ts";

/** No agent mounts this Secret. */
export const OPERATOR_SECRET = "loadswarm-operator";

type Data = Readonly<Record<string, string>> | undefined;

/** @throws LoadswarmError CONFIG_INVALID */
export function operatorKeyIn(data: Data): KeyObject {
  try {
    return readOperatorKey(decodeText(Buffer.from(data?.["operator.key"] ?? "", "base64")));
  } catch {
    const hint =
      "Put the output of `loadswarm keygen --operator` there, or delete the Secret, which up then makes again.";
    throw invalidConfig(`the Secret ${OPERATOR_SECRET} has no operator key under "operator.key"`, hint);
  }
}

/** Resolves to null if the Secret is missing or forbidden. That is no error, as agents may accept unsigned plans. */
export async function readOperatorSecret(kubectl: Kubectl, swarm = "loadswarm"): Promise<KeyObject | null> {
  try {
    const secret = await kubectl.find<{ data: Data }>("secret", `${swarm}-operator`);
    return secret && operatorKeyIn(secret.data);
  } catch (error) {
    if (error instanceof LoadswarmError && error.code === "UNAUTHORIZED") return null;
    throw error;
  }
}
