// Tests how much of a flood a real host reads in one turn of the event loop.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { createHost } from "../../node/mesh/host.ts";
import { SLICE_BYTES } from "../../node/mesh/sliced-reads.ts";
import { until } from "../support/until.ts";

/** Sends many small messages at once, checks that all arrive in order, and returns the most bytes of one turn. */
async function mostBytesPerTurn(t, wasMember) {
  const [reader, writer] = await Promise.all([
    createHost(["/ip4/127.0.0.1/tcp/0"], null, { wasMember: () => wasMember }),
    createHost([], null),
  ]);
  t.after(() => Promise.all([writer.stop(), reader.stop()]));
  const received = [];
  let [turnBytes, mostBytes] = [0, 0];
  const onMessage = ({ data }) => {
    received.push(data.subarray());
    if (turnBytes === 0) setImmediate(() => (turnBytes = 0));
    turnBytes += data.byteLength;
    mostBytes = Math.max(mostBytes, turnBytes);
  };
  await reader.handle("/flood", (stream) => stream.addEventListener("message", onMessage));
  const stream = await writer.dialProtocol(reader.getMultiaddrs(), "/flood");
  const sent = Array.from({ length: 200 }, () => randomBytes(1000));
  for (const message of sent) stream.send(message);
  await until("all has arrived", () => Buffer.concat(received).length === 200_000);
  assert.ok(Buffer.concat(received).equals(Buffer.concat(sent)));
  return mostBytes;
}

test("a non-member's flood arrives whole but in slices, and a member's at once", async (t) => {
  const [ofNonMember, ofMember] = [await mostBytesPerTurn(t, false), await mostBytesPerTurn(t, true)];
  assert.ok(ofNonMember < 5 * SLICE_BYTES && ofMember > 5 * SLICE_BYTES, `${ofNonMember} and ${ofMember} bytes`);
});
