// Tests the parts of `loadswarm k6` that send no load. The expected codes and figures are those of k6.

import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { ARCHIVE_FLAGS, GLOBAL_FLAGS, RUN_FLAGS } from "../../../../node/tools/k6/command/flags.ts";
import { OPTIONS } from "../../../../node/tools/k6/plan/option-table.ts";
import { FakeIo, runCli } from "../../../cli/fake-io.ts";
import { scriptFile } from "../../../engine/sandbox/support.ts";

const script = scriptFile(
  `export const options = { tags: { a: __ENV.A }, cloud: { name: "x" }, scenarios: {
    a: { executor: "ramping-vus", startVUs: 0, gracefulRampDown: "5s", stages: [
      { duration: "10s", target: 10 }, { duration: "10s", target: 0 }, { duration: 60000, target: 0 }] },
    b: { executor: "constant-arrival-rate", rate: 5, duration: "20s", preAllocatedVUs: 3, maxVUs: 7, startTime: "22s" } } };
  export default function () {}`,
  {
    "config.json": '\ufeff{ "vus": 2, "iterations": 3, "vuss": 1, "collectors": { "cloud": { "token": "t" } } }\r\n',
    "token.json": '{ "token": hunter2 }',
    "secrets.txt": "a=1\nhunter2\n",
  },
);
const beside = (name) => join(dirname(script), name);
const run = (line, env = {}) =>
  runCli(
    line.split(" ").map((word) => word.replace(/@([\w.]+)/, (_, name) => beside(name))),
    new FakeIo({ XDG_CONFIG_HOME: beside("none"), ...env }),
  );

describe("loadswarm k6 refuses", () => {
  for (const [line, code, message, env] of [
    ["run --nope @test.js", 255, /unknown option --nope for k6 run/],
    ["run -u x @test.js", 255, /--vus must be a whole number/],
    ["run --dns ttl=1s,polcy=any @test.js", 255, /--dns.polcy is not one of ttl, select, policy/],
    ["run --local-ips 10.0.0.9-10.0.0.1 @test.js", 255, /--local-ips must be addresses/],
    ["run --paused @test.js", 255, /nothing could resume/],
    ["run", 255, /needs a script/],
    ["run @test.js more", 255, /unexpected argument more/],
    ["run --dry-run @missing.js", 255, /missing.js cannot be read/],
    ["run --dry-run -t archive @test.js", 255, /not a whole tar file/],
    ["run --log-output loki @test.js", 255, /cannot send to Loki/],
    ["run --console-output @test.js @test.js", 255, /would overwrite/],
    ["run --secret-source file=@secrets.txt @test.js", 255, /line 2 of the secret source file is not KEY=VALUE/],
    ["run --secret-source url=urlTemplate=http://127.0.0.1:1/ @test.js", 255, /HTTP URL with \{key\}/],
    ["run --secret-source url=urlTemplate=http://127.0.0.1:1/{key},tries=2 @test.js", 255, /unknown key tries/],
    [
      "run --secret-source url=urlTemplate=http://127.0.0.1:1/{key},headers.X=hunter2 --to 127.0.0.1:1 @test.js",
      255,
      /cannot be used with --to[^]*url@headers\.X/,
    ],
    ["run --secret-source mock=a=hunter2 --to 127.0.0.1:1 @test.js", 255, /cannot be used with --to/],
    ["run @test.js", 255, /K6_SUMMARY_MODE must be compact/, { K6_SUMMARY_MODE: "short" }],
    ["run -o web-dashboard=port=x @test.js", 255, /port of --out web-dashboard must be a port/],
    ["run -o web-dashboard=record=a @test.js", 255, /record of --out web-dashboard cannot be used/],
    ["-c @missing.json run @test.js", 104, /missing.json/],
    ["run @test.js", 104, /token.json: it is not JSON/, { K6_CONFIG: beside("token.json") }],
    ["archive -O @test.js @test.js", 255, /would overwrite/],
    ["cloud run @test.js", 255, /Grafana Cloud.*--to URL/],
    ["test.js", 255, /Did you mean: loadswarm k6 run test.js/],
  ])
    it(`${line} ${Object.keys(env ?? {})}`, async () => {
      const { code: actual, err } = await run(`k6 ${line}`, env);
      assert.match(err, message);
      assert.doesNotMatch(err, /hunter2/);
      assert.equal(actual, code);
    });
});

describe("loadswarm k6", () => {
  it("has a flag for each option that k6 gives one, and names every flag in the manual", () => {
    const names = [...RUN_FLAGS, ...ARCHIVE_FLAGS, ...GLOBAL_FLAGS].map(({ name }) => name);
    const manual = readFileSync(new URL("../../../../docs/k6-command-line.md", import.meta.url), "utf8");
    const flags = Object.values(OPTIONS).flatMap(({ flag }) => flag ?? []);
    assert.deepEqual(
      flags.filter((flag) => !names.includes(flag)),
      [],
    );
    assert.deepEqual(
      names.filter((name) => !new RegExp(`\`--${name}[\` \\[]`).test(manual)),
      [],
    );
  });

  it("names each setting that has no effect, and leaves the user's own variables alone", async () => {
    const env = { K6_CLOUD_TOKEN: "t", K6_WEB_DASHBOARD_EXPORT: "r.html", K6_BASE_URL: "mine", K6_LINGER: "false" };
    const { code, out, err } = await run("k6 run -l -c @config.json --features nope -u 4 --dry-run @test.js", env);
    const named = [...err.matchAll(/(\S+) has no effect/g)].map(([, name]) => name);
    const expected = "-l collectors.cloud K6_CLOUD_TOKEN K6_WEB_DASHBOARD_EXPORT vuss options.cloud nope";
    assert.deepEqual([code, named.join(" ")], [0, expected]);
    assert.match(out, /4 iterations shared by 4 virtual users/);
  });

  it("inspects a script without the variables of the system", async () => {
    const { out } = await run("k6 inspect --execution-requirements @test.js", { A: "system" });
    const { totalDuration, maxVUs, scenarios, tags, rps, cloud } = JSON.parse(out);
    assert.deepEqual([totalDuration, maxVUs, tags, rps, cloud], ["1m12s", 10, {}, null, { name: "x" }]);
    assert.deepEqual([scenarios.a.stages[2].duration, scenarios.b.timeUnit], ["1m0s", null]);
  });

  it("writes a new script that loads, and overwrites only with --force", async () => {
    assert.match((await run("k6 new @new.js")).out, /^New script created: .*new.js \(minimal template\)/);
    assert.equal((await run("k6 new @new.js")).code, 255);
    assert.equal((await run("k6 new -f --template protocol @new.js")).code, 0);
    assert.match((await run("k6 run --dry-run @new.js")).out, /ramping-vus/);
    assert.equal((await run("k6 new --template browser @other.js")).code, 255);
    assert.ok(!existsSync(beside("other.js")));
  });

  it("prints a version that tools can read, and its help", async () => {
    assert.match((await run("k6 version")).out, /^k6 v2\.4\.0 \(.*loadswarm/);
    assert.match((await run("k6 help run")).out, /--http-debug\[=full\][^]*--to URL/);
  });
});

describe("loadswarm run points to loadswarm k6", () => {
  writeFileSync(beside("piped"), 'import http from "k6/http";\n');
  for (const line of [
    "run -q @test.js",
    "run -c @config.json @test.js",
    "run -c 5 @test.js",
    "run --config @config.json @test.js",
    "run @piped",
  ])
    it(`for ${line}`, async () => {
      const { code, err } = await run(line);
      assert.match(err, /: loadswarm k6 run /);
      assert.equal(code, 104);
    });

  it("and refuses an output that nobody would write", async () => {
    assert.match((await run("publish --detach -o json @test.js")).err, /--out cannot be used with --detach/);
    assert.match((await run("run -o json http://127.0.0.1:1")).err, /--out is only for/);
  });

  it("and refuses a variable or a key that would change the result", async () => {
    writeFileSync(beside("both.json"), '{ "vus": 1, "iterations": 3 }');
    writeFileSync(beside("login.json"), '{ "vus": null, "dns": { "ttl": null }, "noUsageReport": true }');
    for (const [flags, env, code, message] of [
      ["", { K6_WEB_DASHBOARD: "true", K6_CONFIG: beside("login.json") }, 0, /K6_WEB_DASHBOARD has no effect/],
      ["", { K6_WEB_DASHBOARD: "true", K6_WEB_DASHBOARD_EXPORT: "r.html" }, 104, /EXPORT cannot be used/],
      ["", { K6_CONFIG: beside("both.json") }, 104, /both.json: vus cannot be used/],
      ["", { K6_SECRET_SOURCE: "mock=a=b" }, 104, /K6_SECRET_SOURCE cannot be used/],
      [" --config @both.json", {}, 104, /both.json: iterations cannot be used: only `loadswarm k6 run`/],
    ]) {
      const result = await run(`run --dry-run @test.js${flags}`, env);
      assert.match(result.err, message);
      assert.equal(result.code, code);
    }
  });
});
