// Waits until the pods that `up` created are ready and have formed one swarm, and reports what delays them.

import { setTimeout as sleep } from "node:timers/promises";
import { fetchMembers } from "../../client/client.ts";
import { FailoverClient } from "../../client/failover.ts";
import { kubectlText, loadswarmText } from "../../client/kubernetes/failures.ts";
import type { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { podDirectory } from "../../client/kubernetes/pod-directory.ts";
import { whyNotReady } from "../../client/kubernetes/pods.ts";
import { jobDeletion } from "../../client/kubernetes/test-job.ts";
import { LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { missingAgents } from "./missing-agents.ts";
import { list, pollIntervalMs } from "./namespace.ts";
import { CHECKSUM, type KubeObject, MANAGED_BY } from "./objects.ts";
import { isScalingUp, type Observed, type Problem, problemOf } from "./pod-problems.ts";
import type { Site } from "./sites.ts";

/** `up` succeeds with up to a tenth of the agents missing, the same margin that the rolling update allows. */
const MISSING_ONE_IN = 10;
/**
 * `up` stops waiting for the last few agents after this long without progress. That is enough for the kubelet to retry
 * an image pull once, and for a started pod to pass its readiness probe. The missing agents still join when their pods
 * come up.
 */
const STRAGGLER_MS = 30_000;
/** Filters out the routine events that every pod has. */
const EVENT_FILTER = [
  "Scheduled",
  "Pulling",
  "Pulled",
  "Created",
  "Started",
  "Killing",
  "SuccessfulCreate",
  "SuccessfulDelete",
]
  .map((reason) => `reason!=${reason}`)
  .join(",");

export interface Waiting {
  readonly kubectl: Kubectl;
  readonly client: FailoverClient;
  readonly site: Site;
  /** The wait ends after this long without progress. */
  readonly timeoutMs: number;
  readonly say: (text: string) => void;
  readonly signal: AbortSignal;
  /** The name of the swarm and of the Job that owns it, if it is that of one test. */
  readonly job?: string;
}

export interface Formed {
  /** These pods have joined the swarm. */
  readonly pods: readonly KubeObject[];
  /** The number of swarm members outside this cluster. */
  readonly others: number;
}

interface State {
  readonly progress: string;
  readonly problem: Problem | null;
  /** Set once all agents, or all but a tolerated few, have joined the swarm. */
  readonly formed?: Formed;
  /** `formed` is accepted as the result after this long without progress. */
  readonly acceptAfterMs?: number;
  readonly observed?: Observed;
}

/** Returns a client that uses the token stored in the cluster. A token in the user's environment is for another swarm. */
export function swarmClient({ place }: Pick<Kubectl, "place">, io: Io, name?: string): FailoverClient {
  const to = `k8s://${place.namespace}${name === undefined ? "" : `/${name}`}`;
  const { context } = place;
  return new FailoverClient(() => podDirectory(to, context, null, io), { address: { to, context } });
}

/** Waits until the pods form one swarm. `missing` says why some nodes have no agent. @throws LoadswarmError UNREACHABLE */
export async function untilOneSwarm(waiting: Waiting): Promise<Formed & { readonly missing: readonly string[] }> {
  const { kubectl, timeoutMs, say, signal, job } = waiting;
  /** Records when each progress message and each kind of problem was first seen. Repeats do not count as progress. */
  const seenAtMs = new Map<string, number>();
  let progress = "";
  for (;;) {
    const state = await stateOf(waiting).catch((error: unknown): State => {
      if (!(error instanceof LoadswarmError && error.code === "UNREACHABLE")) throw error;
      return { progress, problem: { text: error.message, hint: error.hint, limitMs: Infinity } };
    });
    if (job !== undefined && (await jobDeletion(kubectl, job)) !== null) {
      const message = `the test was stopped before it began, because its Job ${job} was deleted`;
      throw new LoadswarmError("STOPPED", message, "No load was sent. `loadswarm stop --all` deletes such a Job too.");
    }
    const { problem, formed, acceptAfterMs = Infinity, observed } = state;
    const nowMs = performance.now();
    const isNew = problem !== null && !seenAtMs.has(problem.hint);
    for (const each of [state.progress, problem?.hint ?? state.progress]) seenAtMs.getOrInsert(each, nowMs);
    const stalledMs = nowMs - Math.max(...seenAtMs.values());
    if (formed !== undefined && stalledMs >= Math.min(timeoutMs, acceptAfterMs)) {
      const missing = await missingAgents(kubectl, observed!, formed.pods);
      // A pod that a quota refused has no name or node and is not in `missing`, so report `problem` instead.
      return { ...formed, missing: missing.length === 0 && problem !== null ? [problem.text] : missing };
    }
    if (observed !== undefined && state.progress !== progress) say((progress = state.progress));
    if (isNew) say(`waiting: ${problem.text}\n  ${problem.hint.replaceAll("\n", "\n  ")}`);
    const limitMs = formed === undefined ? (problem?.limitMs ?? Infinity) : Infinity;
    if (stalledMs > Math.min(timeoutMs, limitMs)) throw await failureOf(waiting, state);
    await sleep(pollIntervalMs(observed?.pods.length ?? 0), undefined, { signal });
  }
}

function isReady(pod: KubeObject): boolean {
  return whyNotReady(pod) === null;
}

async function objectsOf(kubectl: Kubectl, job: string | undefined) {
  const kinds = ["deployments.apps", ...(job === undefined ? ["daemonsets.apps"] : [])];
  const all = await list(kubectl, ["pods", ...kinds], `--selector=${MANAGED_BY}=${job ?? "loadswarm"}`);
  const workloads = all.filter(({ kind }) => kind !== "Pod");
  const checksums = workloads.map(({ spec }) => spec.template.metadata.annotations[CHECKSUM]);
  const pods = all.filter(
    ({ kind, metadata, status }) =>
      kind === "Pod" && !metadata["deletionTimestamp"] && !/Failed|Succeeded/.test(status?.phase),
  );
  const current = pods.filter(({ metadata }) => checksums.includes(metadata.annotations?.[CHECKSUM]));
  return { all, workloads, pods, current };
}

function eventsOf(kubectl: Kubectl): Promise<KubeObject[]> {
  return list(kubectl, ["events"], `--field-selector=${EVENT_FILTER}`).catch(() => []);
}

/** Returns what keeps a test's swarm from getting more agents, and how many pods wait for a node that does not respond. */
export async function shortageOf(
  kubectl: Kubectl,
  job: string,
): Promise<{ problem: Problem | null; stranded: number }> {
  const observed = { place: kubectl.place, ...(await objectsOf(kubectl, job)), events: await eventsOf(kubectl) };
  const stranded = observed.pods.filter(({ spec, status }) => spec.nodeName && !status?.startTime).length;
  return { problem: problemOf(observed, 0), stranded };
}

async function stateOf({ kubectl, client, site, job }: Waiting): Promise<State> {
  const { all, workloads, pods, current } = await objectsOf(kubectl, job);
  const ready = current.filter(isReady);
  const replicas = workloads.reduce((sum, { spec }) => sum + (spec.replicas ?? 0), 0);
  // A DaemonSet's desired count omits nodes that are down or were tainted later, although they keep their pods.
  const wanted = workloads.reduce((sum, { status }) => sum + (status?.desiredNumberScheduled ?? 0), replicas);
  const lacking = Math.max(0, wanted - ready.length);
  const tolerated = Math.floor(wanted / MISSING_ONE_IN);
  const isReplacing = pods.filter(isReady).length > ready.length;
  const progress = `${wanted - lacking} of ${wanted} pods are ${isReplacing ? "replaced" : "ready"}`;
  if (workloads.some(({ metadata, status }) => status?.observedGeneration !== metadata["generation"]))
    return { progress, problem: null };

  const isShort = lacking > 0 || wanted === 0;
  const events = isShort ? await eventsOf(kubectl) : [];
  const observed = { place: kubectl.place, workloads, pods, current, events };
  const problem = isShort ? problemOf(observed, toleratedOf(observed, ready, tolerated)) : null;
  const isShrinking = pods.filter(({ metadata }) => metadata.labels?.["pod-template-hash"]).length > replicas;
  if (ready.length === 0 || lacking > tolerated || isReplacing || isShrinking) return { progress, problem, observed };

  const state = await membershipOf(client, site, ready, all, tolerated - lacking);
  if (lacking === 0 || state.formed === undefined) return { ...state, observed };
  return { ...state, problem, acceptAfterMs: isScalingUp(observed) ? Infinity : STRAGGLER_MS, observed };
}

/**
 * Returns how many pods may fail. While no new pod is ready, that is at most half of the new pods. Otherwise a rolling
 * update, which starts with a tenth of the pods, could fail completely without being noticed.
 */
function toleratedOf({ current }: Observed, ready: readonly KubeObject[], tolerated: number): number {
  return ready.length === 0 ? Math.min(tolerated, Math.floor(current.length / 2)) : tolerated;
}

/**
 * Asks the swarm which of the ready `pods` are members. Up to `tolerated` of them may be missing. `all` includes the
 * terminating pods, so that those are not mistaken for agents of another cluster.
 */
export async function membershipOf(
  client: FailoverClient,
  site: Site,
  pods: readonly KubeObject[],
  all: readonly KubeObject[],
  tolerated: number,
): Promise<State> {
  const { members, quorum } = await fetchMembers(client);
  const alive = new Set(members.filter(({ state }) => state === "alive").map(({ name }) => name));
  const joined = pods.filter(({ metadata }) => alive.has(metadata.name));
  const progress = `${joined.length} of ${pods.length} agents have joined the swarm`;
  if (pods.length - joined.length > tolerated || quorum === false) return { progress, problem: null };
  const others = site.mesh === "closed" ? 0 : alive.difference(new Set(all.map(({ metadata }) => metadata.name))).size;
  if (others === 0 && site.join.length > 0) {
    const hint = "The other site needs the same keys and --mesh pod or node, and its firewall must admit this cluster.";
    const text = `the agents have met no others at ${site.join.join(", ")}`;
    return { progress, problem: { text, hint, limitMs: Infinity } };
  }
  // In a single-site swarm, extra members are old pods that are still leaving or whose node's kubelet is down.
  const isComplete = joined.length === pods.length && (site.mesh !== "closed" || members.length === joined.length);
  return { progress, problem: null, formed: { pods: joined, others }, acceptAfterMs: isComplete ? 0 : STRAGGLER_MS };
}

async function failureOf({ kubectl, job }: Waiting, { progress, problem, observed }: State): Promise<LoadswarmError> {
  const { place } = kubectl;
  const next =
    job !== undefined
      ? "No load was sent."
      : `Then run \`${loadswarmText(place, "up")}\` again, or remove the swarm with \`${loadswarmText(place, "down")}\`.`;
  const ready = observed?.current.filter(isReady) ?? [];
  const missing = observed === undefined ? [] : await missingAgents(kubectl, observed, ready);
  if (problem === null) {
    // The pods of one test are removed in a moment, but their events stay, and the command saves their logs.
    const logs = job === undefined ? ` See what they say: ${kubectlText(place, "logs -l loadswarm.io/agent")}` : "";
    const hint = `Agents must find each other through DNS under cluster.local, and reach port 7400.${logs}`;
    const isShort = observed === undefined || ready.length < observed.pods.length || ready.length === 0;
    const show = kubectlText(place, job === undefined ? "get pods -o wide" : "get events");
    const look = isShort ? `See what stops the pods: ${show}` : hint;
    return new LoadswarmError("UNREACHABLE", `only ${progress}`, [...missing, look, next].join("\n"));
  }
  const readLog = (pod: string) => kubectl.run(["logs", pod, "--container=agent", "--tail=5"]).catch(() => "");
  const log = problem.crashedPod === undefined ? "" : await readLog(problem.crashedPod);
  // If no pod is ready, omit the reasons per node, because they would only repeat `problem.text`.
  const nodes = ready.length > 0 || observed?.pods.length === 0 ? missing : [];
  return new LoadswarmError("UNREACHABLE", problem.text, [...nodes, `${log}${problem.hint}`, next].join("\n"));
}
