// Tests how the outputs show the examples of failures, their times and what they share.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parse } from "csv-parse/sync";
import type { Failure, Summary } from "../../node/core/summary-type.ts";
import { commonText, spanText } from "../../node/summary/examples.ts";
import { withoutExamples, withoutSamples } from "../../node/summary/failures.ts";
import { failedChecks, failedRequests } from "../../node/summary/judging/causes.ts";
import { failuresCsv } from "../../node/summary/rendering/csv.ts";
import { junit } from "../../node/summary/rendering/junit.ts";
import { markdown } from "../../node/summary/rendering/markdown.ts";
import { summaryPage } from "../../node/summary/rendering/page.ts";
import { summaryText, supplementText } from "../../node/summary/rendering/text.ts";
import { withEachCauseOnce } from "../../node/summary/shared-causes.ts";
import { HOSTILE, RAW_CONTROL } from "../support/controls.ts";
import { unwrapped } from "../support/unwrapped.ts";
import { exampleOf, REVOKED, ROW, SLOW, summaryWithExamples } from "./example-summaries.ts";

const { common: _common, ...UNSHARED } = REVOKED;
const textOf = (summary: Summary): string => unwrapped(summaryText(summary));
const OUTPUTS = [textOf, markdown, junit, summaryPage, failuresCsv];

describe("what failures share", () => {
  it("is said in a few words", () => {
    const texts = [
      { count: 100, row: ROW },
      { count: 100, instance: "10.0.3.7" },
      { count: 100, agent: "b" },
      { count: 97, zone: "eu", vu: 0 },
      { count: 100 },
    ].map((common) => commonText({ count: 100, common }));
    const expected = ["all 100 with users.csv line 39", "all from 10.0.3.7", "all on agent b"];
    assert.deepEqual(texts, [...expected, "97 of 100 in zone eu, in VU 0", null]);
  });

  it("is in every output, with the times of the first and the last", () => {
    for (const render of OUTPUTS) {
      assert.match(render(summaryWithExamples()), /all 4 with users\.csv line 39/i, render.name);
      assert.match(render(summaryWithExamples()), /12:42:09\.250[^]*12:42:13\.250/, render.name);
      assert.doesNotMatch(render(summaryWithExamples({ failures: [UNSHARED] })), /all 4|in common \|/i, render.name);
    }
  });

  it("follows another tool's summary, with the command that shows more", () => {
    const text = supplementText(summaryWithExamples(), { failuresCommand: "loadswarm failures r1" });
    assert.match(text, /orders: status 401 Unauthorized, 4 times; all 4 with users\.csv line 39[^]*failures r1\n/);
  });

  it("is in the verdict's reason, counted over all steps with that cause", () => {
    const reason = (...failures: Failure[]) => failedRequests(summaryWithExamples({ failures }))[0]!.brief;
    assert.match(reason(REVOKED, { ...REVOKED, name: "cart" }), /Unauthorized \(all 8 with users\.csv line 39\)$/);
    assert.match(reason(REVOKED, { ...UNSHARED, name: "cart", count: 50 }), /Unauthorized$/);
    const check = { ...REVOKED, kind: "check", reason: "is whole", common: { count: 4, instance: "pod-2" } };
    for (const name of ["is whole", "orders: is whole"]) {
      const summary = summaryWithExamples({ failures: [check], checks: { [name]: { passes: 9, fails: 4 } } });
      assert.match(failedChecks(summary)[0]!.brief, /\(all from pod-2\)$/);
    }
  });
});

describe("the sum of several steps", () => {
  const sumsOf = (...failures: Failure[]) => withEachCauseOnce(summaryWithExamples({ failures })).summary.failures!;
  const early = [1, 2, 3, 11].map((second) => exampleOf(second));
  const other = { ...REVOKED, name: "cart", firstAt: early[0]!.at, lastAt: early[3]!.at, examples: early };

  it("has the five earliest examples, the outer times and what all share", () => {
    const [sum, ...rest] = sumsOf({ ...REVOKED, common: { count: 4, row: ROW, agent: "b" } }, other);
    assert.deepEqual(rest, []);
    assert.deepEqual(
      sum!.examples!.map(({ id }) => id),
      ["e1", "e2", "e3", "e9", "e10"],
    );
    assert.deepEqual([sum!.firstAt, sum!.lastAt, sum!.common], [other.firstAt, REVOKED.lastAt, { count: 8, row: ROW }]);
  });

  it("counts a step that failed too rarely to tell by its examples", () => {
    const once = (line: number) => ({
      ...UNSHARED,
      name: "cart",
      count: 1,
      examples: [exampleOf(1, { rows: [{ ...ROW, line }] })],
    });
    const many = { ...REVOKED, count: 20, common: { count: 20, row: ROW } };
    assert.equal(commonText(sumsOf(many, once(39))[0]!), "all 21 with users.csv line 39");
    assert.equal(commonText(sumsOf(many, once(7))[0]!), "20 of 21 with users.csv line 39");
  });

  it("is not made if the steps share different things", () => {
    const failures = [REVOKED, { ...other, common: { count: 4, agent: "c" } }];
    assert.deepEqual(sumsOf(...failures), failures);
  });
});

describe("examples", () => {
  it("are one for each failure in the text, all in the report, and none in Markdown", () => {
    const summary = summaryWithExamples({ targets: ["http://shop.test"] });
    assert.match(textOf(summary), /first: 12:42:09\.250 UTC, agent b, VU 3, POST \/orders\?of=u9,\s+request id req-9/);
    assert.doesNotMatch(textOf(summary), /req-10/);
    assert.match(summaryPage(summary), /req-9[^]*req-10[^]*Slowest requests[^]*req-20/);
    assert.doesNotMatch(markdown(summary), /req-|of=u/);
    const [row] = parse<Record<string, string>>(failuresCsv(summary), { columns: true });
    assert.deepEqual([row!["First"], row!["Last"]], [REVOKED.firstAt, REVOKED.lastAt]);
  });

  it("come with the command that shows them only if there are any", () => {
    const options = { failuresCommand: "loadswarm failures r1 --to k8s://load" };
    assert.match(summaryText(summaryWithExamples(), options), /: loadswarm failures r1 --to k8s:\/\/load\n/);
    assert.doesNotMatch(summaryText(summaryWithExamples({ failures: [], thresholds: [] }), options), /failures r1/);
  });

  it("of slow requests are in the text only if a threshold on a duration was crossed", () => {
    const isShown = (metric: string, ok: boolean): boolean =>
      textOf(summaryWithExamples({ thresholds: [{ metric, expression: "avg<1", ok, value: 2 }] })).includes("req-20");
    assert.deepEqual(
      [
        isShown("http_req_duration{name:x}", false),
        isShown("http_req_duration", true),
        isShown("http_req_failed", false),
      ],
      [true, false, false],
    );
  });

  it("stay text, whatever the target has sent", () => {
    const text = `</code><script>"]]>${HOSTILE}\nPASSED: no`;
    const example = exampleOf(1, { at: text, url: text, requestId: text, agent: text, instance: text });
    const failure = { ...REVOKED, firstAt: text, examples: [example], common: { count: 4, instance: text } };
    const summary = summaryWithExamples({ failures: [failure], slowestRequests: [{ ...example, name: text }] });
    for (const render of [...OUTPUTS, (one: Summary) => supplementText(one, {})]) {
      assert.doesNotMatch(render(summary).replaceAll("\r\n", "\n"), RAW_CONTROL, render.name);
      assert.doesNotMatch(render(summary), /^PASSED: no/m, render.name);
    }
    for (const render of [junit, summaryPage]) assert.doesNotMatch(render(summary), /<script/);
  });

  it("stay with --no-samples, and are left out of a kept baseline", () => {
    const summary = summaryWithExamples();
    const whole = withoutSamples({
      ...summary,
      wholeRun: { requests: summary.requests, metrics: {}, checks: {}, failures: [REVOKED] },
    });
    assert.doesNotMatch(JSON.stringify(whole), /revoked/);
    assert.deepEqual([whole.failures![0]!.examples, whole.slowestRequests], [REVOKED.examples, [SLOW]]);
    assert.doesNotMatch(JSON.stringify(withoutExamples(whole)), /req-\d/);
  });
});

it("a span has its second day only if that is another", () => {
  assert.equal(spanText(REVOKED), "from 2027-01-09 12:42:09.250 to 12:42:13.250 UTC");
  const lastAt = "2027-01-10T00:00:01.000Z";
  assert.equal(spanText({ ...REVOKED, lastAt }), "from 2027-01-09 12:42:09.250 to 2027-01-10 00:00:01.000 UTC");
  assert.equal(spanText({ ...REVOKED, firstAt: lastAt, lastAt }), "at 2027-01-10 00:00:01.000 UTC");
});

it("the table of instances has a column for failed checks if there are any", () => {
  const part = {
    origin: "http://shop.test",
    requests: 40,
    failed: 0,
    duration: summaryWithExamples().steps["movie"]!.duration,
  };
  const good = { ...part, name: "pod-good" };
  const summary = summaryWithExamples({ addresses: [good, { ...part, name: "pod-bad", failedChecks: 10 }] });
  for (const render of [textOf, markdown, summaryPage]) {
    assert.match(render(summary), /failed checks[^]*pod-bad[^]{0,60}25\.00%/i, render.name);
    assert.doesNotMatch(render({ ...summary, addresses: [good] }), /failed checks/i, render.name);
  }
});
