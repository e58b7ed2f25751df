// Real agents try to join with the wrong swarm key, and their logs must name it as the likely cause.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { describe, it } from "node:test";
import { freePort } from "../support/free-port.ts";
import { until } from "../support/until.ts";
import { type Node, startNode, startSilence } from "./support.ts";

const newKey = () => Buffer.from(`/key/swarm/psk/1.0.0/\n/base16/\n${randomBytes(32).toString("hex")}`);
const warningsOf = (node: Node) => node.logged.filter(({ level }) => level === 40).map(({ msg }) => msg);

async function firstWarning(node: Node): Promise<string> {
  await until("a warning", () => warningsOf(node).length > 0);
  return warningsOf(node)[0]!;
}

describe("a failed join", { concurrency: true }, () => {
  for (const [what, seedKey, ownKey, cause] of [
    ["different keys", newKey(), newKey(), "has another swarm key or none"],
    ["a key at the joiner only", null, newKey(), "has another swarm key or none"],
    ["a key at the seed only", newKey(), null, "has a swarm key and this one has none"],
  ] as const) {
    it(`with ${what} names the swarm key`, async () => {
      await using seed = await startNode({ swarmKey: seedKey });
      await using joiner = await startNode({ swarmKey: ownKey, join: [seed.at] });
      // The noise that one side reads may also look like the beginning of a long message.
      const why = `(fails, most likely because the agent there ${cause}|times out);.* the same --swarm-key`;
      const expected = `^cannot join 127.0.0.1:${seed.at.port}: .* ${why}`;
      assert.match(await firstWarning(joiner), new RegExp(expected));
      assert.equal(seed.links.size, 0);
    });
  }

  it("does not blame the key if nothing listens or the packets are dropped", async () => {
    await using silence = await startSilence();
    const join = [await freePort(), silence.port].map((port) => ({ host: "127.0.0.1", port }));
    await using joiner = await startNode({ swarmKey: newKey(), join });
    const warning = await firstWarning(joiner);
    assert.match(warning, /^no agent responds at/);
    assert.doesNotMatch(warning, /key/);
  });
});
