import { writeSync } from "node:fs";
import { Socket } from "node:net";
import { createInterface } from "node:readline";
import { owns } from "../../../plan/schedule/stripe.ts";

const send = (message) => writeSync(4, `${JSON.stringify({ ...message, atMs: performance.now() })}\n`);
const told = {};
const requests = new Map();
const durationsMs = [];

async function request(user) {
  const startMs = performance.now();
  await (await fetch(`${told.setup.url}/${user}?pid=${process.pid}`)).text();
  durationsMs.push(performance.now() - startMs);
}

function turn(isLast = false) {
  const { users: { users = 0, stripe, startMs } = {}, lease: { untilMs = 0 } = {} } = told;
  const maySend = !isLast && performance.now() >= startMs && performance.now() < untilMs;
  for (let user = 0; user < users; user++)
    if (maySend && owns(stripe, user) && !requests.has(user)) requests.set(user, request(user));
  const usage = { elapsedMs: 100, busyMs: 0, cpuSeconds: 0, residentBytes: 0 };
  const rest = { lines: [], leftOut: 0, refused: [], hasStarted: true, isLast };
  send({ kind: "batch", ...usage, ...rest, durationsMs: durationsMs.splice(0) });
}

for await (const line of createInterface(new Socket({ fd: 3 }))) {
  const message = JSON.parse(line);
  if (message.kind === "end") break;
  if (message.kind === "setup") send({ kind: "ready", hosts: [message.url] });
  if (message.kind === "users" && told.users === undefined) setInterval(turn, 100);
  told[message.kind] = message;
}
await Promise.all(requests.values());
turn(true);
process.exit(0);
