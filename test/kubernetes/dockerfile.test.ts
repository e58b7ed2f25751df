// Checks that the Dockerfile's images differ only in their tools.

import assert from "node:assert/strict";
import { it } from "node:test";
import { read } from "../conventions/repository.ts";

const instructionsOf = (name) =>
  read("Dockerfile")
    .split("\nFROM ")
    .find((stage) => stage.split("\n")[0].endsWith(` AS ${name}`))
    .split("\n")
    .slice(1)
    .filter((line) => line !== "" && !line.startsWith("#"));

it("the image with Python has the same user, settings and command as the others", () => {
  assert.deepEqual(instructionsOf("python-base"), instructionsOf("base"));
});
