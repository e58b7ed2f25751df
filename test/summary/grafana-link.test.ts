// Tests how links to Grafana are built, and that reports show only safe ones.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { grafanaHomeOf, grafanaLinkOf, withGrafanaLink } from "../../node/summary/grafana-link.ts";
import { readSummary } from "../../node/summary/read.ts";
import { grafanaNote } from "../../node/summary/rendering/grafana.ts";
import { markdown } from "../../node/summary/rendering/markdown.ts";
import { summaryPage } from "../../node/summary/rendering/page.ts";
import { summaryText, supplementText } from "../../node/summary/rendering/text.ts";
import { fullSummary } from "./summaries.ts";

describe("a link to Grafana", () => {
  for (const [base, home] of [
    ["https://g.test", "https://g.test/d/loadswarm-runs"],
    ["http://g.test:3000/a/b", "http://g.test:3000/a/b/d/loadswarm-runs"],
    ["https://g.test/a/", "https://g.test/a/d/loadswarm-runs"],
    ["https://g.test/a/?orgId=2#top", "https://g.test/a/d/loadswarm-runs?orgId=2"],
  ])
    it(`keeps the path and the query of ${base}`, () => assert.equal(grafanaHomeOf(base), home));

  it("has no range before the run, reaches until now during it, and then ends", () => {
    const linkOf = (startedAt, endedAt) => {
      const summary = fullSummary({
        run: "r",
        startedAt,
        endedAt,
        countedSeconds: 0,
        setup: undefined,
        teardown: undefined,
      });
      return withGrafanaLink(summary, { url: "https://g.test/?orgId=2", pushMs: 1000 }).grafanaLink;
    };
    const [start, end] = [60_000, 90_000].map((ms) => new Date(ms).toISOString());
    const run = "https://g.test/d/loadswarm-run?orgId=2&var-run_id=r";
    assert.equal(linkOf(null, null), run);
    assert.equal(linkOf(start, null), `${run}&from=59000&to=now`);
    assert.equal(linkOf(start, end), `${run}&from=59000&to=93000`);
  });

  it("keeps a run's id as text", () => {
    const run = 'a&to=1#"><b> ü+';
    const { searchParams } = new URL(grafanaLinkOf("https://g.test", run, null));
    assert.deepEqual([...searchParams], [["var-run_id", run]]);
  });
});

describe("the link in a report", () => {
  const reportsOf = (grafanaLink) => {
    const summary = readSummary(JSON.stringify(fullSummary({ grafanaLink })), "stored.json");
    const texts = [summaryText(summary), summaryText(summary, { mode: "full" }), supplementText(summary, {})];
    return { texts, page: summaryPage(summary), markdown: markdown(summary), note: grafanaNote(grafanaLink) };
  };

  it("is whole, however long it is", () => {
    const link = `https://g.test/${"long/".repeat(50)}d/loadswarm-run?var-run_id=r&from=1&to=2`;
    const { texts, page, markdown } = reportsOf(link);
    for (const text of texts) assert.ok(text.split("\n").includes(`  grafana ${link}`), text);
    assert.ok(page.includes(`<a href="${link.replaceAll("&", "&amp;")}"`));
    assert.ok(markdown.includes(`\n\n[Open in Grafana](<${link}>)\n\n`));
  });

  it("cannot end early, or colour a terminal", () => {
    const { texts, page, markdown } = reportsOf('https://g.test/?a="><b>)\n\u001b[31m\\');
    const safe = "https://g.test/?a=%22%3E%3Cb%3E)%1B[31m";
    for (const text of texts) assert.ok(text.includes(`${safe}\\\n`), text);
    assert.ok(page.includes(`href="${safe}\\"`));
    assert.ok(markdown.includes(`(<${safe}%5C>)\n`));
  });

  for (const link of ["javascript:alert(1)", "data:text/html,a", "https://ana:pw@g.test/", "//g.test/", "https://", ""])
    it(`is left out if it is ${JSON.stringify(link)}`, () => assert.deepEqual(reportsOf(link), reportsOf(undefined)));
});
