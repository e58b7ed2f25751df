// Tests which rates may be empty in a healthy run.

import assert from "node:assert/strict";
import { it } from "node:test";
import { failureRatesIn } from "../../../../node/tools/k6/loader/failure-rates.ts";

for (const [uses, expected] of [
  ["check(res, checks) || failed.add(1);", ["errors"]],
  ["if (!ok) failed.add(true, { step }); else other.add(0);", ["errors"]],
  ["failed.add(!ok);", []],
  ["if (ok) failed.add(0); else failed.add(1);", []],
  ["failed.add(1 - ok);", []],
  ["record(failed, ok);", []],
])
  it(`finds ${expected.length} in ${uses}`, () => {
    assert.deepEqual(failureRatesIn(`var failed = new Rate("errors");\n${uses}`), expected);
  });
