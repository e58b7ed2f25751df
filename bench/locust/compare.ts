// Compares `loadswarm locust` with plain Locust in the same Python in memory and in the round trip of a custom message.

import { spawn } from "node:child_process";
import { homedir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "../../test/support/free-port.ts";
import { installedCommand } from "../installed.ts";
import { count, readOptions, sized, someOf } from "../options.ts";
import { measure } from "../peers/measure.ts";
import { Target } from "../peers/target.ts";

const PYTHON = process.env["LOADSWARM_PYTHON"] ?? join(homedir(), ".cache/loadswarm-locust/bin/python");
const TOOLS = { Locust: [PYTHON, "-m", "locust"], loadswarm: [...installedCommand(), "locust"] };
/** A run lasts this much longer, because its users must first start. */
const WARMUP_SECONDS = 2;
const WAITING_USERS = sized(10_000, 10);

type Tool = keyof typeof TOOLS;

interface Running {
  /** Returns the requests that nginx has served for this run. */
  requests(): Promise<number>;
  residentMB(): number;
}

/** Calls `observe` once the first request has arrived, and waits for the end of the run. */
async function running<T>(target: Target, tool: Tool, args: string, observe: (run: Running) => Promise<T>): Promise<T> {
  let others = await target.counted();
  const requests = async (): Promise<number> => (await target.counted()) - ++others;
  let residentMB = 0;
  const argv = [...TOOLS[tool], "--headless", "--only-summary", "-H", target.urls.plain, ...args.split(" ")];
  const ended = measure({ argv, cwd: import.meta.dirname, env: { LOADSWARM_PYTHON: PYTHON } }, 300_000, {
    onMemory: (now) => (residentMB = now),
  });
  while ((await requests()) === 0) {
    const early = await Promise.race([ended, sleep(20)]);
    if (early !== undefined) throw new Error(`${tool} sent no request: ${early.output}`);
  }
  const result = await observe({ requests, residentMB: () => residentMB });
  await ended;
  return result;
}

const median = (values: number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1]!;

async function compareMemory(target: Target, seconds: number): Promise<void> {
  const residentOf = (tool: Tool, users: number, lastsSeconds: number): Promise<number> =>
    running(target, tool, `-u ${users} -r 1000 -t ${lastsSeconds}s Waiting`, async ({ requests, residentMB }) => {
      const endMs = performance.now() + 1000 * (lastsSeconds - 2);
      while ((await requests()) < users) {
        if (performance.now() > endMs) throw new Error(`${tool} did not start all users; raise --seconds`);
        await sleep(200);
      }
      await sleep(2000);
      return residentMB();
    });
  // With one user, the two differ by the agent.
  const agentMB = (await residentOf("loadswarm", 1, 4)) - (await residentOf("Locust", 1, 4));
  const lastsSeconds = sized(20, 5) + seconds;
  const theirs = await residentOf("Locust", WAITING_USERS, lastsSeconds);
  const ours = await residentOf("loadswarm", WAITING_USERS, lastsSeconds);
  console.log(
    `${WAITING_USERS} waiting users: Locust ${theirs.toFixed(0)} MB, loadswarm ${ours.toFixed(0)} MB, ` +
      `which is the agent's ${agentMB.toFixed(0)} MB plus ${((ours - agentMB) / theirs).toFixed(2)} x Locust`,
  );
}

/** Starts three agents with one worker each, and resolves to the API of the first. */
async function startSwarm(stack: DisposableStack): Promise<string> {
  const [program, ...start] = installedCommand();
  const first = { listen: `127.0.0.1:${await freePort()}`, api: `127.0.0.1:${await freePort()}` };
  const other = `--listen 127.0.0.1:0 --api 127.0.0.1:0 --join ${first.listen}`;
  for (const own of [`--listen ${first.listen} --api ${first.api}`, other, other]) {
    const args = [...`agent ${own} --workers 1 --history-runs 0 --allow-scripts --python`.split(" "), PYTHON];
    stack.use(spawn(program, [...start, ...args], { stdio: "ignore" }));
  }
  for (let attempt = 0; attempt < 300; attempt++) {
    const response = await fetch(`http://${first.api}/api/v1/members`).catch(() => null);
    if (response?.ok && ((await response.json()) as { members: [] }).members.length >= 3) return `http://${first.api}`;
    await sleep(100);
  }
  throw new Error("the agents did not form a swarm");
}

async function compareMessages(target: Target, users: number, rounds: number, seconds: number): Promise<void> {
  using stack = new DisposableStack();
  const commands = [
    { name: "Locust, --processes 3", argv: [...TOOLS.Locust, "--processes", "3"] },
    { name: "loadswarm, --processes 3", argv: [...TOOLS.loadswarm, "--processes", "3"] },
    { name: "loadswarm, three agents", argv: [...TOOLS.loadswarm, "--to", await startSwarm(stack)] },
  ].map((command) => ({ ...command, mediansMs: [] as number[] }));
  const args = `-f messages.py --headless --only-summary -u ${users} -r ${users} -t ${WARMUP_SECONDS + seconds + sized(0, 3)}s`;
  for (let round = 0; round < rounds; round++) {
    for (const { name, argv, mediansMs } of commands) {
      let output = "";
      const line = [...argv, ...args.split(" "), "-H", target.urls.plain];
      const command = { argv: line, cwd: import.meta.dirname, env: { LOADSWARM_PYTHON: PYTHON } };
      await measure(command, 300_000, { onText: (text) => (output += text) });
      const [count, medianMs, meanMs] = /round trips: (.*)/.exec(output)?.[1]!.split(" ").map(Number) ?? [];
      if (medianMs === undefined) throw new Error(`${name} measured no message: ${output}`);
      console.log(`${name}: ${count} round trips, median ${medianMs.toFixed(2)} ms, mean ${meanMs!.toFixed(2)} ms`);
      mediansMs.push(medianMs);
    }
  }
  for (const { name, mediansMs } of commands.slice(1)) {
    const ratios = mediansMs.map((ms, round) => ms / commands[0]!.mediansMs[round]!);
    const each = ratios.map((one) => one.toFixed(2)).join(", ");
    console.log(`${name}: a message takes ${median(ratios).toFixed(2)} x as long as in Locust (${each})`);
  }
}

export async function run(args: string[]): Promise<void> {
  const { only, rounds, seconds, users } = readOptions(args, {
    only: someOf(["memory", "messages"]),
    rounds: count(3),
    seconds: count(10),
    users: count(60, 3),
  });
  const target = await Target.start(null);
  try {
    for (const name of only) {
      if (name === "memory") await compareMemory(target, seconds);
      else await compareMessages(target, users, rounds, seconds);
    }
  } finally {
    await target.stop();
  }
}
