// Tests the default number of load threads: one per whole core of the CPU quota, and at least one.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { usableCores } from "../../../node/agent/config/cores.ts";

const cases: readonly (readonly [name: string, machine: number, cpuMax: string, cores: number])[] = [
  ["no cgroup", 8, "", 8],
  ["no quota", 8, "max 100000\n", 8],
  ["a quota of 1 core", 8, "100000 100000\n", 1],
  ["a quota of 0.5 cores", 8, "50000 100000\n", 1],
  ["a quota of 1.5 cores", 8, "150000 100000\n", 1],
  ["a quota of 3.9 cores", 8, "390000 100000\n", 3],
  ["a quota above the machine's cores", 8, "900000 100000\n", 8],
  ["a quota above the process's CPU affinity", 2, "400000 100000\n", 2],
];

describe("usableCores", () => {
  for (const [name, machine, cpuMax, cores] of cases) {
    it(`returns ${cores} with ${name}`, () => {
      assert.equal(
        usableCores((path) => (path === "/sys/fs/cgroup/cpu.max" ? cpuMax : ""), machine),
        cores,
      );
    });
  }

  it("reads the real machine's values by default", () => assert.ok(usableCores() >= 1));
});
