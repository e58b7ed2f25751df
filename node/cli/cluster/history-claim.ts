// Checks that the PersistentVolumeClaim of `up --history-claim` exists. Pods would wait forever for a missing claim.

import { kubectlText, placeText } from "../../client/kubernetes/failures.ts";
import type { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { warn } from "../warnings.ts";
import type { KubeObject } from "./objects.ts";

/** @throws LoadswarmError USAGE */
export async function checkClaim(kubectl: Kubectl, name: string, io: Io): Promise<void> {
  const { place } = kubectl;
  const claim = await kubectl.find<KubeObject>("persistentvolumeclaim", name);
  if (claim === null) {
    const hint = `Nothing was changed. Make the namespace and a ReadWriteMany claim first, until this lists it: ${kubectlText(place, "get pvc")}`;
    throw usageError(`${placeText(place)} has no PersistentVolumeClaim ${name}`, hint);
  }
  if (!claim["spec"].accessModes.includes("ReadWriteMany"))
    warn(`the claim ${name} is not ReadWriteMany, so only the agents of one node can mount it`, io);
}
