// Finds out which of the agents' sysctls a namespace forbids. They only add local ports, so the pods can do without them.

import type { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { LoadswarmError } from "../../common/errors.ts";
import { readNamespace, send } from "./namespace.ts";
import { type Fields, type KubeObject, manifest } from "./objects.ts";
import type { Settings } from "./settings.ts";
import { swarmObjects } from "./swarm-objects.ts";

/** Pod Security allows this sysctl from version 1.27. */
const RESERVED_PORTS = "net.ipv4.ip_local_reserved_ports";

/** Returns the settings with the sysctls to leave out, and says so if there are any. */
export async function fitSysctls(kubectl: Kubectl, settings: Settings, say: (text: string) => void): Promise<Settings> {
  const forbiddenSysctls = (await refusedInDryRuns(kubectl, settings)) ?? [
    ...new Set([...(settings.forbiddenSysctls ?? []), ...refusedByLabels(await readNamespace(kubectl))]),
  ];
  for (const name of forbiddenSysctls) say(`the pods do without the sysctl ${name}, because the namespace forbids it`);
  return { ...settings, forbiddenSysctls };
}

/**
 * Asks the API server to admit pods without storing them, which covers every kind of policy. Resolves to null if it
 * refuses even a pod without sysctls, for example because a quota is full or the user may not create pods.
 */
async function refusedInDryRuns(kubectl: Kubectl, settings: Settings): Promise<string[] | null> {
  const { sysctls } = manifest("components/pod/pod.yaml")["spec"].template.spec.securityContext;
  const names: string[] = sysctls.map(({ name }: Fields) => name);
  const admitsWithout = async (forbiddenSysctls: readonly string[]): Promise<boolean> => {
    const pod = podOf(kubectl.place.namespace, { ...settings, forbiddenSysctls });
    return send(kubectl, ["create", "--validate=false", "--dry-run=server"], [pod]).then(
      () => true,
      (error: unknown) => (error instanceof LoadswarmError ? false : Promise.reject(error)),
    );
  };
  if (await admitsWithout([])) return [];
  if (!(await admitsWithout(names))) return null;
  const refused: string[] = [];
  for (const name of names) if (!(await admitsWithout(names.filter((other) => other !== name)))) refused.push(name);
  return refused;
}

function podOf(namespace: string, settings: Settings): Fields {
  const { template } = swarmObjects(namespace, settings, "").find(({ spec }) => spec?.template)!["spec"];
  // The swarm's own service account may not exist yet, and the API server refuses a pod without its account.
  const spec = { ...template.spec, serviceAccountName: settings.patch?.["spec"]?.serviceAccountName };
  return { apiVersion: "v1", kind: "Pod", metadata: { ...template.metadata, generateName: "loadswarm-" }, spec };
}

function refusedByLabels(namespace: KubeObject | null): string[] {
  const label = (name: string) => namespace?.metadata.labels?.[`pod-security.kubernetes.io/${name}`];
  const minor = Number(label("enforce-version")?.split(".")[1]);
  return (label("enforce") ?? "privileged") !== "privileged" && minor < 27 ? [RESERVED_PORTS] : [];
}
