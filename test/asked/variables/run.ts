// Runs a drawn test with its own tool and with loadswarm, and counts the requests that each of three targets has received.
// Needs: k6, artillery

import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { homedir, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { AgentProcesses } from "../../support/agents.ts";
import { PRIVATE_FOLDERS } from "../../support/cli.ts";
import { JMETER } from "../../support/jmeter.ts";
import { MAIN } from "../../support/program.ts";
import { LOCUST_2 } from "../../support/python.ts";
import { K6, Recorded } from "../../support/real-k6.ts";
import { namesOf, STEMS, written } from "./draw.ts";

/** This variable names the entry point of another release, to show that the judge can fail. */
const JUDGED = process.env["JUDGED_MAIN"] || MAIN;
const CACHE = join(homedir(), ".cache");
const JAVA = process.env["JAVA_HOME"] ? join(process.env["JAVA_HOME"], "bin/java") : "java";
const PROGRAMS = { locust: ["--python", LOCUST_2.python], jmeter: ["--jmeter", JMETER.home] };

/** Each shell has this value, which no agent may learn. */
export const SECRET = "unrelated-3f9a71c2";
const SHELL = {
  PATH: process.env["PATH"],
  JAVA_HOME: process.env["JAVA_HOME"],
  XDG_CACHE_HOME: process.env["XDG_CACHE_HOME"] || CACHE,
  NODE_COMPILE_CACHE: join(import.meta.dirname, "../../../node_modules/.cache/node"),
  LOADSWARM_HISTORY_RUNS: "0",
  ARTILLERY_DISABLE_TELEMETRY: "true",
  K6_NO_USAGE_REPORT: "true",
  UNRELATED_SETTING: SECRET,
};

const TOOLS = {
  k6: [K6, "run", "--quiet", "--address="],
  artillery: [join(CACHE, "loadswarm-artillery/node_modules/.bin/artillery"), "run"],
  locust: [join(dirname(LOCUST_2.python), "locust"), "--headless", "-f"],
  jmeter: [JAVA, "-jar", join(JMETER.home, "bin/ApacheJMeter.jar"), "-n", "-t"],
};

const recorded = new Recorded(import.meta.filename);
/** The tools are slow to start, so the runs that differ only in their agents or in the time of the read share a result. */
const keyOf = ({ kind, way, isSet }) => JSON.stringify([kind, way, isSet]);

export function skipOf(run) {
  const { kind } = run;
  if (kind === "k6") return recorded.skipOf(keyOf(run));
  if (kind === "jmeter") return JMETER.skip;
  const [program] = TOOLS[kind];
  return !existsSync(program) && !process.env["CI"] && `${program} is missing (see .ci/install)`;
}

export class Bench {
  #servers = [];
  #urls = {};
  #received = [];
  #runs = 0;
  #processes = new AgentProcesses(JUDGED);
  #idleAgents = [];
  #references = new Map();

  async start() {
    for (const target of ["meant", "fallback", "agents"]) {
      const server = createServer((request, response) => {
        this.#received.push({ target, path: request.url });
        response.end("ok");
      });
      await once(server.listen(0, "127.0.0.1"), "listening");
      this.#servers.push(server);
      this.#urls[target] = `http://127.0.0.1:${server.address().port}`;
    }
  }

  async end() {
    await this.#processes.end();
    for (const server of this.#servers) server.close().closeAllConnections();
  }

  withTool(run) {
    const execute = () => this.#execute(run, (file, flags) => [...TOOLS[run.kind], file, ...flags]);
    const ofK6 = async () => ({ counts: await recorded.valueOf(keyOf(run), async () => (await execute()).counts) });
    return this.#references.getOrInsertComputed(keyOf(run), run.kind === "k6" ? ofK6 : execute);
  }

  /** The result also has `shown`, which is what the agent's API shows of the run's plan. */
  async withLoadswarm(run, { more = [], imitates = false } = {}) {
    const agent = run.isOnSwarm ? (this.#idleAgents.pop() ?? (await this.#startAgent())) : null;
    const place = agent === null ? ["--workers", "1"] : ["--to", agent.apiUrl];
    const result = await this.#execute(run, (file, flags) => [
      process.execPath,
      JUDGED,
      // Only the imitated command has a tool's own flags.
      ...(imitates || flags.length > 0 ? [run.kind, "run"] : ["run"]),
      file,
      ...flags,
      ...place,
      ...(PROGRAMS[run.kind] ?? []),
      ...more,
    ]);
    if (agent === null) return { ...result, shown: "" };
    const get = async (path) => (await fetch(`${agent.apiUrl}/api/v1/${path}`)).text();
    const plans = JSON.parse(await get("runs")).runs.map((each) => get(`runs/${each.run}/plan`));
    const shown = (await Promise.all(plans)).join("\n");
    this.#idleAgents.push(agent);
    return { ...result, shown };
  }

  #startAgent() {
    const names = [STEMS.ofAgents, STEMS.shared].flatMap((stem) => Object.values(namesOf(stem)));
    const env = {
      ...process.env,
      ...PRIVATE_FOLDERS,
      ...Object.fromEntries(names.map((name) => [name, this.#urls.agents])),
    };
    const programs = Object.keys(PROGRAMS).flatMap((kind) => (skipOf({ kind }) ? [] : PROGRAMS[kind]));
    const shared = Object.values(namesOf(STEMS.shared)).join(",");
    const flags = ["--workers", "1", "--allow-scripts", "--share-env", shared, ...programs];
    return this.#processes.start({ env, name: "agent", join: [], flags });
  }

  async #execute(run, commandOf) {
    using folder = mkdtempDisposableSync(join(tmpdir(), "loadswarm-variables-"));
    const path = `/${++this.#runs}`;
    const { name, files, env, flags } = written(run, this.#urls, path);
    for (const [file, text] of Object.entries({ ...files, "home/.keep": "" })) {
      mkdirSync(dirname(join(folder.path, file)), { recursive: true });
      writeFileSync(join(folder.path, file), text);
    }
    const [program, ...args] = commandOf(Object.keys(files)[0], flags);
    const options = { cwd: folder.path, env: { ...SHELL, HOME: join(folder.path, "home"), ...env }, timeout: 240_000 };
    const { code, text } = await new Promise((resolve) => {
      execFile(program, args, options, (error, stdout, stderr) =>
        resolve({ code: error === null ? 0 : error.code, text: stdout + stderr }),
      ).stdin.end();
    });
    const counts = {};
    for (const { target } of this.#received.filter((each) => each.path === path))
      counts[target] = (counts[target] ?? 0) + 1;
    return { name, code, text, counts };
  }
}
