// Runs one script under real k6 and under loadswarm against real servers, and compares the connections that they saw.
// Needs: k6, nginx, tls-servers

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { clientOf, requestTo } from "../../protocols/http/h1/servers.ts";
import { driversOf, network, started } from "../../protocols/support.ts";
import { loadswarm } from "../../support/cli.ts";
import { freePort } from "../../support/free-port.ts";
import { Recorded, runK6 } from "../../support/real-k6.ts";
import { BrokerProcess } from "../../support/servers/broker-process.ts";
import { until } from "../../support/until.ts";

const recorded = new Recorded(import.meta.filename);
const PATH = `${process.env["PATH"]}:/usr/sbin`;
function skipWithout(...programs) {
  const missing = programs.find(
    (name) => spawnSync("sh", ["-c", `command -v ${name}`], { env: { PATH } }).status !== 0,
  );
  return process.env["CI"] === undefined && missing !== undefined && `${missing} is not installed`;
}

function serverOf(t) {
  const server = new BrokerProcess();
  t.after(() => server.stop());
  return server;
}

const [VUS, ITERATIONS] = [3, 3];
const VARIANTS = ["1.2", "1.3"].flatMap((tls) => ["1.1", "2.0"].map((http) => ({ tls, http })));

/** Each of these starts a server with a port for each variant, and returns its folder. Its log has a line per request. */
const SERVERS = {
  async nginx(server, sites) {
    const blocks = sites.map(
      ({ port, tls, http }) => `server { listen 127.0.0.1:${port} ssl ${http === "2.0" ? "http2" : ""};
        ssl_protocols TLSv${tls}; return 200 ok; }`,
    );
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path t;`);
    const config = `daemon off; master_process off; pid pid; error_log stderr notice; events {} http { ${paths.join("")}
      log_format own '$uri $server_port $server_protocol $ssl_protocol $ssl_cipher $ssl_curve $ssl_session_reused';
      access_log log own; ssl_session_cache shared:sessions:1m; ssl_certificate cert.pem; ssl_certificate_key key.pem;
      ${blocks.join("")} }`;
    const args = ["-e", "stderr", "-p", server.folder, "-c", server.write("nginx.conf", config)];
    await server.start("nginx", args, /getrlimit/, { PATH });
  },
  async haproxy(server, sites) {
    const pem = server.write("both.pem", `${CERTIFICATE}\n${KEY}`);
    const binds = sites.map(({ port, tls, http }) => {
      const alpn = http === "2.0" ? "h2,http/1.1" : "http/1.1";
      return `bind 127.0.0.1:${port} ssl crt ${pem} alpn ${alpn} ssl-min-ver TLSv${tls} ssl-max-ver TLSv${tls}`;
    });
    // HAProxy 2.6 cannot log the curve, so it logs the client's list, from which it chooses.
    const config = `global\nnbthread 1\nlog stdout format raw local0\ntune.ssl.capture-buffer-size 512
      defaults\nmode http\ntimeout client 30s\nlog global\nfrontend front\n${binds.join("\n")}
      log-format "%HP %fp %HV %sslv %sslc %[ssl_fc_eclist_bin,hex] %[ssl_fc_is_resumed]"
      http-request return status 200\n`;
    const line = `echo starting >&2; exec haproxy -db -f ${server.write("haproxy.cfg", config)} > log`;
    await server.start("sh", ["-c", line], /starting/, { PATH });
  },
};

async function listening(port) {
  await until(`a server listens on ${port}`, () => {
    const socket = connect(port, "127.0.0.1");
    return once(socket, "connect").then(
      () => socket.destroy(),
      () => false,
    );
  });
}

it("nginx and HAProxy see k6's connections", { skip: skipWithout("nginx", "haproxy") }, async (t) => {
  const [servers, fronts] = [[], []];
  for (const start of Object.values(SERVERS)) {
    const sites = [];
    for (const variant of VARIANTS) sites.push({ ...variant, port: await freePort() });
    servers.push(serverOf(t));
    await start(servers.at(-1), sites);
    // The forwarders also count the connections that carry no request, which the servers do not log.
    for (const { port } of sites) {
      await listening(port);
      const forward = (socket) => socket.pipe(connect(port, "127.0.0.1").on("error", () => {})).pipe(socket);
      fronts.push(await started(t, createServer(forward)));
    }
  }
  const script = servers[0].write(
    "script.js",
    `import http from "k6/http";
    export const options = {
      insecureSkipTLSVerify: true,
      noVUConnectionReuse: __ENV.RENEW === "1",
      scenarios: { s: { executor: "per-vu-iterations", vus: ${VUS}, iterations: ${ITERATIONS} } },
    };
    export default function () {
      for (const port of [${fronts.map(({ port }) => port)}]) http.get("https://127.0.0.1:" + port + "/" + __ENV.NAME);
    }`,
  );
  const TOOLS = {
    // Go 1.27 prefers P-384 to X25519, and earlier releases do not. docs/protocols.md names this difference.
    k6: (args) => runK6(args, { env: { PATH, GODEBUG: "tlsdemote256ecc=0" } }),
    loadswarm: async (args) => assert.equal((await loadswarm("k6", "run", "-q", ...args)).code, 0),
  };
  const seenWith = async (tool, renew) => {
    const name = `${tool}${renew}`;
    await TOOLS[tool](["-e", `NAME=${name}`, "-e", `RENEW=${renew}`, script]);
    const linesOf = ({ folder }) => readFileSync(join(folder, "log"), "utf8").match(RegExp(`(?<=/${name} ).*`, "g"));
    await until("all is logged", () => servers.flatMap(linesOf).length === VUS * ITERATIONS * fronts.length);
    // The ports differ from run to run, so a line loses its port. Its versions of TLS and HTTP tell the sites apart.
    const lines = servers.flatMap(linesOf).map((line) => line.replace(/^\d+ /, ""));
    const counts = Map.groupBy(lines.sort(), (line) => line.replace(/11E[BCD]|MLKEM768/g, ""));
    return {
      lines: Object.fromEntries([...counts].map(([line, { length }]) => [line, length])),
      connections: fronts.map(({ sockets }) => sockets.splice(0).length),
    };
  };
  for (const renew of [0, 1]) {
    const theirs = await recorded.valueOf(renew, () => seenWith("k6", renew));
    assert.equal(Object.keys(theirs.lines).length, fronts.length);
    assert.deepEqual(await seenWith("loadswarm", renew), theirs);
  }
});

it("a TLS 1.2 server without renegotiation_info is reached", { skip: skipWithout("gnutls-serv") }, async (t) => {
  const [server, port] = [serverOf(t), await freePort()];
  const priority = "NORMAL:-VERS-TLS1.3:%DISABLE_SAFE_RENEGOTIATION";
  const files = ["--x509certfile", server.certificate, "--x509keyfile", server.key];
  await server.start("gnutls-serv", ["--http", "-a", "-p", port, ...files, "--priority", priority], /listening.*done/);
  for (const tls of [{ insecure: true }, { ca: CERTIFICATE }]) {
    const exchange = await driversOf(t).send(`https://localhost:${port}`, { network: network({ tls }) });
    assert.equal(exchange.status, 200, exchange.reason());
  }
});

it("a connect whose first SYN is dropped is slow, and does not go to the name's next address", async (t) => {
  const server = serverOf(t);
  const source = `require("node:http").createServer((_, to) => to.end()).listen({ host: "127.0.0.1", port: 0, backlog: 1 },
    function () { require("node:fs").writeFileSync("port", String(this.address().port)); console.log("ready"); })`;
  await server.start(process.execPath, ["-e", source], /ready/);
  const port = Number(readFileSync(join(server.folder, "port"), "utf8"));
  await server.freeze();
  // Linux queues one connection more than the backlog, and drops further SYNs.
  const fillers = [0, 1].map(() => connect(port, "127.0.0.1").on("error", () => {}));
  await Promise.all(fillers.map((socket) => once(socket, "connect")));
  const both = [
    { address: "127.0.0.1", family: 4 },
    { address: "::1", family: 6 },
  ];
  using client = clientOf({ loopbackOnly: true }, (_, done) => done(null, both));
  const settled = client.settle(requestTo(`http://shop.test:${port}`, { timeoutMs: 60_000 }));
  await sleep(700);
  server.thaw();
  const { status, setup } = await settled;
  assert.deepEqual([status, setup.connectingMs > 500], [200, true]);
});
