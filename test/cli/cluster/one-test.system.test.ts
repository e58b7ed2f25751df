// Tests `up --rm` against the stand-in for kubectl, and the owners of runs on real agents.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { it } from "node:test";
import { DEFAULTS } from "../../../node/cli/cluster/settings.ts";
import { testObjects } from "../../../node/cli/cluster/test-objects.ts";
import { FakeCluster } from "../../client/kubernetes/fake-cluster.ts";
import { refusalsOf } from "../../kubernetes/restricted.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { until } from "../../support/until.ts";
import { FakeIo, runCli } from "../fake-io.ts";

const UP = "up k8s://load --rm --timeout 1m --allow-target shop.test";
const PUBLISH = "-- publish http://shop.test/ -d 1s";

it("refuses bad input before it makes any object", async () => {
  const cluster = new FakeCluster();
  const cases = {
    [UP]: /--rm needs a command/,
    "up k8s://load --max-agents 5": /needs --rm/,
    [`up k8s://load ${PUBLISH}`]: /without --rm/,
    [`${UP} --daemonset ${PUBLISH}`]: /--daemonset cannot be used with --rm/,
    [`${UP} ${PUBLISH} --to k8s://b`]: /cannot have --to/,
    [`${UP} ${PUBLISH} --detach`]: /--detach would end the run/,
    [`${UP} ${PUBLISH} --json ${cluster.folder}/a.js/b`]: /a\.js/,
    [`${UP} -- publish missing.yaml`]: /missing\.yaml/,
    [`${UP} --secret login ${PUBLISH}`]: /has no Secret login/,
    [`${UP} -- publish http://other.test/`]: /may not be sent to other\.test.*--allow-target shop\.test,other\.test/s,
  };
  for (const [line, reason] of Object.entries(cases)) {
    const { code, err } = await runCli(line.split(" "), new FakeIo(cluster.env));
    assert.match(err, reason);
    assert.deepEqual([code, cluster.changes], [104, []], line);
  }
});

it("shares no name or selector with another swarm, and keeps the names that the user gave", () => {
  const objects = testObjects("load", "mine", { ...DEFAULTS, pullSecret: "loadswarm" });
  const { spec } = objects[0].spec.template;
  assert.ok(objects.every(({ metadata }) => metadata.name.startsWith("mine")));
  assert.doesNotMatch(JSON.stringify(objects), /(io\/name|managed-by)":"loadswarm"|io\/agent":"true"|"loadswarm\.\$/);
  assert.deepEqual([spec.imagePullSecrets, refusalsOf(spec)], [[{ name: "loadswarm" }], []]);
});

it("says what is left and when it goes, if the cluster is lost before it can clean up", async () => {
  const cluster = new FakeCluster();
  // The URL in this script is no target, so it must not keep the swarm from starting.
  const script = cluster.write("a.js", `export default () => '<a xmlns="http://soap.test/envelope/"/>';`);
  const started = cluster.start(`${UP} -- k6 run ${script}`.split(" "));
  await until("up waits", () => started.stderr.includes("pods are ready"));
  assert.ok(cluster.changes[1].items.every(({ metadata }) => metadata.ownerReferences[0].kind === "Job"));
  cluster.change({ error: "Unable to connect to the server: EOF" });
  started.child.kill("SIGINT");
  const { code, stderr } = await started.finished;
  assert.match(stderr, /may be left: .*EOF\n.*them by .* GMT.*delete job loadswarm-test-/);
  assert.equal(code, 130);
});

it("names a run's owner and the user who changes it through another agent, and starts no scheduled run late", async (t) => {
  const cluster = new FakeCluster();
  const processes = new AgentProcesses();
  let hits = 0;
  const target = createServer((_, response) => response.end(String(++hits)));
  t.after(() => processes.killAll().then(() => target.close()));
  await once(target.listen(0, "127.0.0.1"), "listening");
  const tokens = cluster.write("tokens", `ci ${"a".repeat(40)}\n`, { mode: 0o600 });
  const flags = ["--workers", "1", "--api-token-file", tokens];
  const a = await processes.start({ env: cluster.env, name: "a", join: [], flags });
  const b = await processes.start({ env: cluster.env, name: "b", join: [a.listen], flags });
  const to = ({ apiUrl }) => ["--to", apiUrl, "--token-file", tokens];
  const publish = ["publish", `http://127.0.0.1:${target.address().port}/`, "--rate", "20", "-d", "10m", ...to(a)];

  const late = await cluster.run([...publish, "--own-run"], {
    LOADSWARM_CRON_JOB: `night-${Math.floor(Date.now() / 60_000) - 120}`,
  });
  assert.match(late.stderr, /was due 12\d minutes ago/);
  assert.deepEqual([late.code, hits], [104, 0]);

  const follower = cluster.start([...publish, "--min-agents", "2"], { LOADSWARM_USER: "zoë" });
  await until("the run sends", () => hits > 0);
  const [, run] = /^(\S+) .* http:\/\/127\S+ +zoë \(name not verified\), token ci /m.exec(
    await cluster.output(["status", ...to(b)]),
  );
  await cluster.output(["scale", run, "--factor", "0.5", ...to(b)], { LOADSWARM_USER: "x, token root" });
  await cluster.output(["stop", run, ...to(b)], { LOADSWARM_USER: "bob" });
  const { stdout, stderr } = await follower.finished;
  for (const text of [stdout, stderr]) {
    assert.match(text, /scaled after \S+ by x__token_root \(name not verified\), token ci/);
    assert.match(text, /stopped after \S+ by bob \(name not verified\), token ci/);
  }
});
