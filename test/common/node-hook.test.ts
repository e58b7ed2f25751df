// Checks that a sandbox's thread refuses to start on a Node that lacks something with which it restricts a script.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { it } from "node:test";
import { ROOT } from "../conventions/repository.ts";

/** Takes the steps of a thread after `change` has altered Node, and returns what it printed. */
function startAfter(change) {
  const program = `
    import dgram from "node:dgram";
    import { confine } from "./node/net/confinement.ts";
    import { dropRights } from "./node/engine/threads/rights.ts";
    const socket = dgram.createSocket("udp4");
    const state = Object.getOwnPropertySymbols(socket).find(({ description }) => description === "state symbol");
    const udpHandles = Object.getPrototypeOf(socket[state].handle);
    ${change};
    try {
      dropRights();
      confine({ loopbackOnly: true });
      console.log("started");
    } catch (error) {
      console.log(error.message);
    }`;
  const flags = ["--permission", "--allow-fs-read=*", "--allow-worker", "--input-type=module"];
  const { stdout, stderr } = spawnSync(process.execPath, [...flags, "-e", program], { cwd: ROOT, encoding: "utf8" });
  return stdout || stderr;
}

for (const [what, change, expected] of [
  ["starts on this Node", "", /^started/],
  [
    "is refused if it cannot drop rights",
    "delete process.permission.drop",
    /cannot start.* drop in process\.permission/,
  ],
  ["is refused if it keeps a right", "process.permission.drop = () => {}", /cannot start.* permission worker/],
  [
    "is refused if it keeps signals",
    'Object.defineProperty(process, "_kill", { configurable: false })',
    /cannot start.*_kill/,
  ],
  ["is refused if it cannot guard a socket", "delete udpHandles.send6", /cannot start.* send6/],
])
  it(`a sandbox ${what}`, () => assert.match(startAfter(change), expected));
