// Implements `npm run bench -- start`, which measures what a user waits for after each edit: the time from a command to
// the first request that the target receives, and to the command's exit. This checkout, the last release and k6 take turns.

import { execFileSync } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { mkdirSync, mkdtempDisposableSync, readFileSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AgentProcesses, untilMembers } from "../node/cli/local/spawn-agents.ts";
import { checkOutRelease } from "../test/support/released-version.ts";
import { installInto } from "./installed.ts";
import { count, readOptions, someOf } from "./options.ts";
import { GET_AND_CHECK } from "./peers/k6-sources.ts";
import { type Command, measure } from "./peers/measure.ts";
import { median, withRange } from "./peers/results.ts";
import { write } from "./peers/scripts.ts";
import { findTool } from "./peers/tools.ts";

const TIMEOUT_MS = 60_000;
const AGENTS = 3;
/** No start may get slower. Rounds of one version differ by this much, so a lower value would report noise. */
const NO_SLOWER = 1.05;

interface Row {
  /** Without a script, the command gets the target's URL. */
  readonly script?: string;
  readonly isTls?: true;
  readonly isPublished?: true;
  /** The times should be at most these multiples of the last release's. */
  readonly goals: Partial<Times>;
}

const TEN_VUS = `${GET_AND_CHECK}export const options = { vus: 10, iterations: 10 };`;
const ROWS: Readonly<Record<string, Row>> = {
  "one-vu": { script: GET_AND_CHECK, goals: { firstMs: NO_SLOWER, exitMs: NO_SLOWER } },
  "ten-vus": { script: TEN_VUS, goals: { firstMs: NO_SLOWER } },
  "setup-https": {
    script: `${GET_AND_CHECK}export function setup() { http.get(__ENV.BASE + "/setup"); return { token: 1 }; }`,
    isTls: true,
    goals: { firstMs: NO_SLOWER },
  },
  publish: { script: TEN_VUS, isPublished: true, goals: { firstMs: NO_SLOWER } },
  url: { goals: {} },
};

interface Times {
  /** A request of `setup()` does not count. */
  readonly firstMs: number;
  readonly exitMs: number;
  readonly cpuMs: number;
}

interface Tool {
  readonly name: string;
  /** The command up to the word `run`. */
  readonly argv: readonly string[];
  readonly env: Record<string, string>;
}

export async function run(args: string[]): Promise<boolean> {
  const { only, rounds } = readOptions(args, { only: someOf(Object.keys(ROWS)), rounds: count(7) });
  using folder = mkdtempDisposableSync(join(tmpdir(), "loadswarm-bench-"));
  await using target = await Target.start(folder.path);
  checkOutRelease(join(folder.path, "checkout"));
  const versions = [
    installed("loadswarm", folder.path),
    installed("release", folder.path, join(folder.path, "checkout")),
  ];
  let isReached = true;
  for (const name of only) {
    const row = ROWS[name]!;
    await using swarms = new AsyncDisposableStack();
    const tools = await Promise.all(versions.map((tool) => runnerOf(tool, row, swarms)));
    const k6 = row.script === undefined || row.isPublished ? null : findTool({ binary: "k6" });
    if (k6 !== null) tools.push({ name: "k6", argv: [k6, "run", "--quiet", "--no-usage-report"], env: {} });
    const times = tools.map((): Times[] => []);
    // The first round fills the caches and is not counted.
    for (let round = 0; round <= rounds; round++)
      for (const [i, tool] of tools.entries()) {
        const measured = await target.time(tool, row, round);
        if (round > 0) times[i]!.push(measured);
      }
    console.log(name);
    for (const [i, tool] of tools.entries()) printTimes(tool.name, times[i]!);
    isReached = printRatios(times[0]!, times[1]!, row.goals) && isReached;
  }
  return isReached;
}

function installed(name: string, parent: string, checkout?: string): Tool {
  const home = join(parent, name);
  mkdirSync(home);
  const env = { XDG_CACHE_HOME: home, XDG_STATE_HOME: home };
  const launcher = installInto(home, checkout);
  const startMs = performance.now();
  execFileSync(process.execPath, [launcher, "--version"], { env });
  console.log(`${name}: the first start after the installation took ${Math.round(performance.now() - startMs)} ms`);
  return { name, argv: [process.execPath, launcher], env };
}

/** Completes the command, and starts the agents that it publishes to. */
async function runnerOf(tool: Tool, { isPublished }: Row, swarms: AsyncDisposableStack): Promise<Tool> {
  if (!isPublished) return { ...tool, argv: [...tool.argv, "run"] };
  const agents = swarms.adopt(new AgentProcesses(tool.argv.at(-1)), (started) => started.end());
  const options = { env: { ...process.env, ...tool.env }, flags: ["--workers", "1", "--allow-scripts"] };
  const first = await agents.start({ ...options, name: "agent-1", join: [] });
  for (let i = 2; i <= AGENTS; i++) await agents.start({ ...options, name: `agent-${i}`, join: [first.listen] });
  await untilMembers(first.apiUrl, AGENTS, TIMEOUT_MS);
  return { ...tool, argv: [...tool.argv, "publish", "--to", first.apiUrl] };
}

function printTimes(name: string, times: readonly Times[]): void {
  const of = (key: keyof Times): string => withRange(times.map((one) => one[key]));
  console.log(`  ${name.padEnd(10)} first request ${of("firstMs")} ms, exit ${of("exitMs")} ms, CPU ${of("cpuMs")} ms`);
}

/** Returns whether the goals are reached. */
function printRatios(ours: readonly Times[], released: readonly Times[], goals: Row["goals"]): boolean {
  const ratiosOf = (key: keyof Times): number[] => ours.map((one, round) => one[key] / released[round]![key]);
  const of = (key: keyof Times): string => withRange(ratiosOf(key), 2) + (key in goals ? ` (goal ${goals[key]})` : "");
  console.log(`  ${"ratio".padEnd(10)} first request ${of("firstMs")}, exit ${of("exitMs")}, CPU ${of("cpuMs")}`);
  return Object.entries(goals).every(([key, goal]) => median(ratiosOf(key as keyof Times)) <= goal);
}

/** Serves HTTP and HTTPS in this process, which knows the time of a request exactly. */
class Target {
  readonly #folder: string;
  readonly #certificate: string;
  readonly #requests = new EventEmitter();
  readonly #plain: Server;
  readonly #tls: Server;

  private constructor(folder: string) {
    this.#folder = folder;
    const key = join(folder, "key.pem");
    this.#certificate = join(folder, "certificate.pem");
    const made = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", key];
    const names = ["-subj", "/CN=bench", "-addext", "subjectAltName=IP:127.0.0.1"];
    execFileSync("openssl", ["req", "-x509", ...made, ...names, "-out", this.#certificate], { stdio: "ignore" });
    const answer: RequestListener = (request, response) => {
      this.#requests.emit(request.url!);
      response.end();
    };
    this.#plain = createServer(answer);
    this.#tls = createTlsServer({ key: readFileSync(key), cert: readFileSync(this.#certificate) }, answer);
  }

  static async start(folder: string): Promise<Target> {
    const target = new Target(folder);
    for (const server of [target.#plain, target.#tls]) await once(server.listen(0, "127.0.0.1"), "listening");
    return target;
  }

  async time(tool: Tool, row: Row, round: number): Promise<Times> {
    const startMs = performance.now();
    let firstMs = NaN;
    this.#requests.once("/", () => (firstMs = performance.now() - startMs));
    const cost = await measure(this.#commandOf(tool, row, round), TIMEOUT_MS);
    if (Number.isNaN(firstMs)) throw new Error(`${tool.name} sent no request: ${cost.output}`);
    return { firstMs, exitMs: performance.now() - startMs, cpuMs: 1000 * (cost.userSeconds + cost.systemSeconds) };
  }

  /** The script differs in each round, as it does after an edit, so that its compiled code is not reused. */
  #commandOf({ argv, env }: Tool, { script, isTls }: Row, round: number): Command {
    const { port } = (isTls ? this.#tls : this.#plain).address() as AddressInfo;
    const url = `${isTls ? "https" : "http"}://127.0.0.1:${port}`;
    const source =
      script === undefined
        ? [url, "--duration", "100ms"]
        : ["-e", `BASE=${url}`, write(this.#folder, "script.js", `${script}\nconst edit = ${round};`)];
    const trust = isTls && { SSL_CERT_FILE: this.#certificate };
    return { argv: [...argv, ...source], env: { ...env, ...trust }, cwd: this.#folder };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#plain[Symbol.asyncDispose](), this.#tls[Symbol.asyncDispose]()]);
  }
}
