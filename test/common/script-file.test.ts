// Tests how an Artillery test that is a module is told from a k6 script.

import assert from "node:assert/strict";
import { it } from "node:test";
import { isArtilleryModule } from "../../node/common/script-file.ts";

it("a module is Artillery's if it exports scenarios, and nothing that k6 could run", () => {
  const texts = {
    "export const scenarios = []": true,
    "export { config, scenarios };": true,
    "export { scenarios, options };": false,
    "export { scenarios, main as default };": false,
    'import http from "k6/http"; export { scenarios };': false,
    "export { config };": false,
  };
  for (const [text, expected] of Object.entries(texts))
    assert.equal(isArtilleryModule("test.ts", Buffer.from(text)), expected, text);
});
