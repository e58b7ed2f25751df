// Recognises clusters that run on the user's own machine, such as kind and minikube, by their kubectl context name.

import type { Place } from "../../client/kubernetes/failures.ts";
import { shellWord } from "../../common/shell-word.ts";

/** Lets three agents fit on a two-core laptop where Kubernetes reserves one core. Each agent may burst to a core. */
export const LAPTOP_SIZE = { millicores: 250, memoryMiB: 768 };

export function isOnLaptop({ context }: Place): boolean {
  return /^(kind-.+|k3d-.+|minikube|docker-desktop)$/.test(context ?? "");
}

/** Returns the command that copies an image from Docker to the nodes. Docker Desktop needs no such command. */
export function loadImageText({ context }: Place, image: string): string | null {
  if (context === "minikube") return `minikube image load ${image}`;
  const [, tool, name = ""] = /^(kind|k3d)-(.+)$/.exec(context ?? "") ?? [];
  if (tool === "kind") return `kind load docker-image ${image} --name ${shellWord(name)}`;
  return tool === "k3d" ? `k3d image import ${image} --cluster ${shellWord(name)}` : null;
}
