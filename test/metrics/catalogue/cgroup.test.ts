// Tests the reading of CPU quotas and throttling for cgroup v2 and v1, nested groups, and containers with and without
// their own cgroup namespace.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { cpuQuota, quotaCores, throttledSeconds } from "../../../node/metrics/catalogue/cgroup.ts";

type Files = Readonly<Record<string, string>>;
const reader = (files: Files) => (path: string) => files[path] ?? "";

describe("quotaCores", () => {
  const cases: readonly [string, string, number][] = [
    ["200000", "100000", 2],
    ["50000", "100000", 0.5],
    ["max", "100000", Infinity],
    ["-1", "100000", Infinity],
    ["0", "100000", Infinity],
    ["", "", Infinity],
    ["100000", "0", Infinity],
    ["100000\n", "100000\n", 1],
    ["garbage", "100000", Infinity],
    ["1e999", "100000", Infinity],
  ];
  for (const [quota, period, cores] of cases) {
    it(`a quota of ${JSON.stringify(quota)} per period of ${JSON.stringify(period)} is ${cores} cores`, () =>
      assert.equal(quotaCores(quota, period), cores));
  }
});

const SLICE = "/sys/fs/cgroup/kubepods.slice";
const POD = `${SLICE}/pod1.slice`;
const v1 = (root: string, folder: string, quota: string): Files => ({
  [`${root}${folder}/cpu.cfs_quota_us`]: `${quota}\n`,
  [`${root}${folder}/cpu.cfs_period_us`]: "100000\n",
});
const CPU = "/sys/fs/cgroup/cpu";

const QUOTAS: readonly (readonly [name: string, files: Files, cores: number, stat: string | null])[] = [
  ["there is no quota without a cgroup", {}, Infinity, null],
  [
    "v2: the root's quota applies in a cgroup namespace",
    { "/proc/self/cgroup": "0::/\n", "/sys/fs/cgroup/cpu.max": "250000 100000\n" },
    2.5,
    "/sys/fs/cgroup/cpu.stat",
  ],
  [
    "v2: max means no quota",
    { "/proc/self/cgroup": "0::/\n", "/sys/fs/cgroup/cpu.max": "max 100000\n" },
    Infinity,
    null,
  ],
  ["v2: a quota without a period is ignored", { "/sys/fs/cgroup/cpu.max": "100000\n" }, Infinity, null],
  ["v2: a custom period is used", { "/sys/fs/cgroup/cpu.max": "30000 20000\n" }, 1.5, "/sys/fs/cgroup/cpu.stat"],
  [
    "v2: the pod's limit applies if it is smaller than the slice's",
    {
      "/proc/self/cgroup": "0::/kubepods.slice/pod1.slice\n",
      [`${SLICE}/cpu.max`]: "400000 100000",
      [`${POD}/cpu.max`]: "200000 100000",
    },
    2,
    `${POD}/cpu.stat`,
  ],
  [
    "v2: the slice's limit applies if it is smaller than the pod's",
    {
      "/proc/self/cgroup": "0::/kubepods.slice/pod1.slice\n",
      [`${SLICE}/cpu.max`]: "100000 100000",
      [`${POD}/cpu.max`]: "max 100000",
    },
    1,
    `${SLICE}/cpu.stat`,
  ],
  [
    "v2: a path outside the namespace is not followed",
    {
      "/proc/self/cgroup": "0::/../../other\n",
      "/sys/fs/cgroup/cpu.max": "100000 100000",
      "/sys/fs/cgroup/../../other/cpu.max": "1 1000",
    },
    1,
    "/sys/fs/cgroup/cpu.stat",
  ],
  [
    "v2: a cgroup name may contain a colon",
    { "/proc/self/cgroup": "0::/a:b\n", "/sys/fs/cgroup/a:b/cpu.max": "100000 100000" },
    1,
    "/sys/fs/cgroup/a:b/cpu.stat",
  ],
  ["v1: -1 means no quota", v1(CPU, "", "-1"), Infinity, null],
  ["v1: the root's quota applies in a cgroup namespace", v1(CPU, "", "150000"), 1.5, `${CPU}/cpu.stat`],
  [
    "v1: a nested cgroup is found under cpu,cpuacct",
    {
      "/proc/self/cgroup": "5:memory:/docker/x\n4:cpu,cpuacct:/docker/x\n",
      ...v1(`${CPU},cpuacct`, "/docker/x", "300000"),
    },
    3,
    `${CPU},cpuacct/docker/x/cpu.stat`,
  ],
  [
    "v1: the root's quota applies if /proc shows the host's path",
    { "/proc/self/cgroup": "4:cpuacct,cpu:/docker/x\n", ...v1(CPU, "", "200000") },
    2,
    `${CPU}/cpu.stat`,
  ],
  [
    "v1: the path of another controller is ignored",
    { "/proc/self/cgroup": "3:cpuset:/small\n1:cpu:/\n", ...v1(CPU, "", "200000"), ...v1(CPU, "/small", "100000") },
    2,
    `${CPU}/cpu.stat`,
  ],
  [
    "the v1 quota is found on a host with both v1 and v2",
    { "/proc/self/cgroup": "1:cpu:/\n0::/\n", ...v1(CPU, "", "200000") },
    2,
    `${CPU}/cpu.stat`,
  ],
  ["garbage", { "/proc/self/cgroup": "\0\n::::\n", "/sys/fs/cgroup/cpu.max": "lots of it" }, Infinity, null],
];

describe("cpuQuota", () => {
  for (const [name, files, cores, stat] of QUOTAS) {
    it(name, () => assert.deepEqual(cpuQuota(reader(files)), { cores, stat }));
  }

  it("reads the real cgroup files by default", () => assert.ok(cpuQuota().cores > 0));
});

describe("throttling", () => {
  const quota = { cores: 1, stat: "/stat" };
  for (const [name, text, expected] of [
    ["v2", "usage_usec 5\nnr_periods 9\nnr_throttled 3\nthrottled_usec 1500000\n", 1.5],
    ["v1", "nr_periods 9\nnr_throttled 4\nthrottled_time 2500000000\n", 2.5],
    ["a missing throttled time counts as 0", "nr_throttled 4\n", 0],
    ["a file without throttling counters gives null", "usage_usec 5\n", null],
    ["a missing file gives null", "", null],
  ] as const) {
    it(name, () => assert.deepEqual(throttledSeconds(quota, reader({ "/stat": text })), expected));
  }

  it("there is no throttling without a quota", () => {
    assert.equal(throttledSeconds({ cores: Infinity, stat: null }, reader({ "/stat": "nr_throttled 4\n" })), null);
  });
});
