// Implements `npm run cluster [-- COMMAND...]`, which runs a command or a shell in a new cluster, and then removes it.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { REGISTRY } from "./address.ts";
import { Cluster, clusterMissing } from "./cluster.ts";

const missing = clusterMissing();
if (missing !== null) {
  console.error(`No cluster can start: ${missing}.`);
  process.exit(1);
}

console.error("Starting three nodes. The first build of the images takes a few minutes.");
const cluster = await Cluster.start(3);
console.error(`The cluster is ready, and its registry is ${REGISTRY}.`);
const command = process.argv.length > 2 ? process.argv.slice(2) : ["bash"];
const [file, ...args] = [...cluster.enter, ...command];
const [code] = await once(spawn(file!, args, { env: { ...process.env, ...cluster.env }, stdio: "inherit" }), "exit");
await cluster.stop();
process.exitCode = code ?? 1;
