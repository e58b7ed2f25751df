// Tests the order in which `loadswarm failures` shows a run's causes.

import assert from "node:assert/strict";
import { it } from "node:test";
import { failureReportOf } from "../../node/summary/failure-report.ts";
import { fullSummary } from "./summaries.ts";

it("causes with a request come before more frequent ones without, and each kind keeps its order", () => {
  const cause = (name, kind, count, example) => ({ name, status: 0, kind, reason: name, count, examples: [example] });
  const failures = [
    cause("threw", "exception", 30, { id: "a" }),
    cause("login", "status", 20, { id: "b", url: "http://shop.test/login" }),
    cause("cart", "status", 10, { id: "c", url: "http://shop.test/cart" }),
  ];
  const report = failureReportOf(fullSummary({ failures }), {});
  assert.deepEqual(
    report.failures.map(({ name }) => name),
    ["login", "cart", "threw"],
  );
});
