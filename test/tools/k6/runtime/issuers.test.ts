// Tests that `tlsAIAFetch` completes a server's chain, and that nothing fetched becomes a root or bypasses the guard.
// Process: its own, because it replaces the trusted authorities.

import assert from "node:assert/strict";
import { generateKeyPairSync, sign, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { createServer as createPlainServer } from "node:http";
import { createSecureServer } from "node:http2";
import { connect } from "node:net";
import { it } from "node:test";
import { setDefaultCACertificates } from "node:tls";
import { load } from "./support.ts";

const hex = (text) => Buffer.from(text, "hex");
function der(tag, ...parts) {
  const body = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const { length } = body;
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255];
  return Buffer.concat([Buffer.from([tag, ...size]), body]);
}
const sequence = (...parts) => der(0x30, ...parts);
const extension = (id, ...parts) => sequence(der(6, hex(id)), der(4, sequence(...parts)));
const nameOf = (name) => sequence(der(0x31, sequence(der(6, hex("550403")), der(12, name))));
const ED25519 = hex("300506032b6570");

/** The certificate named "server" is for 127.0.0.1 and localhost, and any other is an authority's. */
function issue(name, by, url) {
  const { publicKey, privateKey: key } = generateKeyPairSync("ed25519");
  const extensions = [
    name === "server"
      ? extension("551d11", der(0x87, [127, 0, 0, 1]), der(0x82, "localhost"))
      : extension("551d13", hex("0101ff")),
    ...(url ? [extension("2b06010505070101", sequence(der(6, hex("2b06010505073002")), der(0x86, url)))] : []),
  ];
  const body = sequence(
    hex("a003020102020101"),
    ED25519,
    nameOf(by?.name ?? name),
    sequence(der(0x17, "200101000000Z"), der(0x18, "29990101000000Z")),
    nameOf(name),
    publicKey.export({ type: "spki", format: "der" }),
    der(0xa3, sequence(...extensions)),
  );
  const raw = sequence(body, ED25519, der(3, [0], sign(null, body, by?.key ?? key)));
  return { name, key, raw, pem: new X509Certificate(raw).toString() };
}

const root = issue("root");
setDefaultCACertificates([root.pem]);

async function listen(t, server, address = "127.0.0.1") {
  await once(server.listen(0, address), "listening");
  t.after(() => server.close()?.closeAllConnections());
  return server.address().port;
}

/** `chain` fills the authority's files and returns the issuer of the server's certificate, which is at `/first`. */
async function run(t, chain, { host = "127.0.0.1", authority = "127.0.0.1", isOn = true, planned } = {}) {
  const [files, fetched] = [{}, []];
  const serve = ({ url }, response) => {
    fetched.push(url);
    if (files[url]?.location) response.writeHead(302, files[url]).end();
    else response.writeHead(files[url] ? 200 : 404).end(files[url]);
  };
  const base = `http://${authority}:${await listen(t, createPlainServer(serve), authority)}`;
  const { key, pem } = issue("server", chain(files, base), `${base}/first`);
  let received = 0;
  const options = { key: key.export({ type: "pkcs8", format: "pem" }), cert: pem };
  const port = await listen(
    t,
    createSecureServer(options, (_, response) => response.end(String(++received))),
  );
  using script = await load(
    `export const options = { tlsAIAFetch: ${isOn}, noConnectionReuse: true };
    export default () => console.log("code " + http.get("https://${host}:${port}/").error_code);`,
    { policy: { allow: ["127.0.0.1", "localhost"] }, planned },
  );
  await Promise.all([script.iterate(0), script.iterate(1)]);
  await script.iterate(2);
  const codes = [...new Set(script.logs.filter((line) => line.startsWith("code ")))].join();
  return { codes, received, fetched, reasons: script.logs.join("\n") };
}

function twoMissing(files, base) {
  const upper = issue("upper", root, `${base}/gone`);
  const lower = issue("lower", upper, `${base}/moved`);
  Object.assign(files, { "/first": lower.raw, "/moved": { location: "/upper" }, "/upper": upper.pem });
  return lower;
}
const COMPLETED = { codes: "code 0", received: 3, fetched: ["/first", "/moved", "/upper", "/gone"] };

for (const host of ["127.0.0.1", "localhost"])
  it(`fetches each certificate that ${host} omits once, in DER or PEM`, async (t) => {
    const { reasons: _, ...result } = await run(t, twoMissing, { host });
    assert.deepEqual(result, COMPLETED);
  });

it("goes through the run's proxy", async (t) => {
  const tunnels = [];
  const proxy = createPlainServer().on("connect", ({ url }, socket) => {
    tunnels.push(url);
    const far = connect(Number(url.split(":")[1]), "127.0.0.1");
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    socket
      .on("error", () => far.destroy())
      .pipe(far.on("error", () => socket.destroy()))
      .pipe(socket);
  });
  const url = `http://127.0.0.1:${await listen(t, proxy)}`;
  const planned = { proxies: { http: url, https: url, loopback: true, tunnel: true } };
  assert.partialDeepStrictEqual(await run(t, twoMissing, { planned }), COMPLETED);
  // The first tunnel reads the server's chain, and the next four lead to the authority.
  assert.deepEqual(
    tunnels.slice(1, 6).map((each) => each === tunnels[0]),
    [false, false, false, false, true],
  );
});

const serving = (issuer, body) => (files) => {
  files["/first"] = body ?? issuer.raw;
  return issuer;
};
const good = issue("good", root);

for (const [what, chain, settings, requests, reason] of [
  ["without the option", serving(good), { isOn: false }, 0, /code 1310/],
  [
    "if the agent does not allow the authority",
    serving(good),
    { authority: "127.0.0.2" },
    0,
    /127\.0\.0\.2.* does not allow/,
  ],
  ["if the issuer is an unknown root", serving(issue("other")), {}, 1, /no trusted authority/],
  ["if that root spells its name in two ways", serving(issue("other", { name: "OTHER" })), {}, 1, /no trusted/],
  ["if the issuer only claims a trusted root", serving(issue("other", { name: "root" })), {}, 1, /code 1300/],
  ["if the issuer's own root is unknown", serving(issue("lower", issue("other"))), {}, 1, /no trusted authority/],
  ["if the response is too large", serving(good, good.pem + " ".repeat(65_536)), {}, 1, /more than 64 KiB/],
  ["if the response is no certificate", serving(good, "<html>"), {}, 1, /no certificate in DER or PEM/],
  ["if redirects never end", serving(good, { location: "/first" }), {}, 1, /more than 5 requests/],
])
  it(`sends nothing ${what}`, async (t) => {
    const { received, fetched, reasons } = await run(t, chain, settings);
    assert.deepEqual([received, fetched.length], [0, requests]);
    assert.match(reasons, reason);
  });
