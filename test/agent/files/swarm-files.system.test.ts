// Tests how files move between real peers, also when a peer lies, dies or is busy.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, before, beforeEach, it } from "node:test";
import { BlobStore } from "../../../node/agent/files/blob-store.ts";
import { InMemory } from "../../../node/agent/files/contents.ts";
import { Download } from "../../../node/agent/files/download.ts";
import { SwarmFiles } from "../../../node/agent/files/swarm-files.ts";
import { startNode } from "../../mesh/support.ts";
import { until } from "../../support/until.ts";

const LIMIT = 4 << 20;
const BYTES = randomBytes(1_000_001);
const NEVER = new AbortController().signal;

/** Each agent is linked to the one before it only, and gets an empty store for each test. */
const agents = [];
before(async () => {
  for (let i = 0; i < 4; i++) {
    const agent = { node: await startNode({}, () => true) };
    await agent.node.mesh.blobs.serve({
      get: (sha256) => agent.get(sha256),
      keep: (...all) => agent.files.keep(...all),
    });
    if (i > 0) agent.node.mesh.hold([agents[i - 1].node.record]);
    agents.push(agent);
  }
  await until("the agents are linked", () => agents.every(({ node }, i) => node.links.size === (i % 3 === 0 ? 1 : 2)));
});
beforeEach(() => {
  for (const agent of agents) {
    const others = () => agents.filter((other) => other !== agent).map(({ node }) => node.record);
    agent.store = new BlobStore(LIMIT);
    agent.files = new SwarmFiles(agent.store, agent.node.mesh.blobs, others);
    agent.get = (sha256) => agent.store.contentOf(sha256);
  }
});
after(() => Promise.all(agents.map(({ node }) => node.mesh.stop())));

const holds = ({ store }, file, bytes = BYTES) => store.has(file) && bytes.equals(Buffer.from(store.get(file.sha256)));

function lieAbout(agent): void {
  const wrong = new Uint8Array(new SharedArrayBuffer(BYTES.length));
  agent.get = () => new InMemory(wrong.buffer);
}

/** Returns a network whose first transfer breaks off after some bytes, and the offsets at which reads began. */
function breaking(network) {
  const offsets = [];
  const read = (from, file, offset, take) => {
    const isFirst = offsets.push(offset) === 1;
    let takenBytes = 0;
    return network.read(from, file, offset, (bytes) => {
      if (isFirst && takenBytes > 300_000) throw new Error("the link broke");
      takenBytes += bytes.length;
      take(bytes);
    });
  };
  return { offsets, network: { read, reportCorrupt: (peer) => network.reportCorrupt(peer) } };
}

it("files pass from neighbour to neighbour, and each agent holds one copy", async () => {
  const [large, empty] = [await agents[0].store.add(BYTES), await agents[0].store.add(Buffer.alloc(0))];
  await Promise.all(agents.map(({ files }) => files.fetch([large, empty, large], NEVER)));
  for (const agent of agents) {
    assert.ok(holds(agent, large) && agent.store.has(empty));
    assert.equal(agent.store.usedBytes, agents[0].store.usedBytes);
  }
});

it("an upload is copied to two keepers, from which an agent that never saw it publishes its plan", async () => {
  const file = await agents[0].store.add(BYTES);
  assert.equal(await agents[0].files.spread(file), true);
  const without = agents.filter((agent) => !holds(agent, file));
  assert.equal(without.length, 1);
  agents[0].get = () => undefined;
  assert.deepEqual(await without[0].files.prepare({ files: { "a.bin": file } }), []);
  assert.ok(holds(without[0], file));
});

it("a plan is refused if nobody has its file, if it is too large, or if no other agent takes a copy", async () => {
  const { files, store } = agents[0];
  const [missing] = await files.prepare({ files: { "a.bin": { sha256: "0".repeat(64), sizeBytes: 5 } } });
  assert.match(missing.message, /no agent has the file "a.bin".*PUT \/api\/v1\/blobs\/0{64}/);
  assert.equal(store.usedBytes, 0);
  const [large] = await files.prepare({ files: { a: { sha256: "0".repeat(64), sizeBytes: LIMIT + 1 } } });
  assert.match(large.message, /--max-files-size allows 4 MiB/);
  for (const agent of agents.slice(1)) agent.files = new SwarmFiles(new BlobStore(1), agent.node.mesh.blobs, () => []);
  await assert.rejects(files.prepare({ files: { a: await store.add(BYTES) } }), /no other agent took a copy/);
});

it("wrong bytes are never stored, their sender is not asked again, and an honest peer supplies the file", async () => {
  const [liar, fetcher, honest] = agents;
  const file = await honest.store.add(BYTES);
  lieAbout(liar);
  const download = new Download(file, fetcher.store, fetcher.node.mesh.blobs);
  const refused = fetcher.node.mesh.counters().framesRefused;
  for (let i = 0; i < 2; i++) assert.equal(await download.attempt([liar.node.record], NEVER), "missing");
  assert.deepEqual([fetcher.store.usedBytes, fetcher.node.mesh.counters().framesRefused], [0, refused + 1]);
  assert.equal(await download.attempt([liar.node.record, honest.node.record], NEVER), "held");
  assert.ok(holds(fetcher, file));
});

it("a transfer that breaks off continues at another peer", async () => {
  const [first, fetcher, second] = agents;
  const [file] = [await first.store.add(BYTES), await second.store.add(BYTES)];
  const { offsets, network } = breaking(fetcher.node.mesh.blobs);
  await new Download(file, fetcher.store, network).attempt([first.node.record, second.node.record], NEVER);
  assert.ok(holds(fetcher, file));
  assert.ok(offsets[1] > 300_000);
});

it("a liar that breaks off does not get the honest peer blamed", async () => {
  const [liar, fetcher, honest] = agents;
  const file = await honest.store.add(BYTES);
  lieAbout(liar);
  const download = new Download(file, fetcher.store, breaking(fetcher.node.mesh.blobs).network);
  const peers = [liar.node.record, honest.node.record];
  assert.deepEqual([await download.attempt(peers, NEVER), await download.attempt(peers, NEVER)], ["later", "held"]);
  assert.ok(holds(fetcher, file));
});

it("an agent sends three large files at once, and tells further peers to try again", async () => {
  const file = await agents[0].store.add(BYTES);
  const read = () => agents[1].node.mesh.blobs.read(agents[0].node.record, file, 0, () => {});
  const outcomes = await Promise.all(Array.from({ length: 5 }, read));
  assert.deepEqual(outcomes.toSorted(), ["busy", "busy", "complete", "complete", "complete"]);
  assert.equal(await read(), "complete");
});

it("a fetch ends with its run", async () => {
  const run = new AbortController();
  setTimeout(() => run.abort(), 50);
  const fetching = agents[1].files.fetch([{ sha256: "0".repeat(64), sizeBytes: 5 }], run.signal);
  await assert.rejects(fetching, { name: "AbortError" });
});
