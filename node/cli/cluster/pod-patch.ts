// Reads the file of --patch, applies it to a pod template, and refuses what would break the pods or open their API.

import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { parse } from "yaml";
import { type LoadswarmError, usageError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import { decodeText } from "../../common/text-encoding.ts";
import { readBoundedBytes } from "../../loader/files/bounded-file.ts";
import { isMap } from "../../plan/syntax/is-map.ts";
import { type Fields, type KubeObject, YAML } from "./objects.ts";
import { merged, MergeError } from "./strategic-merge.ts";

/** A lasting swarm stores its patch in an annotation, and all annotations of an object may have 256 KiB. */
const MAX_PATCH_BYTES = 128 * 1024;
const PATCH_EXAMPLE = "metadata: { labels: { team: shop } }";
export const POLICY_HINT = `Give the pods what is asked for with --patch FILE. For a label, the file holds: ${PATCH_EXAMPLE}`;
/** These variables decide who may command an agent, and what it may do. */
const GUARDED_VARIABLE = /^LOADSWARM_(API.*|OPERATORS|ALLOW_.*|TOKEN.*|SWARM_KEY)$/;
const FREE_VARIABLE = /^LOADSWARM_(ZONE|WORKERS)$/;
/** No selector of the agents uses this label, so a patch may change it. */
export const PART_OF = "app.kubernetes.io/part-of";
const OWN_FOLDER = "/etc/loadswarm/";

function malformed(problem: string): LoadswarmError {
  return usageError(`--patch: ${problem}`, `Give a strategic merge patch of a pod, such as: ${PATCH_EXAMPLE}`);
}

/** Returns the patch of the pod template, which the file may hold under `spec.template`. @throws LoadswarmError USAGE */
export function readPatch(file: string): Fields {
  const document = documentIn(file);
  if (!isMap(document)) throw malformed(`${file} does not hold a map`);
  const { apiVersion: _version, kind: _kind, ...whole }: Fields = document;
  const patch = whole["spec"]?.template ?? whole;
  if (!isMap(patch)) throw malformed(".spec.template must be a map");
  const allowOnly = (map: unknown, path: string, ...known: string[]): void => {
    const other = Object.keys(isMap(map) ? map : {}).find((name) => !known.includes(name));
    if (other !== undefined) throw malformed(`${path}.${other} cannot be patched, only ${known.join(" and ")} can`);
  };
  allowOnly(whole, "", "metadata", "spec");
  if (patch !== whole) {
    allowOnly(whole["spec"], ".spec", "template");
    allowOnly(whole["metadata"], ".metadata", "name");
    allowOnly(patch, ".spec.template", "metadata", "spec");
  }
  allowOnly(patch["metadata"], ".metadata", "labels", "annotations");
  mergedOrRefused({ metadata: {}, spec: {} }, patch);
  return patch;
}

function documentIn(file: string): unknown {
  let bytes: Buffer | null;
  try {
    bytes = readBoundedBytes(file, MAX_PATCH_BYTES);
  } catch (error) {
    throw malformed(`cannot read ${file}: ${fileReason(error, "read")}`);
  }
  if (bytes === null) throw malformed(`${file} is larger than ${MAX_PATCH_BYTES / 1024} KiB`);
  try {
    // Kubernetes leaves a date as text. The round trip refuses an anchor that contains itself.
    const customTags = (tags: any[]) => tags.filter(({ tag }) => !tag.endsWith(":timestamp"));
    return JSON.parse(JSON.stringify(parse(decodeText(bytes), { ...YAML, customTags })));
  } catch (error) {
    throw malformed(`${file} is not one YAML or JSON document: ${(error as Error).message.split(/:?\n|;/)[0]}`);
  }
}

function mergedOrRefused(template: Fields, patch: Fields): Fields {
  try {
    return merged(template, patch);
  } catch (error) {
    throw error instanceof MergeError ? malformed(error.message) : error;
  }
}

/** Returns what the patch says about the container `agent`. */
export function agentIn(patch: Fields | undefined): Fields | undefined {
  return patch?.["spec"]?.containers?.find(({ name }: Fields) => name === "agent");
}

/** `freeLabel` is a label of the template that no selector uses. @throws LoadswarmError USAGE */
export function patched(template: Fields, patch: Fields, freeLabel?: string): Fields {
  const result = mergedOrRefused(template, patch);
  const { labels = {}, annotations = {} } = result["metadata"] ?? {};
  const own = template["metadata"].labels;
  const label = Object.keys(own).find((name) => name !== freeLabel && labels[name] !== own[name]);
  const [harm] =
    label === undefined
      ? harmsOf(template["spec"], result["spec"] ?? {})
      : [`changes the label ${label}, by which the pods are found`];
  if (harm !== undefined) throw usageError(`--patch ${harm}`, "Take that out of the patch. Nothing was changed.");
  return { ...result, metadata: { labels, annotations } };
}

function* harmsOf(before: Fields, after: Fields): Generator<string> {
  const { containers = [], initContainers = [], volumes = [] } = after;
  const [own] = before["containers"];
  if (containers[0]?.name !== own.name) return yield `removes the container ${own.name}, which must be the first`;
  if (after["hostNetwork"]) yield "sets hostNetwork, which would open the pod's ports to the node's network";
  if (after["enableServiceLinks"] !== false) yield "enables service links, whose variables would be read as options";
  if ((after["restartPolicy"] ?? "Always") !== (before["restartPolicy"] ?? "Always")) yield "changes restartPolicy";
  for (const { name, image, ports = [] } of [...containers, ...initContainers]) {
    if (!image) yield `leaves the container ${name} without an image; loadswarm's own is called agent`;
    if (ports.some((port: Fields) => port["hostPort"] && !has(own.ports, port)))
      yield "adds a hostPort, which would open the pod to the node's network";
  }
  for (const volume of before["volumes"]) {
    // A policy may ask for a size limit or another kind of volume where the pod only writes.
    const isKept = volume.emptyDir ? volumes.some(({ name }: Fields) => name === volume.name) : has(volumes, volume);
    if (!isKept) yield `removes or changes the volume ${volume.name}, which the pods need`;
  }
  yield* harmsOfContainer(own, containers[0]);
}

function* harmsOfContainer(before: Fields, after: Fields): Generator<string> {
  if (after["image"] !== before["image"]) yield "changes the image, which --image sets";
  for (const field of ["command", "args", "workingDir"])
    if (!isDeepStrictEqual(after[field], before[field])) yield `changes the container's ${field}`;
  if (before["readinessProbe"] && !after["readinessProbe"]) yield "removes the readinessProbe, which paces a drain";
  if (!after["resources"]?.requests?.cpu) yield "removes the request for CPU, by which the pods are sized";
  // The last source wins, so others cannot replace the options that guard the API.
  const sources = before["envFrom"];
  if (sources && !isDeepStrictEqual(after["envFrom"]?.slice(-sources.length), sources))
    yield "replaces envFrom, which holds the pod's options; add variables under env";
  for (const list of ["env", "ports", "volumeMounts"])
    for (const item of before[list] ?? [])
      if (!has(after[list], item) && !FREE_VARIABLE.test(item.name))
        yield `removes or changes ${item.name} in ${list}, which the pods need`;
  const added = (list: string): Fields[] => after[list].filter((item: Fields) => !has(before[list], item));
  for (const { name } of added("env"))
    if (GUARDED_VARIABLE.test(name))
      yield `sets ${name}, which decides who may command the agents and what they may do`;
  const own: string[] = before["volumeMounts"].map(({ mountPath }: Fields) => `${mountPath}/`);
  for (const { mountPath } of added("volumeMounts"))
    if (own.some((path) => path.startsWith(OWN_FOLDER) && posix.normalize(`/${mountPath}/`).startsWith(path)))
      yield `mounts ${mountPath} over the pod's own files`;
}

function has(items: readonly Fields[] = [], wanted: Fields): boolean {
  return items.some((item) => isDeepStrictEqual(item, wanted));
}

/** Returns the labels that the patch adds. */
export function labelsIn(patch: Fields | undefined): Record<string, string> {
  return merged({}, patch?.["metadata"]?.labels ?? {}, ".labels");
}

/** Adds the patch's labels to an object, because a policy may ask for them on any kind. Its own labels stay. */
export function labelled(object: KubeObject, patch: Fields | undefined): KubeObject {
  const own = object.metadata.labels ?? {};
  const added = Object.entries(labelsIn(patch)).filter(([name]) => name === PART_OF || !Object.hasOwn(own, name));
  return { ...object, metadata: { ...object.metadata, labels: { ...own, ...Object.fromEntries(added) } } };
}
