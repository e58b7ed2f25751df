// Tests the wire form of a poll's question.

import assert from "node:assert/strict";
import { it } from "node:test";
import { subjectFromWire, subjectToWire } from "../../node/wire/questions.ts";
import { forSeeds } from "../support/random.ts";

it("writes the questions that 0.9 knows as 0.9 does", () => {
  const questions = [
    undefined,
    { kind: "threads" },
    { kind: "ended", scenario: 1 },
    { kind: "vote", scenario: 1, startTimeMs: 20 },
  ];
  assert.deepEqual(
    questions.map((question) => subjectToWire({ run: "a-1", question })),
    ["a-1", "threads", "a-1 1 -", "a-1 1 20"],
  );
});

it("reads what it has written, and passes on any other text unchanged", () =>
  forSeeds(300, (random) => {
    const [run, scenario, startTimeMs] = [
      random.pick(["turn", "of", "a-1", "7"]),
      random.pick([0, 99]),
      random.pick([0, 86e6]),
    ];
    const question = random.pick([
      { kind: "turn" },
      { kind: "window", atMs: startTimeMs },
      { kind: "ended", scenario },
      { kind: "vote", scenario, startTimeMs },
      { kind: "voted", scenario, startTimeMs },
    ]);
    assert.deepEqual(subjectFromWire(subjectToWire({ run, question })), { run, question });
    const text = Array.from({ length: random.pick([1, 2, 3, 4, 5]) }, () =>
      random.pick(["turn", "of", "-", "3", "voted", "x"]),
    ).join(" ");
    assert.equal(subjectToWire(subjectFromWire(text)), text);
  }));
