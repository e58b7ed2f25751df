// Runs drawn tests with the real command and a real agent, and collects everything that they show, store or push.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";
import snappy from "snappyjs";
import { JMETER } from "../../support/jmeter.ts";
import { LOCUST_2 } from "../../support/python.ts";
import { until } from "../../support/until.ts";
import { OF_THE_AGENT } from "./draw.ts";
import { filesIn, leaksIn } from "./search.ts";
import { inputsOf, isSent, pathOf, readablePathOf, TOOLS, wholeOf } from "./tools.ts";

const NODE_COMPILE_CACHE = join(import.meta.dirname, "../../../node_modules/.cache/node");
const [WRITER, READER] = ["w".repeat(32), "r".repeat(32)];
const PROGRAMS = {
  locust: LOCUST_2.skip ? [] : ["--python", LOCUST_2.python],
  jmeter: JMETER.skip ? [] : ["--jmeter", JMETER.home],
};
const REPORTS = ["json", "csv", "junit", "markdown", "html"].flatMap((format) => [
  `--${format}`,
  `out/report.${format}`,
]);
const MOST_MAY_FAIL = "http_req_failed=rate<0.99";
const ROUTES = ["", "/logs", "/report.html?samples=yes", "/download?format=failures-csv", "/plan", "/setup"];
const ECHOES = {
  plain: String,
  url: encodeURIComponent,
  base64: (value) => btoa(`ann:${value}`),
  json: (value) => JSON.stringify({ got: value }).replaceAll("/", "\\/"),
  html: (value) => `<p>${value.replaceAll("/", "&#x2F;").replaceAll("+", "&#43;")}</p>`,
};

function write(folder, files) {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
}

async function listen(onRequest) {
  const server = createServer(async (request, response) => onRequest(request, await buffer(request), response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${server.address().port}`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}

/** `received` gets the path of each request that has the true value of its credential. */
function targetOf({ credentials, echo }, received) {
  return listen(({ url, headers }, body, response) => {
    const login = credentials[/^\/login\/(\d)/.exec(url)?.[1]];
    if (login)
      return response.setHeader("content-type", "application/json").end(JSON.stringify({ value: login.value }));
    const [path, letter] = /^\/fail\/(\w)-[a-z-]+/.exec(url) ?? [];
    if (path === undefined) return response.end("{}");
    const value = wholeOf(credentials["abcdef".indexOf(letter)]);
    const basic = Buffer.from(headers.authorization?.slice("Basic ".length) ?? "", "base64");
    if ([decodeURIComponent(url), ...Object.values(headers), body, basic].join().includes(value)) received.add(path);
    response.writeHead(404).end(`nothing is known of ${ECHOES[echo](value)} here`);
  });
}

/** `job` prints a Job, or says how to make a Secret. If that is one for files, the Job must then mount it. */
async function faultsOfJob(runWith, credentials, secret = null) {
  const outputs = await (secret === null ? runWith() : runWith("--files-from", secret));
  const leaks = leaksIn(outputs, credentials);
  const advised = /Add --files-from ([\w-]+)/.exec(outputs.stderr)?.[1];
  if (secret === null && advised) return [...leaks, ...(await faultsOfJob(runWith, credentials, advised))];
  const isAdvice = secret === null && outputs.stdout.length === 0 && outputs.stderr.includes("create secret generic");
  const isJob = outputs.stdout.includes(secret === null ? "kind: Job" : `secretName: ${secret}`);
  return isAdvice || isJob ? leaks : [`neither a Job nor a Secret: ${outputs.stderr}`, ...leaks];
}

export class Judge {
  #main;
  #folder = mkdtempSync(join(tmpdir(), "loadswarm-credentials-"));
  #agent;
  #api;
  #receiver;
  /** The agent's log, and the words of all that it has pushed. */
  #log = "";
  #pushed = new Set();
  #pushes = 0;

  /** `node MAIN` is the command, which may be that of another release. */
  constructor(main) {
    this.#main = main;
  }

  async start() {
    const { secret, number, agent } = OF_THE_AGENT;
    const tokens = `writer ${WRITER}\nreader ${READER} read-only\n`;
    write(this.#folder, { "secrets/note": secret.value, "secrets/count": number.value, tokens, token: WRITER });
    this.#receiver = await listen(({ headers }, body, response) => {
      const unpack = { snappy: snappy.uncompress, gzip: gunzipSync }[headers["content-encoding"]] ?? Buffer.from;
      for (const word of unpack(body)
        .toString("latin1")
        .match(/[!-~]{9,}/g) ?? [])
        this.#pushed.add(word);
      this.#pushes++;
      response.end();
    });
    const flags = `agent --json --listen 127.0.0.1:0 --api 127.0.0.1:0 --workers 1 --allow-scripts --state-dir state
      --secrets-dir secrets --api-token-file tokens --share-env AGENTS_TOKEN --log-level debug
      --remote-write-url ${this.#receiver.url} --remote-write-interval 2s --remote-write-protocol 1.0
      --otlp-url ${this.#receiver.url} --otlp-interval 2s`.split(/\s+/);
    this.#agent = this.#spawn(this.#folder, { AGENTS_TOKEN: agent.value }, [
      ...flags,
      ...Object.values(PROGRAMS).flat(),
    ]);
    for (const stream of [this.#agent.stdout, this.#agent.stderr]) stream.on("data", (chunk) => (this.#log += chunk));
    this.#api = await until("the agent is ready", () => /"api":\s*"(http[^"]+)"/.exec(this.#log)?.[1], 180_000);
  }

  /** Returns the places in which the agent has shown a credential of its own. */
  async end() {
    const outputs = await this.#ofAgent(() => true);
    this.#agent.kill();
    await once(this.#agent, "close");
    this.#receiver[Symbol.dispose]();
    rmSync(this.#folder, { recursive: true });
    return leaksIn(
      outputs,
      Object.entries(OF_THE_AGENT).map(([source, { marks }]) => ({ source, marks })),
    );
  }

  /** Returns a sentence for each thing that is wrong with a run. */
  async faultsOf(run) {
    const { kind, mode, credentials } = run;
    const folder = join(this.#folder, `seed-${run.seed}`);
    const received = new Set();
    using target = await targetOf(run, received);
    const inputs = inputsOf(run);
    const test = TOOLS[kind](run, target.url, inputs);
    write(folder, { ...inputs.files, ...test.files, "out/.keep": "" });
    const flags = [...inputs.flags, ...(test.flags ?? []), ...(PROGRAMS[kind] ?? []), ...this.#flagsOf(mode, test)];
    if (test.properties) write(folder, { "user.properties": inputs.files[test.properties] });
    const name = mode === "job" || mode === "debug" ? mode : "run";
    // A Job has only those variables of the shell that its command names.
    const named = ([variable, value]) =>
      kind === "plan" ? ["-e", `${variable}=${value}`] : ["--include-env", variable];
    if (mode === "job") flags.push(...Object.entries(inputs.env).flatMap(named));
    const runWith = (...more) => this.#run(folder, inputs.env, [name, Object.keys(test.files)[0], ...flags, ...more]);
    if (mode === "job") return faultsOfJob(runWith, credentials);
    const { stdout, stderr } = await runWith();
    const outputs = { stdout, stderr, ...filesIn(join(folder, "out")) };
    const faults = [];
    const said = `${stdout}${stderr}`.slice(-1500);
    const sent = credentials.flatMap(({ uses }, i) => uses.filter(isSent).map((use) => pathOf(i, use)));
    const lacking = sent.filter((path) => !received.has(path));
    if (lacking.length > 0) faults.push(`the target did not get the true value at ${lacking}: ${said}`);
    const report = String(mode === "debug" ? stdout : (outputs["out/report.json"] ?? ""));
    // `debug` masks whatever the request has sent as a credential, however short.
    if (mode !== "debug" && !report.includes(readablePathOf(run))) faults.push(`a name is garbled or missing: ${said}`);
    const summary = mode === "debug" || report === "" ? null : JSON.parse(report);
    const selecting = summary?.thresholds.filter(({ expression }) => expression === "count==1") ?? [];
    if (selecting.some(({ ok }) => !ok)) faults.push(`a threshold has lost its request: ${JSON.stringify(selecting)}`);
    faults.push(...leaksIn(outputs, credentials));
    if (mode !== "swarm" || faults.length > 0) return faults;
    // Another seed may have leaked the agent's own values, so `end` looks for those.
    const own = credentials.filter(({ source }) => !(source in OF_THE_AGENT));
    return [
      ...faults,
      ...leaksIn(await this.#ofRun(summary.run), credentials),
      ...leaksIn(await this.#stored(summary.run), own),
    ];
  }

  #flagsOf(mode, { outputs = [] }) {
    const [secrets, token] = ["secrets", "token"].map((name) => join(this.#folder, name));
    const shown = [...REPORTS, ...outputs, "--all-steps"];
    return {
      swarm: [...shown, "--to", this.#api, "--token-file", token],
      // Only a run that passes is stored as a baseline.
      local: [...shown, "--workers", "1", "--secrets-dir", secrets, "--baseline", "last", "--threshold", MOST_MAY_FAIL],
      debug: ["--secrets-dir", secrets, "--full-bodies"],
      job: ["--image", "loadswarm:test"],
    }[mode];
  }

  async #run(...all) {
    const child = this.#spawn(...all);
    const [stdout, stderr] = await Promise.all([buffer(child.stdout), buffer(child.stderr), once(child, "close")]);
    return { stdout, stderr };
  }

  #spawn(cwd, variables, args) {
    const { PATH, HOME, JAVA_HOME } = process.env;
    const folders = { XDG_STATE_HOME: join(cwd, "out/state"), XDG_CONFIG_HOME: join(cwd, "out/config") };
    const caches = { NODE_COMPILE_CACHE, LOADSWARM_COMPILED_TESTS: join(this.#folder, "compiled") };
    const env = { PATH, HOME, JAVA_HOME, KUBECONFIG: join(cwd, "none"), ...folders, ...caches, ...variables };
    return spawn(process.execPath, [this.#main, ...args], { cwd, env, stdio: ["ignore", "pipe", "pipe"] });
  }

  async #get(path, token = READER) {
    return (await fetch(this.#api + path, { headers: { authorization: `Bearer ${token}` } })).text();
  }

  async #ofRun(id) {
    const texts = await Promise.all(ROUTES.map((route) => this.#get(`/api/v1/runs/${id}${route}`)));
    const outputs = Object.fromEntries(ROUTES.map((route, i) => [`the route of a run${route}`, texts[i]]));
    return { ...outputs, "the plan for a writer": await this.#get(`/api/v1/runs/${id}/plan`, WRITER) };
  }

  async #stored(id) {
    const metrics = await this.#get("/metrics");
    const [runs, pushes] = [join(this.#folder, "state/runs"), this.#pushes];
    await until("the run is stored", () => existsSync(runs) && readdirSync(runs).some((name) => name.includes(id)));
    await until("both outputs have pushed again", () => this.#pushes >= pushes + 2);
    return { ...(await this.#ofAgent((path) => dirname(path) !== runs || path.includes(id))), "/metrics": metrics };
  }

  async #ofAgent(isWanted) {
    return {
      "the agent's log": this.#log,
      "remote write or OTLP": [...this.#pushed].join("\n"),
      "the list of runs": await this.#get("/api/v1/runs?limit=10"),
      ...filesIn(join(this.#folder, "state"), isWanted),
    };
  }
}
