// Spawns and stops agent processes on this machine, for `run --agents` and the demo.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { call, fetchMembers } from "../../client/client.ts";
import { LoadswarmError } from "../../common/errors.ts";
import { keepText, readLines } from "../../engine/child/output.ts";
import { agentCompileCache, MALLOC } from "../heap.ts";

const MAIN = fileURLToPath(new URL("../../main.ts", import.meta.url));
/** A child agent has this long to print the line of JSON which says that it is ready. */
const READY_MS = 60_000;
/** A child gets SIGKILL this long after SIGTERM, which gives it time to leave the swarm gracefully. */
const LEAVE_MS = 8000;
const MAX_TAIL = 4000;

/** The end of a child's stderr. */
type Tail = { readonly text: string };

export interface SpawnOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly name: string;
  /** The agent joins the agents at these `HOST:PORT` addresses. */
  readonly join: readonly string[];
  /** These extra flags are passed to `loadswarm agent`. */
  readonly flags: readonly string[];
}

/**
 * Removes the LOADSWARM_ settings from an environment. They are meant for other agents and could make the child agents
 * conflict.
 */
export function withoutSettings(env: SpawnOptions["env"]): SpawnOptions["env"] {
  return Object.fromEntries(
    Object.entries(env).filter(([name]) => !name.startsWith("LOADSWARM_") || name === "LOADSWARM_DEBUG"),
  );
}

export class AgentProcess {
  readonly name: string;
  readonly member: string;
  /** The origin of the agent's HTTP API. */
  readonly apiUrl: string;
  readonly listen: string;
  readonly #child: ChildProcess;
  readonly #log: Tail;

  constructor(name: string, child: ChildProcess, ready: { member: string; api: string; listen: string }, log: Tail) {
    this.name = name;
    this.member = ready.member;
    this.apiUrl = ready.api;
    this.listen = ready.listen;
    this.#child = child;
    this.#log = log;
  }

  /** Resolves when the agent's log matches the pattern. @throws LoadswarmError INTERNAL after 60 s */
  async untilLogged(pattern: RegExp): Promise<void> {
    for (const sinceMs = performance.now(); !pattern.test(this.#log.text); await sleep(50)) {
      if (performance.now() - sinceMs < READY_MS) continue;
      throw new LoadswarmError("INTERNAL", `${this.name} never logged ${pattern}`, this.#log.text);
    }
  }

  get alive(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Sends a signal to the agent. The default is SIGKILL, which prevents a graceful leave. */
  kill(signal: NodeJS.Signals = "SIGKILL"): void {
    this.#child.kill(signal);
  }

  /** Sends SIGTERM, then SIGKILL if leaving takes too long. Resolves when the process has exited. */
  async leave(): Promise<void> {
    await end(this.#child, true);
  }
}

async function end(child: ChildProcess, mayFinishPhase: boolean): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exited = once(child, "exit");
  // Windows ends a process at once for any signal, but an agent also leaves when its IPC channel closes. It then
  // does not wait for its setup or teardown.
  if (mayFinishPhase && process.platform !== "win32") child.kill("SIGTERM");
  else if (child.connected) child.disconnect();
  const timer = setTimeout(() => child.kill("SIGKILL"), LEAVE_MS);
  await exited;
  clearTimeout(timer);
}

/** Owns the child agents of one command and ensures that none of them outlives the command. */
export class AgentProcesses {
  readonly #main: string;
  readonly #children = new Set<ChildProcess>();
  #isEnding = false;
  readonly #killAll = (): void => {
    for (const child of this.#children) child.kill("SIGKILL");
  };

  /** `main` is the entry point of the child agents. By default it is this program's own. */
  constructor(main: string = MAIN) {
    this.#main = main;
    process.once("exit", this.#killAll);
  }

  /** Starts an agent on free loopback ports. @throws LoadswarmError INTERNAL with the end of the agent's stderr */
  async start({ env, name, join, flags }: SpawnOptions): Promise<AgentProcess> {
    const args = ["agent", "--listen", "127.0.0.1:0", "--api", "127.0.0.1:0", "--name", name, "--json", ...flags];
    // Store no history, so that these temporary agents add no runs to the history of the user's own agents.
    if (!flags.includes("--state-dir")) args.push("--history-runs", "0");
    if (join.length > 0) args.push("--join", join.join(","));
    if (this.#isEnding)
      throw new LoadswarmError("INTERNAL", `${name} was not started`, "The command is shutting down.");
    // The child gets its own process group, so that Ctrl-C reaches only the parent, which then stops its children
    // cleanly. The IPC channel carries no data. It closes when the parent dies for any reason, and the child then
    // leaves.
    const child = spawn(process.execPath, [this.#main, ...args], {
      env: { ...MALLOC, ...env, ...agentCompileCache(env["NODE_COMPILE_CACHE"]) },
      stdio: ["ignore", "pipe", "pipe", "ipc"],
      // On Windows a hidden console does the same. A detached agent has none, so each of its sandboxes would open one.
      detached: process.platform !== "win32",
      windowsHide: true,
    });
    this.#children.add(child);
    child.once("exit", () => this.#children.delete(child));
    const log = keepText(child.stderr!, "last", MAX_TAIL);
    const ready = await readyLine(child, name, log);
    return new AgentProcess(name, child, ready, log);
  }

  /** Kills all child agents with SIGKILL and resolves when they have exited. */
  async killAll(): Promise<void> {
    const gone = [...this.#children].map((child) => once(child, "exit"));
    this.#killAll();
    await Promise.all(gone);
  }

  /** Stops all child agents, gracefully if they leave in time. */
  async end(): Promise<void> {
    this.#isEnding = true;
    await Promise.all([...this.#children].map((child) => end(child, false)));
    process.off("exit", this.#killAll);
  }
}

async function readyLine(
  child: ChildProcess,
  name: string,
  log: Tail,
): Promise<{ member: string; api: string; listen: string }> {
  const failed = (why: string): LoadswarmError =>
    new LoadswarmError("INTERNAL", `${name} ${why}`, log.text.trim() || "It wrote nothing to stderr.");
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(failed(`was not ready within ${READY_MS / 1000} s`)), READY_MS);
    child.once("error", (error) => reject(failed(`could not be started: ${error.message}`)));
    child.once("close", (code, signal) => {
      clearTimeout(timer);
      reject(failed(`exited before it was ready (${signal ?? `exit code ${code}`})`));
    });
    // Only the first line of output matters, because later lines cannot settle the promise again.
    readLines(child.stdout!, MAX_TAIL, (line) => {
      clearTimeout(timer);
      try {
        resolve(JSON.parse(line));
      } catch {
        reject(failed(`printed something other than its ready line: ${line.slice(0, 200)}`));
      }
    });
  });
}

/**
 * Waits until the agent at `apiUrl` has seen `count` members alive, including itself. They need not all be alive at the
 * same moment, because on a busy machine one member after another is briefly "unreachable".
 */
export async function untilMembers(apiUrl: string, count: number, timeoutMs: number): Promise<void> {
  const sinceMs = performance.now();
  const seenAlive = new Set<string>();
  for (;;) {
    const { members, quorum } = await fetchMembers({ call: (request) => call(apiUrl, { ...request, timeoutMs }) });
    for (const { id, state } of members) if (state === "alive") seenAlive.add(id);
    const alive =
      quorum === false ? 1 : members.filter(({ id, state }) => state !== "left" && seenAlive.has(id)).length;
    if (alive >= count) return;
    if (performance.now() - sinceMs > timeoutMs) {
      const message = `only ${alive} of ${count} agents found each other within ${timeoutMs / 1000} s`;
      throw new LoadswarmError(
        "INTERNAL",
        message,
        "Check whether the machine is overloaded, and run again with LOADSWARM_DEBUG=1.",
      );
    }
    await sleep(200);
  }
}
