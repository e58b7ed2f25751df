// Runs `up`, `status`, an upgrade and `down` against Kubernetes' own control plane, with 200 simulated nodes of which some
// are down, tainted or slow to pull.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { FakeIo, runCli } from "../cli/fake-io.ts";
import { until } from "../support/until.ts";
import { ControlPlane, controlPlaneMissing } from "./simulated/control-plane.ts";
import { SimulatedNodes } from "./simulated/nodes.ts";

const NAMES = Array.from({ length: 200 }, (_, i) => `n${i}`);
const SPOT = { key: "kubernetes.azure.com/scalesetpriority", value: "spot", effect: "NoSchedule" };
const RESERVED = { key: "reserved", effect: "NoSchedule" };

describe("200 nodes", { skip: !process.env.CI && (controlPlaneMissing ?? false), concurrency: 2 }, () => {
  const plane = new ControlPlane();
  const nodes = new SimulatedNodes(plane);
  const loadswarm = (line) => runCli(line.split(" "), new FakeIo(plane.env));
  const list = async (path) => JSON.parse(await plane.call("GET", path)).items;
  const untilTainted = (name) =>
    until(`${name} is tainted`, async () =>
      JSON.parse(await plane.call("GET", `/api/v1/nodes/${name}`)).spec.taints?.some(({ key }) =>
        key.endsWith("unreachable"),
      ),
    );

  before(async () => {
    assert.equal(controlPlaneMissing, null);
    await plane.start();
    await nodes.start(NAMES, { agentpool: "load" });
    for (const name of NAMES.slice(100, 120)) await nodes.taint(name, SPOT);
    await nodes.taint("n2", RESERVED);
    await nodes.fail("n1");
    nodes.pulls.set("n3", "throttled").set("n4", "for ever").set("n5", "slowly");
    await untilTainted("n1");
  });
  after(() => plane.stop());

  it("start, upgrade and remove a swarm, and each that has no agent is named", async () => {
    const placement = `--daemonset --node-selector agentpool=load --toleration ${SPOT.key}=spot:NoSchedule`;
    const up = await loadswarm(`up k8s://load --image r.test/l:1 --allow-target shop.test ${placement}`);
    assert.match(up.out, /^196 agents are one swarm/, up.err);
    assert.deepEqual(up.err.split(/^warning: some agents are missing.*\n/m)[1].split("\n"), [
      "  n1: the node is not ready",
      "  n2: the node has a taint, which needs --toleration reserved:NoSchedule",
      "  n3: the image r.test/l:1 cannot be pulled: 429 Too Many Requests",
      "  n4: its pod is still pulling the image or starting",
      "",
    ]);
    const status = await loadswarm("status --to k8s://load");
    assert.equal(status.out.match(/ alive /g)?.length, 196, status.err);

    // These two nodes keep their pods, although the DaemonSet no longer counts them.
    await nodes.fail("n6");
    await nodes.taint("n7", RESERVED);
    await untilTainted("n6");
    nodes.pulls.delete("n3");
    nodes.pulls.delete("n4");
    const upgrade = await loadswarm("up k8s://load --image r.test/l:2");
    assert.match(upgrade.err, /--image changes from r.test\/l:1 to r.test\/l:2\n  all pods are replaced/);
    assert.match(upgrade.err, /n1, n6: the node is not ready\n  n2, n7: the node has a taint/);
    assert.match(upgrade.out, /^196 agents are one swarm/);
    const images = nodes.running.map(({ spec }) => spec.containers[0].image);
    assert.deepEqual(images, Array(196).fill("r.test/l:2"));

    const down = await loadswarm("down k8s://load");
    assert.match(down.out, /^the swarm and the namespace load .* are removed/, down.err);
    assert.match(down.err, /have not confirmed the end of their pods.*: n6\n/);
    assert.deepEqual([await list("/api/v1/namespaces/load/pods"), nodes.errors], [[], []]);
  });

  it("have no room for an agent that is too large, and up ends long before its timeout", async () => {
    const { code, err } = await loadswarm("up k8s://large --image r.test/l:1 --agents 1 --cpu 64 --timeout 1h");
    assert.match(err, /loadswarm: no node has room for another agent with 64 CPU.*Insufficient cpu/);
    assert.equal(code, 112);
  });
});
