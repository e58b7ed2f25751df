// Tests how an agent's release is read from its incarnation, and which runs and members belong to which release.

import assert from "node:assert/strict";
import { it } from "node:test";
import { canRead, firstIncarnation, levelOf, outdatedIn } from "../../../node/core/view/levels.ts";

const member = (id, level) => ({ id, incarnation: firstIncarnation(level) + 7 });

it("the level is in the bits of an incarnation above the lowest 32, as release 0.10 sends it", () => {
  assert.equal(firstIncarnation(9), 0x9_0000_0000);
  const levels = [0x8_ffff_ffff, 0x9_0000_0000, 0x9_ffff_ffff].map((incarnation) => levelOf({ incarnation }));
  assert.deepEqual(levels, [8, 9, 9]);
});

for (const [name, level, unreadable, expected] of [
  ["keeps a run of its own release", 9, undefined, true],
  ["keeps a run of the release before", 8, undefined, true],
  ["keeps a run without a level", undefined, undefined, true],
  ["does not keep a run of a newer release", 10, undefined, false],
  ["does not keep a run that it could not read", 9, [{ member: "b" }, { member: "a" }], false],
  ["keeps a run that another member could not read", 9, [{ member: "b" }], true],
])
  it(`a member ${name}`, () => {
    assert.equal(canRead(member("a", 9), { spec: { level }, control: { unreadable } }), expected);
  });

for (const [name, views, expected] of [
  ["nobody is outdated in a swarm of one old release", [{ a: 8, b: 8 }], []],
  ["all but the newest release are outdated", [{ a: 8, b: 10, c: 9 }], ["a", "c"]],
  ["a newer member of the next view counts, and nobody is named twice", [{ a: 9 }, { a: 9, b: 10 }], ["a"]],
])
  it(name, () => {
    const viewOf = (levels) => ({ members: Object.entries(levels).map((entry) => member(...entry)) });
    assert.deepEqual(outdatedIn(...views.map(viewOf)), expected);
  });
