// Runs k6 scripts and Artillery files behind proxies and against private authorities, alone and on three agents. The
// expectations for scripts are what k6 2.4 does. The nightly suite also runs them with real k6.
// Needs: k6

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { constants, createSecureServer } from "node:http2";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { CERTIFICATE, KEY, PKCS12 } from "../engine/certificate.ts";
import { scriptFile } from "../engine/sandbox/support.ts";
import { started, startProxy } from "../protocols/support.ts";
import { shell } from "../support/cli.ts";
import { IS_NIGHTLY } from "../support/nightly.ts";
import { COMMAND } from "../support/program.ts";
import { K6, k6Missing } from "../support/real-k6.ts";
import { acceptWebSockets } from "../support/servers/websocket.ts";

async function startTargets(t) {
  const seen = [];
  let refusals = 2;
  const answer = async (request, response) => {
    if (request.url === "/busy" && refusals-- > 0)
      return void request.stream.on("error", () => {}).close(constants.NGHTTP2_REFUSED_STREAM);
    const { url, socket, headers } = request;
    const [client, isResumed] = [socket.getPeerCertificate?.().subject?.CN, socket.isSessionReused?.()];
    seen.push({ url, client, isResumed, headers, body: (await request.toArray()).join("") });
    response.writeHead(url.startsWith("/write") ? 204 : 200).end();
  };
  const tls = { key: KEY, cert: CERTIFICATE, allowHTTP1: true, requestCert: true, rejectUnauthorized: false };
  const server = createServer(answer);
  acceptWebSockets(server);
  const [plain, secure] = [await started(t, server), await started(t, createSecureServer(tls, answer))];
  return { seen, port: plain.port, tlsPort: secure.port };
}

const artilleryFile = (config, more = {}) =>
  JSON.stringify({
    config: { phases: [{ duration: 1, arrivalCount: 3 }], ...config, ...more },
    scenarios: [{ flow: [{ get: { url: "/cart" } }] }],
  });

const PLACES = {
  alone: { agents: 1 },
  ...(IS_NIGHTLY && { "on three agents": { agents: 3 }, "under k6": { agents: 1, isK6: true } }),
};

for (const [place, { agents, isK6 = false }] of Object.entries(PLACES)) {
  const k6 = isK6 ? `"${K6}" run --no-usage-report --address=` : `${COMMAND} k6 run`;
  const ours = (flags = "") => (isK6 ? "" : `--agents ${agents} --workers 1 ${flags}`);
  const run = (line, script, files = {}) => {
    const folder = dirname(scriptFile(`import http from "k6/http"; import ws from "k6/ws"; ${script}`, files));
    writeFileSync(join(folder, "client.p12"), PKCS12);
    return shell(`cd "${folder}"; unset NODE_EXTRA_CA_CERTS SSL_CERT_FILE SSL_CERT_DIR; ${line}`);
  };

  describe(place, { skip: isK6 && k6Missing }, () => {
    it("a script follows Go's rules for the proxy variables", async (t) => {
      const [{ port, tlsPort, seen }, proxy] = [await startTargets(t), await startProxy(t, "ann:p@ssw0rd")];
      const login = `ann:p%40ssw0rd@127.0.0.1:${proxy.port}`;
      const { code, stdout, stderr } = await run(
        `http_proxy=${login} HTTPS_PROXY=http://${login} NO_PROXY=.inside.test ` +
          `${k6} ${ours("--allow-target 127.0.0.1,shop.test")} test.js`,
        `export const options = { hosts: { "*.test": "127.0.0.1" }, insecureSkipTLSVerify: true };
        export default function () {
          for (const host of ["shop.test", "a.inside.test", "127.0.0.1"]) http.get("http://" + host + ":${port}/");
          http.get("https://shop.test:${tlsPort}/");
          ws.connect("ws://shop.test:${port}/", (socket) => socket.on("open", () => socket.close()));
        }`,
      );
      const expected = [`GET http://shop.test:${port}/`, `CONNECT shop.test:${tlsPort}`, `CONNECT shop.test:${port}`];
      assert.deepEqual([code, proxy.seen, seen.length], [0, expected, 4], stderr);
      assert.doesNotMatch(stdout + stderr, /ssw0rd/);
    });

    it("a script trusts SSL_CERT_DIR, resumes no session, and sends a refused stream again", async (t) => {
      const { tlsPort, seen } = await startTargets(t);
      const { code, stderr } = await run(
        `SSL_CERT_DIR=missing:certs ${k6} ${ours()} --no-vu-connection-reuse -i 3 test.js`,
        `export const options = { thresholds: { http_req_failed: ["rate==0"], http_reqs: ["count==3"] } };
        export default () => void http.post("https://localhost:${tlsPort}/busy", "order=1");`,
        { "certs/ca.pem": CERTIFICATE },
      );
      const received = seen.map(({ body, isResumed }) => [body, isResumed]);
      assert.deepEqual([code, received], [0, Array(3).fill(["order=1", false])], stderr);
    });

    it("an output takes its settings from collectors, unless a variable has them", async (t) => {
      const { port, seen } = await startTargets(t);
      const influxdb = { addr: `http://127.0.0.1:${port}`, db: "file", tagsAsFields: ["url", "order"] };
      const { code, stderr } = await run(
        `K6_INFLUXDB_DB=variable ${k6} ${ours()} -c c.json -o influxdb test.js`,
        `export default () => void http.get("http://127.0.0.1:${port}/order", { tags: { order: "17" } });`,
        { "c.json": JSON.stringify({ collectors: { influxdb } }) },
      );
      const writes = seen.filter(({ url }) => /^\/write.*db=variable/.test(url)).map(({ body }) => body);
      assert.equal(code, 0, stderr);
      assert.match(writes.join("\n"), /^http_reqs,\S+ order="17",url=/m);
    });

    if (agents === 1)
      it("a module is downloaded through the proxy", async (t) => {
        const server = createSecureServer({ key: KEY, cert: CERTIFICATE, allowHTTP1: true });
        const [{ port }, proxy] = [await started(t, server), await startProxy(t)];
        const script = `import "https://modules.test:${port}/a.js"; export default () => {};`;
        const { stderr } = await run(`SSL_CERT_FILE=ca.pem HTTPS_PROXY=${proxy.url} ${k6} test.js`, script, {
          "ca.pem": CERTIFICATE,
        });
        // The certificate is trusted, so its only flaw is that it has another name.
        assert.match(stderr, /ALTNAME_INVALID|valid for localhost/);
        assert.equal(proxy.seen[0], `CONNECT modules.test:${port}`);
      });

    if (isK6) return;
    it("a slow keychain is read before the load", async (t) => {
      const { tlsPort, seen } = await startTargets(t);
      const macos = `
        if (!require("node:worker_threads").isMainThread) {
          const tls = require("node:tls");
          const original = tls.getCACertificates;
          Object.defineProperty(process, "platform", { value: "darwin" });
          tls.getCACertificates = (kind) => {
            if (kind !== "system") return original(kind);
            Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3000);
            require("node:fs").appendFileSync("read-at", Date.now() + "\\n");
            return [${JSON.stringify(String(CERTIFICATE))}];
          };
        }`;
      const { stdout, stderr } = await run(
        `NODE_OPTIONS="--require ./macos.cjs" ${COMMAND} run https://localhost:${tlsPort} ${ours()} ` +
          `--rate 6 --duration 3s --json summary.json >&2; echo "[$(sort read-at | tail -1), $(cat summary.json)]"`,
        "",
        { "macos.cjs": macos },
      );
      assert.ok(seen.length > 0, stderr);
      const [readAtMs, { startedAt }] = JSON.parse(stdout);
      assert.ok(readAtMs < Date.parse(startedAt) + 1000, "the run began while the keychain was read");
    });

    for (const processor of agents === 1 ? [undefined, "./p.js"] : [undefined]) {
      it(`an Artillery file ${processor ? "with" : "without"} a processor uses its proxy and its pfx`, async (t) => {
        const [{ tlsPort, seen }, proxy] = [await startTargets(t), await startProxy(t, "ann:secret")];
        const config = { target: `https://localhost:${tlsPort}`, tls: { pfx: "client.p12", passphrase: "example" } };
        const { code, stderr } = await run(
          `SSL_CERT_FILE=ca.pem HTTP_PROXY=http://ann:secret@127.0.0.1:${proxy.port} NO_PROXY=localhost ` +
            `${COMMAND} ${agents === 1 && !processor ? "run" : "artillery run"} ${ours()} test.json`,
          "",
          { "test.json": artilleryFile(config, { processor }), "p.js": "module.exports = {};", "ca.pem": CERTIFICATE },
        );
        assert.deepEqual([code, proxy.seen], [0, Array(3).fill(`CONNECT localhost:${tlsPort}`)], stderr);
        const received = seen.map(({ client, isResumed }) => [client, isResumed]);
        assert.deepEqual(received, Array(3).fill(["localhost", false]));
      });
    }

    if (agents > 1) return;
    it("a hook of Artillery sets a certificate and HTTP/2, and a WebSocket has a proxy of its own", async (t) => {
      const [{ port, tlsPort, seen }, proxy] = [await startTargets(t), await startProxy(t)];
      const https = { key: KEY, certificate: CERTIFICATE, certificateAuthority: CERTIFICATE };
      const test = {
        config: { target: `ws://127.0.0.1:${port}`, processor: "./p.js", ws: { proxy: { url: proxy.url } } },
        before: { flow: [{ get: { url: `https://localhost:${tlsPort}/`, http2: true, beforeRequest: "sign" } }] },
        scenarios: [{ engine: "ws", flow: [{ send: "hello" }] }],
      };
      const { code, stderr } = await run(`${COMMAND} artillery run ${ours()} test.json`, "", {
        "test.json": JSON.stringify(test),
        "p.js": `exports.sign = async (request) => void Object.assign(request.https, ${JSON.stringify(https)});`,
      });
      assert.deepEqual([code, proxy.seen], [0, [`CONNECT 127.0.0.1:${port}`]], stderr);
      assert.deepEqual([seen[0].client, seen[0].headers[":scheme"]], ["localhost", "https"]);
    });

    it("the allow-list judges the proxy, and the target behind it", async (t) => {
      const { port, seen } = await startTargets(t);
      const proxy = await startProxy(t);
      const script = `export const options = { hosts: { "shop.test": "127.0.0.2" } };
        export default () => void http.get("http://shop.test:${port}/");`;
      const allowing = (host) => run(`HTTP_PROXY=${proxy.url} ${k6} ${ours(`--allow-target ${host}`)} test.js`, script);
      assert.match((await allowing("127.0.0.2")).stderr, /the proxy 127\.0\.0\.1, which is not allowed/);
      assert.match((await allowing("127.0.0.1")).stderr, /sends to shop\.test, which is not allowed/);
      assert.deepEqual([proxy.sockets.length, seen], [0, []]);
    });
  });
}
