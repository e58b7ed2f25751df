// A run that ends before its first periodic push must still leave its results with the receiver.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { startTarget } from "../engine/support.ts";
import { Collector, partialSuccess } from "../outputs/otlp/collector.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { Prometheus, prometheusMissing } from "../support/prometheus.ts";

const skip = process.env["CI"] === undefined && prometheusMissing !== null ? prometheusMissing : false;

it("a two-second run reaches a Prometheus without native histograms, and warns once", { skip }, async (t) => {
  const prometheus = await Prometheus.start({ hasNativeHistograms: false });
  t.after(() => prometheus.stop());
  await using target = await startTarget();
  await using collector = await Collector.start();
  collector.respond = (response) => response.end(partialSuccess(9, "no exponential histograms"));
  const folder = temporaryFolder();
  t.after(() => rmSync(folder, { recursive: true }));
  const plan = join(folder, "plan.json");
  const scenarios = {
    s: { executor: "constant-arrival-rate", rate: 5, lateLimit: "10s", duration: "2s", flow: [{ get: "/" }] },
  };
  writeFileSync(
    plan,
    JSON.stringify({ name: "short", target: target.url, scenarios, thresholds: { http_reqs: ["count<1"] } }),
  );
  const remoteWrite = ["--remote-write-url", `${prometheus.url}/api/v1/write`, "--remote-write-interval", "60s"];
  const { stderr } = await loadswarm("run", plan, "--workers", "1", ...remoteWrite, "--otlp-url", collector.url);
  assert.ok(target.seen.length > 0, stderr);
  for (const name of ["loadswarm_requests_total", "loadswarm_request_duration_seconds_count"]) {
    assert.equal(await prometheus.number(`sum(max_over_time(${name}[5m]))`), target.seen.length, name);
    assert.equal(await prometheus.number(`sum(min_over_time(${name}[5m]))`), 0, `${name} starts at zero`);
  }
  assert.equal(await prometheus.number("max_over_time(loadswarm_threshold_ok[5m])"), 0, "the verdict is stored");
  assert.equal(await prometheus.number("sum(max_over_time(loadswarm_swarm_final_requests[5m]))"), target.seen.length);
  assert.deepEqual(await prometheus.query('{job="loadswarm"}'), [], "all series are marked as stale");
  // A busy machine adds warnings on other subjects.
  const logged = stderr
    .split("\n")
    .filter((line) => /^(warning|error): .*(histogram|remote.?write|otlp|push|export)/i.test(line));
  assert.equal(logged.length, 2, stderr);
  assert.match(stderr, /^warning: .*--enable-feature=native-histograms/m);
  assert.match(stderr, /^warning: .*rejected a part.*rejectedPoints: 9, reason: no exponential histograms/m);
});
