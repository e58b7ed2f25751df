// Tests that an agent inherits only the last state that was written at its own address, and otherwise says why not.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { generateKeyPair } from "@libp2p/crypto/keys";
import { peerIdFromPrivateKey } from "@libp2p/peer-id";
import { StateFile } from "../../../node/agent/runtime/state-file.ts";
import { signSuccessor } from "../../../node/wire/signing.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { Random } from "../../support/random.ts";

async function start(directory, boundTo = "/ip4/127.0.0.1/tcp/7400") {
  const key = await generateKeyPair("Ed25519");
  const id = peerIdFromPrivateKey(key).toString();
  const lines = [];
  const log = { info: (...args) => lines.push(args.at(-1)), warn: (text) => lines.push(`warning: ${text}`) };
  return { id, key, lines, file: StateFile.open(directory, { id, key, boundTo }, log) };
}

const change = { fromWindow: 9, removed: [1], added: [], reweighed: [] };
const stateOf = (agents, commits = 1) => ({
  lineage: "l",
  agents,
  view: 2,
  promises: { floor: -Infinity, lock: { ballot: 7, change } },
  commits: Array.from({ length: commits }, () => ({ number: 2, ballot: 5, change, locks: Uint32Array.of(3) })),
  runs: [{ id: "r", startAtMs: 1, rateChanges: [] }],
  restartsMs: [],
});

/** Returns a directory with the state of an agent that was killed during a run. */
async function killed(t) {
  const directory = temporaryFolder();
  t.after(() => fs.rmSync(directory, { recursive: true }));
  const dead = await start(directory);
  dead.file.write(stateOf([dead.id], 9));
  dead.file.write(stateOf([dead.id]));
  return { directory, dead, path: join(directory, "agents", fs.readdirSync(join(directory, "agents"))[0]) };
}

async function assertNew(started, reason) {
  const { file, lines } = await started;
  assert.equal(file?.inherited, undefined);
  assert.equal(lines.length, 1);
  assert.match(lines[0], /starts as a new member, because /);
  assert.match(lines[0], reason);
}

describe("the state file", { skip: process.platform !== "linux" && "needs Linux" }, () => {
  it("passes the last state on, also through an agent that dies before it has voted", async (t) => {
    const { directory, dead, path } = await killed(t);
    await start(directory);
    const { id, file } = await start(directory);
    const predecessors = [{ id: dead.id, signature: signSuccessor(id, dead.key) }];
    assert.deepEqual(file.inherited, { state: stateOf([dead.id]), predecessors });
    assert.equal(fs.statSync(path).mode & 0o777, 0o600);
  });

  it("is not taken by an agent at another address, whether it shares the directory or has a copy", async (t) => {
    const { directory } = await killed(t);
    await assertNew(start(directory, "/ip4/127.0.0.1/tcp/7401"), /no state of a run from this machine and address/);
    await assertNew(start(directory, null), /no fixed port/);
  });

  it("is not used if a copy has replaced it, which may lack later votes", async (t) => {
    const { directory, path } = await killed(t);
    fs.cpSync(path, `${path}.copy`, { preserveTimestamps: true });
    fs.renameSync(`${path}.copy`, path);
    await assertNew(start(directory), /^warning: .*it is a copy/);
  });

  it("is not used if any byte of it is changed or cut off, and is usable again afterwards", async (t) => {
    const { directory, path } = await killed(t);
    const random = new Random(1);
    for (let i = 0; i < 40; i++) {
      const bytes = fs.readFileSync(path);
      const at = random.integer(0, 35 + bytes.readUInt32BE());
      bytes[at] ^= 1 << random.integer(0, 7);
      // The length is left alone, because a longer one still ends with the file.
      fs.writeFileSync(path, i % 2 === 0 && at >= 4 ? bytes : bytes.subarray(0, at));
      const started = start(directory);
      await assertNew(started, /^warning: .*it is damaged/);
      const { id, file } = await started;
      file.write(stateOf([id]));
    }
    assert.notEqual((await start(directory)).file.inherited, undefined);
  });

  it("leaves the stored runs of an earlier release alone, and is removed by an agent that ends without a vote", async (t) => {
    const directory = temporaryFolder();
    t.after(() => fs.rmSync(directory, { recursive: true }));
    fs.mkdirSync(join(directory, "runs"));
    fs.writeFileSync(join(directory, "id"), "ab");
    const started = start(directory);
    await assertNew(started, /no state of a run/);
    (await started).file.close();
    assert.deepEqual(fs.readdirSync(directory, { recursive: true }).sort(), ["agents", "id", "runs"]);
  });

  it("does not stop an agent whose directory cannot be written", async (t) => {
    const { path } = await killed(t);
    await assertNew(start(path), /^warning: .*cannot be written: a part of its path is not a folder.*--state-dir/);
  });

  it("proves the succession of every earlier agent after a second restart", async (t) => {
    const { directory, dead } = await killed(t);
    const second = await start(directory);
    second.file.write(stateOf([dead.id, second.id]));
    const { id, file } = await start(directory);
    const predecessors = [dead, second].map((one) => ({ id: one.id, signature: signSuccessor(id, one.key) }));
    assert.deepEqual(file.inherited.predecessors, predecessors);
  });

  it("is written anew after its removal, and outlasts an agent that ends with votes", async (t) => {
    const { directory, dead, path } = await killed(t);
    fs.rmSync(path);
    dead.file.write(stateOf([dead.id], 2));
    dead.file.close();
    assert.deepEqual((await start(directory)).file.inherited.state, stateOf([dead.id], 2));
  });

  it("passes nothing on once the state has been cleared", async (t) => {
    const { directory, dead } = await killed(t);
    dead.file.write(null);
    await assertNew(start(directory), /no state of a run/);
  });

  it("is not used if it can be read but not written, because later votes would be lost", async (t) => {
    const { directory, path } = await killed(t);
    // The file is never written through a link, and unlike a file mode that also binds root.
    fs.renameSync(path, `${path}.moved`);
    fs.symlinkSync(`${path}.moved`, path);
    await assertNew(start(directory), /^warning: .*cannot be written/);
  });

  it("is void after a failed write, because it lacks a vote", async (t) => {
    const { directory, dead } = await killed(t);
    const { syncBuiltinESMExports } = await import("node:module");
    const full = t.mock.method(fs.default, "writeSync", () => {
      throw Object.assign(new Error(), { code: "ENOSPC" });
    });
    syncBuiltinESMExports();
    dead.file.write(stateOf([dead.id], 2));
    dead.file.write(stateOf([dead.id], 3));
    full.mock.restore();
    syncBuiltinESMExports();
    assert.equal(dead.lines.filter((line) => line.includes("its disk is full")).length, 1);
    await assertNew(start(directory), /no state of a run/);
  });
});
