// Tests how an agent process copes with an uncaught exception, a log that cannot be written, and the loss of its
// quorum.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { after, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { startTarget } from "../engine/support.ts";
import { MAIN } from "../support/program.ts";

/** This preloaded module makes the agent throw an uncaught exception on SIGUSR2. */
const FAULTY = `data:text/javascript,process.on("SIGUSR2",()=>{throw new Error("boom")})`;

const children: ChildProcess[] = [];
after(() => {
  for (const child of children) child.kill("SIGKILL");
});

interface Ready {
  readonly child: ChildProcess;
  readonly api: string;
  readonly listen: string;
}

async function agent(stderr: "pipe" | number, join: readonly string[] = []): Promise<Ready> {
  const flags = [
    "--listen",
    "127.0.0.1:0",
    "--api",
    "127.0.0.1:0",
    "--workers",
    "1",
    "--json",
    ...join.flatMap((at) => ["--join", at]),
  ];
  const child = spawn(process.execPath, ["--import", FAULTY, MAIN, "agent", "--history-runs", "0", ...flags], {
    stdio: ["ignore", "pipe", stderr],
  });
  children.push(child);
  let line = "";
  child.stdout!.on("data", (chunk) => (line += String(chunk)));
  while (!line.includes("\n")) {
    assert.equal(child.exitCode, null, "it ended before it was ready");
    await sleep(50);
  }
  return { child, ...(JSON.parse(line) as { api: string; listen: string }) };
}

async function statesOf(api: string): Promise<string[]> {
  const { members } = (await (await fetch(`${api}/api/v1/members`)).json()) as { members: { state: string }[] };
  return members.map(({ state }) => state);
}

async function until(what: string, isSo: () => Promise<boolean>): Promise<void> {
  for (const endMs = performance.now() + 30_000; !(await isSo()); await sleep(100))
    assert.ok(performance.now() < endMs, what);
}

describe("an agent", () => {
  it("logs an uncaught exception, leaves the swarm gracefully and exits with code 1", async () => {
    const stays = await agent("pipe");
    const fails = await agent("pipe", [stays.listen]);
    let [log, staysLog] = ["", ""];
    fails.child.stderr!.on("data", (chunk) => (log += String(chunk)));
    stays.child.stderr!.on("data", (chunk) => (staysLog += String(chunk)));
    for (const { api } of [stays, fails])
      await until("both are in one swarm", async () => (await statesOf(api)).length === 2);
    fails.child.kill("SIGUSR2");
    const [code] = await once(fails.child, "exit");
    assert.equal(code, 1);
    const lines = log.split("\n").filter((line) => line.includes("internal error: this agent is leaving the swarm"));
    assert.deepEqual(
      lines.map((line) => JSON.parse(line).err.message),
      ["boom"],
    );
    await until("the other one goes on alone", async () => (await statesOf(stays.api)).length === 1);
    await until("the other agent logs that it left", async () => staysLog.includes('"type":"left"'));
    assert.ok(!staysLog.includes('"type":"lost"'), "the other agent must not log it as lost");
    stays.child.kill("SIGKILL");
  });

  it("warns once when it loses the quorum during a run, and logs when the quorum is back", async () => {
    const left = await agent("pipe");
    let log = "";
    left.child.stderr!.on("data", (chunk) => (log += String(chunk)));
    const others = [await agent("pipe", [left.listen]), await agent("pipe", [left.listen])];
    await until("all are in one swarm", async () => (await statesOf(left.api)).length === 3);
    await fetch(`${left.api}/api/v1/runs`, { method: "POST", body: plan("alarm", 3, "60s") });
    await until("the run has started", async () => log.includes('"state":"running"'));
    assert.doesNotMatch(log, /cannot reach a majority/);
    for (const { child } of others) child.kill("SIGSTOP");
    await until("it warns", async () => log.includes("cannot reach a majority"));
    // The wait covers two more reports from the load threads, each of which could repeat the warning.
    await sleep(2500);
    for (const { child } of others) child.kill("SIGCONT");
    await until("it goes on", async () => log.includes("may send load again"));
    assert.equal(log.match(/"level":40[^\n]*cannot reach a majority/g)?.length, 1);
    for (const { child } of [left, ...others]) child.kill("SIGKILL");
  });

  it("runs its fixed iterations, with their unique rows, after the machine stalled at their start", async () => {
    await using target = await startTarget();
    const first = await agent("pipe");
    const agents = [first, ...(await Promise.all([1, 2].map(() => agent("pipe", [first.listen]))))];
    await until("all are in one swarm", async () => (await statesOf(first.api)).length === 3);
    const ids = ["a", "b", "c", "d", "e", "f"];
    const body = JSON.stringify({
      name: "stalled",
      target: target.url,
      start: { delay: "3s" },
      data: { users: { order: "unique", fields: ["id"], rows: ids.map((id) => [id]) } },
      scenarios: {
        s: {
          executor: "per-vu-iterations",
          vus: 6,
          iterations: 1,
          vuSetup: [{ get: "/{{ id }}" }],
          flow: [{ get: "/" }],
        },
      },
    });
    const reply = await (await fetch(`${first.api}/api/v1/runs`, { method: "POST", body })).json();
    assert.ok(reply.startsAt, JSON.stringify(reply));
    const summary = async () => (await fetch(`${first.api}/api/v1/runs/${reply.run}`)).json();
    // A lease reaches at most a second ahead, so no agent has one at the start.
    await sleep(Date.parse(reply.startsAt) - 1200 - Date.now());
    for (const { child } of agents) child.kill("SIGSTOP");
    await sleep(1700);
    assert.deepEqual(target.seen, []);
    for (const { child } of agents) child.kill("SIGCONT");
    await until("the run has ended", async () => (await summary()).state === "finished");
    const { completed, lost } = (await summary()).iterations;
    for (const { child } of agents) child.kill("SIGKILL");
    assert.deepEqual([completed, lost], [6, 0]);
    assert.deepEqual(target.seen.toSorted(), ids.flatMap((id) => ["/", `/${id}`]).sort());
  });

  it("keeps running when the disk of its log is full", async () => {
    const full = openSync("/dev/full", "w");
    const { child, api } = await agent(full);
    closeSync(full);
    assert.deepEqual(await statesOf(api), ["alive"]);
    child.kill("SIGTERM");
    assert.deepEqual(await once(child, "exit"), [0, null]);
  });

  it("keeps running when the reader of its log closes the pipe", async () => {
    const { child, api } = await agent("pipe");
    child.stderr!.destroy();
    // Each published plan writes a line to the log.
    for (let i = 0; i < 3; i++) await fetch(`${api}/api/v1/runs`, { method: "POST", body: plan(`r${i}`) });
    assert.deepEqual(await statesOf(api), ["alive"]);
    child.kill("SIGTERM");
    assert.deepEqual(await once(child, "exit"), [0, null]);
  });
});

const plan = (name: string, minAgents = 9, duration = "1s") => `name: ${name}
target: http://127.0.0.1:9
start: { minAgents: ${minAgents} }
scenarios:
  hits: { executor: constant-arrival-rate, rate: 1, duration: ${duration}, flow: [{ get: / }] }
`;
