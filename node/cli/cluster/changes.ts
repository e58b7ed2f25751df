// Describes what `up` will change in an existing swarm, and which of the changes would disrupt an active run.

import { formatDuration } from "../../plan/syntax/units.ts";
import { PROGRAMS } from "../../tools/flags.ts";
import { CHECKSUM, checksumOf as hashOf, type KubeObject, nameOf } from "./objects.ts";
import { imageOf, programsOf, type Settings } from "./settings.ts";

const listed = (items: readonly string[]): string => items.join(",");

/** Maps each flag of `up` to a function that formats the corresponding setting as the flag's value. */
const FLAGS: Readonly<Record<string, (settings: Settings) => string>> = {
  image: imageOf,
  agents: ({ replicas }) => String(replicas),
  cpu: ({ millicores }) => String(millicores / 1000),
  memory: ({ memoryMiB }) => `${memoryMiB}MiB`,
  "allow-target": ({ allowTargets }) => listed(allowTargets),
  "allow-rate": ({ allowRate }) => String(allowRate ?? ""),
  "allow-vus": ({ allowVus }) => String(allowVus ?? ""),
  "allow-duration": ({ allowDurationMs }) => (allowDurationMs === undefined ? "" : formatDuration(allowDurationMs)),
  "remote-write-url": ({ remoteWriteUrl }) => remoteWriteUrl,
  "remote-write-interval": ({ intervalMs }) => (intervalMs === undefined ? "" : formatDuration(intervalMs)),
  "remote-write-histograms": ({ histograms = "" }) => histograms,
  "metrics-detail": ({ detail = "" }) => detail,
  "grafana-url": ({ grafanaUrl }) => grafanaUrl,
  ...Object.fromEntries(
    PROGRAMS.map((program) => [
      program.imageFlag.name,
      (settings: Settings) => String(programsOf(settings).includes(program)),
    ]),
  ),
  patch: ({ patch }) => (patch === undefined ? "" : `one with the hash ${hashOf(patch).slice(0, 8)}`),
  secret: ({ secrets = [] }) => listed(secrets),
  "pull-secret": ({ pullSecret }) => pullSecret,
  toleration: ({ tolerations }) => listed(tolerations),
  "node-selector": ({ nodeSelector }) => listed(nodeSelector),
  "history-claim": ({ historyClaim }) => historyClaim,
  zone: ({ zone }) => zone,
  mesh: ({ mesh }) => mesh,
  "mesh-from": ({ meshFrom }) => listed(meshFrom),
  join: ({ join }) => listed(join),
};

export interface Change {
  readonly before: Settings;
  readonly after: Settings;
  /** The objects that `up` created earlier, including their pods. */
  readonly own: readonly KubeObject[];
  readonly wanted: readonly KubeObject[];
}

/** Returns a line for each setting that changes, plus a line that says whether the pods are replaced. */
export function changeLines(change: Change): string[] {
  const lines = Object.entries(FLAGS).flatMap(([flag, textOf]) => {
    const from = textOf(change.before);
    const to = textOf(change.after);
    return from === to ? [] : [`--${flag} changes from ${from || "none"} to ${to || "none"}`];
  });
  if (replacesPods(change)) return [...lines, "all pods are replaced, a tenth at a time"];
  return lines.length === 0 ? ["no setting changes"] : [...lines, "no pod is replaced"];
}

/** Returns why the change would make an active run lose load, or null if the change is harmless. */
export function harmOf(change: Change): string | null {
  const { before, after, own } = change;
  const dropped = (key: "allowTargets" | "tolerations" | "meshFrom" | "secrets") =>
    (before[key] ?? []).filter((item) => !after[key]?.includes(item));
  if (dropped("secrets").length > 0) return `the agents would lose the Secret ${dropped("secrets").join(", ")}`;
  if (dropped("allowTargets").length > 0)
    return `the agents could no longer load ${dropped("allowTargets").join(", ")}, because --allow-target replaces the list`;
  const isLowered = (key: "allowRate" | "allowVus" | "allowDurationMs"): boolean =>
    (after[key] ?? Infinity) < (before[key] ?? Infinity);
  if (isLowered("allowRate") || isLowered("allowVus") || isLowered("allowDurationMs"))
    return "the agents could stop it at their lower ceiling";
  const lost = programsOf(before).find((program) => !programsOf(after).includes(program));
  if (lost !== undefined) return `the agents could no longer run ${lost.tests}`;
  if (before.zone !== after.zone) return "the agents would leave their zone";
  const admitsFewer = after.meshFrom.length > 0 && (before.meshFrom.length === 0 || dropped("meshFrom").length > 0);
  if (before.mesh !== "closed" && (before.mesh !== after.mesh || admitsFewer))
    return "the agents could lose their links to other sites";
  const movesNodes = listed(before.nodeSelector) !== listed(after.nodeSelector) || dropped("tolerations").length > 0;
  if (after.isDaemonSet && movesNodes) return "all agents on nodes that no longer match could end at once";
  const pods = own.filter(({ kind, metadata }) => kind === "Pod" && !metadata["deletionTimestamp"]);
  return pods.length === 1 && replacesPods(change) ? "the only agent would end before its successor starts" : null;
}

function replacesPods({ before, after, own, wanted }: Change): boolean {
  const checksumOf = (object?: KubeObject) => object?.["spec"]?.template?.metadata.annotations[CHECKSUM];
  const differs = (object: KubeObject) =>
    checksumOf(object) !== checksumOf(own.find((each) => nameOf(each) === nameOf(object)));
  // Compare the images too, because `kubectl set image` does not change the checksum.
  return imageOf(before) !== imageOf(after) || wanted.some(differs);
}
