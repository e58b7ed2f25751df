// Guards the speed of a load thread by counts, which hardly depend on the machine: the modules that it loads during the
// load, and the bytes that it allocates for a request.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { temporaryFolder } from "../../support/cli.ts";
import { CERTIFICATE, KEY } from "../certificate.ts";
import { countInThread } from "./counted-thread.ts";

const BODIES = {
  "/page": '<form action="/sent"><input name="a" value="b"></form><a href="/linked">c</a>',
  "/xml": "<a><b>c</b></a>",
};
const paths = new Set();
function respond({ url }, response) {
  paths.add(url);
  response.statusCode = url === "/failing" ? 500 : 200;
  response.setHeader("content-type", BODIES[url] ? "text/html" : "application/json").end(BODIES[url] ?? '{"id":1}');
}
const servers = [createServer(respond), createTlsServer({ key: KEY, cert: CERTIFICATE }, respond)];
await Promise.all(servers.map((server) => once(server.listen(0, "127.0.0.1"), "listening")));
after(() => servers.forEach((server) => server.close()));
const [plain, secure] = servers.map(
  (server, i) => `${i === 0 ? "http" : "https"}://127.0.0.1:${server.address().port}`,
);

const folder = temporaryFolder();
function write(name, content) {
  writeFileSync(join(folder, name), typeof content === "string" ? content : JSON.stringify(content));
  return join(folder, name);
}

const script = (body, imports = "") =>
  write(
    "script.js",
    `import http from "k6/http"; import { check } from "k6"; ${imports}
    export const options = { insecureSkipTLSVerify: true };
    export default function () { ${body} }`,
  );
const plan = (target, flow) =>
  write("plan.json", {
    name: "counts",
    target,
    tls: { insecure: true },
    scenarios: { one: { executor: "constant-vus", vus: 1, duration: "1s", flow } },
  });

describe("nothing is loaded during the load", () => {
  const assertLoadsNothing = async (file, expectedPaths) => {
    paths.clear();
    const { loadedDuring, logs } = await countInThread(file);
    assert.deepEqual({ loadedDuring, logs, paths: [...paths] }, { loadedDuring: [], logs: [], paths: expectedPaths });
  };

  for (const [use, path] of [
    ['page.html().find("input").attr("value")', "/b"],
    ['page.submitForm().url.split("/").pop()', "/sent?a=b"],
  ])
    it(`of a script with ${use}`, () =>
      assertLoadsNothing(script(`const page = http.get("${plain}/page"); http.get("${plain}/" + ${use});`), [
        "/page",
        path,
      ]));

  it("of a script with TLS, a failure, NTLM, MD4 and a stream", () => {
    const body = `http.get("${secure}/failing").status_text;
      http.get("${plain.replace("//", "//a:b@")}/ntlm", { auth: "ntlm" });
      new Blob(["a"]).stream();
      http.get("${plain}/" + md4("", "hex"));`;
    const imports = 'import { md4 } from "k6/crypto"; import { Blob } from "k6/websockets";';
    return assertLoadsNothing(script(body, imports), ["/failing", "/ntlm", "/31d6cfe0d16ae931b73c59d7e0c089c0"]);
  });

  for (const [module, use] of [
    ["k6/ws", "ws.connect(url, () => {})"],
    ["k6/websockets", "new ws.WebSocket(url).onerror = () => {}"],
  ])
    it(`of a script with ${module}`, () => {
      const body = `const url = "${plain.replace("http", "ws")}/socket"; ${use};`;
      return assertLoadsNothing(script(body, `import ws from "${module}";`), ["/socket"]);
    });

  it("of a script that signs with Web Crypto", () => {
    const body = `const bytes = new Uint8Array(32);
      return crypto.subtle.importKey("raw", bytes, { name: "HMAC", hash: "SHA-256" }, false, ["sign"])
        .then((key) => crypto.subtle.sign("HMAC", key, bytes))
        .then(({ byteLength }) => http.asyncRequest("GET", "${plain}/" + byteLength));`;
    return assertLoadsNothing(script(body), ["/32"]);
  });

  it("of an Artillery file", () => {
    write("hooks.js", `exports.call = async () => { await (await fetch("${plain}/fetched")).json(); };`);
    const flow = [
      { get: { url: "/page", capture: { selector: "input", attr: "value", as: "a" } } },
      { get: { url: "/xml", capture: { xpath: "//b", as: "b" } } },
      { get: { url: "/{{ a }}{{ b }}", ifTrue: "max(1, 2) > 1", expect: [{ jmespath: "id" }] } },
      { get: { url: "/", capture: { json: "$..id", as: "id" } } },
      { function: "call" },
    ];
    const config = { target: plain, processor: "./hooks.js", plugins: { expect: {} } };
    const file = write("test.yml", { config, scenarios: [{ flow }] });
    return assertLoadsNothing(file, ["/page", "/xml", "/bc", "/", "/fetched"]);
  });

  it("of a plan", () => {
    const flow = [
      { get: "/page", capture: { a: { css: "input", attribute: "value" } } },
      { get: "/xml", capture: { b: { xpath: "//b" } } },
      { get: "/{{ a }}{{ b }}" },
      { get: "/failing" },
    ];
    return assertLoadsNothing(plan(secure, flow), ["/page", "/xml", "/bc", "/failing"]);
  });

  it("and a script that only names a page does not pay for the parser", async () => {
    const body = `http.get("${plain}/index.html", { headers: { accept: "text/html,application/xhtml+xml" } });`;
    const { loadedBefore } = await countInThread(script(body));
    assert.deepEqual(
      loadedBefore.filter((url) => /parse5|md4|ntlm|experimental/.test(url)),
      [],
    );
  });
});

describe("the bytes that a request allocates", () => {
  const scriptTo = (origin) => script(`check(http.get("${origin}/"), { ok: (r) => r.status === 200 });`);
  // Each bound is a fifth above the count.
  for (const [name, file, maxBytes] of [
    ["a plan", () => plan(plain, [{ get: "/" }]), 2500],
    ["a script", () => scriptTo(plain), 6300],
    ["a script with TLS", () => scriptTo(secure), 6500],
  ])
    it(`are at most ${maxBytes} for ${name}`, async () => {
      const { iterationBytes } = await countInThread(file(), { batches: 60, iterations: 1000, enoughBytes: maxBytes });
      assert.ok(iterationBytes <= maxBytes, `${iterationBytes} bytes`);
    });
});
