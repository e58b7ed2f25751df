// `loadswarm down` removes what `up` has made in a Kubernetes namespace, and nothing else.

import { setTimeout as sleep } from "node:timers/promises";
import { fetchRuns } from "../../client/client.ts";
import { kubectlText, placeText } from "../../client/kubernetes/failures.ts";
import { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { agentPodOf, type PodObject } from "../../client/kubernetes/pods.ts";
import { EXIT, LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printable } from "../../common/printable.ts";
import { namespaceOf } from "../cluster/names.ts";
import { checkRights, list, objectsOfOthers, readNamespace, RESOURCES, type Right } from "../cluster/namespace.ts";
import { isMadeByUp, type KubeObject, MANAGED_BY, nameOf, someOf } from "../cluster/objects.ts";
import { POLL_MS, swarmClient } from "../cluster/rollout.ts";
import type { Invocation } from "../invocation.ts";

/** A pod has 30 s to end. One that stays much longer is on a node that does not respond. */
const GONE_WITHIN_MS = 120_000;
const OWN = `--selector=${MANAGED_BY}=loadswarm`;
const WORKLOADS = RESOURCES.filter((resource) => resource.endsWith(".apps"));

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
  if (own.length === 0 && !isMadeByUp(namespace)) {
    if (!existing.some(({ metadata }) => metadata.labels?.["loadswarm.io/agent"]))
      return finish(`${place} holds nothing that up has made`);
    const hint =
      "Remove them as they were installed, with `helm uninstall` or `kubectl delete -k`. Nothing was changed.";
    throw new LoadswarmError("USAGE", `the agents in ${place} were not made by up`, hint);
  }
  if (!values.force) await checkIdle(kubectl, own, io);

  io.stderr.write(`${printable(`removing the swarm from ${place}`)}\n`);
  const remove = (...args: string[]) => kubectl.run(["delete", ...args, "--wait=false", "--ignore-not-found"]);
  // The agents go first, so that none of them is ever without its network policy.
  await remove(WORKLOADS.join(","), OWN);
  await untilGone(kubectl, () => list(kubectl, ["pods"], OWN));
  await remove(RESOURCES.join(","), OWN);
  const why = isMadeByUp(namespace) ? await whyInUse(kubectl) : "up did not make it";
  if (why !== null) return finish(`the swarm is removed, and ${place} stays, because ${why}`);
  await remove(nameOf(namespace));
  await untilGone(kubectl, async () => [(await readNamespace(kubectl)) ?? []].flat().filter(isMadeByUp));
  return finish(`the swarm and ${place} are removed`);
}

/** @throws LoadswarmError USAGE, or what the client throws */
async function checkIdle(kubectl: Kubectl, own: readonly KubeObject[], io: Io): Promise<void> {
  const pods = own.filter(({ kind }) => kind === "Pod").map((pod) => agentPodOf(pod as unknown as PodObject));
  if (!pods.some(({ whyNotReady }) => whyNotReady === null)) return;
  const client = swarmClient(kubectl, io);
  const runs = await fetchRuns((request) => client.call(request)).catch((error: unknown) => {
    if (!(error instanceof LoadswarmError)) throw error;
    const hint = "Give --force to remove the swarm all the same.";
    throw new LoadswarmError(error.code, `no agent says whether a run is active: ${error.message}`, hint, error);
  });
  const active = runs.find(({ state }) => state === "scheduled" || state === "running");
  if (active === undefined) return;
  const hint = `Wait for its end, stop it with \`loadswarm stop --all --to k8s://${kubectl.place.namespace}\`, or give --force.`;
  throw new LoadswarmError("USAGE", `run ${active.run} is ${active.state} in ${placeText(kubectl.place)}`, hint);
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

async function untilGone({ place }: Kubectl, find: () => Promise<readonly KubeObject[]>): Promise<void> {
  const sinceMs = performance.now();
  for (let left = await find(); left.length > 0; left = await find()) {
    if (performance.now() - sinceMs > GONE_WITHIN_MS) {
      const hint = `See why, and then run down again: ${kubectlText(place, `describe ${nameOf(left[0]!)}`)}`;
      throw new LoadswarmError(
        "UNREACHABLE",
        `Kubernetes has not removed ${someOf(left)} within ${GONE_WITHIN_MS / 1000} s`,
        hint,
      );
    }
    await sleep(POLL_MS);
  }
}
