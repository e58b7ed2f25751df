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

  for (const seed of seedsOf("4-5,16,34,60", "1-200")) {
    const run = draw(seed);
    it(described(run), { skip: skipOf(run.kind) }, async () => {
      const reference = await bench.withTool(run);
      assert.notDeepEqual(reference.counts, {}, reference.text);
      let ours = await bench.withLoadswarm(run);
      if (run.mayStop && ours.code !== 0) {
        assert.deepEqual({ code: ours.code, counts: ours.counts }, { code: 111, counts: {} }, ours.text);
        assert.ok(ours.text.includes(`--include-env ${ours.name}`), ours.text);
        ours = await bench.withLoadswarm(run, { more: ["--include-env", ours.name] });
      } else if (run.mayRefuse && ours.code !== 0) {
        assert.deepEqual({ code: ours.code, counts: ours.counts }, { code: 104, counts: {} }, ours.text);
        assert.ok(ours.text.includes("loadswarm k6 run"), ours.text);
        ours = await bench.withLoadswarm(run, { imitates: true });
      }
      assert.deepEqual({ code: ours.code, counts: ours.counts }, { code: 0, counts: reference.counts }, ours.text);
      assert.doesNotMatch(ours.shown, new RegExp(`${SECRET}|UNRELATED_SETTING`));
    });
  }
});
