// Measures the memory of an agent that holds 10,000 idle MQTT connections. The server only accepts and counts them.

import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { installedCommand } from "../installed.ts";
import { readOptions, sized } from "../options.ts";
import { hasFinished, measure } from "../peers/measure.ts";

const CONNECTIONS = sized(10_000, 10);
const GOAL_MB = 250;
const TIMEOUT_MS = 180_000;
const CONNACK = Buffer.of(0x20, 2, 0, 0);

/** Returns true if the goal is met. */
export async function run(args: string[]): Promise<boolean> {
  readOptions(args, {});
  let [open, mostOpen, peakMB] = [0, 0, 0];
  const server = createServer((socket) => {
    mostOpen = Math.max(mostOpen, ++open);
    socket.once("data", () => socket.write(CONNACK));
    socket.on("close", () => open--).on("error", () => {});
  });
  await once(server.listen({ host: "127.0.0.1", port: 0, backlog: CONNECTIONS }), "listening");
  const cwd = mkdtempSync(join(tmpdir(), "loadswarm-bench-mqtt-"));
  const stages = sized(["10s", "10s"], ["1s", "1s"]).map((duration) => ({ duration, target: CONNECTIONS }));
  const flow = [{ publish: "devices/{{ vu }}", size: 64 }, { think: "1m" }];
  const target = `mqtt://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const idle = { executor: "ramping-vus", stages, gracefulStop: "0s", flow };
  writeFileSync(join(cwd, "idle.json"), JSON.stringify({ name: "idle", target, scenarios: { idle } }));
  try {
    const onMemory = (nowMB: number): void => void (peakMB = Math.max(peakMB, nowMB));
    const argv = [...installedCommand(), "run", "--workers", "1", "idle.json"];
    const cost = await measure({ argv, cwd }, TIMEOUT_MS, { onMemory });
    if (!hasFinished(cost) || mostOpen === 0)
      throw new Error(`loadswarm exited with ${cost.exitCode} after ${mostOpen} connections: ${cost.output}`);
  } finally {
    server.close();
    rmSync(cwd, { recursive: true });
  }
  const isMet = mostOpen >= CONNECTIONS && peakMB <= GOAL_MB;
  const verdict = `goal at most ${GOAL_MB} MB for ${CONNECTIONS}${isMet ? "" : " MISSED"}`;
  console.log(`${mostOpen} idle MQTT connections: ${Math.round(peakMB)} MB at the peak, ${verdict}`);
  return isMet;
}
