// Runs the printed curl commands in real shells, and compares what a server receives with the recorded request.
// Needs: curl

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, before, it } from "node:test";
import { promisify } from "node:util";
import type { RecordedExchange, RecordedMessage } from "../../node/common/exchange-schema.ts";
import { failureReportOf } from "../../node/summary/failure-report.ts";
import { curlOf, curlScript } from "../../node/summary/rendering/curl.ts";
import { temporaryFolder } from "../support/cli.ts";
import { RAW_CONTROL } from "../support/controls.ts";
import { Random } from "../support/random.ts";
import { exampleOf, REVOKED, summaryWithExamples } from "./example-summaries.ts";

const IN_URLS = [
  "'",
  '"',
  "$(>made)",
  "`>made`",
  "[1-3]",
  "{a,b}",
  "/../",
  "/./",
  "&",
  ";",
  "%20",
  "!!",
  "*",
  "\\",
  "a",
];
const IN_HEADERS = [...IN_URLS, "@secret", "-o", "a b", "a\tb", "é", "\u009b", "\\n", "%s", "\\c", ":", "$HOME"];
const IN_BODIES = [...IN_HEADERS, "\n", "\r\n", "\0", "\u001b[2J", "\u202e", "漢", "😀", " ", "\u00001", "=", "\\0"];

const folder = temporaryFolder();
const received: { method: string; url: string; headers: string[]; body: string }[] = [];
const server = createServer(async (request, response) => {
  const body = (await buffer(request)).toString();
  received.push({ method: request.method!, url: request.url!, headers: request.rawHeaders, body });
  response.writeHead(200, { "content-length": 2 }).end("ok");
});
let origin: string;

before(async () => {
  writeFileSync(join(folder, "secret"), "a file that curl must not read");
  await once(server.listen(0, "127.0.0.1"), "listening");
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
after(() => server.close());

/** With a socket as its stdin, bash would read the developer's startup file. */
const run = (shell: string, script: string) =>
  promisify(execFile)(shell, [...(shell === "bash" ? ["--norc"] : []), "-ec", script], {
    cwd: folder,
    env: { PATH: process.env["PATH"] },
    timeout: 60_000,
  });
const exchangeOf = (request: RecordedMessage): RecordedExchange => ({ protocol: "http", request });

it("a command repeats any request exactly, and does nothing else", async () => {
  for (let seed = 1; seed <= 120; seed++) {
    const random = new Random(seed);
    const textOf = (parts: string[]) => Array.from({ length: random.integer(0, 5) }, () => random.pick(parts)).join("");
    const method = random.pick(["GET", "HEAD", "POST", "PUT", "DELETE", "PATCH"]);
    const [url, body] = [`/${textOf(IN_URLS)}?q=${textOf(IN_URLS)}`, method === "HEAD" ? "" : textOf(IN_BODIES)];
    const headers = ["x-one", "X-$'`", "x-one"].map((name): [string, string] => [name, textOf(IN_HEADERS)]);
    const example = exampleOf(1, { method, url: origin + url, agent: textOf(IN_BODIES) });
    const failures = [{ ...REVOKED, reason: textOf(IN_BODIES), examples: [example] }];
    const exchanges = { e1: exchangeOf({ headers, ...(body !== "" && { body: { text: body } }) }) };
    const script = curlScript(failureReportOf(summaryWithExamples({ failures, slowestRequests: [] }), exchanges));
    assert.doesNotMatch(script, RAW_CONTROL);
    // An interactive zsh does not know comments.
    for (const comment of script.match(/^#.*/gm)!) assert.doesNotMatch(comment, /[$`;|&<>'"]/);
    await run(seed % 2 === 0 ? "sh" : "bash", script);
    const length = body === "" ? [] : ["Content-Length", String(Buffer.byteLength(body))];
    const expected = { method, url, headers: ["Host", new URL(origin).host, ...headers.flat(), ...length], body };
    assert.deepEqual(received.splice(0), [expected], `seed ${seed}:\n${script}`);
    assert.deepEqual(readdirSync(folder), ["secret"]);
  }
});

it("a cut body gets its own length, and a recorded name cannot become a file or another header", async () => {
  const headers: [string, string][] = [
    ["host", "shop.test"],
    ["content-length", "9000"],
    ["@secret", "1"],
    ["x-two", "a\r\nx-three: b"],
  ];
  const exchange = exchangeOf({ headers, body: { bytes: 9000, text: "start", isCut: true } });
  const { command, notes } = curlOf(exampleOf(1, { url: `${origin}/ä b` }), exchange);
  await run("sh", command!);
  assert.deepEqual(received.splice(0), [
    { method: "POST", url: "/%C3%A4%20b", headers: ["Host", "shop.test", "Content-Length", "5"], body: "start" },
  ]);
  assert.match(notes.join("\n"), /header @secret\n.*header x-two\nonly the start of the body of 9 kB/);
});

it("the notes say what a command cannot repeat", () => {
  const notesOf = (request: RecordedMessage, url = "http://shop.test/") =>
    curlOf(exampleOf(1, { url }), exchangeOf(request)).notes.join("\n");
  assert.equal(notesOf({ headers: [["accept", "*/*"]], body: { text: "a" } }), "");
  assert.match(
    notesOf({ headers: [["cookie", "***"]], body: { text: "password=***" } }, "http://shop.test/?key=***"),
    /replace \*\*\* in the URL, the header cookie, the body$/,
  );
  assert.match(notesOf({ headers: [], body: { omitted: "binary" } }), /is binary.*sends none/);
  assert.match(notesOf({ headers: [] }, "http://shop.test/a…"), /start of the URL/);
  for (const [change, exchange, why] of [
    [{}, { ...exchangeOf({ headers: [] }), protocol: "grpc" }, /its protocol is grpc/],
    [{ url: "file:///etc/passwd" }, exchangeOf({ headers: [] }), /not that of an HTTP request/],
    [{ method: "GET / HTTP/1.1\r\n" }, exchangeOf({ headers: [] }), /not that of an HTTP request/],
    [{}, undefined, /were not recorded/],
  ] as const) {
    const { command, notes } = curlOf(exampleOf(1, change), exchange);
    assert.equal(command, null);
    assert.match(notes[0]!, why);
  }
});
