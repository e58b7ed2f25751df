// Tests `loadswarm debug` with setup, teardown, nested steps and scripts.

import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { scriptFile } from "../../engine/sandbox/support.ts";
import { startTarget } from "../../engine/support.ts";
import { loadswarm } from "../../support/cli.ts";

/** `/slow` answers after `/fast`, whichever arrives first. */
function answering() {
  const fast = Promise.withResolvers<void>();
  return async (request, response) => {
    if (request.url === "/slow") await fast.promise;
    if (request.url === "/moved") response.writeHead(302, { location: "/fast" });
    response.end(JSON.stringify({ path: request.url, ids: [1, 2] }));
    if (request.url === "/fast") setTimeout(fast.resolve, 100);
  };
}

describe("debug", { concurrency: true }, () => {
  it("runs a plan's setup, vuSetup, nested steps and teardown, and masks its secrets", async () => {
    await using target = await startTarget(answering());
    const plan = `
      name: nested
      target: ${target.url}
      setup: [{ get: /setup, capture: { ids: { json: "$.ids[*]" } } }]
      renewEvery: 1m
      renew: [{ get: /fast }]
      teardown: [{ get: /teardown }]
      scenarios:
        shop:
          executor: constant-vus
          vus: 1
          duration: 1s
          vuSetup: [{ get: "/hello/{{ secret.word }}" }]
          flow:
            - { loop: { over: ids, as: id }, flow: [{ get: "/item/{{ id }}" }] }
            - parallel: [{ get: /slow, expect: { status: 201 } }, { get: /fast, expect: { status: 200 } }]`;
    const folder = dirname(scriptFile("", { "plan.yaml": plan, "secrets/word": "open-sesame" }));
    const { code, stdout, stderr } = await loadswarm(
      "debug",
      "--verbose",
      join(folder, "plan.yaml"),
      "--secrets-dir",
      join(folder, "secrets"),
    );
    assert.equal(code, 99, stderr);
    assert.deepEqual(target.seen.slice(0, 5), ["/setup", "/fast", "/hello/open-sesame", "/item/1", "/item/2"]);
    assert.deepEqual([target.seen.length, target.seen.at(-1)], [8, "/teardown"]);
    assert.match(stdout, /^Setup\n.*\nRenewal\n.*\nScenario shop\n.*\nTeardown\n/s);
    assert.match(stdout, /\[4\] GET \/slow \(continued\)\n[^[]*"\/slow".*✗[^\n]*201/s);
    assert.doesNotMatch(stdout, /sesame/);
  });

  it("runs a script's functions, and shows its requests, checks, console and exception", async () => {
    await using target = await startTarget(answering());
    const file = scriptFile(`import http from "k6/http"; import { check, sleep } from "k6";
      export const setup = () => http.get("${target.url}/setup").json();
      export default function ({ ids }) {
        sleep(600);
        const [slow] = http.batch(["${target.url}/slow", "${target.url}/moved"]);
        check(slow, { "is fine": ({ status }) => status === 200 });
        console.debug("ids", ids.join());
        throw new Error("broken");
      }
      export function teardown() { http.get("${target.url}/teardown"); }`);
    const { code, stdout, stderr } = await loadswarm("debug", file, "--verbose");
    assert.equal(code, 99, stdout + stderr);
    assert.deepEqual(target.seen.toSorted(), ["/fast", "/moved", "/setup", "/slow", "/teardown"]);
    assert.match(stdout, /302.*> GET \S*\/fast.*✓ check is fine\n {2}debug: ids 1,2\n.*broken.*test\.js:8.*Teardown/s);
  });
});
