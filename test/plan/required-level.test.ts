// Checks which protocol level a plan needs, and which features are named for it.

import assert from "node:assert/strict";
import { it } from "node:test";
import { PROTOCOL_LEVEL } from "../../node/core/view/levels.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import { MIN_PROTOCOL_LEVEL, requiredLevel } from "../../node/plan/required-level.ts";
import { flow } from "./plan-text.ts";

const { plan } = parsePlan(flow({ get: "/" }));

it("a plan without a new feature needs the level of the previous release, which this release has too", () => {
  assert.deepEqual(requiredLevel(plan), { level: MIN_PROTOCOL_LEVEL, features: [] });
  assert.ok(PROTOCOL_LEVEL >= MIN_PROTOCOL_LEVEL);
});

it("a plan needs the highest level among the features that it uses, and only those of that level are named", () => {
  const feature = (name, above, isUsed) => ({ name, level: MIN_PROTOCOL_LEVEL + above, isUsedBy: () => isUsed });
  const known = [feature("a", 1, true), feature("b", 2, true), feature("c", 2, true), feature("d", 3, false)];
  assert.deepEqual(requiredLevel(plan, known), { level: MIN_PROTOCOL_LEVEL + 2, features: ["b", "c"] });
});

it("a script with copies of packages, or with a threshold on calls, is refused by agents of release 0.9", () => {
  const levelOf = (options, tags = {}) => requiredLevel({ ...plan, script: { options }, thresholds: [{ tags }] }).level;
  const shared = { usesPackages: true, packagesSendHttp: true };
  assert.deepEqual(
    [levelOf(shared), levelOf({ ...shared, copiesPackages: true }), levelOf(shared, { call: "a" })],
    [8, 9, 9],
  );
  assert.ok(PROTOCOL_LEVEL >= 9);
});
