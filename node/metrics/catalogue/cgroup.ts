// Reads the container's CPU quota and its throttling counters from cgroup v2 or v1.

import { readFileSync } from "node:fs";
import { orElse } from "../../common/or-else.ts";

/** Returns the contents of a file, or "" if the file cannot be read. */
export type ReadText = (path: string) => string;

export interface CpuQuota {
  /** The quota in cores, which may be fractional. It is Infinity if there is no quota. */
  readonly cores: number;
  /** The path of the file that counts how often the quota was exhausted, or null if there is no quota. */
  readonly stat: string | null;
}

const NO_QUOTA: CpuQuota = { cores: Number.POSITIVE_INFINITY, stat: null };

const ROOT = "/sys/fs/cgroup";

/** Linux distributions mount each controller of cgroup v1 in one of these folders. */
const V1_MOUNTS = { cpu: ["cpu", "cpu,cpuacct"], memory: ["memory"] };

/** Converts a quota and a period to cores. Returns Infinity if the quota is unlimited ("max", -1 or empty). */
export function quotaCores(quota: string, period: string): number {
  const cores = Number(quota) / Number(period);
  return Number.isFinite(cores) && cores > 0 ? cores : Number.POSITIVE_INFINITY;
}

/**
 * Returns the smallest CPU quota among this process's cgroup and its ancestors. If a container sees its own cgroup as
 * the root, the root's quota applies, whatever path /proc reports.
 */
export function cpuQuota(read: ReadText = readText): CpuQuota {
  const { v1, v2 } = cgroupFolders("cpu", read);
  const quotas = [...v2.map((folder) => quotaOfV2(folder, read)), ...v1.map((folder) => quotaOfV1(folder, read))];
  return quotas.reduce((min, one) => (one.cores < min.cores ? one : min), NO_QUOTA);
}

/** Returns the folders in which a controller may limit this process. */
export function cgroupFolders(controller: keyof typeof V1_MOUNTS, read: ReadText): Record<"v1" | "v2", string[]> {
  const lines = read("/proc/self/cgroup")
    .split("\n")
    .map((line) => line.split(":"));
  // The line of cgroup v2 has an empty list of controllers.
  const v2 = lines.find(([, controllers]) => controllers === "");
  const v1 = lines.find(([, controllers = ""]) => controllers.split(",").includes(controller));
  return { v1: V1_MOUNTS[controller].flatMap((mount) => foldersOf(`${ROOT}/${mount}`, v1)), v2: foldersOf(ROOT, v2) };
}

/** Returns for how long the process was throttled, or null if the kernel does not report it. */
export function throttledSeconds({ stat }: CpuQuota, read: ReadText = readText): number | null {
  const text = stat === null ? "" : read(stat);
  if (!/^nr_throttled \d+$/m.test(text)) return null;
  const micros = /^throttled_usec (\d+)$/m.exec(text);
  const nanos = /^throttled_time (\d+)$/m.exec(text);
  return micros !== null ? Number(micros[1]) / 1e6 : Number(nanos?.[1] ?? 0) / 1e9;
}

/**
 * Returns the folders of the cgroup in a line of /proc/self/cgroup, and of all its ancestors. A path that leads outside
 * the mounted tree is not followed.
 */
function foldersOf(root: string, [, , ...path]: readonly string[] = []): string[] {
  const names = path
    .join(":")
    .trim()
    .split("/")
    .filter((name) => name !== "");
  if (names.includes("..")) return [root];
  return Array.from({ length: names.length + 1 }, (_, i) => [root, ...names.slice(0, names.length - i)].join("/"));
}

function quotaOfV2(folder: string, read: ReadText): CpuQuota {
  const [quota = "", period = ""] = read(`${folder}/cpu.max`).trim().split(/\s+/);
  return { cores: quotaCores(quota, period), stat: `${folder}/cpu.stat` };
}

function quotaOfV1(folder: string, read: ReadText): CpuQuota {
  const cores = quotaCores(read(`${folder}/cpu.cfs_quota_us`), read(`${folder}/cpu.cfs_period_us`));
  return { cores, stat: `${folder}/cpu.stat` };
}

export function readText(path: string): string {
  return orElse(() => readFileSync(path, "utf8"), "");
}
