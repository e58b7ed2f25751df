// Tests how the limits and the free memory are read from the kernel's files.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Machine } from "../../node/budget/machine.ts";

const TOTAL_BYTES = 100_000;
const machineOf = (files) => new Machine((path) => String(files[path] ?? ""), TOTAL_BYTES);

const POD = "/sys/fs/cgroup/pod";
const V2 = {
  "/proc/self/cgroup": "0::/pod/agent\n",
  [`${POD}/agent/memory.max`]: "8000\n",
  [`${POD}/agent/memory.high`]: "max\n",
  [`${POD}/agent/memory.current`]: "3000\n",
  [`${POD}/agent/memory.stat`]:
    "anon 2000\nsock 100\nshmem 50\nfile 650\ninactive_file 400\nactive_file 200\nslab_reclaimable 100\n",
};
const FULLER_POD = {
  [`${POD}/memory.max`]: 9000,
  [`${POD}/memory.current`]: 8000,
  [`${POD}/memory.stat`]: V2[`${POD}/agent/memory.stat`],
};

// A container sees its own group at the root of the mount.
const ROOT = "/sys/fs/cgroup/memory";
const V1 = {
  "/proc/self/cgroup": "5:cpu,cpuacct:/other\n4:memory:/docker/abc\n",
  [`${ROOT}/memory.limit_in_bytes`]: "8000\n",
  [`${ROOT}/memory.stat`]: "rss 1\ntotal_cache 4000\ntotal_rss_huge 7\ntotal_rss 2000\ntotal_shmem 100\n",
};

for (const [what, files, limitBytes, freeBytes] of [
  ["cgroup v2 counts no caches", V2, 8000, 5700],
  ["memory.high is a limit", { ...V2, [`${POD}/agent/memory.high`]: 6000 }, 6000, 3700],
  ["a parent group may have less left", { ...V2, ...FULLER_POD }, 8000, 1700],
  ["cgroup v2 may have no limit", { ...V2, [`${POD}/agent/memory.max`]: "max\n" }, TOTAL_BYTES, 99_500],
  ["the agent's own memory replaces an unreadable use in v2", { ...V2, [`${POD}/agent/memory.stat`]: "" }, 8000, 7500],
  ["a cache that has just gone hides no use", { ...V2, [`${POD}/agent/memory.current`]: 2200 }, 8000, 5850],
  ["only a parent may have a limit", { ...V2, ...FULLER_POD, [`${POD}/agent/memory.max`]: "max\n" }, 9000, 1700],
  ["the host may have nothing left", { ...V2, "/proc/meminfo": "MemAvailable:  0 kB\nSwapFree:  0 kB\n" }, 8000, 0],
  ["cgroup v1 counts no caches", V1, 8000, 5900],
  ["cgroup v1 may have no limit", { ...V1, [`${ROOT}/memory.limit_in_bytes`]: 2 ** 63 }, TOTAL_BYTES, 99_500],
  ["the agent's own memory replaces an unreadable use in v1", { ...V1, [`${ROOT}/memory.stat`]: "" }, 8000, 7500],
  ["the host may have less left", { ...V2, "/proc/meminfo": "MemAvailable:  2 kB\nSwapFree:  1 kB\n" }, 8000, 3072],
  ["the machine is the limit if no file can be read", {}, TOTAL_BYTES, 99_500],
])
  test(what, () => {
    const machine = machineOf(files);
    assert.deepEqual([machine.memoryBytes, machine.freeBytes(500)], [limitBytes, freeBytes]);
  });

test("a limit that changes is followed, and one that cannot be read stays", () => {
  const files = { ...V2 };
  const machine = machineOf(files);
  for (const [text, ...expected] of [
    ["4000\n", 1700, 4000],
    ["", 1700, 4000],
    ["max\n", 99_500, TOTAL_BYTES],
  ]) {
    files[`${POD}/agent/memory.max`] = text;
    assert.deepEqual([machine.freeBytes(500), machine.memoryBytes], expected);
  }
});

for (const [what, first] of [
  ["had no limit", "max\n"],
  ["had no memory controller", ""],
])
  test(`a limit is followed in a group that ${what} at the start`, () => {
    const limit = "/sys/fs/cgroup/memory.max";
    const files = { "/proc/self/cgroup": "0::/\n", [limit]: first };
    const machine = machineOf(files);
    assert.deepEqual([machine.freeBytes(500), machine.memoryBytes], [TOTAL_BYTES - 500, TOTAL_BYTES]);
    files[limit] = "2000\n";
    assert.deepEqual([machine.freeBytes(500), machine.memoryBytes], [1500, 2000]);
  });

test("a container with its own cgroup namespace counts tmpfs and socket buffers, but not its page cache", () => {
  const stat = `anon 2000,file 5000,kernel 400,kernel_stack 50,sock 600,shmem 1000,file_mapped 700,anon_thp 9,shmem_thp 9,
    inactive_anon 2900,active_anon 100,inactive_file 3000,active_file 1000,slab_reclaimable 200,slab_unreclaimable 90,`;
  const machine = machineOf({
    "/proc/self/cgroup": "0::/\n",
    "/sys/fs/cgroup/memory.max": "8000\n",
    "/sys/fs/cgroup/memory.high": "max\n",
    "/sys/fs/cgroup/memory.current": "8000\n",
    "/sys/fs/cgroup/memory.stat": stat.replaceAll(/,\s*/g, "\n"),
  });
  assert.equal(machine.freeBytes(500), 4200);
});

test("in cgroup v1, only the growth of the kernel's memory counts, up to an eighth of the limit", () => {
  const files = { ...V1 };
  const machine = machineOf(files);
  const freeWith = (kernelBytes) => {
    files[`${ROOT}/memory.kmem.usage_in_bytes`] = kernelBytes;
    return machine.freeBytes(500);
  };
  assert.deepEqual([900, 1200, 100, 300, 5000].map(freeWith), [5900, 5600, 5900, 5700, 4900]);
});

test("the soft limit on open files applies, if there is one", () => {
  const texts = ["Max processes  7  7\nMax open files  1024  4096  files\n", "Max open files  unlimited", ""];
  assert.deepEqual(
    texts.map((text) => machineOf({ "/proc/self/limits": text }).files),
    [1024, Infinity, Infinity],
  );
});
