// Implements `npm run bench -- start`, which measures the time from a command to the first request that the target
// receives, and the CPU time of a whole command that sends next to nothing.

import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { installedCommand } from "./installed.ts";
import { GET_AND_CHECK } from "./peers/k6-sources.ts";
import { measure } from "./peers/measure.ts";
import { median } from "./peers/results.ts";
import { write } from "./peers/scripts.ts";
import { findTool } from "./peers/tools.ts";

const ROUNDS = 11;
const TIMEOUT_MS = 60_000;

/** `command` is the path of a `loadswarm`. The default is this checkout as an installed package. */
export async function runStart(command: string | undefined): Promise<void> {
  await using server = createServer((_request, response) => response.end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  using folder = mkdtempDisposableSync(join(tmpdir(), "loadswarm-bench-"));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const ours = command === undefined ? installedCommand() : [command];
  const script = ["-e", `BASE=${url}`, write(folder.path, "script.js", GET_AND_CHECK)];
  const k6 = findTool({ binary: "k6" });
  const rows = Object.entries({
    "run URL": [...ours, "run", url, "--duration", "100ms"],
    "run SCRIPT": [...ours, "run", ...script],
    ...(k6 === null ? {} : { "k6 run SCRIPT": [k6, "run", "--quiet", "--no-usage-report", ...script] }),
  }).map(([name, argv]) => ({ name, argv, timesMs: [] as number[], cpuSeconds: [] as number[] }));
  // The first round fills the caches and is not counted.
  for (let round = 0; round <= ROUNDS; round++)
    for (const { name, argv, timesMs, cpuSeconds } of rows) {
      const startMs = performance.now();
      let firstMs = NaN;
      server.once("request", () => (firstMs = performance.now() - startMs));
      const cost = await measure({ argv, cwd: folder.path }, TIMEOUT_MS);
      if (Number.isNaN(firstMs)) throw new Error(`${name} sent no request: ${cost.output}`);
      if (round === 0) continue;
      timesMs.push(Math.round(firstMs));
      cpuSeconds.push(cost.userSeconds + cost.systemSeconds);
    }
  for (const { name, timesMs, cpuSeconds } of rows) {
    const range = `${Math.min(...timesMs)} to ${Math.max(...timesMs)}`;
    const cpu = `${median(cpuSeconds).toFixed(2)} CPU-seconds in all`;
    console.log(`${name.padEnd(14)} first request after ${median(timesMs)} ms (${range}), ${cpu}`);
  }
}
