// Checks client certificates from data rows, and source addresses, by what real servers see.
// Needs: mosquitto

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import http from "node:http";
import http2 from "node:http2";
import net from "node:net";
import { join } from "node:path";
import { after, test } from "node:test";
import tls from "node:tls";
import { CERTIFICATE, KEY } from "../../../engine/certificate.ts";
import { loadswarm, temporaryFolder } from "../../../support/cli.ts";
import { freePort } from "../../../support/free-port.ts";
import { mosquittoMissing } from "../../../support/mosquitto.ts";
import { until } from "../../../support/until.ts";

const folder = temporaryFolder();
after(() => rmSync(folder, { recursive: true }));
const IDS = ["device-1", "device-2"];
const PEMS = IDS.map((id) => {
  const options = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${id} -keyout ${id}.key -out ${id}.crt`;
  execFileSync("openssl", options.split(" "), { cwd: folder, stdio: "ignore" });
  const [cert, key] = ["crt", "key"].map((end) => readFileSync(join(folder, `${id}.${end}`), "utf8"));
  return { id, cert, key };
});
const SERVER = { cert: CERTIFICATE, key: KEY, requestCert: true, ca: PEMS.map(({ cert }) => cert) };
const FROM_FILES = { insecure: true, cert: "{{ id }}.crt", key: "{{ id }}.key" };
const FROM_TEXT = { insecure: true, cert: "{{ cert }}", key: "{{ key }}" };
const DEVICES = { devices: { fields: ["id"], rows: IDS.map((id) => [id]) } };
const TWICE = { executor: "per-vu-iterations", vus: 2, iterations: 2 };

function write(name, content) {
  writeFileSync(join(folder, name), typeof content === "string" ? content : JSON.stringify(content));
  return join(folder, name);
}

async function run(command, plan, ...flags) {
  const { code, stdout, stderr } = await loadswarm(command, write("plan.json", { name: "t", ...plan }), ...flags);
  const output = stdout + stderr;
  for (const { key } of PEMS) assert.ok(!output.includes(key.split("\n")[2]), "the output has a key");
  return { code, output };
}

async function portOf(server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server.address().port;
}

test("each request and message presents the certificate of its row", async () => {
  const seen = [];
  const record = (socket, text) => seen.push(`${text} as ${socket.getPeerCertificate().subject.CN}`);
  await using web = http2.createSecureServer({ ...SERVER, allowHTTP1: true }, (request, response) => {
    record(request.socket, `${request.httpVersion} ${request.url}`);
    response.end();
  });
  let connections = 0;
  await using lines = tls.createServer(SERVER, (socket) => {
    connections++;
    socket.on("error", () => {}).on("data", (bytes) => socket.write(`${record(socket, String(bytes).trim())}\n`));
  });
  const target = [`https://127.0.0.1:${await portOf(web)}`, `tls://127.0.0.1:${await portOf(lines)}`];
  const inTurn = (name, settings) => ({
    executor: "shared-iterations",
    vus: 1,
    iterations: 4,
    http: settings,
    flow: [{ get: `/${name}/{{ id }}` }],
  });
  const scenarios = {
    one: inTurn("one", { close: "close" }),
    two: inTurn("two", { version: 2 }),
    undici: inTurn("undici", { client: "undici" }),
    socket: { ...TWICE, flow: [{ send: "{{ id }}\n", expect: { body: { regex: "^\\d+$" } } }] },
  };
  const { code, output } = await run("run", { target, data: DEVICES, tls: FROM_FILES, scenarios });
  assert.equal(code, 0, output);
  const expected = ["1.1 /one/", "2.0 /two/", "1.1 /undici/", ""].flatMap((start) =>
    [...IDS, ...IDS].map((id) => `${start}${id} as ${id}`),
  );
  assert.deepEqual(seen.toSorted(), expected.toSorted());
  assert.equal(connections, 2);

  seen.length = 0;
  write("devices.json", PEMS);
  const data = { devices: { json: "devices.json", order: "unique" } };
  const socket = { ...scenarios.socket, vus: 1 };
  const unique = await run("run", { target, data, tls: FROM_TEXT, scenarios: { socket } });
  assert.deepEqual(
    seen.toSorted(),
    IDS.map((id) => `${id} as ${id}`),
    unique.output,
  );
  const debugged = await run("debug", { target, data, tls: FROM_TEXT, scenarios: { one: scenarios.one } });
  assert.equal(seen.at(-1), "1.1 /one/device-1 as device-1", debugged.output);
});

test(
  "Mosquitto knows each VU by its certificate",
  { skip: (!process.env.CI && mosquittoMissing) || false },
  async (t) => {
    const port = await freePort();
    const settings = [
      `listener ${port} 127.0.0.1\nuser root\nrequire_certificate true\nuse_identity_as_username true`,
      `cafile ${write("ca.pem", SERVER.ca.join(""))}\ncertfile ${write("server.crt", CERTIFICATE)}\nkeyfile ${write("server.key", KEY)}\n`,
    ];
    const broker = spawn("/usr/sbin/mosquitto", ["-c", write("mosquitto.conf", settings.join("\n"))]);
    t.after(() => broker.kill("SIGKILL"));
    let log = "";
    broker.stderr.on("data", (bytes) => (log += bytes));
    await until("the broker runs", () => log.includes("running"));
    const scenarios = {
      s: { ...TWICE, mqtt: { clientId: "{{ id }}" }, flow: [{ publish: "t", message: "m", qos: 1 }] },
    };
    const { code, output } = await run("run", {
      target: `mqtts://127.0.0.1:${port}`,
      data: DEVICES,
      tls: FROM_FILES,
      scenarios,
    });
    assert.equal(code, 0, output);
    await until("the broker has logged both logins", () => log.match(/ as \S+ \(.*u'.+'/g)?.length >= IDS.length);
    const logins = Array.from(log.matchAll(/ as (\S+) \(.*u'(.+)'/g), ([, client, user]) => `${client} ${user}`);
    assert.deepEqual(
      logins.toSorted(),
      IDS.map((id) => `${id} ${id}`),
    );
  },
);

test("a row that cannot be used is named before the run", async () => {
  const [one, two] = PEMS;
  for (const [cert, key, message] of [
    [two.cert, one.key, /row 2 of data\.d: tls\.key does not belong to the first certificate in tls\.cert/],
    [two.cert, two.key.replace(/-----.*|\n/g, ""), /row 2 of data\.d: tls\.key has no private key/],
    ["lost.pem", two.key, /lost\.pem[^]*row 2 of data\.d refers to it/],
  ]) {
    const data = {
      d: {
        fields: ["cert", "key"],
        rows: [
          [one.cert, one.key],
          [cert, key],
        ],
      },
    };
    const { code, output } = await run("validate", {
      target: "https://127.0.0.1:1",
      data,
      tls: FROM_TEXT,
      scenarios: { s: { ...TWICE, flow: [{ get: "/" }] } },
    });
    assert.notEqual(code, 0);
    assert.match(output, message);
  }
});

test("connections come from the source addresses in turn, and one that is missing is named", async () => {
  const seen = new Set();
  await using server = http.createServer((request, response) => {
    seen.add(`${request.url} ${request.socket.remoteAddress}`);
    response.end();
  });
  await using udp = createSocket("udp4", (_, { address }) => seen.add(`udp ${address}`)).bind(0, "127.0.0.1");
  const origin = `http://127.0.0.1:${await portOf(server)}`;
  const from = (step, ...localAddresses) => ({
    executor: "shared-iterations",
    vus: 1,
    iterations: 3,
    http: { close: "close", localAddresses },
    flow: [step],
  });
  const scenarios = {
    a: from({ get: "/a" }, "127.0.0.2", "127.0.1.0/30"),
    b: from({ get: "/b" }, "127.0.0.9"),
    udp: { ...from({ send: "x" }), http: { localAddresses: ["127.0.0.7"] } },
    missing: from({ get: "/missing" }, "192.0.2.77"),
  };
  const { output } = await run("run", { target: [origin, `udp://127.0.0.1:${udp.address().port}`], scenarios });
  assert.deepEqual(
    [...seen].sort(),
    ["/a 127.0.0.2", "/a 127.0.1.1", "/a 127.0.1.2", "/b 127.0.0.9", "udp 127.0.0.7"],
    output,
  );
  assert.match(output, /this machine lacks the source address 192\.0\.2\.77/);
});

test("every protocol connects from the source address, and names one that is missing", async () => {
  const steps = {
    kafka: { publish: "t", message: "m" },
    "kafka+tls": { publish: "t", message: "m" },
    nats: { publish: "t", message: "m" },
    amqp: { publish: "t", message: "m" },
    mqtt: { publish: "t", message: "m" },
    redis: { redis: "PING" },
    tcp: { send: "x" },
    ws: { ws: "/" },
    http: { sse: "/" },
  };
  for (const [scheme, step] of Object.entries(steps)) {
    const seen = new Set();
    await using server = net.createServer((socket) => {
      seen.add(socket.remoteAddress);
      socket.destroy();
    });
    const from = (address) => ({ ...TWICE, http: { localAddresses: [address] }, flow: [step] });
    const scenarios = { present: from("127.0.0.5"), missing: from("192.0.2.77") };
    const target = `${scheme}://localhost:${await portOf(server)}`;
    const { output } = await run("run", { target, scenarios }, "--workers", "1");
    assert.deepEqual([...seen], ["127.0.0.5"], `${scheme}: ${output}`);
    assert.match(output.replace(/\s+/g, " "), /this machine lacks the source address 192\.0\.2\.77/);
  }
});

test("k6 run --local-ips applies to the setup, to HTTP, to WebSockets and to gRPC", async () => {
  const seen = [];
  await using server = net.createServer((socket) => {
    seen.push(socket.remoteAddress);
    socket.destroy();
  });
  const host = `127.0.0.1:${await portOf(server)}`;
  const script = `import http from "k6/http"; import ws from "k6/ws"; import grpc from "k6/net/grpc";
    export function setup() { http.get("http://${host}/"); }
    export default () => {
      http.get("http://${host}/");
      try { ws.connect("ws://${host}/", () => {}); } catch {}
      try { client.connect("${host}", { plaintext: true, timeout: "1s" }); } catch {}
    };
    const client = new grpc.Client();`;
  const { stderr } = await loadswarm("k6", "run", "--local-ips", "127.0.1.1-127.0.1.200", write("script.js", script));
  assert.ok(seen.length >= 4, stderr);
  for (const address of seen) assert.match(address, /^127\.0\.1\./);
  // The setup has a turn of its own.
  assert.equal(new Set(seen.slice(1)).size, seen.length - 1, seen.join());
});
