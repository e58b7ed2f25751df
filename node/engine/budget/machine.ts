// Reads the limits of this process, and how much memory is left before the kernel would kill it.
//
// Adding up the memory of the agent's processes is not enough. A container's limit also covers the kernel's socket
// buffers, which a target that does not read fills, and whatever processes a test starts. So the cgroup is asked.

import { totalmem } from "node:os";
import { cgroupFolders, type ReadText, readText } from "../../metrics/catalogue/cgroup.ts";
import type { Limits } from "./sizes.ts";

interface MemoryGroup {
  readonly limitBytes: number;
  /** Leaves out the caches that the kernel would drop. Returns NaN if the files cannot be read. */
  usedBytes(): number;
}

export class Machine implements Limits {
  readonly memoryBytes: number;
  readonly files: number;
  readonly #read: ReadText;
  readonly #totalBytes: number;
  readonly #groups: readonly MemoryGroup[];

  constructor(read: ReadText = readText, totalBytes = totalmem()) {
    const { v1, v2 } = cgroupFolders("memory", read);
    const groups = [...v2.map((folder) => groupOfV2(folder, read)), ...v1.map((folder) => groupOfV1(folder, read))];
    this.#read = read;
    this.#totalBytes = totalBytes;
    this.#groups = groups.filter(({ limitBytes }) => limitBytes < totalBytes);
    this.memoryBytes = Math.min(totalBytes, ...this.#groups.map(({ limitBytes }) => limitBytes));
    this.files = sumOf(read("/proc/self/limits"), "Max open files") || Number.POSITIVE_INFINITY;
  }

  /** `ownBytes` is the resident memory of the agent's processes, which stands in for what cannot be read. */
  freeBytes(ownBytes: number): number {
    const availableBytes = 1024 * sumOf(this.#read("/proc/meminfo"), "MemAvailable:", "SwapFree:");
    const inGroups = this.#groups.map(({ limitBytes, usedBytes }) => limitBytes - (usedBytes() || ownBytes));
    return Math.min(this.#totalBytes - ownBytes, availableBytes || Number.POSITIVE_INFINITY, ...inGroups);
  }
}

function groupOfV2(folder: string, read: ReadText): MemoryGroup {
  const numberIn = (file: string): number => Number.parseInt(read(`${folder}/memory.${file}`), 10);
  const cachedBytes = (): number =>
    sumOf(read(`${folder}/memory.stat`), "active_file", "inactive_file", "slab_reclaimable");
  return {
    // Above `high`, the kernel slows a process so much that an agent would be declared lost.
    limitBytes: Math.min(numberIn("max") || Infinity, numberIn("high") || Infinity),
    usedBytes: () => numberIn("current") - cachedBytes(),
  };
}

/** Version 1 does not tell the kernel's caches from its sockets, so only the growth of their sum counts. */
function groupOfV1(folder: string, read: ReadText): MemoryGroup {
  const numberIn = (file: string): number => Number.parseInt(read(`${folder}/memory.${file}`), 10);
  const limitBytes = numberIn("limit_in_bytes");
  let minKernelBytes = Number.POSITIVE_INFINITY;
  const usedBytes = (): number => {
    const kernelBytes = numberIn("kmem.usage_in_bytes");
    if (kernelBytes < minKernelBytes) minKernelBytes = kernelBytes;
    // Sockets take less than an eighth of what their connections do. More can only be a cache.
    const socketBytes = Math.min(limitBytes / 8, kernelBytes - minKernelBytes || 0);
    return sumOf(read(`${folder}/memory.stat`), "total_rss", "total_shmem") + socketBytes;
  };
  return { limitBytes, usedBytes };
}

/** Adds the numbers of the lines that begin with these names. Returns NaN if one is missing. */
function sumOf(text: string, ...names: string[]): number {
  return names.reduce((sum, name) => sum + Number(new RegExp(`^${name} +(\\d+)`, "m").exec(text)?.[1]), 0);
}
