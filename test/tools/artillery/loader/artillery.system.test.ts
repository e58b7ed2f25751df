// Tests what the conversion of an Artillery file refuses and notes, and the plans that golden.test.ts cannot show.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { parse } from "yaml";
import { loadSource } from "../../../../node/cli/source/load-source.ts";
import { FakeIo, runCli } from "../../../cli/fake-io.ts";

const folder = mkdtempSync(join(tmpdir(), "loadswarm-artillery-"));
after(() => rmSync(folder, { recursive: true }));

function write(name, text) {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

/** The config is on line 3, and the step on line 7. */
function fileWith({ config = "timeout: 10", step = "get: { url: /b }" }) {
  const lines = ["config:", "  target: http://127.0.0.1:1", `  ${config}`, "scenarios:", "  - flow:"];
  return write("my test.yml", [...lines, "      - get: { url: /a }", `      - ${step}`].join("\n"));
}

async function convert(parts, flags = [], env = {}) {
  const { code, out, err } = await runCli(["convert", fileWith(parts), ...flags], new FakeIo(env));
  const plan = parse(out);
  return { code, err, plan, scenario: Object.values(plan?.scenarios ?? {})[0] };
}

describe("what cannot keep its meaning is refused with its line", () => {
  for (const [parts, expected] of [
    [{ config: "processor: ./hooks.js" }, /has a processor .*\n.*loadswarm run/],
    [{ config: "plugins: { fuzzer: {} }" }, /:3:14 .*fuzzer is a plugin that may change/],
    [{ config: "phases: [{ duration: soon, arrivalRate: 1 }]" }, /:3:14 .*duration: must be seconds/],
    [{ config: "phases: [{ duration: 1, arrivalCount: '{{ $env.N }}' }]" }, /:3:\d+ .*give -e N=VALUE/],
    [{ config: "payload: { path: none.csv, fields: [a] }" }, /:3:14 .*cannot read none\.csv/],
    [{ step: "function: sign" }, /:7:9 .*config\.processor is missing/],
    [{ step: "get: { url: /, afterResponse: log }" }, /:7:24 .*config\.processor is missing/],
    [
      { step: "{ loop: [{ get: { url: / } }], whileTrue: more }" },
      /:7:\d+ .*whileTrue: .*config\.processor is missing/,
    ],
    [{ step: "get: { url: '/{{ $randEmail() }}' }" }, /:7:16 .*\$randEmail\(\)/],
    [{ step: "get: { url: /, capture: { as: a } }" }, /:7:24 .*xpath/],
    [{ step: "get: { url: /, ifTrue: 'max(1, 2) > 1' }" }, /:7:24 .*ifTrue: has no equivalent/],
    [{ step: "get: { url: relative }" }, /:7:16 .*must begin with \//],
    [{ step: "emit: { channel: a }" }, /:7:9 .*is not a step/],
    // The plan's own validation finds this one.
    [
      { step: "{ loop: [{ get: { url: /, capture: { regexp: '(', as: a } } }], count: 2 }" },
      /:7:35 .*loop\[0\]\.get\.capture/,
    ],
  ]) {
    it(parts.config ?? parts.step, async () => {
      const { code, err, plan } = await convert(parts);
      assert.deepEqual([code, plan], [104, null]);
      assert.match(err, expected);
    });
  }
});

describe("what differs is noted with its line", () => {
  for (const [parts, expected] of [
    [{ config: "environments: { load: {} }" }, /:3:3 .*\(load\) with --environment/],
    [{ config: "plugins: { ensure: { thresholds: [{ apdex: 1 }] } }" }, /:3:\d+ .*is not checked/],
    [{ config: "plugins: { ensure: { conditions: [{ expression: a < 1 or b < 1 }] } }" }, /:3:\d+ .*is not checked/],
    [{ config: "defaults: { headers: { Connection: close } }" }, /:3:26 .*sets this header itself/],
    [{ config: "unheardOf: 1" }, /:3:3 config\.unheardOf: has no effect/],
    [{ step: "log: hello" }, /:7:9 .*prints nothing/],
    [{ step: "think: 0.5" }, /:7:9 .*fraction/],
    [{ step: "loop: [{ get: { url: / } }]" }, /:7:9 .*never ends/],
    [{ step: "get: { url: '/{{ typo }}' }" }, /:7:16 .*nothing defines \{\{ typo \}\}/],
    [{ step: "{ get: { url: / }, capture: { json: $.a, as: a } }" }, /:7:28 .*belongs under get/],
  ]) {
    it(parts.config ?? parts.step, async () => {
      const { code, err } = await convert(parts);
      assert.equal(code, 0, err);
      assert.match(err, expected);
    });
  }

  it("and a file that keeps its meaning has no note", async () => assert.equal((await convert({})).err, ""));
});

describe("the plan", () => {
  it("has a stage for each phase, and a jump where the rate changes", async () => {
    const phases = "[{ duration: 2 min, arrivalRate: 1, rampTo: 3, maxVusers: 9 }, { pause: 2 }]";
    const { startRate, stages, maxVUs } = (await convert({ config: `phases: ${phases}` })).scenario;
    const pairs = stages.map(({ duration, target }) => `${duration} ${target}`);
    assert.deepEqual([startRate, pairs, maxVUs], [1, ["2m 3", "0s 0", "2s 0"], 9]);
  });

  it("gives each stage the mode and the maxVusers of its phase", async () => {
    const phases = "[{ duration: 2, arrivalRate: 3, mode: poisson }, { duration: 1, arrivalRate: 3, maxVusers: 2 }]";
    const { plan } = await loadSource(fileWith({ config: `phases: ${phases}` }), { duration: 6000 }, new FakeIo());
    const { poisson, stageVUs, maxVUs } = plan.scenarios[0].executor;
    assert.deepEqual([poisson, stageVUs.flatMap(Object.values), maxVUs], [[[0, 12]], [4000, null, 6000, 2], null]);
  });

  it("waits as long as its last user can take", async () => {
    const parts = { config: "phases: [{ duration: 9, arrivalRate: 1 }]", step: "{ loop: [{ think: 59 }], count: 10 }" };
    assert.equal((await convert(parts)).scenario.gracefulStop, "10m");
  });

  it("has the jitter of a pause", async () => {
    const thinkOf = async (jitter) =>
      (await convert({ step: `{ think: 2, jitter: ${jitter} }` })).scenario.flow[1].think;
    assert.deepEqual(await thinkOf(100), { min: "1900ms", max: "2100ms" });
    assert.deepEqual(await thinkOf("50%"), { min: "1s", max: "3s" });
  });

  it("starts parallel steps together, each with the steps that belong to it", async () => {
    const step = "parallel: [{ get: { url: /x } }, { get: { url: /y, match: { json: $.a, value: 1 } } }]";
    const [first, second] = (await convert({ step })).scenario.flow[1].parallel;
    assert.deepEqual([first, second.flow[0].get, second.flow.length], [{ get: "/x" }, "/y", 2]);
  });

  it("keeps environment variables out of its text, and lists other origins as targets", async () => {
    const step = "get: { url: 'http://127.0.0.2:1/', headers: { key: '{{ $env.KEY }}' } }";
    const { plan, scenario } = await convert({ step }, [], { KEY: "private" });
    assert.deepEqual(scenario.flow[1].headers, { key: "{{ env.KEY }}" });
    assert.deepEqual(plan.target, ["http://127.0.0.1:1", "http://127.0.0.2:1"]);
  });

  it("has thresholds for the time to the first byte and for failed users", async () => {
    const ensure = "{ p95: 200, maxErrorRate: 1, thresholds: [{ http.response_time.p999: 9 }, { vusers.failed: 3 }] }";
    const config = `phases: [{ duration: 10, arrivalRate: 1 }]\n  plugins: { ensure: ${ensure} }`;
    assert.deepEqual((await convert({ config })).plan.thresholds, {
      http_req_waiting: ["p(99.9)<9", "p(95)<200"],
      iteration_failed: ["rate<0.25", "rate<=0.01"],
    });
  });

  it("has the rows of a payload as a spreadsheet saved it, with a note if Artillery would not read them", async () => {
    for (const [text, isNoted] of [
      ["a,1\r\nb,2\n", false],
      ["a;1\nb;2\n  \n", true],
      ["sep=|\na|1\nb|2\n", true],
    ]) {
      write("rows.csv", text);
      const { plan, err } = await convert({ config: "payload: { path: rows.csv, fields: [x, y] }" });
      assert.deepEqual([plan.data.payload.rows.join(" "), /spreadsheet/.test(err)], ["a,1 b,2", isNoted]);
    }
  });

  it("takes --overrides, whose lists replace those of the file", async () => {
    const config = "phases: [{ pause: 1 }, { pause: 1 }]";
    const flags = ["--overrides", '{"config":{"phases":[{"duration":5,"arrivalRate":7}]}}'];
    const { rate, duration } = (await convert({ config }, flags)).scenario;
    assert.deepEqual([rate, duration], [7, "5s"]);
  });
});

describe("a command that takes an Artillery file", () => {
  it("runs it as a script if a plan cannot do what it says, and names the line", async () => {
    const io = new FakeIo();
    const { plan } = await loadSource(fileWith({ step: "get: { url: /, ifTrue: 'max(1, 2) > 1' }" }), {}, io);
    assert.equal(plan.kind, "artillery");
    assert.match(io.stderr.text, /:7:24 .*runs as a script/);
  });

  it("refuses a setting that it cannot obey, of which convert only warns", async () => {
    for (const [parts, expected] of [
      [{ config: "plugins: { publish-metrics: [{ type: statsd }] }" }, /:3:14 .*would receive nothing/],
      [{ config: "ws: { followRedirects: true }" }, /:3:9 .*not supported/],
      [{ config: "http: { cookieJarOptions: { prefixSecurity: strict } }" }, /:3:\d+ .*cannot be strict/],
      [{ step: "get: { url: /, https: { ciphers: a } }" }, /:7:\d+ .*ciphers: is not supported/],
      [{ step: "post: { url: /, headers: { Transfer-Encoding: chunked } }" }, /:7:\d+ .*cannot be sent/],
    ])
      for (const [command, code] of Object.entries({ validate: 104, "artillery run": 1, convert: 0 })) {
        const result = await runCli([...command.split(" "), fileWith(parts)]);
        assert.match(result.err, expected);
        assert.equal(result.code, code);
      }
    const off = ["--overrides", '{"config":{"plugins":{"slack":false}}}'];
    assert.equal((await runCli(["validate", fileWith({ config: "plugins: { slack: {} }" }), ...off])).code, 0);
  });

  it("names an unknown variable and a host that is not allowed before it interprets the file", async () => {
    const file = fileWith({
      config: "variables: { a: 1 }",
      step: "get: { url: 'http://127.0.0.2:1/{{ a }}{{ typo }}' }",
    });
    const { code, err } = await runCli(["artillery", "run", file, "--allow-target", "127.0.0.1"]);
    assert.match(err, /^[^\n]*:7:9 .*nothing defines \{\{ typo \}\}.*\n.*may not be sent to 127\.0\.0\.2/);
    assert.equal(code, 1);
  });

  it("waits for an interpreted user that takes hours", async () => {
    const parts = {
      config: "phases: [{ duration: 9, arrivalRate: 1 }]",
      step: "{ loop: [{ think: 60 }], count: 120 }",
    };
    const { plan } = await loadSource(fileWith(parts), { command: {} }, new FakeIo());
    assert.deepEqual([plan.kind, plan.scenarios[0].gracefulStopMs], ["artillery", 7_210_000]);
  });

  it("runs a payload without a header that is too large for a plan, which convert refuses", async () => {
    write("many.csv", Array.from({ length: 150_000 }, (_, i) => `user${i},${i}\n`).join(""));
    const parts = { config: "payload: { path: many.csv, fields: [a, b] }", step: "get: { url: '/{{ a }}/{{ b }}' }" };
    const { plan, files } = await loadSource(fileWith(parts), {}, new FakeIo());
    assert.equal(plan.data.payload.rowCount, 150_000);
    assert.ok(files.includes(join(folder, "many.csv")));
    assert.match((await convert(parts)).err, /:3:3 .*skipHeader: true/);
  });

  it("names the config file and the environment in which a mistake stands", async () => {
    const shared = write("shared.yml", "config:\n  environments:\n    ci:\n      processor: a.js\n");
    const { err } = await runCli(["validate", fileWith({}), "--artillery-config", shared, "--environment", "ci"]);
    assert.match(err, /shared\.yml:4:7 config\.processor/);
  });

  it("has a hint for Artillery's --config, an unknown environment and a missing target", async () => {
    const errorOf = async (...args) => (await runCli(["validate", ...args])).err;
    assert.match(
      await errorOf(fileWith({}), "--config", write("c.yml", "config: { timeout: 1 }")),
      /--artillery-config/,
    );
    assert.match(await errorOf(fileWith({ config: "environments: { ci: {} }" }), "-e", "cj"), /Choose one of: ci/);
    assert.match(await errorOf(write("s.yml", "scenarios: [{ flow: [{ get: { url: / } }] }]")), /give --target URL/);
  });

  it("refuses Artillery's options for a plan, and convert refuses the plan", async () => {
    const plan = join(import.meta.dirname, "../../../../examples/baseline.yaml");
    assert.match((await runCli(["validate", plan, "--environment", "ci"])).err, /only for an Artillery file/);
    assert.match((await runCli(["convert", plan])).err, /is a test that needs no conversion/);
  });
});

it("a test in TypeScript gives the plan of what it exports, and names what its code has read", async () => {
  const steps = write("steps.ts", "export const get = (url: string) => ({ get: { url } });");
  const file = write(
    "typed.ts",
    `import { get } from "./steps"; import type { Config } from "artillery";
    export const config: Config = { target: process.env.SHOP, phases: [{ duration: 2, arrivalCount: 3 }] };
    export const scenarios = [{ name: "typed", flow: ["/a", "/b"].map(get) }];`,
  );
  const { kind, plan, blobs, files } = await loadSource(file, {}, new FakeIo({ SHOP: "http://127.0.0.1:1", X: "1" }));
  const { config, scenarios } = JSON.parse(Buffer.from(blobs.get(plan.files[plan.script.bundle].sha256)).toString());
  assert.deepEqual([kind, config.target, Object.keys(plan.script.env)], ["artillery", "http://127.0.0.1:1", ["SHOP"]]);
  assert.deepEqual(scenarios[0].flow, [{ get: { url: "/a" } }, { get: { url: "/b" } }]);
  assert.ok(files.includes(steps));
  await assert.rejects(loadSource(file, {}, new FakeIo(), "agent"), /an agent cannot publish/);
});

it("each file that an array in a processor names travels", async () => {
  const photos = ["a.jpg", "b.jpg", "c.jpg"].map((name) => write(name, name));
  const code = `const PHOTOS = [\n  "a.jpg",\n  "b.jpg", "c.jpg"];
    exports.pick = async ({ vars }) => void require("fs").readFileSync(PHOTOS[vars.n]);`;
  write("photos.cjs", code);
  const { plan } = await loadSource(fileWith({ config: "processor: ./photos.cjs" }), {}, new FakeIo());
  assert.deepEqual(
    photos.filter((path) => path in plan.files),
    photos,
  );
});

describe("a target that is no URL", () => {
  write("sdk.cjs", "exports.call = async () => {};");
  const processor = "./sdk.cjs";
  const other = "http://127.0.0.1:1/a";
  for (const [config, scenario, isUsed] of [
    [{ processor }, { flow: [{ function: "call" }] }, false],
    [{ processor }, { flow: [{ get: { url: other } }] }, false],
    [{ processor }, { engine: "ws", flow: [{ connect: "ws://127.0.0.1:1" }] }, false],
    [{ processor }, { engine: "ws", flow: [{ connect: { function: "call" } }] }, false],
    [{ processor }, { flow: [{ loop: [{ get: { url: "/a" } }], count: 1 }] }, true],
    [{ processor }, { flow: [{ get: { url: "{{ target }}/a" } }] }, true],
    [{ processor }, { engine: "ws", flow: [{ send: "a" }] }, true],
    [{}, { flow: [{ get: { url: other } }] }, false],
    [{}, { flow: [{ get: { url: other } }, { get: { url: "/a" } }] }, true],
  ])
    it(`is ${isUsed ? "refused" : "accepted"} for ${JSON.stringify({ ...config, ...scenario })}`, async () => {
      const test = { config: { target: "the broker:9092", ...config }, scenarios: [scenario] };
      const { code, err } = await runCli(["validate", write("any.yml", JSON.stringify(test))]);
      assert.deepEqual([code, /config\.target: /.test(err)], isUsed ? [104, true] : [0, false], err);
    });
});
