import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parsePlan } from "../../node/plan/parse.ts";
import "../../node/tools/table.ts";

const FILES = { "test.js": { sha256: "a".repeat(64), sizeBytes: 10 } };
const EXECUTOR = { executor: "constant-vus", vus: 2, duration: "5s" };
const SCRIPT = {
  name: "s",
  files: FILES,
  script: { bundle: "test.js", setupTimeout: "60s", metrics: { cart: "trend" } },
  scenarios: { main: { ...EXECUTOR, exec: "default", env: { A: "" }, tags: { "my-tag": "{{" } } },
};
const FLOW = { name: "f", target: "http://127.0.0.1:1", scenarios: { main: { ...EXECUTOR, flow: [{ get: "/" }] } } };

function parsed(document) {
  const result = parsePlan(JSON.stringify(document));
  assert.ok(result.ok, JSON.stringify(result.faults));
  return result;
}

const errorsOf = (document) => parsePlan(JSON.stringify(document)).faults.map((f) => `${f.path} ${f.message}`);

describe("the plan of a script", () => {
  it("has no target and no steps", () => {
    const { plan, document } = parsed(SCRIPT);
    assert.deepEqual([plan.targets, plan.scenarios[0].flow, plan.scenarios[0].exec], [[], [], "default"]);
    assert.deepEqual([plan.script.setupTimeoutMs, plan.script.teardownTimeoutMs], [60_000, undefined]);
    assert.deepEqual(parsed(JSON.parse(document)).plan, plan);
  });

  it("takes thresholds on its own metrics and on any tag", () => {
    const thresholds = { "cart{kind:odd}": ["p(95)<3"], "group_duration{group:::a}": ["avg<9"], vus: ["value>0"] };
    assert.deepEqual(parsed({ ...SCRIPT, thresholds }).plan.thresholds[0].tags, { kind: "odd" });
    assert.match(errorsOf({ ...SCRIPT, thresholds: { carts: ["avg<1"] } })[0], /did you mean cart/);
  });

  it("may have the key levelTwo, which earlier releases wrote", () => {
    const { document } = parsed({ ...SCRIPT, script: { ...SCRIPT.script, levelTwo: "TextEncoder" } });
    assert.equal(JSON.parse(document).script.levelTwo, "TextEncoder");
  });

  it("must list its bundle among its files", () => {
    assert.deepEqual(errorsOf({ ...SCRIPT, files: {} }), ["script.bundle must be a key of files"]);
  });
});

describe("the settings of a run", () => {
  it("are kept", () => {
    const { plan } = parsed({
      ...FLOW,
      tls: { insecure: true },
      proxy: "http://me:{{ secret.pw }}@127.0.0.1:3128",
      hosts: { "*.shop.test": "127.0.0.1", "a.test:443": "[::1]:8443", "b.test": "::1" },
      observe: { url: "/metrics" },
      thresholds: { target_cpu: [{ threshold: "max<70", level: "warn" }] },
    });
    assert.deepEqual(plan.observe, { url: "http://127.0.0.1:1/metrics", intervalMs: 1000 });
  });

  for (const [keys, error] of [
    [{ tls: { cert: "a.pem" } }, /^tls must have both cert and key/],
    [{ proxy: "socks5://me:pw@proxy" }, /^proxy must be the URL of an HTTP proxy, such as [^ ]+$/],
    [{ hosts: { "a.test": "b.test" } }, /must be an IP address/],
    [{ observe: { url: "metrics" } }, /^observe.url must be an http or https URL/],
    [{ thresholds: { target_cpu: ["max<1"] } }, /only if the plan has observe/],
    [{ thresholds: { checks: [{ threshold: "rate>0", level: "warn", abortOnFail: true }] } }, /remove one of them/],
  ])
    it(`refuse ${JSON.stringify(keys)}`, () => assert.match(errorsOf({ ...FLOW, ...keys })[0], error));
});
