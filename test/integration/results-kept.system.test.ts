// Tests with real processes that results reach their files, and that a run goes on, when its surroundings fail.
// Needs: python

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { follower } from "../../node/cli/follow/follow.ts";
import { swarmSource } from "../../node/cli/follow/swarm-source.ts";
import { untilMembers, withoutSettings } from "../../node/cli/local/spawn-agents.ts";
import { FailoverClient } from "../../node/client/failover.ts";
import { FakeIo, runCli } from "../cli/fake-io.ts";
import { AgentProcesses } from "../support/agents.ts";
import { shell, temporaryFolder } from "../support/cli.ts";
import { COMMAND, MAIN } from "../support/program.ts";

const env = withoutSettings(process.env);
const folder = temporaryFolder();
const at = (name: string) => join(folder, name);
const read = (name: string) => readFileSync(at(name), "utf8");

/** This runs a command on a terminal, closes the terminal when stdin ends, and prints the command's exit code. */
const ON_TERMINAL = `
import os, pty, select, sys
pid, terminal = pty.fork()
if pid == 0: os.execv(sys.argv[1], sys.argv[1:])
while 0 not in select.select([0, terminal], [], [])[0]: os.read(terminal, 65536)
os.close(terminal)
print(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))`;
const hasPython = spawnSync("python3", ["-V"]).status === 0;
const needsTerminal = { skip: !hasPython && !process.env.CI && "python3 is not installed" };

/** Starts a command on a terminal. The returned function closes the terminal and resolves to the exit code. */
function onTerminal(...args: string[]): () => Promise<number> {
  const child = spawn("python3", ["-c", ON_TERMINAL, process.execPath, MAIN, ...args], { env });
  const printed = once(child.stdout, "data");
  return async () => {
    child.stdin.end();
    return Number(String(await printed));
  };
}

const hits = new Map<string, number>();
const hitsOf = (name: string) => hits.get(`/${name}`) ?? 0;
const target = createServer((request, response) => {
  hits.set(request.url!, (hits.get(request.url!) ?? 0) + 1);
  response.end();
});

before(() => once(target.listen(0, "127.0.0.1"), "listening"));
after(() => target.close().closeAllConnections());

/** Writes a plan that requests the path with its name 20 times a second. */
function plan(name: string, duration: string, more = ""): string {
  const scenario = `{ executor: constant-arrival-rate, rate: 20, lateLimit: 10s, duration: ${duration}, flow: [{ get: /${name} }] }`;
  const url = `http://127.0.0.1:${target.address().port}`;
  writeFileSync(at(`${name}.yaml`), `name: ${name}\ntarget: ${url}\nscenarios: { s: ${scenario} }\n${more}`);
  return at(`${name}.yaml`);
}

async function until(what: string, holds: () => boolean): Promise<void> {
  for (const sinceMs = performance.now(); !holds(); await sleep(20)) {
    assert.ok(performance.now() - sinceMs < 60_000, `timed out before ${what}`);
  }
}

async function untilMoreHits(name: string, count: number): Promise<void> {
  const goal = hitsOf(name) + count;
  await until(`${count} more hits on /${name}`, () => hitsOf(name) >= goal);
}

describe("run", { concurrency: true }, () => {
  for (const [name, redirect, code] of [
    ["full", "> /dev/full", 1],
    ["closed", "2>&1 | true; exit ${PIPESTATUS[0]}", 0],
  ] as const) {
    it(`writes its files although stdout is ${name}`, async () => {
      const url = `http://127.0.0.1:${target.address().port}/${name}`;
      const outputs = `--json ${at(`${name}.json`)} --html ${at(`${name}.html`)}`;
      const ran = await shell(`${COMMAND} run ${url} -n 20 --workers 1 ${outputs} ${redirect}`);
      assert.deepEqual([ran.code, hitsOf(name)], [code, 20], ran.stderr);
      assert.equal(JSON.parse(read(`${name}.json`)).requests.total, hitsOf(name));
      assert.match(read(`${name}.html`), /<\/html>/);
    });
  }

  it("stops and writes its files when its terminal closes", needsTerminal, async () => {
    const close = onTerminal("run", plan("local", "10m"), "--workers", "1", "--json", at("local.json"));
    await untilMoreHits("local", 10);
    assert.equal(await close(), 105);
    const { state, requests } = JSON.parse(read("local.json"));
    assert.deepEqual([state, requests.total], ["stopped", hitsOf("local")]);
  });
});

describe("a swarm", () => {
  const processes = new AgentProcesses();
  let to: string;

  before(async () => {
    const flags = ["--workers", "1"];
    const first = await processes.start({ env, name: "one", join: [], flags });
    await processes.start({ env, name: "two", join: [first.listen], flags });
    to = first.apiUrl;
    await untilMembers(to, 2, 60_000);
  });

  after(async () => {
    await processes.killAll();
    await processes.end();
  });

  it("gets no load from a command whose output is refused", async () => {
    writeFileSync(at("rows.csv"), "user\nann\n");
    writeFileSync(at("config.yaml"), "workers: 1\n");
    const file = plan("refused", "1s", "data: { rows: { csv: rows.csv } }");
    const contents = () => ["refused.yaml", "rows.csv", "config.yaml"].map(read);
    const earlier = contents();
    for (const command of [["run"], ["publish", "--to", to]]) {
      for (const output of [file, at("rows.csv"), at("config.yaml"), at("no/folder.json")]) {
        const { code, err } = await runCli([...command, file, "--config", at("config.yaml"), "--json", output]);
        assert.equal(code, 104, `${command[0]} --json ${output}`);
        assert.match(err, /would overwrite|cannot write/);
      }
    }
    assert.deepEqual(await (await fetch(`${to}/api/v1/runs`)).json(), { runs: [] });
    assert.deepEqual([hitsOf("refused"), contents()], [0, earlier]);
  });

  it("goes on when the terminal of publish closes", needsTerminal, async () => {
    const close = onTerminal("publish", plan("shared", "10m"), "--to", to);
    await untilMoreHits("shared", 5);
    assert.equal(await close(), 130);
    // A stop takes effect within a second, which is 20 hits.
    await untilMoreHits("shared", 30);
  });

  it("goes on after Ctrl-C in a second publish, which says that it joined the run", async () => {
    const file = plan("shared", "10m");
    const first = await runCli(["publish", file, "--to", to, "--detach"]);
    const io = new FakeIo();
    const second = runCli(["publish", file, "--to", to], io);
    await until("the first progress line", () => io.stdout.text !== "");
    io.interrupt();
    const { code, err } = await second;
    assert.equal(code, 130);
    assert.ok(err.includes(`run ${first.out.trim()} of this plan is already`), err);
    await untilMoreHits("shared", 30);
  });

  it("leaves the last known summary behind when all of its agents are killed", async () => {
    const run = (await runCli(["publish", plan("shared", "10m"), "--to", to, "--detach"])).out.trim();
    const files = { json: at("lost.json"), junit: at("lost.xml"), html: at("lost.html") };
    // The commands wait 30 s for an agent, so this test puts the same parts together with a shorter wait.
    const source = swarmSource(new FailoverClient([to], { giveUpMs: 500 }), run);
    let seen = 0;
    const summary = () =>
      source.summary().then((polled) => {
        seen = polled.requests.total;
        return polled;
      });
    const { finish } = await follower({ ...files, onInterrupt: "stop" }, new FakeIo());
    const lost = assert.rejects(finish({ ...source, summary }), { exitCode: 112, hint: /marked as partial/ });
    await until("a summary with requests", () => seen > 0);
    await processes.killAll();
    await lost;
    const { partial, requests } = JSON.parse(read("lost.json"));
    assert.equal(partial, true);
    assert.ok(requests.total >= seen && requests.total <= hitsOf("shared"), `${requests.total} of ${hitsOf("shared")}`);
    for (const name of ["lost.xml", "lost.html"]) assert.match(read(name), /partial/i);
  });
});
