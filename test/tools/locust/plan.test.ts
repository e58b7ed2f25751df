// Checks the key `locust`, and that its users follow Locust's ramp.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { it } from "node:test";
import { parsePlan } from "../../../node/plan/parse.ts";
import { notRunnable } from "../../../node/plan/runnable.ts";
import { durationMs } from "../../../node/plan/schedule/duration.ts";
import { vusAt } from "../../../node/plan/schedule/vu-time.ts";
import { OF_FILES, REPLACEABLE, withOwn } from "../../../node/tools/locust/plan/variables.ts";
import "../../../node/tools/table.ts";

const parse = (locust, rest = {}) =>
  parsePlan(JSON.stringify({ name: "a", locust: { file: "a.py", ...locust }, ...rest }));
const usersAt = ({ plan }, times) => times.map((ms) => vusAt(plan.scenarios[0].executor, ms));

it("starts the users of one second together, and the first at once", () => {
  assert.deepEqual(usersAt(parse({ users: 10, spawnRate: 3 }), [0, 999, 1000, 2999, 3000, 1e9]), [3, 3, 6, 9, 10, 10]);
  assert.deepEqual(usersAt(parse({ users: 3, spawnRate: 0.5 }), [0, 1999, 2000, 4000]), [1, 1, 2, 3]);
  assert.deepEqual(usersAt(parse({ users: 5, spawnRate: 2.5 }), [0, 799, 800, 1600]), [2, 2, 4, 5]);
});

it("ends at the run time, even in the middle of the ramp", () => {
  const parsed = parse({ users: 100, spawnRate: 2, duration: "3s" });
  assert.deepEqual([durationMs(parsed.plan), ...usersAt(parsed, [2999, 3000])], [3000, 6, 6]);
});

it("goes on from the current users when a shape interrupts a ramp", () => {
  const changes = [
    { at: 0, users: 100, spawnRate: 10 },
    { at: 3, users: 5, spawnRate: 20 },
  ];
  const parsed = parse({ shape: { changes, end: 6 } });
  assert.deepEqual([durationMs(parsed.plan), ...usersAt(parsed, [2999, 3000, 4000, 5999])], [6000, 30, 10, 5, 5]);
});

it("needs its file, and takes thresholds on any name", () => {
  const rest = { target: "http://127.0.0.1:1/api", observe: { url: "/metrics" } };
  const { plan } = parse({}, { ...rest, thresholds: { "http_reqs{name:/any}": ["count>0"] } });
  assert.equal(plan.observe.url, "http://127.0.0.1:1/metrics");
  assert.match(notRunnable(plan)[0].message, /refers to the file a\.py/);
});

it("refuses what an agent could not run or write", () => {
  const file = { sha256: "0".repeat(64), sizeBytes: 1 };
  for (const [parsed, path] of [
    [parse({ spawnRate: 0 }), "locust.spawnRate"],
    [parse({ processes: 0 }), "locust.processes"],
    [parse({ user: 1 }), "locust.user"],
    [parse({}, { scenarios: {} }), "scenarios"],
    [parse({ cwd: "a/../.." }, { files: { "a.py": file } }), "locust.cwd"],
    [parse({}, { files: { "/a.py": file } }), "files"],
    [parse({}, { files: { "../a.py": file } }), "files"],
  ])
    assert.ok(parsed.faults[0].path.startsWith(path), JSON.stringify(parsed));
});

it("the image has the Locust that CI tests", () => {
  const pinOf = (file) => /locust==[\d.]+/.exec(readFileSync(new URL(`../../../${file}`, import.meta.url), "utf8"))[0];
  assert.equal(pinOf("Dockerfile"), pinOf(".ci/install"));
});

it("gives a file no secret of the agent that its operator has not shared, whatever the plan names", () => {
  const secrets = {
    LOADSWARM_SWARM_KEY: "a",
    LOADSWARM_TOKEN: "a",
    AWS_CONTAINER_CREDENTIALS_FULL_URI: "a",
    OTEL_EXPORTER_OTLP_HEADERS: "a",
    K6_PROMETHEUS_RW_HTTP_HEADERS: "a",
    DB_PASSWORD: "a",
    DATABASE_URL: "postgres://ann:a@db/shop",
  };
  const [own, names] = [{ ...secrets, TENANT: "blue" }, Object.keys(secrets)];
  const planned = { [REPLACEABLE]: Object.keys(own).join(" "), DB_PASSWORD: "user" };
  const variables = { TENANT: "blue", DB_PASSWORD: "user" };
  const withheld = names.slice(2).filter((name) => name !== "DB_PASSWORD");
  assert.deepEqual(withOwn(planned, own, []), { variables, withheld });
  assert.deepEqual(withOwn(planned, own, names), { variables: { ...own, DB_PASSWORD: "user" }, withheld: [] });
});

it("gives a file an agent's variable only where the user has none", () => {
  const own = { SENT: "a", IN_FILE: "a", BEHIND: "a", AWS_PROFILE: "a", FREE: "a" };
  const planned = { [REPLACEABLE]: "SENT IN_FILE FREE", [OF_FILES]: "IN_FILE", SENT: "user" };
  const stayedBehind = (name, reader) => reader === "test" && ["BEHIND", "AWS_PROFILE"].includes(name);
  assert.deepEqual(withOwn(planned, own, [], stayedBehind).variables, { SENT: "user", FREE: "a" });
  const { variables } = withOwn(planned, own, Object.keys(own), stayedBehind);
  assert.deepEqual(variables, { SENT: "user", AWS_PROFILE: "a", FREE: "a" });
});

it("a variable in an option stays text unless it is a plain number or boolean", () => {
  const env = { A: "1234e5", B: "0x1f", C: "True", D: "12", E: "true" };
  const options = Object.fromEntries(Object.keys(env).map((name) => [name, `{{ env.${name} }}`]));
  assert.deepEqual(parse({ options }, { env }).plan.locust.options, { ...env, D: 12, E: true });
});
