import assert from "node:assert/strict";
import { test } from "node:test";
import { withFormulas, withoutFormula } from "../../node/common/csv-formula.ts";

test("a formula gets an apostrophe, which can be taken out again, and a number or other text gets none", () => {
  for (const text of ["=cmd(1)", "+1", "-1+1", "-", "@A", " =1", "\t=1", '"=1', "＝1"]) {
    assert.equal(withoutFormula(text), `'${text}`);
    assert.equal(withFormulas(`1,'${text},"'${text}"`), `1,${text},"${text}"`);
  }
  assert.equal(withoutFormula("a;=1\n-b"), "a;'=1\n'-b");
  for (const text of ["-1", "-0.25", "-1e-7", "a=1", "a-b", "'=1", ""]) assert.equal(withoutFormula(text), text);
  assert.equal(withFormulas("1,got '-x','a"), "1,got '-x','a");
});
