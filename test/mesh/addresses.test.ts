// Tests which addresses an agent advertises: the useful ones first, and few enough for the largest swarm.

import assert from "node:assert/strict";
import { test } from "node:test";
import { BATCH_CHARACTERS, MEMBERS_KEPT } from "../../node/core/limits.ts";
import { advertisedAddresses } from "../../node/mesh/addresses.ts";
import "../../node/tools/table.ts";
import { encodeFrame, MAX_FRAME_BYTES } from "../../node/wire/codec.ts";
import { MAX_PLAN_BYTES } from "../../node/wire/plan-hash.ts";
import { SIGNATURE_BYTES } from "../../node/wire/signing.ts";
import { member } from "../core/support.ts";

const ID = `12D3KooW${"x".repeat(44)}`;
const LAN = [1, 2, 3, 4, 5].map((i) => `/ip4/192.168.0.${i}/tcp/7700`);
const GLOBAL = [1, 2, 3, 4, 5].map((i) => `/ip6/2001:db8::${i}/tcp/7700`);

const rows: readonly (readonly [string, readonly string[], readonly string[]])[] = [
  ["loopback is advertised if there is no other address", ["/ip4/127.0.0.1/tcp/7700"], ["/ip4/127.0.0.1/tcp/7700"]],
  [
    "loopback comes last",
    ["/ip4/127.0.0.1/tcp/7700", "/ip6/::1/tcp/7700", LAN[0]!],
    [LAN[0]!, "/ip4/127.0.0.1/tcp/7700", "/ip6/::1/tcp/7700"],
  ],
  ["only the first four of many addresses are advertised", ["/ip4/127.0.0.1/tcp/7700", ...LAN], LAN.slice(0, 4)],
  [
    "IPv4 and IPv6 addresses are advertised in equal numbers",
    [...GLOBAL, "/ip6/::1/tcp/7700", ...LAN],
    [GLOBAL[0]!, LAN[0]!, GLOBAL[1]!, LAN[1]!],
  ],
];
for (const [name, own, advertised] of rows) {
  test(name, () => assert.deepEqual(advertisedAddresses(own.map((address) => `${address}/p2p/${ID}`)), advertised));
}

test("the complete state of the maximum number of members fits into a frame together with plans", () => {
  const long = Array.from(
    { length: 50 },
    (_, i) => `/ip6/2001:db8:1234:5678:9abc:def0:1234:${1000 + i}/tcp/65535/p2p/${ID}`,
  );
  const addresses = advertisedAddresses(long);
  const members = Array.from({ length: MEMBERS_KEPT }, (_, i) => {
    const id = `${ID.slice(0, -5)}${10_000 + i}`;
    const name = `loadswarm-7d9f8b6c5-${10_000 + i}`;
    return member(id, {
      name,
      api: "http://192.168.100.100:7480",
      state: "lost",
      fromMs: 1.7e12,
      untilMs: 1.7e12,
      addresses,
    });
  });
  const signed = { signatureOf: () => new Uint8Array(SIGNATURE_BYTES), verify: () => true };
  const sizeBytes = encodeFrame({ members }, signed).length + BATCH_CHARACTERS + MAX_PLAN_BYTES;
  assert.ok(sizeBytes < MAX_FRAME_BYTES, `${sizeBytes} bytes`);
});
