// Reads the Kubernetes manifests that ship with the package, and prints Kubernetes objects.

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { Document, parse, Scalar, visit } from "yaml";
import { printableLines } from "../../common/printable.ts";
import { firstNames } from "../../summary/format.ts";

/** Fields of a Kubernetes object. They are untyped because the API server and our schema tests validate them. */
export type Fields = Record<string, any>;

export interface KubeObject extends Fields {
  kind: string;
  metadata: { name: string; labels?: Record<string, string>; annotations?: Record<string, string> } & Fields;
}

/** The root folder of the installed package, which contains the Dockerfile and `k8s/`. */
export const PACKAGE = fileURLToPath(new URL("../../../", import.meta.url));
export const MANAGED_BY = "app.kubernetes.io/managed-by";
/** This pod annotation holds a hash of the configuration, so that pods restart when the configuration changes. */
export const CHECKSUM = "loadswarm.io/checksum";
/** The labels of a Job's pod. The name is not `loadswarm`, or the agents' Services would select the pod too. */
export const JOB_LABELS = { "app.kubernetes.io/name": "loadswarm-job", "app.kubernetes.io/part-of": "loadswarm" };
/** These annotations ask autoscalers not to evict a pod, because that would disturb its run. */
export const NOT_EVICTED = {
  "cluster-autoscaler.kubernetes.io/safe-to-evict": "false",
  "karpenter.sh/do-not-disrupt": "true",
};
export const API_SERVICE = "loadswarm-api";
export const USER_IDS = ["runAsUser", "runAsGroup", "fsGroup"];

/** Kubernetes reads YAML 1.1, in which words such as `on` are not strings. */
export const YAML = { version: "1.1", aliasDuplicateObjects: false, lineWidth: 0 } as const;

/** Reads a file in `k8s/`. The JSON round trip makes separate copies of values that share a YAML anchor. */
export function manifest(file: string): KubeObject {
  return JSON.parse(JSON.stringify(parse(readFileSync(`${PACKAGE}k8s/${file}`, "utf8"), YAML)));
}

/**
 * A string with control characters is double-quoted, because only in that style an escape keeps its meaning. So is one that
 * begins with white space, which a block would lose as its indent.
 */
export function yamlOf(objects: readonly KubeObject[]): string {
  const texts = objects.map((object) => {
    const document = new Document(object, YAML);
    visit(document, {
      Scalar(_key, node) {
        if (typeof node.value === "string" && (printableLines(node.value) !== node.value || /^\s/.test(node.value)))
          node.type = Scalar.QUOTE_DOUBLE;
      },
    });
    return printableLines(document.toString({ ...YAML, doubleQuotedAsJSON: true }));
  });
  return texts.join("---\n");
}

export function checksumOf(value: unknown): string {
  return createHash("sha256").update(JSON.stringify(value)).digest("hex");
}

/** Returns the name by which kubectl knows an object. */
export function nameOf({ kind, metadata }: KubeObject): string {
  return `${kind.toLowerCase()}/${metadata.name}`;
}

export function isMadeByUp({ metadata }: KubeObject): boolean {
  return metadata.labels?.[MANAGED_BY] === "loadswarm";
}

/** Returns the condition with the given `type` from an object's status. */
export function conditionOf({ status }: KubeObject, type: string): Fields | undefined {
  return status?.conditions?.find((condition: Fields) => condition["type"] === type);
}

/** Returns a pod's security context without the ids of its user and groups. */
export function withoutUserIds(context: Fields): Fields {
  return Object.fromEntries(Object.entries(context).filter(([name]) => !USER_IDS.includes(name)));
}

/** Formats the names of the first three objects for use in a message. */
export function someOf(objects: readonly KubeObject[]): string {
  return firstNames(objects.map(nameOf), 3);
}
