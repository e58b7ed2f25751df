// Runs the plan that opens each page of docs/plans, and the examples for k6 and Artillery, against the demo target.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, it } from "node:test";
import { DEFAULT_OPTIONS } from "../../examples/target/options.ts";
import { startTarget } from "../../examples/target/target.ts";
import { FILES, read } from "../conventions/repository.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";

const target = await startTarget({ ...DEFAULT_OPTIONS, port: 0 });
after(() => target.close());

for (const page of FILES.filter((file) => /^docs\/plans\/(?!reference)/.test(file))) {
  it(`${page} opens with a plan whose requests, checks and captures pass`, async () => {
    const [, plan] = /^# .*\n\n```yaml\n([^]*?)```/.exec(read(page));
    const file = join(temporaryFolder(), "plan.yaml");
    writeFileSync(file, plan.replaceAll("http://127.0.0.1:8080", target.url));
    const { code, stdout, stderr } = await loadswarm("debug", file);
    assert.equal(code, 0, stdout + stderr);
    assert.doesNotMatch(stderr, /warning/);
    assert.match(stdout, /^✓ \d+ requests? passed/m);
  });
}

it("examples/shop/shop.js logs in once, and then searches and opens a product in each iteration", async () => {
  await fetch(`${target.url}/reset`, { method: "POST" });
  const flags = ["-e", `BASE=${target.url}`, "--vus", "1", "--iterations", "2"];
  const { code, stdout, stderr } = await loadswarm("run", "examples/shop/shop.js", ...flags);
  assert.equal(code, 0, stdout + stderr);
  const { logins, searches, views } = (await (await fetch(`${target.url}/stats`)).json()).shop;
  assert.deepEqual({ logins, searches, views }, { logins: 1, searches: 2, views: 2 });
});

it("a user of examples/shop/artillery.yml logs in, searches and opens a product", async () => {
  await fetch(`${target.url}/reset`, { method: "POST" });
  const flags = ["--target", target.url, "--solo"];
  const { code, stdout, stderr } = await loadswarm("artillery", "run", "examples/shop/artillery.yml", ...flags);
  assert.equal(code, 0, stdout + stderr);
  const { logins, searches, views } = (await (await fetch(`${target.url}/stats`)).json()).shop;
  assert.deepEqual({ logins, searches, views }, { logins: 1, searches: 1, views: 1 });
});
