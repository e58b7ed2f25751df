// Runs real Locust and loadswarm in a folder of locustfiles, against a target that records what it receives.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { withoutSettings } from "../../../../node/cli/local/spawn-agents.ts";
import type { AgentProcesses } from "../../../support/agents.ts";
import { PRIVATE_FOLDERS, temporaryFolder } from "../../../support/cli.ts";
import { MAIN } from "../../../support/program.ts";
import { LOCUST_2 } from "../../../support/python.ts";

const CACHE = fileURLToPath(new URL("../../../../node_modules/.cache/node", import.meta.url));

export function folderWith(files: Record<string, string>): string {
  const folder = temporaryFolder();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  return folder;
}

/** A path that begins with a number gets that status. */
export async function startTarget() {
  const received: string[] = [];
  const server = createServer(({ method, url }, response) => {
    received.push(`${method} ${url}`);
    response.writeHead(Number(/^\/(\d{3})/.exec(url!)?.[1] ?? 200)).end("hello");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${server.address().port}`;
  return { url, received, [Symbol.dispose]: () => void server.close().closeAllConnections() };
}

/** An agent in the test's own thread would stall with it, and its users would wait for their lease meanwhile. */
export function startAgentIn(processes: AgentProcesses, { name = "agent", join = [], flags = [], env = {} }) {
  return processes.start({
    name,
    join,
    env: { ...withoutSettings(process.env), ...PRIVATE_FOLDERS, ...env },
    flags: ["--workers", "1", "--allow-scripts", "--python", LOCUST_2.python, ...flags],
  });
}

export interface Place {
  readonly python: string;
  readonly cwd: string;
  readonly env?: Record<string, string>;
}

function start(program: string, args: string[], { python, cwd, env }: Place) {
  const inherited = Object.entries(process.env).filter(([name]) => !/^(LOADSWARM|LOCUST)_/.test(name));
  const own = { ...PRIVATE_FOLDERS, LOADSWARM_PYTHON: python, NODE_COMPILE_CACHE: CACHE, ...env };
  // Linux shares the cores between sessions first. In its own, a run of seconds is not starved by the other tests.
  const child = spawn(program, args, { cwd, env: { ...Object.fromEntries(inherited), ...own }, detached: true });
  const output = { stdout: "", stderr: "" };
  child.stdout.on("data", (chunk) => (output.stdout += chunk));
  child.stderr.on("data", (chunk) => (output.stderr += chunk));
  const finished = once(child, "close").then(([code]) => ({ code, ...output }));
  return Object.assign(finished, { child, output, [Symbol.dispose]: () => void child.kill("SIGKILL") });
}

export const ours = (line: string, place: Place) => start(process.execPath, [MAIN, ...line.split(" ")], place);
export const real = (line: string, place: Place) => start(place.python, ["-m", ...line.split(" ")], place);
