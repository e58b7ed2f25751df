// Tests the memory that agents get in a cluster if the user sets none.

import assert from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { defaultMemoryMiB } from "../../../node/budget/sizes.ts";
import { sizeInPatch } from "../../../node/cli/cluster/agent-size.ts";
import { LAPTOP_SIZE } from "../../../node/cli/cluster/laptop.ts";
import { DEFAULTS, memoryFor } from "../../../node/cli/cluster/settings.ts";
import { K8S, memoryMiBOf, objectsOf } from "../../kubernetes/manifest.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { runCli } from "../fake-io.ts";

for (const [what, millicores, earlier, memoryMiB] of [
  ["gives two cores 1 GiB", 2000, {}, 1024],
  ["adds memory with each further core", 16_000, {}, 2816],
  ["counts a part of a core as one", 2500, {}, 1152],
  ["keeps a larger memory", 4000, { memoryMiB: 8192 }, 8192],
  ["keeps a smaller memory while the cores stay", 8000, { millicores: 8000, memoryMiB: 512 }, 512],
  ["keeps a laptop's memory up to two cores", 2000, LAPTOP_SIZE, LAPTOP_SIZE.memoryMiB],
])
  test(`up ${what}`, () =>
    assert.equal(memoryFor({ ...DEFAULTS, millicores }, { ...DEFAULTS, ...earlier }), memoryMiB));

test("the manifests give an agent the default memory for its cores", () => {
  const [{ spec }] = objectsOf(readFileSync(`${K8S}/components/pod/pod.yaml`, "utf8"));
  const { requests, limits } = spec.template.spec.containers[0].resources;
  for (const one of [requests, limits]) assert.equal(memoryMiBOf(one), defaultMemoryMiB(Number(one.cpu)));
});

for (const [what, flags, resources, expected, warning] of [
  [
    "keeps the limit and the memory of --cpu if a patch lowers the request",
    ["--cpu", "31"],
    { requests: { cpu: "100m" } },
    ["100m", 31, 4736],
    null,
  ],
  [
    "takes a patch whose limit agrees with --cpu",
    ["--cpu", "31"],
    { requests: { cpu: "100m" }, limits: { cpu: 31 } },
    ["100m", 31, 4736],
    null,
  ],
  [
    "gives memory for the limit of a patch",
    [],
    { requests: { cpu: "100m" }, limits: { cpu: 31 } },
    ["100m", 31, 4736],
    null,
  ],
  [
    "says that the memory holds fewer threads",
    ["--cpu", "31", "--memory", "1GiB"],
    {},
    ["31", 31, 1024],
    /only 15 of 31 load threads; give them 4736 MiB/,
  ],
])
  test(`up ${what}`, async (t) => {
    const folder = temporaryFolder();
    t.after(() => rmSync(folder, { recursive: true }));
    const patch = join(folder, "patch.json");
    writeFileSync(patch, JSON.stringify({ spec: { containers: [{ name: "agent", resources }] } }));
    const { code, out, err } = await runCli(["up", "k8s://load", "--dry-run", "--patch", patch, ...flags]);
    assert.equal(code, 0, err);
    const deployment = objectsOf(out).find(({ kind }) => kind === "Deployment");
    const { requests, limits } = deployment.spec.template.spec.containers[0].resources;
    assert.deepEqual([String(requests.cpu), Number(limits.cpu), memoryMiBOf(limits)], expected);
    if (warning === null) assert.doesNotMatch(err, /load threads/);
    else assert.match(err, warning);
  });

test("up refuses a patch that would leave nothing of --cpu", () => {
  const resources = { requests: { cpu: "100m" }, limits: { cpu: null } };
  const patch = { spec: { containers: [{ name: "agent", resources }] } };
  assert.throws(() => sizeInPatch(patch, { millicores: 15_000 }), /--patch and --cpu disagree/);
});
