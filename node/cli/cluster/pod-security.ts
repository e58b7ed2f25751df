// Sets the Pod Security level of the swarm's namespace. `--mesh node` uses a host port, which needs `privileged`.

import { placeText } from "../../client/kubernetes/failures.ts";
import type { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { usageError } from "../../common/errors.ts";
import { checkRights } from "./namespace.ts";
import { isMadeByUp, type KubeObject, manifest } from "./objects.ts";
import { labelled } from "./pod-patch.ts";
import type { Settings } from "./settings.ts";
import type { Site } from "./sites.ts";
import { marked } from "./swarm-objects.ts";

const ENFORCE = "pod-security.kubernetes.io/enforce";

export function namespaceFor(name: string, { mesh, patch }: Settings): KubeObject {
  const namespace = marked(manifest("base/namespace.yaml"), name);
  if (mesh === "node") namespace.metadata.labels![ENFORCE] = "privileged";
  return labelled(namespace, patch);
}

/**
 * Returns the Namespace object to apply if its Pod Security level must change, and otherwise an empty list.
 * @throws LoadswarmError USAGE, UNAUTHORIZED
 */
export async function relabelled(
  kubectl: Kubectl,
  found: KubeObject,
  site: Settings,
  before: Partial<Site>,
): Promise<KubeObject[]> {
  const level = found.metadata.labels?.[ENFORCE] ?? "privileged";
  const isTooStrict = site.mesh === "node" && level !== "privileged";
  if (!isMadeByUp(found)) {
    if (!isTooStrict) return [];
    const message = `--mesh node needs a host port, which the Pod Security level ${level} of ${placeText(kubectl.place)} forbids`;
    const hint = `Use --mesh pod or outbound, or ask for the label ${ENFORCE}=privileged. Nothing was changed.`;
    throw usageError(message, hint);
  }
  const givesUpHostPort = before.mesh === "node" && site.mesh !== "node";
  if (!isTooStrict && !givesUpHostPort) return [];
  await checkRights(kubectl, [["patch", "namespaces"]]);
  return [namespaceFor(found.metadata.name, site)];
}
