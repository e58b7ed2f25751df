// Observes the Job that owns the swarm of one test. Once it is deleted, Kubernetes removes the rest in any order.

import { NoAgentsError } from "../endpoint.ts";
import { placeText } from "./failures.ts";
import type { Kubectl } from "./kubectl.ts";
import type { PodObject } from "./pods.ts";

/** Resolves to an error if the Job is gone or being deleted, and to null if it exists or the cluster does not say. */
export async function jobDeletion(kubectl: Kubectl, name: string): Promise<NoAgentsError | null> {
  const jobs = await kubectl
    .get<{ items: Pick<PodObject, "metadata">[] }>("jobs.batch", `--field-selector=metadata.name=${name}`)
    .catch(() => null);
  if (jobs === null || jobs.items.some(({ metadata }) => metadata.deletionTimestamp === undefined)) return null;
  const message = `the Job ${name} is gone from ${placeText(kubectl.place)}, which ends its swarm`;
  return new NoAgentsError(
    "UNREACHABLE",
    message,
    "`loadswarm stop --all` deletes the Job of a test that is starting, and Kubernetes deletes one whose deadline has passed.",
  );
}
