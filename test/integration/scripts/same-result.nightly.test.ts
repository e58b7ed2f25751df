// Tests that a script sees the same on a swarm as in one process, and as under k6. The tests share three agents.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { dirname, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { scriptFile, until } from "../../engine/sandbox/support.ts";
import { startTarget } from "../../engine/support.ts";
import { loadswarm, loadswarmWith, shell, temporaryFolder } from "../../support/cli.ts";
import { MAIN } from "../../support/program.ts";

const IMPORTS = `import http from "k6/http"; import exec from "k6/execution"; import { SharedArray } from "k6/data";
  import { randomBytes, sha256 } from "k6/crypto"; import { b64encode } from "k6/encoding"; import { sleep } from "k6";
  const send = (...parts) => http.get([__ENV.URL, ...parts].join("/"));`;
const SIX_VUS = `export const options = { scenarios: { s: { executor: "per-vu-iterations", vus: 6, iterations: 1 } } };`;

const folder = temporaryFolder();
const secrets = join(folder, "secrets");
mkdirSync(secrets);
writeFileSync(join(secrets, "db"), "open-sesame");
const agents = [];
const membersOf = async ({ api }) => (await (await fetch(`${api}/api/v1/members`)).json()).members;

async function startAgent(main = MAIN) {
  const name = `agent-${agents.length}`;
  const places = [
    "--listen",
    "127.0.0.1:0",
    "--api",
    "127.0.0.1:0",
    ...(agents[0] ? ["--join", agents[0].listen] : []),
  ];
  const own = ["--name", name, "--workers", "1", "--allow-scripts", "--history-runs", "0", "--json"];
  own.push("--secrets-dir", secrets);
  const child = spawn(process.execPath, [main, "agent", ...places, ...own], { stdio: ["ignore", "pipe", "ignore"] });
  const agent = { child };
  agents.push(agent);
  Object.assign(agent, JSON.parse(String((await once(child.stdout, "data"))[0])));
  const hasAll = async (one) => (await membersOf(one)).filter(({ share }) => share > 0).length === agents.length;
  await until(async () => (await Promise.all(agents.map(hasAll))).every(Boolean), "all agents have a share");
}

before(async () => {
  for (let i = 0; i < 3; i++) await startAgent();
});
after(() => {
  for (const { child } of agents) child.kill("SIGKILL");
  rmSync(folder, { recursive: true });
});

/** Returns what the command printed, and the rest of each path that the target received, by its first part. */
async function run(source, flags, env = {}) {
  await using target = await startTarget();
  const file = scriptFile(IMPORTS + source);
  const finished = await loadswarmWith(env, "k6", "run", file, "-e", `URL=${target.url}`, ...flags);
  return { ...finished, to: (first) => partsOf(target.seen, first) };
}

const partsOf = (paths, first) =>
  paths
    .filter((path) => path.split("/")[1] === first)
    .map((path) => path.split("/").slice(2).join("/"))
    .sort();
const onSwarm = () => ["--to", agents[0].api];

async function checkAccounts(flags) {
  const { code, stdout, stderr, to } = await run(
    `${SIX_VUS} await Promise.resolve();
    const names = new SharedArray("names", () => Array.from({ length: 6 }, () => crypto.randomUUID()));
    export function setup() { for (const name of names) send("register", name); return { build: 42 }; }
    export default function () { send("login", names[__VU - 1]); }
    export function teardown() { for (const name of names) send("remove", name); }
    export const handleSummary = (data) => ({ stdout: JSON.stringify([[...names].sort(), data.setup_data]) });`,
    flags,
  );
  assert.equal(code, 0, stderr);
  const names = to("register");
  assert.deepEqual([new Set(names).size, to("login"), to("remove")], [6, names, names]);
  assert.deepEqual(JSON.parse(stdout.trimEnd().split("\n").at(-1)), [names, { build: 42 }]);
}

/** Random bytes do not compress, so they do not fit into the run's record. */
const tokens = (count) => `
  export function setup() { return Array.from({ length: ${count} }, () => b64encode(randomBytes(49152))); }
  export function teardown(tokens) { send("teardown", sha256(tokens.at(-1), "hex")); }`;

for (const [where, flagsOf] of [
  ["in one process", () => []],
  ["on three agents", onSwarm],
])
  describe(where, () => {
    it("all functions of a script see the same rows, and handleSummary the result of setup", () =>
      checkAccounts(flagsOf()));

    it("a secret in the result of setup reaches the VUs, and is masked in setup_data", async () => {
      const file = join(folder, "export.json");
      const { stdout, to } = await run(
        `import secrets from "k6/secrets";
        export async function setup() {
          const word = await secrets.get("db");
          return { link: "x-" + word, basic: b64encode("ann:" + word), token: "of-the-login", id: 7 };
        }
        export default ({ link }) => send("use", link);
        export const handleSummary = (data) => ({ stdout: JSON.stringify(data.setup_data) });`,
        [`--summary-export=${file}`, ...(flagsOf().length > 0 ? flagsOf() : ["--secrets-dir", secrets])],
      );
      assert.deepEqual(to("use"), ["x-open-sesame"]);
      const masked = { link: "x-***", basic: "YW5uOm***", token: "***", id: 7 };
      assert.deepEqual(JSON.parse(stdout.trimEnd().split("\n").at(-1)), masked);
      assert.deepEqual(JSON.parse(readFileSync(file, "utf8")).setup_data, masked);
    });

    it("every timing counts the requests of setup and teardown, but not in a scenario", async () => {
      const { stdout } = await run(
        `export const options = { summaryTrendStats: ["count"], thresholds: { "http_req_sending{scenario:default}": [] } };
        export const setup = () => void send("use", 1);
        export default () => send("use", 2);
        export const teardown = () => send("use", 3);
        const names = "duration blocked connecting tls_handshaking sending receiving sending{scenario:default}".split(" ");
        export const handleSummary = ({ metrics }) => ({ stdout: names.map((name) => metrics["http_req_" + name].values.count).join() });`,
        flagsOf(),
      );
      assert.equal(stdout.trimEnd().split("\n").at(-1), "3,3,3,3,3,3,1");
    });

    it("32 MiB from setup reach every VU, teardown and handleSummary", async () => {
      const { code, stdout, stderr, to } = await run(
        `${SIX_VUS} ${tokens(512)}
        export default function (tokens) { send("use", sha256(tokens[511], "hex")); }
        export const handleSummary = (data) => ({ stdout: sha256(data.setup_data[511], "hex") });`,
        flagsOf(),
      );
      assert.equal(code, 0, stderr);
      const hash = stdout.slice(-64);
      assert.deepEqual([to("use"), to("teardown")], [Array(6).fill(hash), [hash]]);
    });

    it("a larger result is refused with its size before any load, and teardown gets it", async () => {
      const { code, stdout, to } = await run(
        `export const setup = () => "x".repeat(2 ** 26); export default () => send("use");
        export const teardown = (text) => send("teardown", text.length);`,
        flagsOf(),
      );
      assert.deepEqual([code, to("use"), to("teardown")], [107, [], ["67108864"]]);
      assert.match(stdout.replace(/\s+/g, " "), /67108866 bytes as JSON, and the limit is 64 MiB/);
    });
  });

for (const [code, source] of [
  [107, `export function setup() { throw new Error("the reason"); } export default () => {};`],
  [108, `export default () => exec.test.abort("the reason");`],
  [107, `export function teardown() { throw new Error("the reason"); } export default () => {};`],
])
  it(`handleSummary does not hide the reason of ${source.slice(0, 40)}`, async () => {
    const finished = await run(`${source} export const handleSummary = () => ({ stdout: "" });`, onSwarm());
    assert.equal(finished.code, code);
    assert.match(finished.stderr, /the reason/);
  });

it("the verdict names a variable of the shell that did not reach the agents", async () => {
  const source = `export default () => send("use", __ENV[String.fromCharCode(65, 66)], __ENV[String.fromCharCode(65, 67)]);`;
  const { stdout } = await run(source, onSwarm(), { AB: "value" });
  const verdict = /^INCOMPLETE.*/m.exec(stdout)[0];
  assert.match(verdict, /\bAB\b/);
  assert.doesNotMatch(stdout, /\bAC\b/);
});

it("a script's stack has its own lines, and the verdict has no colour codes", async () => {
  const source = `function mustHold() { exec.test.abort("\\x1b[31mwrong\\x1b[0m " + new Error().stack.split("\\n").slice(1).join("")); }
    export default function () { mustHold(); }`;
  const { code, stdout } = await run(source, onSwarm());
  assert.equal(code, 108);
  assert.match(stdout.replace(/\s+/g, " "), /FAILED.*wrong at mustHold \(test\.js:3:\d+\) at [^(]*\(?test\.js:4:\d+/);
  assert.doesNotMatch(stdout, /u001b|k6-script/);
});

it("the user's time zone reaches setup and the VUs", async () => {
  const source = `${SIX_VUS} const local = () => new Date(0).toTimeString().slice(0, 5);
    export const setup = local;
    export default (ofSetup) => send("use", ofSetup, local());`;
  const { to, stderr } = await run(source, onSwarm(), { TZ: "Asia/Kolkata" });
  assert.deepEqual(to("use"), Array(6).fill("05:30/05:30"), stderr);
});

it("a package's variable arrives on one machine, and is only a warning on a swarm", async () => {
  await using target = await startTarget();
  const flow = [{ function: "name" }, { get: { url: "/{{ text }}" } }];
  const config = { target: target.url, processor: "./p.js", phases: [{ duration: 1, arrivalCount: 1 }] };
  const processor = `exports.name = async ({ vars }) => void (vars.text = require("tint")() + "-" + new Date(0).getHours());`;
  const cwd = dirname(
    scriptFile("", { "p.js": processor, "test.yml": JSON.stringify({ config, scenarios: [{ flow }] }) }),
  );
  mkdirSync(join(cwd, "node_modules"));
  writeFileSync(join(cwd, "node_modules/tint.js"), "const { env } = process; module.exports = () => env.TINT;");
  for (const [flags, path, isNamed] of [
    [[], "/red-9", false],
    [onSwarm(), "/undefined-9", true],
  ]) {
    const line = `"${process.execPath}" "${MAIN}" artillery run test.yml ${flags.join(" ")}`;
    const { code, stdout, stderr } = await shell(`cd "${cwd}"; TINT=red TZ=Asia/Tokyo ${line}`);
    assert.deepEqual([code, target.seen.at(-1), /TINT/.test(stdout + stderr)], [0, path, isNamed], stdout + stderr);
  }
});

it("a copy of the variables has the shell's over its defaults, and a processor loads an .env file", async () => {
  const source = 'const config = { TENANT: "fallback", ...__ENV }; export default () => send("use", config.TENANT);';
  assert.deepEqual((await run(source, onSwarm(), { TENANT: "blue" })).to("use"), ["blue"]);
  await using target = await startTarget();
  const processor = `process.loadEnvFile(); const config = { ...process.env };
    exports.name = async ({ vars }) => void (vars.text = config.TENANT + "-" + config.AREA);`;
  const flow = [{ function: "name" }, { get: { url: "/{{ text }}" } }];
  const config = { target: target.url, processor: "./p.js", phases: [{ duration: 1, arrivalCount: 1 }] };
  const test = JSON.stringify({ config, scenarios: [{ flow }] });
  const cwd = dirname(scriptFile("", { "p.js": processor, "test.yml": test, ".env": "TENANT=file\nAREA='north'" }));
  const line = `TENANT=blue "${process.execPath}" "${MAIN}" artillery run test.yml ${onSwarm().join(" ")}`;
  const { code, stderr } = await shell(`cd "${cwd}"; ${line}`);
  assert.deepEqual([code, target.seen], [0, ["/blue-north"]], stderr);
});

it("a metric of times has its unit on a swarm, also in a threshold", async () => {
  const source = `import { Gauge, Trend } from "k6/metrics";
    const all = [new Trend("lag", true), new Gauge("age", true), new Trend("size")];
    export const options = { thresholds: { "lag{kind:a}": ["max<2000"] } };
    export default () => all.forEach((metric) => metric.add(1500, { kind: "a" }));`;
  const { stdout } = await run(source, onSwarm());
  for (const line of [/lag\.+: avg=1\.5s/, /age\.+: 1\.5s/, /size\.+: avg=1500/, /max<2000.*1\.5s/])
    assert.match(stdout, line);
});

it("an authority of the user's shell reaches the agents, also for the sockets of packages", async () => {
  const server = createServer({ cert: CERTIFICATE, key: KEY }, (_, response) => response.end("trusted"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  after(() => server.close());
  writeFileSync(join(folder, "authority.pem"), CERTIFICATE);
  const source = `export default () => console.log("got " + http.get("https://localhost:${server.address().port}").body);`;
  const { stderr } = await run(source, onSwarm(), { SSL_CERT_FILE: join(folder, "authority.pem") });
  assert.match(stderr, /got trusted/);
  const dial = `exports.dial = (port) => new Promise((resolve, reject) =>
    require("tls").connect({ host: "localhost", port }, function () { resolve(this.end().authorized); }).on("error", reject));`;
  const file = scriptFile(
    `import { dial } from "client"; export default async () => console.log("got " + await dial(${server.address().port}));`,
    { "node_modules/client/index.js": dial },
  );
  for (const flags of [[], onSwarm()]) {
    const env = { PATH: process.env.PATH, SSL_CERT_FILE: join(folder, "authority.pem") };
    assert.match((await loadswarmWith(env, "k6", "run", ...flags, file)).stderr, /got true/);
  }
});

it("k6 and Artillery name a file that stayed behind, and their hints give a right run", async () => {
  await using target = await startTarget();
  const processor = `exports.name = async ({ vars }) => {
    const path = __dirname + "/" + ["da", "ta"].join("") + "/" + 1;
    const fs = require("fs");
    vars.text = (fs.existsSync(path) ? fs.readFileSync(path, "utf8") : "none") + process.env["la".toUpperCase() + "TE".slice(0)];
  };`;
  const flow = [{ function: "name" }, { get: { url: "/{{ text }}" } }];
  const config = { target: target.url, processor: "./p.js", phases: [{ duration: 1, arrivalCount: 1 }] };
  const script = `import http from "k6/http"; let text = "none";
    try { text = open("./data/" + __VU); } catch {}
    export default () => http.get("${target.url}/" + text);`;
  const cwd = dirname(
    scriptFile(script, { "p.js": processor, "test.yml": JSON.stringify({ config, scenarios: [{ flow }] }) }),
  );
  mkdirSync(join(cwd, "data"));
  writeFileSync(join(cwd, "data/1"), "one");
  for (const [line, hint, path] of [
    ["k6 run test.js", "--include data", "/one"],
    ["artillery run test.yml", "--include data --include-env LATE", "/oneshell"],
  ]) {
    const start = (more) =>
      shell(`cd "${cwd}"; LATE=shell "${process.execPath}" "${MAIN}" ${line} ${onSwarm().join(" ")} ${more}`);
    const { code, stdout, stderr } = await start("");
    const hints = (stdout + stderr).replace(/\s+/g, " ").match(/--include\S* \w+/g);
    assert.deepEqual([code, [...new Set(hints)].sort().join(" ")], [111, hint], stdout + stderr);
    assert.deepEqual([(await start(hint)).code, target.seen.at(-1)], [0, path]);
  }
});

it("an agent that joins later gets the same rows and a large result of setup", async () => {
  await using target = await startTarget();
  // Each of four equal stripes has some of twelve VUs. Four VUs would leave the second stripe empty.
  const file = scriptFile(`${IMPORTS} ${tokens(20)} export const options = { vus: 12, duration: "5m" };
    const [row] = new SharedArray("rows", () => [crypto.randomUUID()]);
    export default function (tokens) {
      if (__ITER === 0) console.log("here");
      send("use", sha256(tokens.at(-1), "hex"), row);
      sleep(0.2);
    }`);
  const id = (await loadswarm("publish", file, "-e", `URL=${target.url}`, "--detach", ...onSwarm())).stdout.trim();
  const call = async (path, init) => (await fetch(`${agents[0].api}/api/v1/runs/${id}${path}`, init)).json();
  await until(() => target.seen.length > 0, "the load starts");
  await startAgent();
  const hasJoined = async () => (await call("/logs")).lines.some(({ agent, text }) => agent + text === "agent-3here");
  await until(hasJoined, "the new agent runs a VU");
  const before = target.seen.length;
  await until(() => target.seen.length > before + 24, "the load goes on");
  await call("/stop", { method: "POST" });
  await until(() => partsOf(target.seen, "teardown").length > 0, "teardown runs");
  const [use, ...others] = new Set(partsOf(target.seen, "use"));
  assert.deepEqual([use.split("/")[0], others], [partsOf(target.seen, "teardown")[0], []]);
});
