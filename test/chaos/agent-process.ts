// Runs one real agent in its own network namespace and calls its API, which listens only on that namespace's loopback.

import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { type IncomingMessage, request } from "node:http";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { MAX_THREAD_START_WAIT_MS } from "../../node/core/limits.ts";
import { sameTime } from "../support/dilation.ts";
import type { Host, Netns } from "../support/netns.ts";
import { MAIN } from "../support/program.ts";

const COMPILE_CACHE = new URL("../../node_modules/.cache/node/agent", import.meta.url).pathname;
const MESH_PORT = 7400;
export const API_PORT = 7480;
/** The startup timeout is generous, because twenty agents that start at once on two cores take ten seconds. */
const READY_MS = 60_000;
const API_MS = 3000;
/** An agent responds to a new plan only when the members have started their load threads. */
const PUBLISH_MS = API_MS + MAX_THREAD_START_WAIT_MS;
/** The timeout from SIGTERM to exit. A graceful leave needs a view change, and the agent gives up on that after 8 s. */
const LEAVE_MS = 15_000;

export interface AgentOptions {
  readonly name: string;
  readonly host: Host;
  readonly join: readonly Host[];
  readonly keyFile: string;
  readonly target: string;
  readonly logFile: string;
  /** The start of a command line that replaces `MAIN`, and brings its own compile cache. */
  readonly command?: readonly [string, ...string[]];
  readonly readyMs?: number;
  /** Each host runs this many agents in one process, on consecutive ports. `command` must understand `--and`. */
  readonly perProcess?: number;
}

function argumentsOf({ host, name, join, keyFile, target, perProcess = 1 }: AgentOptions): string[] {
  const offsets = Array.from({ length: perProcess }, (_, i) => i);
  const seeds = join.flatMap(({ ip }) => offsets.map((i) => `${ip}:${MESH_PORT + i}`));
  return offsets
    .flatMap((i) => [
      i === 0 ? ["agent", "--name", name] : ["--and", "agent", "--name", `${name}-${i}`],
      ["--listen", `${host.ip}:${MESH_PORT + i}`, "--api", `127.0.0.1:${API_PORT + i}`],
      ["--workers", "1", "--swarm-key", keyFile, "--allow-target", target, "--json"],
      seeds.length > 0 ? ["--join", seeds.join(",")] : [],
    ])
    .flat();
}

export class AgentProcess {
  readonly host: Host;
  readonly member: string;
  /** The time at which the agent became ready, in milliseconds since the epoch. */
  readonly upMs = Date.now();
  readonly #child: ChildProcess;

  private constructor(host: Host, member: string, child: ChildProcess) {
    this.host = host;
    this.member = member;
    this.#child = child;
  }

  /** Starts an agent and resolves when it is ready. @throws if the agent exits first or takes more than a minute */
  static async start(net: Netns, options: AgentOptions): Promise<AgentProcess> {
    const { host, name } = options;
    const args = argumentsOf(options);
    const log = openSync(options.logFile, "a");
    const [program, ...first] = options.command ?? [process.execPath, MAIN];
    const cache = options.command === undefined ? { NODE_COMPILE_CACHE: COMPILE_CACHE } : {};
    // NODE_OPTIONS lets a profiler see the agents' functions.
    const { PATH, NODE_OPTIONS } = process.env;
    const child = net.spawn(host, program, [...first, ...args], {
      env: { PATH, NODE_OPTIONS, ...cache, LOADSWARM_HISTORY_RUNS: "0", ...sameTime() },
      stdio: ["ignore", "pipe", log],
    });
    closeSync(log);
    const failed = (why: string) => new Error(`${name} ${why}; see ${options.logFile}`);
    const ready = await Promise.race([
      once(createInterface(child.stdout!), "line") as Promise<[string]>,
      once(child, "exit").then(() => Promise.reject(failed("exited before it was ready"))),
      sleep(options.readyMs ?? READY_MS, null, { ref: false }).then(() =>
        Promise.reject(failed("was not ready in time")),
      ),
    ]);
    return new AgentProcess(host, (JSON.parse(ready[0]) as { member: string }).member, child);
  }

  get pid(): number {
    return this.#child.pid!;
  }

  /** Sends SIGKILL, so the agent cannot notify its peers. Resolves when the process has exited. */
  async kill(): Promise<void> {
    if (this.#child.exitCode !== null)
      throw new Error(`the agent on ${this.host.ip} had exited with ${this.#child.exitCode}`);
    const exited = once(this.#child, "exit");
    this.#child.kill("SIGKILL");
    await exited;
  }

  pause(): void {
    this.#child.kill("SIGSTOP");
  }

  resume(): void {
    this.#child.kill("SIGCONT");
  }

  /** Sends SIGTERM and resolves when the process has exited. @throws if that takes longer than `LEAVE_MS` */
  async leave(): Promise<void> {
    const exited = once(this.#child, "exit");
    this.#child.kill("SIGTERM");
    const failed = () => Promise.reject(new Error(`the agent on ${this.host.ip} did not exit after SIGTERM`));
    await Promise.race([exited, sleep(LEAVE_MS, null, { ref: false }).then(failed)]);
  }

  /** Sends a request to the agent's API. @throws unless a 2xx response arrives in time */
  async request<T>(method: "GET" | "POST", path: string, body = ""): Promise<T> {
    return JSON.parse(await this.text(method, path, body)) as T;
  }

  /** Does the same for a response that is not JSON. */
  async text(method: "GET" | "POST", path: string, body = ""): Promise<string> {
    const outgoing = request({
      host: this.host.ip,
      port: API_PORT,
      method,
      path,
      // The port is forwarded to loopback, and the API rejects any other Host header.
      headers: { host: "127.0.0.1", "content-length": Buffer.byteLength(body) },
      signal: AbortSignal.timeout(method === "POST" && path === "/api/v1/runs" ? PUBLISH_MS : API_MS),
    });
    outgoing.end(body);
    const [response] = (await once(outgoing, "response")) as [IncomingMessage];
    const responseText = await text(response);
    if (response.statusCode! >= 300) throw new Error(`${method} ${path}: ${response.statusCode} ${responseText}`);
    return responseText;
  }

  /** Returns the sorted ids of the members that this agent considers alive, or null if the agent does not respond. */
  async members(): Promise<string | null> {
    try {
      const { members } = await this.request<{ members: { id: string; state: string }[] }>("GET", "/api/v1/members");
      const living = members.filter(({ state }) => state === "alive").map(({ id }) => id);
      return living.sort().join(" ");
    } catch {
      return null;
    }
  }
}
