// The commands that the README and the docs name, run as they stand there; and the exit code of a failed threshold.

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { parseOptions } from "../../examples/target/options.ts";
import { startTarget } from "../../examples/target/target.ts";
import { type AgentProcess, AgentProcesses } from "../../node/cli/local/spawn-agents.ts";
import type { Summary } from "../../node/core/summary-type.ts";
import { loadswarm, shell, temporaryFolder } from "../support/cli.ts";

const textOf = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");
const README = textOf("README.md");

describe("a threshold that fails", () => {
  const processes = new AgentProcesses();
  let agent: AgentProcess;
  let target: Awaited<ReturnType<typeof startTarget>>;
  let plan: string;

  before(async () => {
    target = await startTarget(parseOptions(["--listen", "127.0.0.1:0"], {}));
    agent = await processes.start({ env: process.env, name: "one", join: [], flags: ["--workers", "1"] });
    plan = join(temporaryFolder(), "plan.yaml");
    writeFileSync(
      plan,
      `name: strict
target: ${target.url}
scenarios:
  hits: { executor: constant-arrival-rate, rate: 50, duration: 2s, flow: [{ post: /hit, expect: { status: 200 } }] }
thresholds:
  http_req_duration: ["p(95)<0.001"]
  http_req_failed: ["rate==0"]
`,
    );
  });

  after(async () => {
    await processes.end();
    await target.close();
  });

  it("publish --json - exits 99 and shows it with its value", async () => {
    const { code, stdout, stderr } = await loadswarm("publish", plan, "--to", agent.apiUrl, "--json", "-");
    assert.equal(code, 99, stderr);
    const summary = JSON.parse(stdout) as Summary;
    assert.equal(summary.schema, "loadswarm.summary/1");
    assert.equal(summary.verdict, "fail");
    const [duration, failed] = summary.thresholds;
    assert.equal(duration?.ok, false);
    assert.ok(duration.value! > 0.001 && duration.value! < 10_000, String(duration.value));
    assert.deepEqual(failed, { metric: "http_req_failed", expression: "rate==0", ok: true, value: 0 });
    assert.match(stderr, /✗ 'p\(95\)<0\.001'/);
  });

  it("run exits 99 as well, and counts what the target counts", async () => {
    const before = ((await (await fetch(`${target.url}/stats`)).json()) as { total_hits: number }).total_hits;
    const { code, stdout } = await loadswarm("run", plan, "--json", "-", "--workers", "1");
    assert.equal(code, 99);
    const summary = JSON.parse(stdout) as Summary;
    const after = ((await (await fetch(`${target.url}/stats`)).json()) as { total_hits: number }).total_hits;
    assert.equal(summary.requests.total, after - before);
    assert.equal(summary.iterations.scheduled, 100);
  });

  it("scale changes what the target counts", async () => {
    const hits = async () => ((await (await fetch(`${target.url}/stats`)).json()) as { total_hits: number }).total_hits;
    const before = await hits();
    const later = readFileSync(plan, "utf8").replace("name: strict", "name: later\nstart: { delay: 8s }");
    const { run } = (await (await fetch(`${agent.apiUrl}/api/v1/runs`, { method: "POST", body: later })).json()) as {
      run: string;
    };
    const { code, stdout, stderr } = await loadswarm("scale", run, "--factor", "3", "--to", agent.apiUrl, "--json");
    assert.equal(code, 0, stderr);
    assert.equal(JSON.parse(stdout).factor, 3);
    const watched = await loadswarm("watch", run, "--to", agent.apiUrl, "--json", "-");
    assert.equal((JSON.parse(watched.stdout) as Summary).iterations.started, 300);
    assert.equal((await hits()) - before, 300);
  });
});

it("run starts a plan that asks for more agents with those it has", async () => {
  const file = join(temporaryFolder(), "waits.yaml");
  const scenario = "{ executor: constant-arrival-rate, rate: 10, duration: 200ms, flow: [{ get: / }] }";
  writeFileSync(
    file,
    `{ name: waits, target: "http://127.0.0.1:9", start: { minAgents: 2 }, scenarios: { s: ${scenario} } }`,
  );
  const { code, stdout, stderr } = await shell(`timeout 30 npm run -s loadswarm -- run ${file} --workers 1 --json -`);
  assert.equal(code, 0, stderr);
  assert.equal((JSON.parse(stdout) as Summary).iterations.scheduled, 2);
});

describe("the README's commands", () => {
  const blocks = [...`${README}${textOf("docs/ci.md")}`.matchAll(/```sh\n([\s\S]*?)```/g)].map(([, block]) => block!);
  const lines = blocks.join("").split("\n");
  const commands = lines.map((line) =>
    line
      .replace(/\s*#.*$/, "")
      .replace(/\s*&$/, "")
      .split(" | ")[0]!
      .trim(),
  );

  it("are all commands that exist, with options that exist", async () => {
    const used = commands.filter((line) => line.startsWith("npm run -s loadswarm --"));
    assert.ok(used.length >= 9, "the README shows how to use it");
    for (const line of used) {
      const [name, ...rest] = line.slice("npm run -s loadswarm --".length).trim().split(/\s+/);
      const { stdout, code } = await loadswarm(name!, "--help");
      assert.equal(code, 0, line);
      for (const flag of rest.filter((word) => word.startsWith("--")))
        assert.ok(stdout.includes(`${flag} `), `${line}: ${flag}`);
    }
  });

  it("validate, as it stands there", async () => {
    const line = commands.find((each) => each.includes(" validate "))!;
    const { code, stdout } = await shell(line ?? "false");
    assert.equal(code, 0);
    assert.match(stdout, /baseline/);
  });

  it("a plan may come from stdin", async () => {
    const { code, stdout } = await shell(
      "sed 's/^name: .*/name: piped/' examples/baseline.yaml | npm run -s loadswarm -- validate -",
    );
    assert.equal(code, 0);
    assert.match(stdout, /^-: ok: piped against/);
  });

  it("every example is valid", async () => {
    const files = readdirSync(new URL("../../examples", import.meta.url)).filter((file) => file.endsWith(".yaml"));
    assert.ok(files.length >= 6);
    for (const file of files) assert.equal((await loadswarm("validate", `examples/${file}`)).code, 0, file);
  });

  it("the plan it shows is valid", async () => {
    const yaml = /```yaml\n([\s\S]*?)```/.exec(README)![1]!;
    const file = join(temporaryFolder(), "readme.yaml");
    writeFileSync(file, yaml);
    const { code, stderr } = await loadswarm("validate", file);
    assert.equal(code, 0, stderr);
  });

  it("files it links to exist", () => {
    for (const [, link = ""] of README.matchAll(/\]\(([^)#]+)\)/g)) {
      assert.ok(existsSync(new URL(`../../${link}`, import.meta.url)), link);
    }
  });
});
