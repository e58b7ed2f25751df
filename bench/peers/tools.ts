// Lists the load generators that are compared, and the command line that gives each the same work.

import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, realpathSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { LOCUST_2 } from "../../test/support/python.ts";
import { installedCommand } from "../installed.ts";
import { writeArtilleryFile } from "./artillery-file.ts";
import { CATALOG_PATH } from "./bodies.ts";
import { CATALOG_BY_SELECTOR, K6_SOURCES } from "./k6-sources.ts";
import type { Command } from "./measure.ts";
import { artilleryScript, H2_CONNECTIONS, k6Script, locustScript, ourPlan, RECORDED_VUS, write } from "./scripts.ts";
import { SITE_WORKLOADS, siteRowOf, siteSourceOf } from "./site.ts";
import { RECORDED, type Task, type Workload, WORKLOADS } from "./workloads.ts";

/** Every tool uses this many connections, or this many VUs with one connection each. */
export const CONNECTIONS = 64;

export interface Tool {
  readonly name: string;
  /** This is the name of the tool's executable, or null for loadswarm. */
  readonly binary: string | null;
  readonly workloads: readonly Workload[];
  /**
   * In the open-loop workload the tool is given this rate, which it can hold on one core with some headroom. With 0 it
   * runs as fast as it can.
   */
  readonly rate?: number;
  /** These texts name the parts of a workload that the tool does not support. */
  readonly without?: Readonly<Partial<Record<Workload, string>>>;
  /** If true, the tool runs for the usual time in the longer workloads too. */
  readonly needsNoWarmUp?: boolean;
  command(task: Task): readonly string[];
  env?(task: Task): Readonly<Record<string, string>>;
  readonly versionArgs?: readonly string[];
}

const INSTALL = fileURLToPath(new URL("install.sh", import.meta.url));
const PLACES = [join(process.env["LOADSWARM_BENCH"] ?? join(homedir(), ".cache/loadswarm-bench"), "bin")];
const OPEN_RATE = 20_000;
const C = String(CONNECTIONS);

function script(task: Task, name: string, text: string): string {
  return write(task.target.folder, name, text);
}

function sourceOf({ workload }: Task): string {
  return K6_SOURCES[workload] ?? siteSourceOf(siteRowOf(workload)!);
}

function k6Arguments(task: Task, source?: string): string[] {
  if (task.workload === "script-given") {
    const variables = ["-e", `BASE=${task.url}`, "-e", `TARGET_HOSTNAME=${new URL(task.url).host}`];
    return [...variables, "--vus", String(RECORDED_VUS), "--duration", `${task.seconds}s`, task.givenScript!];
  }
  return ["-e", `BASE=${task.url}`, script(task, "k6.js", k6Script(task, CONNECTIONS, source ?? sourceOf(task)))];
}

/** With ten requests each, Artillery keeps up with 50 users a second on one core. */
function artilleryFileOf({ target, url, seconds }: Task): string {
  return writeArtilleryFile(target.folder, url, { duration: seconds, arrivalRate: 50 }, 5);
}

function locustArguments(task: Task): string[] {
  const file = script(task, "locustfile.py", locustScript(task));
  const origin = new URL(task.url).origin;
  return ["-f", file, "--headless", "--only-summary", "-u", C, "-r", C, "-t", `${task.seconds}s`, "-H", origin];
}

/** wrk is the ceiling of a workload: it gets the same responses on as many connections, by HTTP/1.1, and checks nothing. */
function wrkArguments({ workload, url, seconds, target }: Task): string[] {
  const isRecorded = RECORDED.includes(workload) || workload === "script-given";
  const path = isRecorded ? "/api/movies?page=0" : workload === "json" ? CATALOG_PATH : "/";
  const base = workload === "h2" ? target.urls.tls : url;
  return ["-t1", `-c${isRecorded ? RECORDED_VUS : C}`, `-d${seconds}s`, base + path];
}

/** Both tools must run in the same Python. */
function pythonOfLocust(): string {
  const locust = findTool({ binary: "locust" });
  if (locust !== null) return join(realpathSync(locust), "..", "python");
  return existsSync(LOCUST_2.python) ? LOCUST_2.python : "python3";
}

const OURS: Tool = {
  name: "loadswarm",
  binary: null,
  workloads: WORKLOADS,
  rate: OPEN_RATE,
  command: (task) => {
    if (task.workload === "locustfile")
      return [...installedCommand(), "locust", "--python", pythonOfLocust(), ...locustArguments(task)];
    if (task.workload === "artillery-file")
      return [...installedCommand(), "artillery", "run", "--workers", "1", "--quiet", artilleryFileOf(task)];
    const isScript = /^(script|site|list)-/.test(task.workload);
    const source = isScript ? k6Arguments(task) : [script(task, "plan.yaml", ourPlan(task, CONNECTIONS))];
    return [...installedCommand(), "run", "--workers", "1", ...source];
  },
};

const PEERS: readonly Tool[] = [
  {
    name: "wrk",
    binary: "wrk",
    workloads: WORKLOADS.filter((workload) => siteRowOf(workload) === undefined),
    rate: 0,
    needsNoWarmUp: true,
    command: wrkArguments,
    versionArgs: ["-v"],
  },
  {
    name: "ab",
    binary: "ab",
    workloads: ["bare"],
    command: ({ url, seconds }) => ["-q", "-k", "-r", "-c", C, "-t", String(seconds), "-n", "20000000", `${url}/`],
    versionArgs: ["-V"],
  },
  {
    name: "h2load",
    binary: "h2load",
    workloads: ["bare", "h2"],
    // With HTTP/2 the same number of concurrent requests goes over fewer connections.
    command: ({ workload, url, seconds }) =>
      workload === "h2"
        ? ["-t1", `-c${H2_CONNECTIONS}`, `-m${CONNECTIONS / H2_CONNECTIONS}`, "-D", String(seconds), `${url}/`]
        : ["--h1", "-t1", `-c${C}`, "-D", String(seconds), `${url}/`],
    versionArgs: ["--version"],
  },
  {
    name: "oha",
    binary: "oha",
    workloads: ["bare", "open"],
    rate: OPEN_RATE,
    without: { open: "no template, no check" },
    command: ({ workload, url, seconds, rate }) => {
      const pace = workload === "open" ? ["-q", String(rate), "--latency-correction"] : [];
      return ["-z", `${seconds}s`, "-c", C, "--no-tui", ...pace, `${url}/`];
    },
    versionArgs: ["--version"],
  },
  {
    name: "vegeta",
    binary: "vegeta",
    workloads: ["bare", "open"],
    rate: OPEN_RATE,
    without: { open: "no template, no check" },
    command: (task) => {
      const targets = script(task, "vegeta.txt", `GET ${task.url}/\n`);
      const pace = task.workload === "open" ? ["-rate", `${task.rate}/1s`] : ["-rate", "0"];
      const max = ["-workers", C, "-max-workers", C, "-connections", C];
      return ["attack", "-duration", `${task.seconds}s`, ...pace, ...max, "-targets", targets, "-output", "/dev/null"];
    },
  },
  {
    name: "hey",
    binary: "hey",
    workloads: ["bare"],
    command: ({ url, seconds }) => ["-z", `${seconds}s`, "-c", C, `${url}/`],
  },
  {
    name: "autocannon",
    binary: "autocannon",
    workloads: ["bare", "tls", "open"],
    rate: OPEN_RATE,
    without: { open: "no template, no check" },
    command: ({ workload, url, seconds, rate }) => {
      const pace = workload === "open" ? ["-R", String(rate)] : [];
      return ["-c", C, "-d", String(seconds), "--no-progress", ...pace, `${url}/`];
    },
    versionArgs: ["--version"],
  },
  {
    name: "k6",
    binary: "k6",
    workloads: ["bare", "flow", "json", "open", "script-typical", ...RECORDED, "script-given", ...SITE_WORKLOADS],
    rate: 4000,
    command: (task) => ["run", "--quiet", "--no-usage-report", ...k6Arguments(task)],
    // With this, k6 agrees on the same key exchange as loadswarm, and not on P-384, which is more work.
    env: () => ({ GODEBUG: "tlsmlkem=1,tlsdemote256ecc=0" }),
    versionArgs: ["version"],
  },
  {
    name: "k6-selector",
    binary: "k6",
    workloads: ["json"],
    command: (task) => ["run", "--quiet", "--no-usage-report", ...k6Arguments(task, CATALOG_BY_SELECTOR)],
    versionArgs: ["version"],
  },
  {
    name: "locust",
    binary: "locust",
    workloads: ["bare", "open", "locustfile"],
    rate: 0,
    without: { open: "closed loop" },
    command: locustArguments,
    versionArgs: ["--version"],
  },
  {
    name: "artillery",
    binary: "artillery",
    workloads: ["bare", "open", "artillery-file"],
    rate: 400,
    command: (task) => [
      "run",
      "--quiet",
      task.workload === "artillery-file"
        ? artilleryFileOf(task)
        : script(task, "artillery.yaml", artilleryScript(task, CONNECTIONS)),
    ],
    env: () => ({ ARTILLERY_DISABLE_TELEMETRY: "true" }),
    versionArgs: ["--version"],
  },
];

export const TOOLS: readonly Tool[] = [OURS, ...PEERS];

/** Returns the path of a tool's executable, or null if it is not installed. */
export function findTool({ binary }: Pick<Tool, "binary">): string | null {
  if (binary === null) return process.execPath;
  // No package has the current k6, and an older one on the PATH would give other figures.
  if (binary === "k6") return process.env["K6"] || null;
  const places = [...PLACES, ...(process.env["PATH"] ?? "").split(delimiter)];
  return places.map((place) => join(place, binary)).find((path) => existsSync(path)) ?? null;
}

export function k6Path(): string {
  const path = findTool({ binary: "k6" });
  if (path === null) throw new Error("This benchmark needs the variable K6, with the path of k6 2.4.");
  return path;
}

/** Returns the version that a tool prints. If it cannot print one, install.sh pins it or Debian knows it. */
export function versionOf(tool: Tool, path: string): string {
  const pinned = new RegExp(` ${tool.binary} \\S+ v(\\S+)`).exec(readFileSync(INSTALL, "utf8"))?.[1];
  if (tool.versionArgs === undefined && pinned !== undefined) return pinned;
  const [command, args] =
    tool.versionArgs === undefined ? ["dpkg-query", ["--show", tool.name]] : [path, tool.versionArgs];
  const { stdout, stderr } = spawnSync(command, args, { encoding: "utf8", timeout: 30_000 });
  return /\d+\.\d+[\w.-]*/.exec(`${stdout}\n${stderr}`)?.[0] ?? "";
}

export function commandOf(tool: Tool, path: string, task: Task): Command {
  const args = tool.command(task);
  const argv = tool.binary === null ? args : [path, ...args];
  const trust = siteRowOf(task.workload) && { SSL_CERT_FILE: task.target.authority };
  return { argv, env: { ...trust, ...tool.env?.(task) }, cwd: task.target.folder };
}
