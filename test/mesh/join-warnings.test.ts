// Tests when failed handshakes are reported.

import assert from "node:assert/strict";
import { it } from "node:test";
import { JoinWarnings } from "../../node/mesh/join-warnings.ts";
import type { Logger } from "../../node/mesh/logger.ts";

it("an agent with links reports a handshake that fails twice in a row, once a minute, until it is gone", () => {
  const logged: string[] = [];
  const log = { warn: (_: object, text: string) => logged.push(text) } as unknown as Logger;
  const warnings = new JoinWarnings(log, true, 0);
  const countAfter = (nowMs: number, ...failures: boolean[]) => {
    for (const hasFailed of failures) warnings.dialled("seed:7400", hasFailed ? "broken" : null);
    warnings.warnOfHandshakes(false, nowMs);
    return logged.length;
  };
  assert.equal(countAfter(5000, true, false, true), 0);
  assert.equal(countAfter(10_000, true), 1);
  assert.match(logged[0]!, /^cannot join seed:7400: .*swarm key/);
  assert.equal(countAfter(69_000, true), 1);
  assert.equal(countAfter(70_000), 2);
  warnings.retain(["other:7400"]);
  assert.equal(countAfter(200_000), 2);
});

it("a handshake that only times out is put down to a slow start, and to the key once one has broken", () => {
  const logged: string[] = [];
  const warnings = new JoinWarnings({ warn: (_, text) => logged.push(text) }, true, 0);
  for (const [i, failure] of ["unfinished", "broken", "unfinished"].entries()) {
    warnings.dialled("seed:7400", failure);
    warnings.warnOfHandshakes(true, 10_000 * (i + 1));
  }
  assert.deepEqual(
    logged.map((text) => /still be starting|has another swarm key/.exec(text)[0]),
    ["still be starting", "has another swarm key", "has another swarm key"],
  );
});
