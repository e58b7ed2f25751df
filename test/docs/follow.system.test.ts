// Follows each page that opens with a command and its output. It types the page's commands in a shell with the installed
// package, and compares what they print with what the page shows.

import assert from "node:assert/strict";
import { once } from "node:events";
import { symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { connect } from "node:net";
import { basename, dirname, join } from "node:path";
import { pipeline } from "node:stream";
import { text as textOf } from "node:stream/consumers";
import { describe, it } from "node:test";
import { createServer as createTlsServer } from "node:tls";
import { parse } from "yaml";
import { DEFAULT_OPTIONS } from "../../examples/target/options.ts";
import { startTarget } from "../../examples/target/target.ts";
import { FakeCluster } from "../client/kubernetes/fake-cluster.ts";
import { FILES, read, ROOT } from "../conventions/repository.ts";
import { CERTIFICATE, KEY } from "../engine/certificate.ts";
import { WITHOUT_CHROMIUM } from "../support/browser.ts";
import { shell, temporaryFolder } from "../support/cli.ts";
import { freePort } from "../support/free-port.ts";
import { installedPackage } from "../support/installed-package.ts";
import { JMETER } from "../support/jmeter.ts";
import { measure } from "../support/measure.ts";
import { IS_NIGHTLY } from "../support/nightly.ts";
import { Prometheus, prometheusMissing } from "../support/prometheus.ts";
import { LOCUST_2 } from "../support/python.ts";
import { DATABASES, Postgres } from "../support/servers/databases.ts";
import { until } from "../support/until.ts";
import { blocksOf, MANUAL, missingLines, openingBlocksOf } from "./samples.ts";

const SEPARATOR = "=== next block ===";
/** The nightly suite follows all pages. A stall changes what some of them print, and there this file runs alone. */
const USUAL_PAGES = [
  "start",
  "k6",
  "browser",
  "jmeter",
  "databases",
  "packages",
  "your-application",
  "kubernetes",
  "team",
];
const { launcher, env } = await installedPackage();

/** Runs commands in `folder`, and ends whatever they leave in the background. */
async function runIn(folder, commands) {
  symlinkSync(launcher, join(folder, "loadswarm"));
  const preamble = `cd ${folder}; trap 'kill $(jobs -p) 2>/dev/null; wait' EXIT
    export PATH=${folder}:${dirname(LOCUST_2.python)}:$PATH JMETER_HOME=${JMETER.home} XDG_STATE_HOME=${folder}/state
    export XDG_CACHE_HOME=${env.XDG_CACHE_HOME} npm_config_prefix=${launcher.split("/lib/node_modules/")[0]}\n`;
  writeFileSync(join(folder, "page.sh"), preamble + commands);
  // At its limit, `timeout` ends the whole process group, and so the servers and the agents.
  return (await shell(`timeout 300 bash ${folder}/page.sh 2>&1`)).stdout;
}

const assertPrinted = (shown, printed) => assert.deepEqual(missingLines(shown, printed), [], printed);

async function portOf(t, server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => void server.close());
  return server.address().port;
}

/**
 * Follows a page in a copy of the demo's folder. Free ports replace the page's, and the demo shop stands in for
 * shop.example.com. Resolves to the output and to what the shop has counted.
 */
function follow(t, name, ownPorts = {}) {
  if (!USUAL_PAGES.includes(name)) return measure((timed) => followOnce(t, name, ownPorts, timed));
  return followOnce(t, name, ownPorts, (check) => check());
}

async function followOnce(t, name, ownPorts, judge) {
  const target = await startTarget({ ...DEFAULT_OPTIONS, port: 0, latencyMs: 20 });
  t.after(() => target.close());
  const { port } = new URL(target.url);
  const forward = (socket) => pipeline(socket, connect(port, "127.0.0.1"), socket, () => {});
  const tlsPort = await portOf(t, createTlsServer({ cert: CERTIFICATE, key: KEY }, forward));
  const ports = { 8080: port, 8081: await freePort(), 7400: await freePort(), 7480: await freePort(), ...ownPorts };
  const adapted = (text) =>
    text
      .replace(/\b\d{4}\b/g, (number) => ports[number] ?? number)
      .replaceAll("https://shop.example.com", `https://localhost:${tlsPort}`)
      .replaceAll("shop.example.com", "localhost")
      // The tests install nothing, so a link to our own copy stands in for the package.
      .replace(
        /npm install (pg|openai)/g,
        `echo {} > package.json; mkdir -p node_modules; ln -s ${join(ROOT, "node_modules")}/$1 node_modules`,
      )
      // Only this command relies on the API's default port.
      .replaceAll("loadswarm status", `$& --to http://127.0.0.1:${ports[7480]}`)
      // The speed of this machine must not decide a threshold.
      .replace(/p\(95\)<\d+/g, "p(95)<60000");
  const folder = temporaryFolder();
  for (const file of FILES.filter((file) => file.startsWith("examples/shop/")))
    writeFileSync(join(folder, basename(file)), adapted(read(file)));
  writeFileSync(join(folder, "ca.pem"), CERTIFICATE);

  // A block of YAML that begins with a file's name is saved as that file.
  const steps = [];
  for (const { language, text, isRun } of blocksOf(adapted(read(`docs/${name}.md`)))) {
    if (!isRun) continue;
    // A script that begins with its name is there from the start, because a page shows its command first.
    const script = language === "js" ? /^\/\/ (\S+\.js)\n/.exec(text)?.[1] : undefined;
    if (script !== undefined) writeFileSync(join(folder, script), text);
    const file = /^# (\S+\.yaml)\n/.exec(text)?.[1];
    if (file !== undefined) steps.push({ commands: `cat > ${file} <<'END'\n${text}END\n` });
    else if (language === "sh") steps.push({ commands: text });
    else if (language === "text") steps.at(-1).shown = text;
  }
  const script = steps.map(({ commands }) => `${commands}echo "exit code $? of the block\n${SEPARATOR}"\n`).join("");
  const output = await runIn(folder, script);
  const parts = output.split(SEPARATOR);
  assert.equal(parts.length, steps.length + 1, output);
  for (const [i, { shown = "" }] of steps.entries())
    judge(() => assertPrinted(`${shown}exit code 0 of the block`, parts[i]));
  const { shop } = await (await fetch(`${target.url}/stats`)).json();
  return { output, shop };
}

/** These pages need more than `follow`, or are also judged by what the shop has received. */
const CHECKS = {
  async deploy(t) {
    const { output, shop } = await follow(t, "deploy");
    assert.match(output, /^exit code 111$/m);
    // The killed agent may have sent searches that it never reported, and a VU sends at most five a second.
    const unreported = shop.searches - Number(/^ +search +(\d+)/m.exec(output)[1]);
    const lostSeconds = Number(/VU-seconds planned 750 = .* lost ([\d.]+)/.exec(output)[1]);
    assert.ok(unreported >= 0 && unreported <= 5 * lostSeconds, `${unreported} searches were not reported\n${output}`);
  },
  start: async (t) => follow(t, "start", { 8080: await freePort() }),
  k6: async (t) => assert.equal((await follow(t, "k6")).shop.views, 20),
  browser: async (t) => assert.equal((await follow(t, "browser")).shop.searches, 3),
  jmeter: async (t) => assert.equal((await follow(t, "jmeter")).shop.searches, 10),
  async databases(t) {
    const server = await Postgres.start();
    t.after(() => server.stop());
    await follow(t, "databases", { 5432: server.port });
    assert.equal(server.query("SELECT count(*) FROM orders"), "100");
  },
  async packages(t) {
    const server = await Postgres.start();
    t.after(() => server.stop());
    server.query("CREATE TABLE orders (id serial, customer int)");
    await follow(t, "packages", { 5432: server.port });
    assert.equal(server.query("SELECT count(*) FROM orders"), "20");
  },
  async grafana(t) {
    const prometheus = await Prometheus.start();
    t.after(() => prometheus.stop());
    await follow(t, "grafana", { 9090: new URL(prometheus.url).port });
  },
  // test/kubernetes/node-pool.nightly.test.ts runs the commands that need a cluster.
  async "node-pool"() {
    const [command, shown, plan] = blocksOf(read("docs/node-pool.md"));
    const folder = temporaryFolder();
    writeFileSync(join(folder, "pool.yaml"), plan.text);
    assertPrinted(shown.text, await runIn(folder, command.text));
  },
  // The stand-in for kubectl starts no pods. test/kubernetes/cluster runs the page's commands to their end.
  async kubernetes() {
    const [commands, shown] = blocksOf(read("docs/kubernetes.md").replaceAll("IMAGE", "registry.test/load:a"));
    const cluster = new FakeCluster();
    cluster.write("script.js", "export default function () {}");
    // The page says that `run` may follow the `--` too, which the tests with a real cluster do not try.
    const line = /^loadswarm (.*)/m.exec(commands.text)[1].replace("my-team", "load").replace("k6 run", "run");
    const started = cluster.start(line.split(" "));
    await until("up waits", () => started.stderr.includes("pods are ready") || started.child.exitCode !== null);
    started.child.kill("SIGINT");
    const { stderr } = await started.finished;
    assert.deepEqual(missingLines(shown.text, stderr), [], stderr);
  },
};
const NEEDS = {
  locust: LOCUST_2,
  jmeter: JMETER,
  browser: { skip: WITHOUT_CHROMIUM },
  databases: DATABASES,
  packages: DATABASES,
  grafana: { skip: !process.env["CI"] && (prometheusMissing ?? false) },
};

const FOLLOWED = MANUAL.filter((file) => {
  const [command, output] = openingBlocksOf(file);
  return command?.language === "sh" && command.isRun && output?.language === "text";
});

it("no page that is named here has lost its opening command", () => {
  for (const name of [...USUAL_PAGES, ...Object.keys(CHECKS)]) assert.ok(FOLLOWED.includes(`docs/${name}.md`), name);
});

describe("the manual", () => {
  for (const file of FOLLOWED) {
    const name = file.slice("docs/".length, -".md".length);
    if (!USUAL_PAGES.includes(name) && !IS_NIGHTLY) continue;
    it(`${file} works as it is written`, NEEDS[name] ?? {}, (t) => (CHECKS[name] ?? follow)(t, name));
  }
});

it("the manual's login with a form sends the hidden token, and keeps the session", async (t) => {
  const received = [];
  async function respond(request, response) {
    const { method, url, headers } = request;
    received.push(`${method} ${url} ${headers.cookie} ${await textOf(request)}`.trim());
    if (method === "POST") response.writeHead(303, { location: "/", "set-cookie": "id=ada" }).end();
    else if (url === "/login")
      response.writeHead(200, { "set-cookie": "id=new" }).end('<input name="csrf" value="c1">');
    else response.end("Sign out");
  }
  const target = `http://127.0.0.1:${await portOf(t, createServer(respond))}`;
  const keys = parse(blocksOf(read("docs/your-application.md")).at(-1).text);
  const scenario = { executor: "constant-vus", vus: 1, duration: "1s", flow: [{ get: "/cart" }], ...keys };
  const folder = temporaryFolder();
  writeFileSync(join(folder, "plan.json"), JSON.stringify({ name: "form", target, scenarios: { scenario } }));
  const output = await runIn(folder, "mkdir s; echo word > s/password; loadswarm debug plan.json --secrets-dir s");
  assert.deepEqual(
    received.slice(1),
    ["POST /login id=new user=ada&password=word&csrf=c1", "GET / id=ada", "GET /cart id=ada"],
    output,
  );
});
