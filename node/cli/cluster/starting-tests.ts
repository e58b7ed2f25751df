// Cancels the tests of a namespace that no agent knows of yet. Each has a Job as its first object: the owner of the swarm of
// `up --rm`, or a Job that publishes to the swarm that stays.

import { keyHash } from "../../agent/permission.ts";
import type { RunView } from "../../agent/run-view.ts";
import { fetchRuns } from "../../client/client.ts";
import type { FailoverClient } from "../../client/failover.ts";
import type { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { AGENT_LABEL, mayRun, testSwarmOf, whyNotReady } from "../../client/kubernetes/pods.ts";
import { LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { keyedId } from "../../core/runs/runs.ts";
import { hasEnded } from "../../summary/state.ts";
import { list, remove, untilGone } from "./namespace.ts";
import { JOB_LABELS, type KubeObject } from "./objects.ts";
import { swarmClient } from "./rollout.ts";
import { NAME_LABEL } from "./test-objects.ts";

const PART_OF = "app.kubernetes.io/part-of";
/** A Job that gets this deadline fails at once. */
const CANCELLED_SECONDS = 1;

export interface Cancellations {
  /** The names of the Jobs whose tests will not start. */
  readonly cancelled: string[];
  /** The active runs of the other Jobs. They may have been published after a stop that was sent at the same time. */
  readonly active: string[];
  readonly errors: LoadswarmError[];
}

interface Test {
  readonly job: string;
  /** The value of `AGENT_LABEL` on the pods of its swarm. */
  readonly agents: string;
  /** Selects the pods through which it could still start. */
  readonly selector: string;
  cancel(kubectl: Kubectl): Promise<unknown>;
  runs(): Promise<RunView[]>;
}

/** `wanted` is the NAME of `k8s://NAMESPACE/NAME`, and `lasting` reaches the swarm that stays. */
export async function cancelStartingTests(
  kubectl: Kubectl,
  wanted: string | undefined,
  lasting: FailoverClient,
  io: Io,
): Promise<Cancellations> {
  const result: Cancellations = { cancelled: [], active: [], errors: [] };
  const failure = (what: string) => (error: unknown) => {
    if (!(error instanceof LoadswarmError)) throw error;
    result.errors.push(new LoadswarmError(error.code, `${what}: ${error.message}`, error.hint, error));
    return [];
  };
  const [jobs, pods] = await Promise.all([
    openJobs(kubectl).catch(failure("a test may be starting")),
    list(kubectl, ["pods"], `--selector=${AGENT_LABEL}`),
  ]);
  // The pods show a swarm to a user who may not list Jobs.
  const swarms = [...jobs, ...pods.filter(isStaying)].flatMap((each) => testSwarmOf(agentsOf(each)) ?? []);
  const publishers = jobs.filter(({ metadata }) => metadata.labels?.[NAME_LABEL] === JOB_LABELS[NAME_LABEL]);
  const tests = [
    ...Array.from(new Set(swarms), (name) => testOfSwarm(name, swarmClient(kubectl, io, name))),
    ...publishers.map((job) => testOfPublisher(job, lasting)),
  ].filter(({ agents }) => wanted === undefined || agents === (testSwarmOf(wanted) ?? "true"));
  const cancelIfStarting = async (test: Test): Promise<void> => {
    const hasAgent = pods.some((pod) => agentsOf(pod) === test.agents && whyNotReady(pod) === null);
    const runs = hasAgent ? await test.runs() : [];
    result.active.push(...runs.filter((run) => !hasEnded(run)).map(({ run }) => run));
    if (runs.length > 0) return;
    await test.cancel(kubectl);
    const canStart = (pod: KubeObject): boolean =>
      mayRun(pod) || (pod["status"]?.phase === "Pending" && isStaying(pod));
    // A Job that has no pod yet would still start one, so the Job itself is checked too.
    const isPending = ({ metadata, spec }: KubeObject): boolean =>
      metadata.name === test.job && spec.activeDeadlineSeconds !== CANCELLED_SECONDS;
    await untilGone(kubectl, new AbortController().signal, async () => [
      ...(jobs.some(isPending) ? await openJobs(kubectl) : []).filter(isPending),
      ...(await list(kubectl, ["pods"], `--selector=${test.selector}`)).filter(canStart),
    ]);
    result.cancelled.push(test.job);
  };
  await Promise.all(tests.map((test) => cancelIfStarting(test).catch(failure(`${test.job} may still start its test`))));
  return result;
}

const agentsOf = ({ metadata }: KubeObject): string | null => metadata.labels?.[AGENT_LABEL] ?? null;
const isStaying = ({ metadata }: KubeObject): boolean => metadata["deletionTimestamp"] === undefined;

async function openJobs(kubectl: Kubectl): Promise<KubeObject[]> {
  const isOver = ({ status }: KubeObject): boolean =>
    status?.conditions?.some((each: { type: string }) => each.type === "Complete" || each.type === "Failed");
  const jobs = await list(kubectl, ["jobs.batch"], `--selector=${PART_OF}=${JOB_LABELS[PART_OF]}`);
  return jobs.filter((job) => isStaying(job) && !isOver(job) && !job["spec"].suspend);
}

function testOfSwarm(job: string, client: FailoverClient): Test {
  return {
    job,
    agents: job,
    selector: `${AGENT_LABEL}=${job}`,
    cancel: (kubectl) => remove(kubectl, "job", job),
    runs: () => fetchRuns(client),
  };
}

function testOfPublisher({ metadata: { name, uid } }: KubeObject, client: FailoverClient): Test {
  const patch = JSON.stringify({ spec: { activeDeadlineSeconds: CANCELLED_SECONDS } });
  return {
    job: name,
    agents: "true",
    selector: `batch.kubernetes.io/controller-uid=${uid}`,
    // The Job is made to fail, because Flux or Argo would create a deleted one again.
    cancel: (kubectl) => kubectl.run(["patch", "job", name, "--type=merge", `--patch=${patch}`, "--dry-run=none"]),
    runs: async () => (await fetchRuns(client)).filter(({ run, plan }) => run === keyedId(plan, keyHash(uid))),
  };
}
