// Reads the limits of this process, and how much memory is left before the kernel would kill it.
//
// Adding up the memory of the agent's processes is not enough. A container's limit also covers the kernel's socket
// buffers, which a target that does not read fills, and whatever processes a test starts. So the cgroup is asked.

import { totalmem } from "node:os";
import { cgroupFolders, type ReadText, readText } from "../metrics/catalogue/cgroup.ts";
import type { Limits } from "./sizes.ts";

interface MemoryGroup {
  /** Returns Infinity if there is no limit, and NaN if it cannot be read. */
  limitBytes(): number;
  /** Leaves out the caches that the kernel would drop. Returns NaN if the files cannot be read. */
  usedBytes(): number;
}

export class Machine implements Limits {
  /** The lowest limit, as of the latest measurement. */
  memoryBytes: number;
  readonly files: number;
  readonly #read: ReadText;
  readonly #totalBytes: number;
  /** Each group has its latest limit that could be read. One without a limit may get one later. */
  readonly #limits: Map<MemoryGroup, number>;

  constructor(read: ReadText = readText, totalBytes = totalmem()) {
    const { v1, v2 } = cgroupFolders("memory", read);
    const groups = [...v2.map((folder) => groupOfV2(folder, read)), ...v1.map((folder) => groupOfV1(folder, read))];
    this.#read = read;
    this.#totalBytes = totalBytes;
    this.#limits = new Map(groups.map((group) => [group, group.limitBytes() || Infinity]));
    this.memoryBytes = Math.min(totalBytes, ...this.#limits.values());
    this.files = sumOf(read("/proc/self/limits"), "Max open files") || Number.POSITIVE_INFINITY;
  }

  /** `ownBytes` is the resident memory of the agent's processes, which stands in for what cannot be read. */
  freeBytes(ownBytes: number): number {
    const availableBytes = 1024 * sumOf(this.#read("/proc/meminfo"), "MemAvailable:", "SwapFree:");
    // Kubernetes, Docker and systemd can set or change a limit without a restart.
    for (const [group, lastBytes] of this.#limits) this.#limits.set(group, group.limitBytes() || lastBytes);
    this.memoryBytes = Math.min(this.#totalBytes, ...this.#limits.values());
    const limited = [...this.#limits].filter(([, limitBytes]) => limitBytes < this.#totalBytes);
    const inGroups = limited.map(([group, limitBytes]) => limitBytes - (group.usedBytes() || ownBytes));
    return Math.min(this.#totalBytes - ownBytes, Number.isNaN(availableBytes) ? Infinity : availableBytes, ...inGroups);
  }
}

function groupOfV2(folder: string, read: ReadText): MemoryGroup {
  const numberIn = (file: string): number => {
    const text = read(`${folder}/memory.${file}`);
    return text.startsWith("max") ? Infinity : Number.parseInt(text, 10);
  };
  return {
    // Above `high`, the kernel slows a process so much that an agent would be declared lost.
    limitBytes: () => Math.min(numberIn("max"), numberIn("high") || Infinity),
    usedBytes() {
      const stat = read(`${folder}/memory.stat`);
      // The line `file` would include tmpfs, which the kernel cannot drop.
      const cachedBytes = sumOf(stat, "active_file", "inactive_file", "slab_reclaimable");
      // The statistics are updated later than `current`, so they can still have a cache that is gone.
      return Math.max(numberIn("current") - cachedBytes, sumOf(stat, "anon", "shmem", "sock") || 0);
    },
  };
}

/** Version 1 does not tell the kernel's caches from its sockets, so only the growth of their sum counts. */
function groupOfV1(folder: string, read: ReadText): MemoryGroup {
  const numberIn = (file: string): number => Number.parseInt(read(`${folder}/memory.${file}`), 10);
  const limitBytes = (): number => numberIn("limit_in_bytes");
  let minKernelBytes = Number.POSITIVE_INFINITY;
  const usedBytes = (): number => {
    const kernelBytes = numberIn("kmem.usage_in_bytes");
    if (kernelBytes < minKernelBytes) minKernelBytes = kernelBytes;
    // The kernel's part of a connection is under an eighth of its memory, so any further growth is a cache.
    const socketBytes = Math.min(limitBytes() / 8, kernelBytes - minKernelBytes || 0);
    return sumOf(read(`${folder}/memory.stat`), "total_rss", "total_shmem") + socketBytes;
  };
  return { limitBytes, usedBytes };
}

/** Adds the numbers of the lines that begin with these names. Returns NaN if one is missing. */
function sumOf(text: string, ...names: string[]): number {
  return names.reduce((sum, name) => sum + Number(new RegExp(`^${name} +(\\d+)`, "m").exec(text)?.[1]), 0);
}
