// Tests the parts of `k6/http` that a comparison of requests with k6's cannot show: limits, connections and proofs.

import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { test } from "node:test";
import { digestOf } from "../../../../node/protocols/http/digest.ts";
import { IS_PATH } from "../../../../node/protocols/http/grammar.ts";
import { InvalidRequest } from "../../../../node/tools/k6/runtime/http/errors.ts";
import { authenticateMessage } from "../../../../node/tools/k6/runtime/http/ntlm.ts";
import { parseUrl } from "../../../../node/tools/k6/runtime/http/url.ts";
import { startTarget } from "../../../engine/support.ts";
import { forSeeds } from "../../../support/random.ts";
import { load } from "./support.ts";

test("a batch keeps to its limits, in all and for each host", async () => {
  const held = [];
  const peaks = [];
  // Responses are held until the limit is reached and a moment longer, in which one request too many would arrive.
  const serve = (request, response) => {
    if (held.push([request.headers.host, response]) !== 3) return;
    setTimeout(() => {
      peaks.push(
        Object.values(Object.groupBy(held, ([host]) => host))
          .map(({ length }) => length)
          .sort(),
      );
      for (const [, each] of held.splice(0)) each.end();
    }, 30);
  };
  await using a = await startTarget(serve);
  await using b = await startTarget(serve);
  using script = await load(`export const options = { batch: 3, batchPerHost: 2 };
    const urls = [1, 2, 3, 4].map((n) => "${a.url}/" + n).concat("${b.url}/5", "${b.url}/6");
    export default () => console.log(http.batch(urls).map((res) => res.url.at(-1)).join(""));`);
  await script.iterate();
  assert.deepEqual(
    [peaks, script.logs],
    [
      [
        [1, 2],
        [1, 2],
      ],
      ["123456"],
    ],
  );
});

test("a VU keeps its connection, unless an option says otherwise", async () => {
  const expected = { "": 2, "noVUConnectionReuse: true": 4, "noConnectionReuse: true": 8 };
  for (const [option, connections] of Object.entries(expected)) {
    const sockets = new Set();
    await using target = await startTarget((request, response) => sockets.add(request.socket) && response.end());
    using script = await load(`export const options = { ${option} };
      export default function () { http.get("${target.url}"); http.get("${target.url}"); }`);
    for (const vu of [0, 1, 0, 1]) await script.iterate(vu);
    assert.equal(sockets.size, connections, option);
  }
});

test("a request to a known URL is sent with its own method, headers and body", async () => {
  const received = [];
  await using target = await startTarget(async (request, response) => {
    received.push(`${request.method} ${request.headers["x-user"] ?? ""} ${await request.toArray()}`.trim());
    response.end();
  });
  using script = await load(`const params = { headers: {} };
    export default function () {
      for (let i = 0; i < 3; i++) http.get("${target.url}");
      for (const user of ["a", "a", "b"]) http.get("${target.url}", (params.headers["x-user"] = user, params));
      http.del("${target.url}", null, params);
      for (const body of ["1", "1", "2", null]) http.post("${target.url}", body, params);
      const bytes = new Uint8Array([51]);
      http.asyncRequest("PUT", "${target.url}", bytes.buffer);
      bytes[0] = 52;
    }`);
  await script.iterate();
  assert.equal(received.join(), "GET,GET,GET,GET a,GET a,GET b,DELETE b,POST b 1,POST b 1,POST b 2,POST b,PUT  3");
});

test("a header that only the client may set is left out with one warning", async () => {
  const received = [];
  await using target = await startTarget(
    (request, response) => received.push(request.headers["transfer-encoding"]) && response.end(),
  );
  using script = await load(
    `export default () => void http.get("${target.url}", { headers: { "transfer-encoding": "chunked" } });`,
  );
  for (const vu of [0, 1]) await script.iterate(vu);
  assert.deepEqual([received, script.logs.length], [[undefined, undefined], 1]);
  assert.match(script.logs[0], /header Transfer-Encoding is not sent/);
});

test("a digest is that of the example in RFC 7616", () => {
  const nonce = "7ypf/xlj9XXwfDPEoM4URrv/xwf94BcCAzFZH4GiTo0v";
  const hop = { method: "GET", path: "/dir/index.html", body: null };
  const responses = {
    MD5: "8ca523f5e9506fed4657c9700eebdbec",
    "SHA-256": "753927fa0e85d155564e2e272a28d1802ca10daf4496794697cf8db5856cb6c1",
  };
  for (const [algorithm, response] of Object.entries(responses)) {
    const challenge = `Digest realm="http-auth@example.org", qop="auth, auth-int", algorithm=${algorithm}, nonce="${nonce}"`;
    const credentials = { user: "Mufasa", password: "Circle of Life" };
    const header = digestOf(challenge, credentials, hop, "f2/wE4q74E6zIJEtWaHKaf5wv/H5QzzpXusqGemxURZJ");
    assert.match(header, new RegExp(`response="${response}".*qop=auth, nc=00000001`));
  }
});

/** This is the challenge of the example in MS-NLMP, 4.2.4.3. */
const CHALLENGE = Buffer.from(
  "4e544c4d53535000020000000c000c003800000033828ae20123456789abcdef00000000000000002400240044000000060070170000000f" +
    "53006500720076006500720002000c0044006f006d00610069006e0001000c0053006500720076006500720000000000",
  "hex",
);
const ntResponseOf = (message) => message.subarray(message.readUInt32LE(24)).subarray(0, message.readUInt16LE(20));

test("an NTLM proof is that of the example in MS-NLMP", () => {
  const credentials = { user: "Domain\\User", password: "Password" };
  const message = authenticateMessage(CHALLENGE, credentials, Buffer.alloc(8, 0xaa), -11_644_473_600_000);
  assert.equal(ntResponseOf(message).toString("hex", 0, 16), "68cd0ab851e51c96aabc927bebef6a1c");
  forSeeds(200, (random) => {
    const damaged = Buffer.from(CHALLENGE.subarray(0, random.integer(0, CHALLENGE.length)));
    for (let i = 0; i < 4; i++) damaged[random.integer(8, CHALLENGE.length)] = random.integer(0, 255);
    assert.doesNotThrow(() => authenticateMessage(damaged, credentials, Buffer.alloc(8), 0));
  });
});

test("NTLM authenticates on one connection, and only a wrong password counts as a failure", async () => {
  const key = Buffer.from("0c868a403bfd7a93a3001ef22ef02e3f", "hex");
  const challenged = new WeakSet();
  await using target = await startTarget(({ headers, socket }, response) => {
    const message = Buffer.from(headers.authorization?.slice("NTLM ".length) ?? "", "base64");
    if (message[8] === 3 && challenged.has(socket)) {
      const answer = ntResponseOf(message);
      const proof = createHmac("md5", key).update(CHALLENGE.subarray(24, 32)).update(answer.subarray(16)).digest();
      if (proof.equals(answer.subarray(0, 16))) return response.end();
    }
    if (message[8] === 1) challenged.add(socket);
    const offer = message[8] === 1 ? `NTLM ${CHALLENGE.toString("base64")}` : "NTLM";
    response.writeHead(401, { "www-authenticate": offer }).end();
  });
  using script = await load(`export default function () {
    for (const password of ["Password", "wrong"])
      console.log(http.get("${target.url}".replace("//", "//Domain%5CUser:" + password + "@"), { auth: "ntlm" }).status);
  }`);
  await script.iterate();
  const counts = script.rows("http_reqs").map((row) => `${row.status} ${row.expected_response} ${row.count}`);
  assert.deepEqual(
    [script.logs, counts.sort()],
    [
      ["200", "401"],
      ["200 true 1", "401 false 1", "401 true 4"],
    ],
  );
});

test("any text is refused as a URL, or gives a path that can be sent and the origin that a browser would dial", () => {
  const pieces = [
    "http://",
    "HTTPS://",
    "a.test",
    "127.0.0.1",
    "[::1]",
    ":80",
    ":x",
    "u:p@",
    "@",
    "/",
    "\\",
    "?",
    "#",
    "%",
    "%2F",
    " ",
    "ü",
    "\n",
    "\ud800",
    "..",
  ];
  let parsed = 0;
  forSeeds(2000, (random) => {
    const text =
      random.pick(["http://", ""]) + Array.from({ length: random.integer(1, 6) }, () => random.pick(pieces)).join("");
    let url;
    try {
      url = parseUrl(text);
    } catch (error) {
      return assert.ok(error instanceof InvalidRequest, text);
    }
    if (url.flaw !== null) return;
    parsed++;
    assert.deepEqual(parseUrl(text), url, "the shortcut for a repeated origin gives the same");
    assert.match(url.path, IS_PATH);
    assert.equal(url.origin, new URL(url.bare).origin);
    assert.ok(url.credentials === null || url.name.includes("****"));
  });
  assert.ok(parsed > 100);
});

test("a request goes to its own URL, whichever URL followed the one before it last time", async () => {
  const paths = [];
  await using target = await startTarget((request, response) => {
    paths.push(request.url.slice(1));
    response.end();
  });
  const order = "abcabcabdacbaabb";
  using script = await load(
    `export default () => { for (const path of "${order}") http.get("${target.url}/" + path); };`,
  );
  await script.iterate();
  assert.equal(paths.join(""), order);
});

test("a page fails as JSON in the same way whether or not the parser has to find that out", async () => {
  await using target = await startTarget((request, response) => response.end(`${request.url === "/0" ? "" : " "}<p>`));
  using script = await load(`export default () => {
    for (const path of "01") {
      const res = http.get("${target.url}/" + path);
      try { res.json(); } catch (error) { console.log(error.message, String(res.json("a"))); }
    }
  };`);
  await script.iterate();
  const at = (n) =>
    `cannot parse json due to an error at line 1, character ${n} , error: Unexpected token '<' undefined`;
  assert.deepEqual(script.logs, [at(1), at(2)]);
});

test("http.query sends its body, and httpDebug keeps credentials out of the log", async () => {
  const received = [];
  await using target = await startTarget(({ method, headers }, response) => {
    received.push([method, headers["content-length"], headers.authorization]);
    response.setHeader("set-cookie", "id=hidden; Path=/").end();
  });
  using script = await load(`export const options = { httpDebug: "headers" };
    const headers = { Authorization: "Bearer hidden", Cookie: "a=hidden; b=hidden", "X-API-Key": "hidden" };
    export default () => console.log(http.query("${target.url}", "ask", { headers }).status);`);
  await script.iterate();
  assert.deepEqual(received, [["QUERY", "3", "Bearer hidden"]]);
  assert.doesNotMatch(script.logs.join(), /hidden/);
  assert.match(script.logs.join(), /Bearer \[REDACTED\].*a=\[REDACTED\]; b=.*id=\[REDACTED\]; Path=\/.*200$/s);
});
