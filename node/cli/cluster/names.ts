// Checks the names that users give to the cluster commands, so that a mistake is found before anything is changed.

import { usageError } from "../../common/errors.ts";

/** Returns the namespace of `k8s://NAMESPACE`. @throws LoadswarmError USAGE */
export function namespaceOf(address: string): string {
  const [, namespace] = /^[kK]8[sS]:\/\/([a-z\d](?:[a-z\d-]{0,61}[a-z\d])?)\/?$/.exec(address) ?? [];
  if (namespace !== undefined) return namespace;
  const hint = "A namespace has lower-case letters, digits and hyphens, as in k8s://loadswarm.";
  throw usageError(`${JSON.stringify(address)} is not k8s://NAMESPACE`, hint);
}

/** @throws LoadswarmError USAGE */
export function checkObjectName(flag: string, name: string, maxLength = 253): string {
  if (name.length <= maxLength && name.split(".").every((part) => /^[a-z\d]([a-z\d-]*[a-z\d])?$/.test(part)))
    return name;
  const hint = `Use up to ${maxLength} lower-case letters, digits, hyphens and dots, with a letter or digit at each end.`;
  throw usageError(`${flag} ${JSON.stringify(name)} is not a name in Kubernetes`, hint);
}

/** @throws LoadswarmError USAGE */
export function checkImage(image: string): string {
  if (/^([\w.[\]:-]+\/)?[a-z\d][a-z\d._/-]*(:\w[\w.-]{0,127})?(@sha\d+:[a-f\d]+)?$/.test(image)) return image;
  const hint = "Write it as registry.example.com/loadswarm:TAG.";
  throw usageError(`--image ${JSON.stringify(image)} is not the name of an image`, hint);
}
