// Tests that `tlsAIAFetch` completes a server's chain, and that nothing fetched becomes a root or bypasses the guard.
// Process: its own, because it replaces the trusted authorities.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer as createPlainServer } from "node:http";
import { createSecureServer } from "node:http2";
import { connect } from "node:net";
import { it } from "node:test";
import { setDefaultCACertificates } from "node:tls";
import { issued } from "../../../support/certificates.ts";
import { load } from "./support.ts";

const issue = (name, by, url) => issued(name, { by, url, isServer: name === "server" });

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
  ["if the issuer only claims a trusted root", serving(issue("other", { name: "root" })), {}, 1, /code 1000/],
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

for (const [what, settings, code] of [
  ["has the host only as its common name", {}, "1311"],
  ["has expired", { isServer: true, fromMs: 1e12, untilMs: 1.1e12 }, "1000"],
])
  it(`a certificate that ${what} fails with k6's code`, async (t) => {
    const { key, pem } = issued("localhost", { by: root, ...settings });
    const options = { key: key.export({ type: "pkcs8", format: "pem" }), cert: pem };
    const port = await listen(
      t,
      createSecureServer(options, (_, response) => response.end()),
    );
    using script = await load(`export default () => console.log(http.get("https://localhost:${port}/").error_code);`);
    await script.iterate();
    assert.equal(script.logs.at(-1), code);
  });
