// Tests a point of forms that the oracle's scripts do not reach.

import assert from "node:assert/strict";
import { it } from "node:test";
import { parseHTML } from "../../../../node/tools/k6/runtime/html/selection.ts";

it("a form honours checked and disabled without a value", () => {
  const page = '<form><input type="checkbox" name="terms" checked><input name="coupon" value="x" disabled></form>';
  assert.equal(parseHTML(page).find("form").serialize(), "terms=on");
});
