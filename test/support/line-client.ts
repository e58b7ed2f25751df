// A server that echoes lines, and a client for it that is installed like any package from npm.

import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";

/** Like real clients, it connects on first use, connects again after a loss, emits events, and can send by itself. */
const CLIENT = String.raw`const net = require("net"), { EventEmitter } = require("node:events");
class Client extends EventEmitter {
  constructor(port, host = "127.0.0.1") { super(); Object.assign(this, { port, host, waiting: [] }); }
  open() {
    let rest = "";
    this.socket = net.connect(this.port, this.host)
      .on("data", (data) => {
        const lines = (rest + data).split("\n");
        rest = lines.pop();
        for (const line of lines) { this.waiting.shift()?.resolve(line); this.emit("line", line); }
      })
      .on("error", (error) => this.waiting.splice(0).forEach(({ reject }) => reject(error)))
      .on("close", () => this.hasEnded || setTimeout(() => this.open(), 50));
  }
  ask(text) {
    if (!this.socket) this.open();
    return new Promise((resolve, reject) => { this.waiting.push({ resolve, reject }); this.socket.write(text + "\n"); });
  }
  beat(everyMs) { setInterval(() => this.ask("beat").catch(() => {}), everyMs); }
  end() { this.hasEnded = true; this.socket.end(); }
}
let shared;
module.exports = { Client, shared: (port) => (shared ??= new Client(port)), run: () => require("child_process").execSync("true") };`;

const ROOT = mkdtempSync(join(tmpdir(), "loadswarm-packages-"));
process.on("exit", () => rmSync(ROOT, { recursive: true, force: true }));

/** Writes the files into a new folder in which `line-client` is installed, and returns the path of the first. */
export function project(files) {
  const folder = mkdtempSync(join(ROOT, "project-"));
  for (const [name, content] of Object.entries({ "node_modules/line-client/index.js": CLIENT, ...files })) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), typeof content === "string" ? content : JSON.stringify(content));
  }
  return join(folder, Object.keys(files)[0]);
}

/** A line that begins with "slow" is answered after 50 ms, and one that begins with "silent" never. */
export async function lineServer() {
  const [lines, open] = [[], new Set()];
  const state = { accepted: 0 };
  const server = createServer((socket) => {
    state.accepted++;
    open.add(socket.on("close", () => open.delete(socket)));
    createInterface(socket)
      .on("error", () => {})
      .on("line", (line) => {
        lines.push(line);
        if (!line.startsWith("silent")) setTimeout(() => socket.write(`${line}\n`), line.startsWith("slow") ? 50 : 0);
      });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return Object.assign(state, {
    port: server.address().port,
    lines,
    open,
    count: (prefix) => lines.filter((line) => line.startsWith(prefix)).length,
    [Symbol.dispose]() {
      server.close();
      for (const socket of open) socket.destroy();
    },
  });
}
