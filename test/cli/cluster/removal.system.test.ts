// Tests that `down` deletes the swarm whatever the user's kubectl prefers, and says so only when the objects are gone.

import assert from "node:assert/strict";
import { it } from "node:test";
import { FakeCluster } from "../../client/kubernetes/fake-cluster.ts";
import { until } from "../../support/until.ts";

const metadata = { name: "loadswarm", labels: { "app.kubernetes.io/managed-by": "loadswarm" } };
const objects = ["Deployment", "Service"].map((kind) => ({ kind, metadata }));

for (const [name, state] of [
  ["asks before it deletes", { kuberc: { interactive: "true" } }],
  ["only pretends to delete", { kuberc: { "dry-run": "client" } }],
  ["has no --interactive", { isOld: true }],
])
  it(`down deletes the swarm with a kubectl that ${name}`, async () => {
    const cluster = new FakeCluster({ objects, ...state });
    assert.match(await cluster.output(["down", "k8s://load"]), /the swarm is removed/);
    assert.deepEqual(
      cluster.changes.map(({ command }) => command),
      ["delete", "delete"],
    );
  });

it("down waits while an object that it has deleted is still there", async () => {
  const cluster = new FakeCluster({ objects, keeps: true });
  const down = cluster.start(["down", "k8s://load"]);
  const lists = () => cluster.calls.filter(({ args }) => args.includes("get") && /services.*--selector/.test(args));
  await until("down has looked twice", () => lists().length >= 2);
  assert.equal(down.stdout, "");
  cluster.change({ objects: [] });
  assert.match((await down.finished).stdout, /the swarm is removed/);
});
