// Measures the time from the command to the first request that the target receives.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { fileURLToPath } from "node:url";

const LAUNCHER = fileURLToPath(new URL("../node/package/launcher.mjs", import.meta.url));
const ROUNDS = 11;

/** `command` is the path of an installed `loadswarm`. The default is this checkout's launcher on the running Node. */
export async function runStart(command: string | undefined): Promise<void> {
  const server = createServer((_request, response) => response.end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const timesMs: number[] = [];
  // The first round fills the caches and is not counted.
  for (let round = 0; round <= ROUNDS; round++) {
    const args = ["run", url, "--duration", "100ms"];
    const startMs = performance.now();
    const child = spawn(command ?? process.execPath, command === undefined ? [LAUNCHER, ...args] : args, {
      stdio: "ignore",
    });
    const exited = once(child, "exit");
    await Promise.race([once(server, "request"), exited.then(() => Promise.reject(new Error("no request was sent")))]);
    if (round > 0) timesMs.push(Math.round(performance.now() - startMs));
    await exited;
  }
  server.close();
  timesMs.sort((a, b) => a - b);
  console.log(
    `run URL to the first request: median ${timesMs[ROUNDS >> 1]} ms, range ${timesMs[0]} to ${timesMs.at(-1)} ms`,
  );
}
