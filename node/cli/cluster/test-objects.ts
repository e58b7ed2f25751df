// Turns the objects of a lasting swarm into those of a swarm for one test.
//
// A Job without pods owns them, so Kubernetes removes them at the Job's deadline even if the command has died. The agents
// belong to a Deployment, because a Job waits twice as long after each pod that it loses.

import { statedUser } from "../../client/endpoint.ts";
import { AGENT_LABEL, OWNER_ANNOTATION } from "../../client/kubernetes/pods.ts";
import { keysBeside } from "./keys.ts";
import { API_SERVICE, type Fields, type KubeObject, MANAGED_BY, NOT_EVICTED } from "./objects.ts";
import { labelled } from "./pod-patch.ts";
import type { Settings } from "./settings.ts";
import { customised, marked, swarmObjects } from "./swarm-objects.ts";

/**
 * The command keeps the Job's deadline this far beyond the run's end. That leaves ten minutes to fetch the result after
 * the command has given up. It is also how long a run without an end outlives a command that was killed.
 */
export const DEADLINE_MARGIN_SECONDS = 900;
/** All objects have the swarm's name in this label, so the selectors of other swarms do not match its pods. */
export const NAME_LABEL = "app.kubernetes.io/name";
const NAMING_KEYS = new Set(["name", "secretName", "serviceAccountName", NAME_LABEL]);

/** The Job comes first. The Deployment comes last, after the keys and policies of its pods. */
export function testObjects(
  namespace: string,
  name: string,
  settings: Settings,
): [job: KubeObject, ...owned: KubeObject[]] {
  const keys = keysBeside([]);
  const lasting = [
    ...keys.missing.map((secret) => marked(secret, namespace)),
    // The names in the patch and of the Secrets are the user's, so they are added after the renaming.
    ...swarmObjects(namespace, { ...settings, patch: undefined, secrets: [] }, keys.operator),
  ].filter(({ metadata }) => metadata.name !== API_SERVICE);
  const names = new Set(lasting.map(({ metadata }) => metadata.name));
  const renamed = (value: any, key = ""): any => {
    if (key === "imagePullSecrets") return value;
    if (key === MANAGED_BY || key === AGENT_LABEL) return name;
    if (NAMING_KEYS.has(key) && names.has(value)) return value.replace("loadswarm", name);
    if (Array.isArray(value)) return value.map((each) => renamed(each));
    if (typeof value !== "object" || value === null) return value;
    return Object.fromEntries(Object.entries(value).map(([field, each]) => [field, renamed(each, field)]));
  };
  const all: KubeObject[] = renamed(lasting);
  const deployment = all.find(({ kind }) => kind === "Deployment")!;
  const { template } = deployment["spec"];
  Object.assign(template.metadata.annotations, NOT_EVICTED, { [OWNER_ANNOTATION]: statedUser() });
  const [agent] = template.spec.containers;
  // The test waits for this probe.
  agent.readinessProbe.periodSeconds = 2;
  const join = agent.env.find((each: Fields) => each["name"] === "LOADSWARM_JOIN_DNS");
  join.value = join.value.replace("loadswarm", name);
  // With this option, agents stop their run when all of them are deleted. The deadline comes long before its time.
  agent.env.push({ name: "LOADSWARM_EXIT_WHEN_IDLE", value: "24h" });
  // A single agent has nobody to hand its run to, so a drain must wait for the test's end.
  if (settings.replicas === 1) all.find(({ kind }) => kind === "PodDisruptionBudget")!["spec"].maxUnavailable = 0;
  const agents = customised(deployment, settings);
  const pod = agents["spec"].template;
  const spec = {
    parallelism: 0,
    activeDeadlineSeconds: DEADLINE_MARGIN_SECONDS,
    ttlSecondsAfterFinished: 0,
    // No pod is made from this template, but policies check it as they check the agents'.
    template: { ...pod, spec: { ...pod.spec, restartPolicy: "Never" } },
  };
  const job = { apiVersion: "batch/v1", kind: "Job", metadata: agents.metadata, spec };
  const owned = [...all.filter((object) => object !== deployment), agents];
  return [labelled(job, settings.patch), ...owned.map((object) => labelled(object, settings.patch))];
}
