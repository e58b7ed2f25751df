// Crosses what a failing target does with each tool and protocol, on three standing agents of 512 MiB. A cell sends
// until the agents are at a limit, goes on a little, and stops the run. The variable `CELLS` picks cells by a regex.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { MALLOC } from "../../../node/cli/heap.ts";
import { untilMembers } from "../../../node/cli/local/spawn-agents.ts";
import { keepText } from "../../../node/engine/child/output.ts";
import { PROCESS_CRASH, THREAD_CRASH } from "../../../node/metrics/series/series.ts";
import { PRIVATE_FOLDERS, temporaryFolder } from "../../support/cli.ts";
import { MemoryCgroup } from "../../support/memory-cgroup.ts";
import { MAIN } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { HEALTHY_REQUESTS, MAX_LOAD_SECONDS, TOOLS } from "./loads.ts";

const FAULTS = [
  "never accepts",
  "hangs in the handshake",
  "never reads",
  "never answers",
  "drips",
  "sends without end",
];
const MIB = 2 ** 20;
/** The load goes on for this long at the limit. With less, an agent whose memory still grows there could survive. */
const AT_LIMIT_MS = 2000;
const FLOOD_SECONDS = 15;
const env = { ...process.env, ...PRIVATE_FOLDERS, ...MALLOC };

function lineReader(child) {
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return async () => (await lines.next()).value;
}

class Swarm {
  agents = [];

  async start(descriptors) {
    await this.#add("a", descriptors);
    await Promise.all(["b", "c"].map((name) => this.#add(name, descriptors, "--join", this.agents[0].listen)));
    for (const { api } of this.agents) await untilMembers(api, 3, 60_000);
  }

  async #add(name, descriptors, ...flags) {
    const cgroup = new MemoryCgroup(512 * MIB);
    const args = `agent --name ${name} --listen 127.0.0.1:0 --api 127.0.0.1:0 --workers 1 --allow-scripts --json`;
    const command = cgroup.command([process.execPath, MAIN, ...args.split(" "), ...flags], descriptors);
    // An agent leaves when its IPC channel closes, so none outlives a test that is killed.
    const child = spawn(...command, { env, stdio: ["ignore", "pipe", "pipe", "ipc"] });
    const agent = { name, cgroup, child, log: keepText(child.stderr, "last", 2000) };
    this.agents.push(agent);
    const { api, listen } = JSON.parse((await lineReader(child)()) ?? assert.fail(agent.log.text));
    Object.assign(agent, { api, listen });
  }

  assertAlive() {
    for (const { name, cgroup, child, log } of this.agents) {
      assert.equal(cgroup.oomKills, 0, `a process of ${name} was killed for its memory`);
      assert.equal(child.exitCode ?? child.signalCode, null, `${name} has ended: ${log.text}`);
    }
  }

  async ask(path, { agent = this.agents[0], method = "GET" } = {}) {
    try {
      return await (await fetch(`${agent.api}/api/v1/${path}`, { method, signal: AbortSignal.timeout(30_000) })).json();
    } catch (error) {
      this.assertAlive();
      throw new Error(`${agent.name} did not answer ${path}: ${agent.log.text}`, { cause: error });
    }
  }

  async end() {
    await Promise.all(this.agents.splice(0).map(({ cgroup }) => cgroup.remove()));
  }
}

const swarm = new Swarm();

function publish(t, files) {
  const cwd = temporaryFolder();
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const args = [MAIN, "publish", Object.keys(files)[0], "--to", swarm.agents[0].api, "--json", "-"];
  const child = spawn(process.execPath, args, { cwd, env, stdio: ["ignore", "pipe", "pipe"] });
  const [json, output] = [keepText(child.stdout, "last", 16 * MIB), keepText(child.stderr, "last", 5000)];
  let isClosed = false;
  child.once("close", () => (isClosed = true));
  t.after(() => {
    child.kill("SIGKILL");
    rmSync(cwd, { recursive: true });
  });
  const hasEnded = () => {
    swarm.assertAlive();
    return isClosed;
  };
  const summary = async (code) => {
    await until("the command has ended", hasEnded);
    assert.equal(child.exitCode, code, output.text);
    return JSON.parse(json.text);
  };
  return { output, hasEnded, summary };
}

function assertNoCrash({ failures = [] }) {
  assert.deepEqual(
    failures.filter(({ kind }) => kind === THREAD_CRASH || kind === PROCESS_CRASH),
    [],
  );
}

function assertWhole(summary) {
  assertNoCrash(summary);
  const {
    partial = false,
    agents: { reported, lost },
  } = summary;
  assert.deepEqual({ partial, reported, lost }, { partial: false, reported: 3, lost: 0 });
}

/** Drops as `late` are no such sign, because a busy machine has them long before an agent is full. */
function isAtLimit({ iterations, errors }) {
  return iterations.dropped.no_connection > 0 || errors.some(({ kind }) => kind === "generator");
}

async function overload(t, { fault, tool, protocol }, descriptors) {
  // A large message in each iteration fills the memory soon. With a small one, a low limit on descriptors comes first.
  const isSmall = descriptors <= 1024 && !(tool === TOOLS.plan && /HTTP.2|gRPC/.test(protocol));
  // A script's gRPC message is freed once it has been read, so a large one would only cost time.
  const isFreed = tool === TOOLS.k6 && protocol === "gRPC" && /never answers|drips/.test(fault);
  const filler = "x".repeat(isSmall || isFreed ? 1024 : 320 * 1024);
  // A plan discards the messages that it does not wait for. They would use up the CPU before the descriptors run out, so
  // they begin only then.
  const isPaused = isSmall && tool === TOOLS.plan && protocol === "WebSocket" && fault === "sends without end";
  const args = [fault, protocol, ...(isPaused ? ["--paused"] : [])];
  const target = spawn(process.execPath, [join(import.meta.dirname, "target.ts"), ...args], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  t.after(() => target.kill("SIGKILL"));
  const nextLine = lineReader(target);
  const command = publish(t, tool.failing(protocol, await nextLine(), filler));
  const { run } = await until("the run has begun", async () => {
    assert.ok(!command.hasEnded(), command.output.text);
    return (await swarm.ask("runs")).runs.find(({ state }) => state === "running");
  });
  // An Artillery user discards the messages that come while it thinks, so they use up the CPU and nothing else.
  const keepsNothing = tool === TOOLS.Artillery && protocol === "WebSocket" && fault === "sends without end";
  for (let isFull = false; !isFull; await sleep(isFull ? AT_LIMIT_MS : 500)) {
    const live = await swarm.ask(`runs/${run}`);
    const isOver = command.hasEnded() || live.durationSeconds >= MAX_LOAD_SECONDS;
    assertNoCrash(live);
    assert.ok(!isOver, `no limit was reached: ${JSON.stringify(live.iterations)}\n${command.output.text}`);
    isFull = isAtLimit(live) || (keepsNothing && live.durationSeconds >= FLOOD_SECONDS);
    if (isFull && isPaused) target.stdin.write("\n");
  }
  t.diagnostic(
    `The agents hold ${swarm.agents.map(({ cgroup }) => Math.round(cgroup.usedBytes / MIB)).join(", ")} MiB.`,
  );
  const stop = await swarm.ask(`runs/${run}/stop`, { method: "POST" });
  const summary = await command.summary(105);
  assert.deepEqual(stop.stopped, [run]);
  assertWhole(summary);
  for (const agent of swarm.agents.slice(1)) assertWhole(await swarm.ask(`runs/${run}`, { agent }));
  target.stdin.end();
  const met = Number(await nextLine());
  t.diagnostic(`The target saw ${met} of these iterations: ${JSON.stringify(summary.iterations)}`);
  assert.ok(met > 0, `the target was not reached: ${command.output.text}`);
}

async function runHealthy(t, { tool }) {
  let requests = 0;
  const target = createServer((_, response) => response.end(String(++requests)));
  t.after(() => target.close().closeAllConnections());
  await once(target.listen(0, "127.0.0.1"), "listening");
  const summary = await publish(t, tool.healthy(`http://127.0.0.1:${target.address().port}`)).summary(0);
  assertWhole(summary);
  assert.deepEqual(
    [requests, summary.requests.total, summary.requests.failed],
    [HEALTHY_REQUESTS, HEALTHY_REQUESTS, 0],
  );
}

/** Declares the cells whose names, such as `k6, gRPC, drips, 1024 descriptors`, match `usual` or else `CELLS`. */
export function describeTable(descriptors: number, usual: RegExp): void {
  const wanted = new RegExp(process.env["CELLS"] || usual);
  const cells = Object.entries(TOOLS).flatMap(([toolName, tool]) =>
    tool.protocols.flatMap((protocol) =>
      FAULTS.map((fault) => ({
        tool,
        protocol,
        fault,
        name: `${toolName}, ${protocol}, ${fault}, ${descriptors} descriptors`,
      })),
    ),
  );
  const skip = MemoryCgroup.skip();
  describe("agents outlive a failing target, and run the next test", () => {
    after(() => swarm.end());
    for (const cell of cells.filter(({ name }) => wanted.test(name)))
      it(cell.name, { skip }, async (t) => {
        try {
          if (swarm.agents.length === 0) await swarm.start(descriptors);
          await overload(t, cell, descriptors);
          await runHealthy(t, cell);
        } catch (error) {
          // The next cell gets new agents, so that it does not fail for this one's reason.
          await swarm.end();
          throw error;
        }
      });
  });
}
