// Compares random call shapes with a synchronous run.

import assert from "node:assert/strict";
import { it } from "node:test";
import { seedsOf } from "../../../../support/nightly.ts";
import { Random } from "../../../../support/random.ts";
import { compile, run, runPlainly, scriptOf } from "./harness.ts";
import { generateBody } from "./shape-generator.ts";

const SEEDS = seedsOf("1-30", "1-1000");
/** A few replayed seeds need not have every shape. */
const IS_SAMPLE = SEEDS.length >= 100;

it("gives generated scripts the effects of a synchronous run", async () => {
  let blocked = 0;
  for (const seed of SEEDS) {
    const body = generateBody(new Random(seed), false);
    const expected = await runPlainly(body);
    const { effects, unsupported } = await run(await compile({ "main.js": scriptOf(body) }));
    assert.deepEqual({ effects, unsupported }, { effects: expected, unsupported: [] }, `seed ${seed}:\n${body}`);
    if (expected.some((effect) => effect.startsWith("end"))) blocked++;
  }
  if (IS_SAMPLE) assert.ok(blocked > SEEDS.length / 2);
});

it("never lets a generated script differ in silence where it cannot wait", async (t) => {
  const outcomes = { right: 0, refused: 0, reported: 0 };
  for (const seed of SEEDS) {
    const body = generateBody(new Random(-seed), true);
    const program = await compile({ "main.js": scriptOf(body) }).catch((error) => {
      assert.match(error.message, /^main\.js:\d+:\d+: a blocking call/, `seed ${seed}:\n${body}`);
    });
    const result = program && (await run(program));
    const outcome = !result ? "refused" : result.unsupported.length > 0 ? "reported" : "right";
    outcomes[outcome]++;
    if (outcome === "reported") assert.match(result.unsupported[0], /main\.js:\d+/, `seed ${seed}:\n${body}`);
    if (outcome === "right") assert.deepEqual(result.effects, await runPlainly(body), `seed ${seed}:\n${body}`);
  }
  t.diagnostic(JSON.stringify(outcomes));
  if (IS_SAMPLE) assert.ok(Object.values(outcomes).every((count) => count > 0));
});
