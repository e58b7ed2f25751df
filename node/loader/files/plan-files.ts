// Maps the name of each file of a loaded plan to the file's bytes. The plan's code opens files by these names.

import type { LoadedPlan } from "./plan-file.ts";

export function filesOf({ plan, blobs }: LoadedPlan): Record<string, Uint8Array> {
  return Object.fromEntries(Object.entries(plan.files ?? {}).map(([name, { sha256 }]) => [name, blobs.get(sha256)!]));
}

export function inSharedMemory(bytes: Uint8Array): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(bytes.length);
  new Uint8Array(memory).set(bytes);
  return memory;
}
