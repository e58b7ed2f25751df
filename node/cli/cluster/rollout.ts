// Waits until the pods of `up` are ready and have formed one swarm, and reports what holds them up.

import { setTimeout as sleep } from "node:timers/promises";
import { fetchMembers } from "../../client/client.ts";
import { FailoverClient } from "../../client/failover.ts";
import { kubectlText } from "../../client/kubernetes/failures.ts";
import type { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { podDirectory } from "../../client/kubernetes/pod-directory.ts";
import { agentPodOf, type PodObject } from "../../client/kubernetes/pods.ts";
import { LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { list } from "./namespace.ts";
import { CHECKSUM, type KubeObject, MANAGED_BY } from "./objects.ts";
import { type Problem, problemOf } from "./pod-problems.ts";
import type { Site } from "./sites.ts";

/** Each poll starts a kubectl and lists every pod. */
export const POLL_MS = 1500;
/** A problem must last this long to end the wait, because a registry may fail once and a status may be stale. */
const PATIENCE_MS = 10_000;

export interface Waiting {
  readonly kubectl: Kubectl;
  readonly client: FailoverClient;
  readonly site: Site;
  /** The wait ends after this long without progress. */
  readonly timeoutMs: number;
  readonly say: (text: string) => void;
}

export interface Formed {
  readonly pods: readonly KubeObject[];
  /** This counts the members at other sites. */
  readonly others: number;
}

interface State {
  readonly progress: string;
  readonly problem: Problem | null;
  /** This is set when the swarm is complete. */
  readonly formed?: Formed;
}

/** The client uses the swarm's own token, because one in the user's environment belongs to another swarm. */
export function swarmClient({ place }: Kubectl, io: Io): FailoverClient {
  return new FailoverClient(() => podDirectory(`k8s://${place.namespace}`, place.context, null, io));
}

/** @throws LoadswarmError UNREACHABLE */
export async function untilOneSwarm(waiting: Waiting): Promise<Formed> {
  const { kubectl, timeoutMs, say } = waiting;
  /** This has when each state of progress and each kind of problem was first seen. Pods that fail in turn add nothing. */
  const seenAtMs = new Map<string, number>();
  let progress = "";
  for (; ; await sleep(POLL_MS)) {
    const { problem, ...state } = await stateOf(waiting).catch((error: unknown): State => {
      if (!(error instanceof LoadswarmError && error.code === "UNREACHABLE")) throw error;
      return { progress, problem: { text: error.message, hint: error.hint, isLasting: false } };
    });
    if (state.formed !== undefined) return state.formed;
    if (state.progress !== progress) say((progress = state.progress));
    if (problem?.isLasting === false && !seenAtMs.has(problem.hint)) say(`waiting: ${problem.text}\n  ${problem.hint}`);
    const nowMs = performance.now();
    for (const each of [progress, problem?.hint ?? progress]) seenAtMs.getOrInsert(each, nowMs);
    const stalledMs = nowMs - Math.max(...seenAtMs.values());
    if (stalledMs > Math.min(timeoutMs, problem?.isLasting ? PATIENCE_MS : Infinity))
      throw await failureOf(kubectl, progress, problem);
  }
}

async function stateOf({ kubectl, client, site }: Waiting): Promise<State> {
  const all = await list(
    kubectl,
    ["pods", "deployments.apps", "daemonsets.apps"],
    `--selector=${MANAGED_BY}=loadswarm`,
  );
  const workloads = all.filter(({ kind }) => kind !== "Pod");
  const checksums = workloads.map(({ spec }) => spec.template.metadata.annotations[CHECKSUM]);
  const pods = all.filter(
    ({ kind, metadata, status }) =>
      kind === "Pod" && !metadata["deletionTimestamp"] && !/Failed|Succeeded/.test(status?.phase),
  );
  const current = pods.filter(({ metadata }) => checksums.includes(metadata.annotations?.[CHECKSUM]));
  const ready = current.filter((pod) => agentPodOf(pod as unknown as PodObject).whyNotReady === null);
  const wanted = workloads.reduce(
    (sum, { spec, status }) => sum + (spec.replicas ?? status?.desiredNumberScheduled ?? 0),
    0,
  );
  const isObserved = workloads.every(({ metadata, status }) => status?.observedGeneration === metadata["generation"]);
  const progress = `${ready.length} of ${wanted} pods are ready`;
  if (!isObserved) return { progress, problem: null };
  if (ready.length !== wanted || pods.length !== wanted || wanted === 0) {
    const warnings = await list(kubectl, ["events"], "--field-selector=type=Warning").catch(() => []);
    return { progress, problem: problemOf(workloads, current, warnings) };
  }
  return membershipOf(client, site, ready, all);
}

/** `all` includes the pods that are ending, which must not pass for agents of another site. */
export async function membershipOf(
  client: FailoverClient,
  site: Site,
  pods: readonly KubeObject[],
  all: readonly KubeObject[],
): Promise<State> {
  const { members, quorum } = await fetchMembers((request) => client.call(request));
  const alive = new Set(members.filter(({ state }) => state === "alive").map(({ name }) => name));
  const joined = pods.filter(({ metadata }) => alive.has(metadata.name)).length;
  const isComplete =
    joined === pods.length && (site.mesh !== "closed" || members.length === joined) && quorum !== false;
  const progress = `${joined} of ${pods.length} agents have joined the swarm`;
  if (!isComplete) return { progress, problem: null };
  const others = alive.difference(new Set(all.map(({ metadata }) => metadata.name))).size;
  if (others > 0 || site.join.length === 0) return { progress, problem: null, formed: { pods, others } };
  const hint = "The other site needs the same keys and --mesh pod or node, and its firewall must admit this cluster.";
  return {
    progress,
    problem: { text: `the agents have met no others at ${site.join.join(", ")}`, hint, isLasting: false },
  };
}

async function failureOf(kubectl: Kubectl, progress: string, problem: Problem | null): Promise<LoadswarmError> {
  const address = `k8s://${kubectl.place.namespace}`;
  const next = `Then run \`loadswarm up ${address}\` again, or remove the swarm with \`loadswarm down ${address}\`.`;
  if (problem === null) {
    const logs = kubectlText(kubectl.place, "logs -l loadswarm.io/agent");
    const hint = `Agents must find each other through DNS under cluster.local, and reach port 7400. See what they say: ${logs}`;
    return new LoadswarmError("UNREACHABLE", `only ${progress}`, `${hint}\n${next}`);
  }
  const readLog = (pod: string) => kubectl.run(["logs", pod, "--container=agent", "--tail=5"]).catch(() => "");
  const log = problem.crashedPod === undefined ? "" : await readLog(problem.crashedPod);
  return new LoadswarmError("UNREACHABLE", problem.text, `${log}${problem.hint}\n${next}`);
}
