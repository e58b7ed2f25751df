// Tests the memory that agents get in a cluster if the user sets none.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { defaultMemoryMiB } from "../../../node/budget/sizes.ts";
import { LAPTOP_SIZE } from "../../../node/cli/cluster/laptop.ts";
import { DEFAULTS, memoryFor } from "../../../node/cli/cluster/settings.ts";
import { K8S, memoryMiBOf, objectsOf } from "../../kubernetes/manifest.ts";

for (const [what, millicores, earlier, memoryMiB] of [
  ["gives two cores 1 GiB", 2000, {}, 1024],
  ["adds memory with each further core", 16_000, {}, 2816],
  ["counts a part of a core as one", 2500, {}, 1152],
  ["keeps a larger memory", 4000, { memoryMiB: 8192 }, 8192],
  ["keeps a smaller memory while the cores stay", 8000, { millicores: 8000, memoryMiB: 512 }, 512],
  ["keeps a laptop's memory up to two cores", 2000, LAPTOP_SIZE, LAPTOP_SIZE.memoryMiB],
])
  test(`up ${what}`, () => assert.equal(memoryFor(millicores, { ...DEFAULTS, ...earlier }), memoryMiB));

test("the manifests give an agent the default memory for its cores", () => {
  const [{ spec }] = objectsOf(readFileSync(`${K8S}/components/pod/pod.yaml`, "utf8"));
  const { requests, limits } = spec.template.spec.containers[0].resources;
  for (const one of [requests, limits]) assert.equal(memoryMiBOf(one), defaultMemoryMiB(Number(one.cpu)));
});
