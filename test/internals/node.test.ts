// Fails when Node or V8 changes a private interface that docs/internals/decisions/0001-dependencies.md lists.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { it } from "node:test";
import { connect as connectTls, createServer as createTlsServer } from "node:tls";
import { Worker } from "node:worker_threads";
import { CERTIFICATE, KEY } from "../engine/certificate.ts";

const sourceOf = (path) => new URL(`../../node/${path}`, import.meta.url);

async function listen(t, server = createServer()) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return { host: "127.0.0.1", port: server.address().port };
}

it("V8 and Node know every flag that we set", () => {
  const known = new Set(
    execFileSync(process.execPath, ["--v8-options"], { encoding: "utf8" }).match(/(?<=^  --)\S+/gm),
  );
  for (const file of ["cli/heap.ts", "engine/threads/garbage.ts", "engine/sandbox/restrictions.ts"]) {
    const flags = [...readFileSync(sourceOf(file), "utf8").matchAll(/["`]--(?:no-)?([\w-]+)/g)];
    assert.notEqual(flags.length, 0, file);
    for (const [, name] of flags) assert.ok(known.has(name) || process.allowedNodeEnvironmentFlags.has(name), name);
  }
});

it("a child's channel can be told to keep the event loop alive", async () => {
  const child = spawn(process.execPath, ["--version"], { stdio: ["ignore", "ignore", "ignore", "ipc"] });
  const pipes = () => process.getActiveResourcesInfo().filter((name) => name === "PipeWrap").length;
  child.channel.unref();
  const before = pipes();
  child.channel.ref();
  assert.equal(pipes(), before + 1);
  await once(child, "exit");
});

it("a socket that is about to connect has a handle that can be bound", async (t) => {
  const socket = connect(await listen(t));
  t.after(() => socket.destroy());
  assert.equal(socket._handle.bind("127.0.0.1", 0, 0), 0);
  assert.equal(typeof socket._handle.bind6, "function");
  const { port } = socket.address();
  await once(socket, "connect");
  assert.equal(socket.localPort, port);
});

it("the check of a server's name gets the certificate from the socket's own getPeerCertificate", async (t) => {
  const server = createTlsServer({ key: KEY, cert: CERTIFICATE }, (far) => far.on("error", () => {}));
  const checkServerIdentity = t.mock.fn();
  const socket = connectTls({ ...(await listen(t, server)), ca: CERTIFICATE, checkServerIdentity });
  t.after(() => socket.destroy());
  const certificate = {};
  socket.getPeerCertificate = () => certificate;
  await once(socket, "secureConnect");
  assert.equal(checkServerIdentity.mock.calls[0].arguments[1], certificate);
});

it("a thread's TCP and UDP sockets pass through the handles that the sandbox patches", async (t) => {
  const udp = createSocket("udp4");
  await once(udp.bind(0, "127.0.0.1"), "listening");
  t.after(() => udp.close());
  // The patches cannot be undone, so they get a thread of their own.
  const code = `
    import { createSocket } from "node:dgram";
    import { once } from "node:events";
    import { connect } from "node:net";
    import { parentPort, workerData } from "node:worker_threads";
    import { confine } from "${sourceOf("net/confinement.ts")}";
    import { TargetGuard } from "${sourceOf("net/guard.ts")}";
    const asked = [];
    TargetGuard.prototype.refusalOfHost = (address) => {
      asked.push(address);
      return new Error("refused");
    };
    confine({ loopbackOnly: true });
    const errors = [
      await once(connect(workerData.tcp), "connect").catch((error) => error),
      await new Promise((done) => createSocket("udp4").send("x", workerData.udpPort, "127.0.0.1", done)),
      await new Promise((done) => createSocket("udp4").connect(workerData.udpPort, "127.0.0.1", done)),
    ];
    parentPort.postMessage({ asked, codes: errors.map((error) => error?.code) });`;
  const workerData = { tcp: await listen(t), udpPort: udp.address().port };
  const thread = new Worker(new URL(`data:text/javascript,${encodeURIComponent(code)}`), { workerData });
  t.after(() => thread.terminate());
  const [result] = await once(thread, "message");
  assert.deepEqual(result, { asked: Array(3).fill("127.0.0.1"), codes: Array(3).fill("EACCES") });
});

it("Node has a default Error.prepareStackTrace, which the bundles call", () => {
  assert.equal(Error.prepareStackTrace(new Error("x"), []), "Error: x");
});

it("V8's messages about invalid JSON give the position", () => {
  assert.throws(() => JSON.parse('{"a":1,}'), /in JSON at position 7/);
});

it("Node has no other function that sends a signal than those that a sandbox removes", () => {
  const names = Object.keys(process).filter((name) => /kill|signal|debugProcess/i.test(name));
  assert.deepEqual(names.sort(), ["_debugProcess", "_kill", "kill"]);
});
