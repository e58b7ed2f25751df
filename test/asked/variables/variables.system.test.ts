// Tests that `run FILE` sends what the file's own tool sends from the same shell and folder, alone and on a swarm.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { seedsOf } from "../../support/nightly.ts";
import { described, draw } from "./draw.ts";
import { Bench, SECRET, skipOf } from "./run.ts";

describe("the user's settings decide where the load goes", { concurrency: 4 }, () => {
  const bench = new Bench();
  before(() => bench.start());
  after(() => bench.end());

  for (const seed of seedsOf("4,34,157", "1-200")) {
    const run = draw(seed);
    it(described(run), { skip: skipOf(run) }, async () => {
      const reference = await bench.withTool(run);
      assert.notDeepEqual(reference.counts, {}, reference.text);
      let ours = await bench.withLoadswarm(run);
      const hasSent = Object.keys(ours.counts).length > 0;
      if (run.mayStop && !hasSent) {
        assert.equal(ours.code, 111, ours.text);
        assert.ok(ours.text.includes(`--include-env ${ours.name}`), ours.text);
        ours = await bench.withLoadswarm(run, { more: ["--include-env", ours.name] });
      } else if (run.mayRefuse && !hasSent) {
        assert.equal(ours.code, 104, ours.text);
        assert.ok(ours.text.includes("loadswarm k6 run"), ours.text);
        ours = await bench.withLoadswarm(run, { imitates: true });
      }
      // The exit code is not judged, because a stall of the machine makes so short a run incomplete.
      assert.deepEqual(ours.counts, reference.counts, ours.text);
      assert.doesNotMatch(ours.shown, new RegExp(`${SECRET}|UNRELATED_SETTING`));
    });
  }
});
