// Runs one seed on real agents, and returns what the target and the command saw.

import { once } from "node:events";
import { rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { temporaryFolder } from "../../support/cli.ts";
import { reportVoid } from "../../support/measure.ts";
import { isSpoilt, type Seen } from "./judge.ts";
import { MachineStalls } from "./processes.ts";
import type { Disturbance, Schedule } from "./schedule.ts";
import { type Agent, PATIENCE_MS, type Swarm } from "./swarm.ts";
import { writeWorkload } from "./workloads.ts";

const MAX_ATTEMPTS = 4;

export async function runTrial(swarm: Swarm, schedule: Schedule): Promise<Seen> {
  for (let attempts = 1; ; attempts++) {
    const seen = await attempt(swarm, schedule);
    // The run may still be active.
    if (seen.code !== 0 && seen.code !== 111) swarm.kill();
    if (!isSpoilt(seen) || attempts === MAX_ATTEMPTS) return seen;
    reportVoid(seen.machineStallMs, `seed ${schedule.seed} has no result`);
  }
}

async function attempt(swarm: Swarm, schedule: Schedule): Promise<Seen> {
  await swarm.restore(schedule.workers);
  const agents = [...swarm.agents];
  const numbers: number[] = [];
  const timesMs: number[] = [];
  const target = createServer((request, response) => {
    timesMs.push(performance.now());
    numbers.push(Number(request.url!.slice(1)));
    response.end();
  });
  // A connection that the target closes as idle could take a request with it.
  target.keepAliveTimeout = PATIENCE_MS;
  await once(target.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(target.address() as AddressInfo).port}`;
  const folder = temporaryFolder();
  const file = writeWorkload(folder, `seed-${schedule.seed}`, schedule, url);
  const stalls = new MachineStalls(() => agents.map((agent) => agent.process.pid!));
  const command = swarm.spawn("publish", file, "--to", agents[0]!.api, "--json", "-");
  const timer = setTimeout(() => command.kill("SIGKILL"), PATIENCE_MS);
  try {
    const ended = Promise.all([text(command.stdout!), text(command.stderr!), once(command, "close")]);
    await Promise.race([once(target, "request"), ended]);
    await Promise.all(schedule.disturbances.map((one) => sleep(one.atMs).then(() => disturb(swarm, agents, one))));
    const [stdout, stderr, [code]] = await ended;
    const summary = stdout.startsWith("{") ? JSON.parse(stdout) : null;
    const lastedMs = Math.round((timesMs.at(-1) ?? 0) - (timesMs[0] ?? 0));
    return { numbers, lastedMs, code, summary, stderr, machineStallMs: Math.round(stalls.worstMs) };
  } finally {
    clearTimeout(timer);
    stalls.stop();
    target.close().closeAllConnections();
    rmSync(folder, { recursive: true });
  }
}

async function disturb(swarm: Swarm, agents: readonly Agent[], disturbance: Disturbance): Promise<unknown> {
  switch (disturbance.kind) {
    case "stall":
      swarm.signal(agents[disturbance.agent]!, "SIGSTOP");
      await sleep(disturbance.forMs);
      return swarm.signal(agents[disturbance.agent]!, "SIGCONT");
    case "leave":
      return agents[disturbance.agent]!.process.kill("SIGTERM");
    case "kill":
      return swarm.signal(agents[disturbance.agent]!, "SIGKILL");
    case "restart":
      return Promise.all(disturbance.agents.map((index) => swarm.restart(agents[index]!, disturbance.afterMs)));
    case "join":
      return swarm.join();
    case "scale": {
      // The agent may refuse, because the run is over or it has no quorum. The summary says what was scheduled.
      const runs = `${agents[0]!.api}/api/v1/runs`;
      const { run } = (await (await fetch(`${runs}?limit=1`)).json()).runs[0] ?? {};
      if (run === undefined) return;
      const body = JSON.stringify({ factor: disturbance.factor });
      const response = await fetch(`${runs}/${run}`, { method: "PATCH", body });
      if (![200, 409, 503].includes(response.status)) throw new Error(`scaling failed: ${await response.text()}`);
      return response.body?.cancel();
    }
  }
}
