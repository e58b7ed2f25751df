// Tests which variables of a processor's module are named as used up.
// Process: its own, because it calls esbuild outside a build, and the idle timer of another test would stop that.

import assert from "node:assert/strict";
import { it } from "node:test";
import { transform } from "esbuild";
import { withWatchedVariables } from "../../../../node/tools/artillery/loader/processor/watched-variables.ts";
import { HOST } from "../../../../node/tools/artillery/runtime/bundle.ts";
import { OwnState } from "../../../../node/tools/artillery/runtime/own-state.ts";

for (const [declared, used, named] of [
  ["const left = [1, 2]", "left.pop()", "left"],
  ["  const a = 1, left: number[] = [1, 2]", "left.shift()", "left"],
  ["const left = new Set([1, 2])", "left.delete(1)", "left"],
  ["const data = { coupons: [1, 2] }", "data.coupons.splice(0, 1)", "data"],
  ["const { rows: left } = { rows: [1, 2] }", "left.pop()", "left"],
  ["const rows = [1, 2]; let next = 0", "rows[next++]", "next"],
  ["const rows = [1, 2]; let left = rows.length", "rows[--left]", "left"],
  ["let left", "left ??= [1, 2, 3]; left.pop()", "left"],
  ["const left = []", "if (left.length === 0) left.push(1, 2, 3); left.pop()", "left"],
  ["const draw = (min, max = 100) => max", "draw(1)", null],
  ["const draw = (min, max = 100) => `)`, left = [1]", "left.pop()", "left"],
  ["const text = `\nlet absent = 1;\n`", "", null],
  ["const rows = [1, 2]", "rows[1]", null],
  ["const seen = []", "seen.push(1)", null],
  ["let expiresAt = 0", "expiresAt = Date.now()", null],
  ["const odd = { get left() { throw new Error() } }", "", null],
  ["const text = `\nlet for = 1;\n`; const left = [1]", "left.pop()", "left"],
])
  it(`names ${named ?? "nothing"} after ${declared}; ${used}`, async () => {
    const text = await withWatchedVariables("/test/p.ts", `${declared};\nexports.use = () => { ${used} };`, "ts");
    const [state, exports] = [new OwnState(), {}];
    new Function(HOST, "exports", (await transform(text, { loader: "ts" })).code)({ watch: state.watch }, exports);
    state.look();
    for (let user = 0; user < 2; user++) {
      exports.use();
      state.look();
    }
    assert.equal(/its own (\w+) \(p\.ts\),/.exec(state.warning())?.[1] ?? null, named);
    exports.use();
    state.look();
    assert.equal(state.warning(), null);
  });
