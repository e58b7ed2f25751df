// Compares what each tool adds to the percentiles of a target that responds after 10 ms and measures that itself.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { anyText, count, readOptions, someOf } from "../options.ts";
import { cores, pinned, pinSelfToTargetCore } from "../peers/pin.ts";
import { chart } from "./chart.ts";
import { percentilesOf, type Tool, TOOLS } from "./tools.ts";

const RESPONSE_MS = 10;
/** The requests of the first seconds count too, so a run must be long enough for a cold JVM not to decide its p(99). */
const SECONDS = count(30, 3);
const ROWS = {
  plain: { title: "100 users that only send", users: 100, computeMs: 0, isPaused: false },
  computing: { title: "40 users that compute for 10 ms between requests", users: 40, computeMs: 10, isPaused: false },
  paused: {
    title: "100 users, stopped for 60 of every 100 ms as by a CPU limit",
    users: 100,
    computeMs: 0,
    isPaused: true,
  },
};
const PINS = cores();

/** Returns the milliseconds that the tool's p(50), p(95) and p(99) are above the target's own. */
async function added(tool: Tool, row: (typeof ROWS)["plain"], seconds: number): Promise<number[]> {
  const took: number[] = [];
  const server = createServer({ keepAliveTimeout: 60_000 }, (_, response) => {
    const beganMs = performance.now();
    setTimeout(() => {
      took.push(performance.now() - beganMs);
      response.end("{}");
    }, RESPONSE_MS);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const folder = mkdtempSync(join(tmpdir(), "loadswarm-bench-"));
  try {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const [program, ...args] = pinned(PINS.generator, tool.command({ ...row, url, seconds, folder }));
    const child = spawn(program!, args, {
      cwd: folder,
      detached: true,
      stdio: "ignore",
      timeout: 60_000 + 10_000 * seconds,
    });
    const isRunning = (): boolean => child.exitCode === null && child.signalCode === null;
    while (isRunning()) {
      await sleep(40);
      if (!row.isPaused || took.length === 0 || !isRunning()) continue;
      process.kill(-child.pid!, "SIGSTOP");
      await sleep(60);
      if (isRunning()) process.kill(-child.pid!, "SIGCONT");
    }
    if (took.length === 0) throw new Error(`${tool.program} sent no request, and ended with ${child.exitCode}.`);
    const own = percentilesOf(took);
    return tool.percentiles(folder).map((ms, i) => ms - own[i]!);
  } finally {
    server.close();
    rmSync(folder, { recursive: true });
  }
}

export async function run(args: string[]): Promise<void> {
  const options = readOptions(args, {
    only: someOf(Object.keys(ROWS)),
    tools: someOf(Object.keys(TOOLS)),
    chart: anyText,
    seconds: SECONDS,
  });
  pinSelfToTargetCore(PINS);
  const groups = [];
  console.log("Milliseconds added to the target's p(50), p(95) and p(99):");
  for (const [name, row] of Object.entries(ROWS).filter(([name]) => options.only.includes(name))) {
    const bars = [];
    for (const [label, tool] of Object.entries(TOOLS).filter(([label]) => options.tools.includes(label))) {
      const ms = existsSync(tool.program) ? await added(tool, row, options.seconds) : null;
      const figures = ms?.map((one) => one.toFixed(1).padStart(7)).join("") ?? `  skipped: ${tool.program} is missing`;
      console.log(`${name.padEnd(11)}${label.padEnd(10)}${figures}`);
      if (ms !== null) bars.push({ label, p95Ms: ms[1]!, p99Ms: ms[2]! });
    }
    groups.push({ title: row.title, bars });
  }
  console.log(`The load average was ${loadavg()[0]!.toFixed(1)}.`);
  if (options.chart !== undefined) writeFileSync(options.chart, chart(groups));
}
