// `loadswarm down` removes what `up` has made in a Kubernetes namespace, with or without --rm, and nothing else.

import { fetchRuns } from "../../client/client.ts";
import type { FailoverClient } from "../../client/failover.ts";
import { loadswarmText, placeText } from "../../client/kubernetes/failures.ts";
import { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { AGENT_LABEL, OWNER_ANNOTATION, testSwarmOf, whyNotReady } from "../../client/kubernetes/pods.ts";
import { EXIT, LoadswarmError, usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printable } from "../../common/printable.ts";
import { shellWord } from "../../common/shell-word.ts";
import { activeRuns, runText, stopRuns } from "../cluster/active-runs.ts";
import { untilInterrupted } from "../cluster/interruption.ts";
import { namespaceOf } from "../cluster/names.ts";
import {
  checkRights,
  list,
  objectsOfOthers,
  readNamespace,
  remove,
  RESOURCES,
  type Right,
  untilGone,
} from "../cluster/namespace.ts";
import { isDown, readNodes } from "../cluster/nodes.ts";
import { isMadeByUp, JOB_LABELS, type KubeObject, MANAGED_BY, nameOf, someOf } from "../cluster/objects.ts";
import { swarmClient } from "../cluster/rollout.ts";
import { NAME_LABEL } from "../cluster/test-objects.ts";
import { TEST_RESOURCES } from "../cluster/test-swarm.ts";
import type { Invocation } from "../invocation.ts";
import { warn } from "../warnings.ts";

/** A pod gets 30 s to terminate. If it is still there after this time, its node is not responding. */
const POD_END_MS = 45_000;
const OWN = `--selector=${MANAGED_BY}=loadswarm`;
const WORKLOADS = RESOURCES.filter((resource) => resource.endsWith(".apps"));

interface Swarm {
  readonly client: FailoverClient;
  readonly own: readonly KubeObject[];
}

/** A swarm of `up --rm`. Its Job has the same name, and owns all its other objects. */
interface TestSwarm extends Swarm {
  readonly name: string;
}

export async function command({ values, positionals, io }: Invocation<"down">): Promise<number> {
  const kubectl = await Kubectl.open(namespaceOf(positionals[0]!), values["kube-context"], io);
  const place = placeText(kubectl.place);
  const finish = (text: string): number => {
    io.stdout.write(`${printable(text)}\n`);
    return EXIT.pass;
  };
  const namespace = await readNamespace(kubectl);
  if (namespace === null) return finish(`${place} does not exist, so there is nothing to remove`);
  const rights = ["delete", "list"].flatMap((verb) => RESOURCES.map((resource): Right => [verb, resource]));
  await checkRights(kubectl, [...rights, ["list", "pods"]]);
  const existing = await list(kubectl, [...RESOURCES, "pods"]);
  const own = existing.filter(isMadeByUp);
  const tests = testSwarmsIn(existing, kubectl, io);
  const isLasting = own.length > 0 || isMadeByUp(namespace);
  if (!isLasting && tests.length === 0) {
    if (!existing.some(({ metadata }) => metadata.labels?.[AGENT_LABEL]))
      return finish(`${place} holds nothing that up has made`);
    const hint =
      "Remove them as they were installed, with `helm uninstall` or `kubectl delete -k`. Nothing was changed.";
    throw usageError(`the agents in ${place} were not made by up`, hint);
  }
  if (tests.length > 0)
    await checkRights(kubectl, [
      ["delete", "jobs.batch"],
      ["list", "jobs.batch"],
    ]);
  const swarms = [{ client: swarmClient(kubectl, io), own }, ...tests];
  if (!values.force) await checkIdle(kubectl, swarms, tests);

  const left = [`parts of the swarm may be left in ${place}`, `Remove them: ${loadswarmText(kubectl.place, "down")}`];
  return untilInterrupted(io, left, async (signal) => {
    if (values.force) await Promise.all(swarms.map((swarm) => stopActiveRuns(swarm, io, signal)));
    for (const { name } of tests) {
      io.stderr.write(`${printable(`removing ${name} from ${place}`)}\n`);
      await remove(kubectl, "job", name);
    }
    for (const { name } of tests) await untilPodsAreGone(kubectl, `--selector=${AGENT_LABEL}=${name}`, io, signal);
    for (const { name } of tests)
      await untilGone(kubectl, signal, () => list(kubectl, TEST_RESOURCES, `--selector=${NAME_LABEL}=${name}`));
    if (!isLasting) {
      const hasOthers = existing.some(({ metadata }) => metadata.labels?.[AGENT_LABEL] === "true");
      if (hasOthers) warn(`the other agents in ${place} stay, because they were not made by up`, io);
      return finish(`removed ${tests.map(({ name }) => name).join(", ")} from ${place}`);
    }
    io.stderr.write(`${printable(`removing the swarm from ${place}`)}\n`);
    // Delete the agents first, so that they never run without their network policy.
    await remove(kubectl, WORKLOADS.join(","), OWN);
    await untilPodsAreGone(kubectl, OWN, io, signal);
    await remove(kubectl, RESOURCES.join(","), OWN);
    await untilGone(kubectl, signal, () => list(kubectl, RESOURCES, OWN));
    await warnOfSchedules(kubectl, io);
    const why = isMadeByUp(namespace) ? await whyInUse(kubectl) : "up did not make it";
    if (why !== null) return finish(`the swarm is removed, and ${place} stays, because ${why}`);
    await remove(kubectl, nameOf(namespace));
    await untilGone(kubectl, signal, async () => [(await readNamespace(kubectl)) ?? []].flat().filter(isMadeByUp));
    return finish(`the swarm and ${place} are removed`);
  });
}

function testSwarmsIn(objects: readonly KubeObject[], kubectl: Kubectl, io: Io): TestSwarm[] {
  const pods = objects.filter(({ kind }) => kind === "Pod");
  const byName = Map.groupBy(pods, ({ metadata }) => testSwarmOf(metadata.labels?.[AGENT_LABEL] ?? null));
  return [...byName].flatMap(([name, own]) =>
    name === undefined ? [] : { name, own, client: swarmClient(kubectl, io, name) },
  );
}

/** Refuses while a run is active, or while the swarm of one test is still waiting for its run. */
async function checkIdle({ place }: Kubectl, swarms: readonly Swarm[], tests: readonly TestSwarm[]): Promise<void> {
  const [active] = (await Promise.all(swarms.map(({ client, own }) => activeRuns(client, own)))).flat();
  if (active !== undefined) {
    const hint = `Wait for its end, stop it with \`${loadswarmText(place, `stop ${shellWord(active.run)}`)}\`, or give --force.`;
    throw usageError(`${runText(active)} in ${placeText(place)}`, hint);
  }
  for (const { name, client, own } of tests) {
    if (own.every(({ metadata }) => metadata["deletionTimestamp"] !== undefined)) continue;
    if (own.some((pod) => whyNotReady(pod) === null) && (await fetchRuns(client)).length > 0) continue;
    const owner = own[0]!.metadata.annotations?.[OWNER_ANNOTATION] ?? "another command";
    throw usageError(
      `${name} may be about to run a test for ${owner} in ${placeText(place)}`,
      "Wait, or give --force.",
    );
  }
}

/** The CronJobs of `loadswarm job` are the user's own objects, so they stay. A user who may not list them gets no warning. */
async function warnOfSchedules(kubectl: Kubectl, io: Io): Promise<void> {
  const selector = `--selector=${NAME_LABEL}=${JOB_LABELS[NAME_LABEL]}`;
  const left = await list(kubectl, ["cronjobs.batch"], selector).catch(() => []);
  if (left.length > 0) warn(`these scheduled tests stay, and send load again after the next up: ${someOf(left)}`, io);
}

/** Stops active runs before the agents are deleted, because the runs' last results would otherwise be lost. */
async function stopActiveRuns({ client, own }: Swarm, io: Io, signal: AbortSignal): Promise<void> {
  try {
    const runs = await activeRuns(client, own);
    if (runs.length === 0) return;
    io.stderr.write(`${printable(`stopping ${runs.map(({ run }) => run).join(", ")}`)}\n`);
    await stopRuns(client, runs, signal);
  } catch (error) {
    if (!(error instanceof LoadswarmError)) throw error;
    warn(error.message, io);
  }
}

/** Waits until the pods are gone. Pods on dead nodes are force-deleted, because no kubelet will confirm their end. */
async function untilPodsAreGone(kubectl: Kubectl, selector: string, io: Io, signal: AbortSignal): Promise<void> {
  const down = new Set((await readNodes(kubectl)).filter(isDown).map(({ metadata }) => metadata.name));
  await untilGone(kubectl, signal, async (stalledMs) => {
    const pods = await list(kubectl, ["pods"], selector);
    const isStuck = ({ metadata, spec }: KubeObject): boolean =>
      metadata["deletionTimestamp"] !== undefined && (down.has(spec.nodeName) || stalledMs > POD_END_MS);
    if (pods.length === 0 || !pods.every(isStuck)) return pods;
    await remove(kubectl, "pods", selector, "--force", "--grace-period=0");
    const nodes = [...new Set(pods.map(({ spec }) => spec.nodeName))].sort().join(", ");
    warn(`these nodes have not confirmed the end of their pods, and end them when they respond again: ${nodes}`, io);
    return [];
  });
}

async function whyInUse(kubectl: Kubectl): Promise<string | null> {
  try {
    const others = await objectsOfOthers(kubectl);
    return others.length === 0 ? null : `it holds ${someOf(others)}`;
  } catch (error) {
    if (!(error instanceof LoadswarmError)) throw error;
    return `it may hold objects of others: ${error.message}`;
  }
}
