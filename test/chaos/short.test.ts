// A dozen real agents, each on a host of its own, and one fault after the other; nginx's log is the judge.
// `npm run chaos` does more of it, for longer.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { play, type Row } from "./run-scenario.ts";
import { SHORT } from "./scenarios.ts";
import { agentsWanted, chaosMissing, type OpenPlace, openPlace } from "./testbed.ts";
import { broken, TABLE_HEAD, tableLine } from "./verdict.ts";

/** Played again only where a thread that does nothing but keep time saw the machine stand still for so long. */
const ATTEMPTS = 2;
const STALL_MS = 30;

const missing = chaosMissing();
const skip = process.env["CI"] === undefined && missing !== null ? missing : false;

describe("a swarm under fire", { skip }, () => {
  let place: OpenPlace | undefined;
  let rows: readonly Row[];

  before(async () => {
    assert.equal(missing, null, "CI must have namespaces, nftables and nginx");
    place = await openPlace(agentsWanted(12));
    for (let attempt = 1; ; attempt++) {
      rows = await play(SHORT, place);
      const stalls = rows.filter((row) => broken(row).length > 0).map(({ stallMs }) => stallMs);
      if (attempt === ATTEMPTS || stalls.length === 0 || Math.max(...stalls) <= STALL_MS) break;
      console.log(`# promises broken, but the machine itself stood still for ${Math.max(...stalls)} ms: played again`);
    }
    console.log([TABLE_HEAD, ...rows.map(tableLine)].join("\n"));
  });

  after(() => place?.close());

  for (const [index, { name }] of SHORT.phases.entries()) {
    it(`keeps its promises: ${name}`, () => {
      assert.deepEqual(broken(rows[index]!), []);
    });
  }
});
