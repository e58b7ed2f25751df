// Runs the plan that opens each page of docs/plans, the shop's examples and the README's commands for other tools against
// the demo target.

import assert from "node:assert/strict";
import { symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, it } from "node:test";
import { DEFAULT_OPTIONS } from "../../examples/target/options.ts";
import { startTarget } from "../../examples/target/target.ts";
import { FILES, read } from "../conventions/repository.ts";
import { loadswarm, shell, temporaryFolder } from "../support/cli.ts";
import { installedPackage } from "../support/installed-package.ts";
import { LOCUST_2 } from "../support/python.ts";
import { blocksOf, missingLines } from "./samples.ts";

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
  const flags = ["-e", `BASE=${target.url}`, "--vus", "1", "--iterations", "2", "--json", "-"];
  const { code, stdout, stderr } = await loadswarm("run", "examples/shop/shop.js", ...flags);
  assert.ok(code === 0 || code === 99, stderr);
  // The speed of this machine decides the threshold on the duration.
  for (const { metric, ok } of JSON.parse(stdout).thresholds)
    assert.ok(ok || metric.startsWith("http_req_duration"), stderr);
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

const README = read("README.md");
const readmeBlocksOf = (wanted) => blocksOf(README).flatMap(({ language, text }) => (language === wanted ? text : []));

function runReadmeTest(url) {
  const file = join(temporaryFolder(), "test.js");
  writeFileSync(file, readmeBlocksOf("js")[0].replace("http://127.0.0.1:8080", url));
  const [, flags] = /^loadswarm run test\.js (.*?) +#/m.exec(README);
  return loadswarm("run", file, ...flags.split(" "));
}

it("the README's test prints what the README shows", async () => {
  const { code, stdout, stderr } = await runReadmeTest(target.url);
  assert.equal(code, 0, stdout + stderr);
  // A busy machine adds a doubt to the verdict, and takes the place of its count.
  assert.deepEqual(missingLines(readmeBlocksOf("text")[0].replace(/held; .*/, "held; …"), stdout), [], stdout);
  assert.match(stdout, /0 out of 3000/);
});

it("the README's test fails as the README shows if the shop has errors", async (t) => {
  const errorRate = Number(/`--error-rate (.*?)`/.exec(README)[1]);
  const failing = await startTarget({ ...DEFAULT_OPTIONS, port: 0, errorRate });
  t.after(() => failing.close());
  const { code, stdout, stderr } = await runReadmeTest(failing.url);
  assert.equal(code, 99, stdout + stderr);
  const withoutCounts = (text) => text.replace(/\([\d.]+%\); \d+ of/, "");
  assert.ok(withoutCounts(stdout).includes(withoutCounts(readmeBlocksOf("text")[1].trim())), stdout);
});

it("the README's commands for k6, Locust and Artillery each reach the target", LOCUST_2, async () => {
  const folder = temporaryFolder();
  const files = {
    "script.js": `import http from "k6/http";\nexport default () => void http.post("${target.url}/hit");`,
    "locustfile.py": `from locust import HttpUser, constant, task
class User(HttpUser):
    host = "${target.url}"
    wait_time = constant(60)
    @task
    def hit(self):
        self.client.post("/hit")
`,
    "test.yml": `config: { target: "${target.url}" }\nscenarios: [{ flow: [{ post: { url: /hit } }] }]`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const { launcher, env } = await installedPackage();
  symlinkSync(launcher, join(folder, "loadswarm"));
  const setUp = `cd ${folder}; export PATH=${folder}:${dirname(LOCUST_2.python)}:$PATH XDG_CACHE_HOME=${env.XDG_CACHE_HOME}`;
  const ofOthers = readmeBlocksOf("sh")[1];
  // A minute of Locust would show no more than five seconds do.
  for (const command of ofOthers.replace("-t 1m", "-t 5s").trim().split("\n")) {
    await fetch(`${target.url}/reset`, { method: "POST" });
    const { code, stdout, stderr } = await shell(`${setUp}; ${command}`);
    assert.equal(code, 0, stdout + stderr);
    const stats = await (await fetch(`${target.url}/stats`)).json();
    assert.ok(stats.total_hits > 0, `${command} sent nothing`);
  }
});
