// Implements `npm run bench -- gate`, which counts the false alarms and the detections of `--baseline` against a real
// server with five endpoints. Agents stay up between runs, because starting one costs more than a run. Runs at the same time
// have separate agents, as a swarm would not compare runs that it knows to have shared their target.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import type { Summary } from "../node/core/summary-type.ts";
import { freePort } from "../test/support/free-port.ts";
import { installedCommand } from "./installed.ts";
import { readOptions, sized } from "./options.ts";

const LATENCIES_MS: Readonly<Record<string, number>> = { home: 150, search: 200, item: 250, cart: 300, pay: 350 };
const [BASELINES, UNCHANGED, SLOWER] = sized([5, 30, 10], [1, 1, 1]);
/** This many runs are sent at a time. More would finish sooner, and disturb each other more. */
const AT_ONCE = sized(5, 1);
/** Each response takes up to this fraction longer, and each run has a factor of its own of up to the second. */
const [REQUEST_NOISE, RUN_NOISE] = [0.1, 0.02];

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

async function untilReady(agent: ChildProcess, api: string): Promise<void> {
  agent.stderr!.resume();
  while (!(await fetch(`http://${api}/readyz`).catch(() => null))?.ok) {
    if (agent.exitCode !== null) throw new Error(`the agent ended with ${agent.exitCode}`);
    await sleep(200);
  }
}

async function inGroups<T>(count: number, make: (i: number) => Promise<T>): Promise<T[]> {
  const all: T[] = [];
  while (all.length < count)
    all.push(...(await Promise.all(Array.from({ length: AT_ONCE }, (_, i) => make(all.length + i)))));
  return all;
}

export async function run(args: string[]): Promise<boolean> {
  readOptions(args, {});
  let requests = 0;
  await using target = createServer((request, response) => {
    requests++;
    const [, name, factor] = request.url!.split("/");
    setTimeout(() => response.end(), LATENCIES_MS[name!]! * Number(factor) * (1 + REQUEST_NOISE * Math.random()));
  });
  const base = `http://127.0.0.1:${await portOf(target)}`;
  using folder = mkdtempDisposableSync(join(tmpdir(), "loadswarm-bench-"));
  const [program, ...first] = installedCommand();
  const start = (...more: string[]) =>
    spawn(program, [...first, ...more], { cwd: folder.path, stdio: ["ignore", "ignore", "pipe"] });
  using agents = new DisposableStack();
  const apis: string[] = [];
  while (apis.length < AT_ONCE) {
    const api = `127.0.0.1:${await freePort()}`;
    const place = ["--api", api, "--listen", "127.0.0.1:0", "--state-dir", `state-${apis.length}`];
    await untilReady(agents.use(start("agent", "--workers", "1", ...place)), api);
    apis.push(api);
  }
  let runs = 0;
  const names = Object.keys(LATENCIES_MS);
  const publish = async (id: string, slow: string | null, flags: string[]): Promise<Summary> => {
    const factor = 1 + RUN_NOISE * Math.random();
    const flow = names.map((name) => ({ name, get: `/${name}/${factor * (name === slow ? 1.25 : 1)}` }));
    const scenarios = { main: { executor: "constant-arrival-rate", rate: 20, duration: "2s", flow } };
    writeFileSync(join(folder.path, `${id}.yaml`), JSON.stringify({ name: "gate", target: base, scenarios }));
    const command = start("publish", `${id}.yaml`, "--to", apis[runs++ % AT_ONCE]!, "--json", `${id}.json`, ...flags);
    const [messages] = await Promise.all([text(command.stderr), once(command, "exit")]);
    if (!existsSync(join(folder.path, `${id}.json`))) throw new Error(`run ${id} has no summary: ${messages}`);
    return JSON.parse(readFileSync(join(folder.path, `${id}.json`), "utf8"));
  };
  // The baselines must have passed, so a group in which the machine stalled is followed by another.
  const baselines: string[] = [];
  for (let group = 0; baselines.length < BASELINES; group++) {
    if (group * BASELINES === 25) throw new Error("the machine is too busy to send the baselines");
    const all = await inGroups(BASELINES, (i) => publish(`base-${group}-${i}`, null, []));
    if (requests === 0) throw new Error("the runs sent no request");
    for (const [i, { outcome, generator }] of all.entries())
      if (outcome!.exitCode === 0 && generator.verdict !== "bottleneck") baselines.push(`base-${group}-${i}.json`);
  }
  const flags = [...baselines.slice(-BASELINES).map((file) => `--baseline=${file}`), "--max-worse=10"];
  const unchanged = await inGroups(UNCHANGED, (i) => publish(`same-${i}`, null, flags));
  const slower = await inGroups(SLOWER, (i) => publish(`slow-${i}`, names[i % names.length]!, flags));
  const alarms = unchanged.filter(({ outcome }) => outcome!.exitCode !== 0);
  const found = slower.filter(
    ({ outcome, baseline }, i) =>
      outcome!.exitCode === 99 && baseline?.worse[0]?.metric.endsWith(`{name:${names[i % names.length]}}`),
  );
  for (const { outcome } of [...alarms, ...slower]) console.log(outcome!.exitCode, outcome!.reasons[0] ?? "passed");
  console.log(`${alarms.length} of ${UNCHANGED} unchanged runs failed`);
  console.log(`${found.length} of ${SLOWER} runs with a slower endpoint failed and named it`);
  console.log(`load average ${loadavg()[0]!.toFixed(1)}`);
  return alarms.length <= 1 && found.length >= SLOWER - 1;
}
