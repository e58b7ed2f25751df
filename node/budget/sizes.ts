// The model of what an agent costs, which the agent, `plan-capacity`, `up` and the chart share. Each tool's row.ts adds
// what its runs and VUs cost, and docs/sizing.md says how the figures were measured.

export const MIB = 2 ** 20;

/** The resident memory of an agent without its load threads, and that of one such thread without VUs. */
export const AGENT_MIB = 160;
const THREAD_MIB = 28;

/**
 * An agent with one thread runs a small plan within this limit, because the kernel can drop the program's code from the
 * resident memory. With 100 MiB it is killed. The chart has the same number.
 */
const MIN_LIMIT_MIB = 128;

/** A connection with its request, and what TLS adds to that, mostly for the buffers of OpenSSL and Node. */
export const CONNECTION_KIB = 10;
export const TLS_KIB = 48;

/** The descriptors that Node and the kernel's timestamps need in a process, and in each of its load threads. */
const PROCESS_FILES = 32;
const THREAD_FILES = 12;

/** Every process keeps these descriptors from the load. With fewer, a lookup, an output or a teardown could fail. */
const SPARE_FILES = 16;
/**
 * A process with a mesh also keeps a sixteenth of its limit, within these bounds. The lower one covers two connections
 * to each of ten neighbours, and the clients of the API. The upper one also covers many agents that join at once.
 */
const MIN_MESH_FILES = 48;
const MAX_MESH_FILES = 256;

export interface Limits {
  readonly memoryBytes: number;
  readonly files: number;
}

/** Returns the least that so many load threads need. Several are useful only if as much again is left for their VUs. */
export function minLimitsFor(threads: number): Limits {
  return {
    memoryBytes: (threads === 1 ? MIN_LIMIT_MIB : AGENT_MIB + 2 * THREAD_MIB * threads) * MIB,
    files: 2 * (PROCESS_FILES + THREAD_FILES * threads),
  };
}

/** Returns how many of the wanted load threads fit the limits, which may be none. */
export function threadsWithin({ memoryBytes, files }: Limits, wanted: number): number {
  const fits = (least: Limits): boolean => least.memoryBytes <= memoryBytes && least.files <= files;
  let threads = wanted;
  while (threads > 0 && !fits(minLimitsFor(threads))) threads--;
  return threads;
}

/** Returns the connections to targets that a process with so many load threads may have open. */
export function connectionsWithin(files: number, threads: number, hasMesh: boolean): number {
  const meshFiles = hasMesh ? Math.min(MAX_MESH_FILES, Math.max(MIN_MESH_FILES, files / 16)) : 0;
  // The whole reserve would leave nothing of the lowest limits.
  const reserved = Math.ceil(Math.min(files / 4, SPARE_FILES + meshFiles));
  return files - reserved - PROCESS_FILES - THREAD_FILES * threads;
}

/** A browser VU is assumed to need a core. With more of them, pages wait for the CPU, and their vitals are too high. */
export const BROWSER_VUS_PER_CORE = 1;

/** Returns what Chromium and its driver add to an agent's memory. A small page needs half of a VU's part. */
export const browserMemoryMiB = (vus: number): number => (vus > 0 ? 512 + 256 * Math.ceil(vus) : 0);

/** Returns the memory that a pod gets by default. Each further core has room for its thread and 1,000 VUs with TLS. */
export function defaultMemoryMiB(cores: number): number {
  return 768 + 128 * Math.max(2, Math.ceil(cores));
}

/**
 * Returns the memory that no test may use. It holds the program's code, and what is allocated between two measurements,
 * which grows with the threads. A fixed fraction would waste gigabytes of a large machine.
 */
export function reserveBytesOf(limitBytes: number, threads: number): number {
  return Math.min(limitBytes / 16, Math.max(64, 8 * threads) * MIB);
}
