// Tests what a Job says of the variables that its test lacked.

import assert from "node:assert/strict";
import { it } from "node:test";
import { warnOfMisses } from "../../../node/cli/follow/left-behind.ts";
import { LEFT_BEHIND } from "../../../node/loader/options/environment.ts";

it("a Job names the variables that its test read in vain, except those of a machine", () => {
  const lines = [];
  const io = { env: { [LEFT_BEHIND]: "hashes" }, stderr: { write: (text) => lines.push(text) } };
  warnOfMisses({ state: "finished", unsetVariables: ["HOME", "TOKEN_2"] }, io);
  assert.match(lines.join(""), /found no variable TOKEN_2;/);
});
