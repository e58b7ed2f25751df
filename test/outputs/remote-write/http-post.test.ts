// Tests a single push over HTTP: its headers, TLS verification, and receivers that misbehave.

import assert from "node:assert/strict";
import { createServer } from "node:https";
import { createServer as createTcpServer, type AddressInfo, type Socket } from "node:net";
import { it } from "node:test";
import { encodeV1 } from "../../../node/outputs/remote-write/encode-v1.ts";
import { createHttpPost } from "../../../node/outputs/remote-write/http-post.ts";
import { compress } from "../../../node/outputs/remote-write/snappy.ts";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { batchOf, gauge } from "../../metrics/readings.ts";
import { PLAIN_SETTINGS, Receiver } from "./receiver.ts";

const SETTINGS = { ...PLAIN_SETTINGS, userAgent: "test" };

it("a push carries the custom headers and a freshly read authorization", async () => {
  await using receiver = await Receiver.start();
  let token = "one";
  const settings = { headers: { "X-Scope-OrgID": "team-a" }, authorization: async () => `Bearer ${token}` };
  const { post, close } = createHttpPost({ ...SETTINGS, ...settings, url: receiver.url });
  const body = compress(encodeV1(batchOf([gauge(1)])));
  const signal = new AbortController().signal;
  await post(body, "1.0", signal);
  token = "two";
  await post(body, "1.0", signal);
  await close();
  assert.deepEqual(
    receiver.received.map(({ headers }) => [headers["x-scope-orgid"], headers.authorization]),
    [
      ["team-a", "Bearer one"],
      ["team-a", "Bearer two"],
    ],
  );
});

for (const [what, settings, isTrusted] of [
  ["a certificate from the configured CA", { ca: CERTIFICATE }, true],
  ["an untrusted certificate", {}, false],
  ["an untrusted certificate and verification turned off", { insecure: true }, true],
] as const) {
  it(`with ${what}, the push is ${isTrusted ? "sent" : "not sent"}`, async () => {
    const server = createServer({ key: KEY, cert: CERTIFICATE }, (request, response) => {
      request.resume().on("end", () => response.writeHead(204).end());
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    const { post, close } = createHttpPost({ ...SETTINGS, ...settings, url });
    const sent = post(new Uint8Array(3), "1.0", new AbortController().signal);
    if (isTrusted) assert.equal((await sent).status, 204);
    else await assert.rejects(sent, { code: "DEPTH_ZERO_SELF_SIGNED_CERT" });
    await close();
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  });
}

/** Writes `text` repeatedly until the sender closes the socket. */
function drip(socket: Socket, text: string, everyMs: number): void {
  const timer = setInterval(() => socket.write(text), everyMs);
  socket.once("close", () => clearInterval(timer));
}

function flood(socket: Socket): void {
  const megabyte = Buffer.alloc(1e6, "x");
  const more = () => {
    while (!socket.destroyed && socket.write(megabyte));
  };
  socket.on("drain", more);
  more();
}

for (const [what, misbehave, outcome] of [
  ["never responds", () => {}, /timeout/],
  [
    "sends its response byte by byte",
    (socket: Socket) => {
      socket.write("HTTP/1.1 200 OK\r\ncontent-length: 900\r\n\r\n");
      drip(socket, "x", 20);
    },
    /timeout/,
  ],
  [
    "sends endless headers",
    (socket: Socket) => {
      socket.write("HTTP/1.1 200 OK\r\n");
      drip(socket, "x: y\r\n", 20);
    },
    /timeout/,
  ],
  [
    "sends only informational responses",
    (socket: Socket) => drip(socket, "HTTP/1.1 103 Early Hints\r\n\r\n", 5),
    /timeout/,
  ],
  [
    "sends a header of a megabyte",
    (socket: Socket) => void socket.write(`HTTP/1.1 200 OK\r\nx: ${"y".repeat(1e6)}\r\n\r\n`),
    /Overflow/,
  ],
  ["does not use HTTP", (socket: Socket) => void socket.end("220 mail.example.com ESMTP\r\n"), /HTTP/],
  [
    "switches to another protocol",
    (socket: Socket) => {
      socket.write("HTTP/1.1 101 Switching Protocols\r\nupgrade: h2c\r\nconnection: upgrade\r\n\r\n");
    },
    /upgrade/,
  ],
  [
    "sends an error body of a gigabyte",
    (socket: Socket) => {
      socket.write("HTTP/1.1 400 Bad Request\r\ncontent-length: 1000000000\r\n\r\n");
      flood(socket);
    },
    400,
  ],
] as const) {
  it(`a request to a receiver that ${what} is abandoned, and the next one uses a new connection`, async () => {
    const sockets: Socket[] = [];
    const server = createTcpServer((socket) => {
      sockets.push(socket);
      socket.on("error", () => {}).once("data", () => misbehave(socket));
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const { port } = server.address() as AddressInfo;
    const { post, close } = createHttpPost({ ...SETTINGS, url: `http://127.0.0.1:${port}/` }, 150);
    for (let tries = 0; tries < 2; tries++) {
      const reply = post(new Uint8Array(3), "1.0", new AbortController().signal);
      if (typeof outcome === "number")
        assert.deepEqual([(await reply).status, (await reply).body.length], [outcome, 1024]);
      else await assert.rejects(reply, outcome);
    }
    await close();
    for (const socket of sockets) socket.destroy();
    await new Promise((resolve) => server.close(resolve));
    assert.equal(sockets.length, 2);
  });
}

it("a push follows 307 and 308, and takes its credentials only to its own host", async () => {
  await using own = await Receiver.start();
  await using other = await Receiver.start();
  const to = (status, location) => ({ status, headers: { location } });
  own.respond = (_, index) => [to(308, "/new?a=1"), to(307, other.url), { status: 204 }][index];
  other.respond = () => to(307, own.url);
  const settings = { headers: { "x-key": "k" }, authorization: async () => "Bearer t" };
  const { post, close } = createHttpPost({ ...SETTINGS, ...settings, url: own.url });
  const { status } = await post(compress(encodeV1(batchOf([gauge(1)]))), "1.0", new AbortController().signal);
  await close();
  const seen = ({ url, headers, body }) => [url, headers["x-key"], headers.authorization, body.length > 0];
  assert.deepEqual(
    [status, ...own.received.map(seen), ...other.received.map(seen)],
    [
      204,
      ["/api/v1/write", "k", "Bearer t", true],
      ["/new?a=1", "k", "Bearer t", true],
      ["/api/v1/write", undefined, undefined, true],
      ["/api/v1/write", undefined, undefined, true],
    ],
  );
});

for (const [status, location, pushes, reason] of [
  [302, "/login", 1, /to \/login is not followed, because only 307 and 308/],
  [307, "file:///etc", 1, /no HTTP URL/],
  [308, "/again", 11, /after 10 others/],
])
  it(`a ${status} to ${location} ends the push, and the response says where it led`, async () => {
    await using receiver = await Receiver.start();
    receiver.respond = () => ({ status, headers: { location } });
    const { post, close } = createHttpPost({ ...SETTINGS, url: receiver.url });
    const response = await post(compress(encodeV1(batchOf([gauge(1)]))), "1.0", new AbortController().signal);
    await close();
    assert.deepEqual([response.status, receiver.received.length], [status, pushes]);
    assert.match(response.body, reason);
  });
