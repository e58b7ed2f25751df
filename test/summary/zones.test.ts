// Tests that every output shows the results by zone, marks the zone that has a problem, and keeps names as text.

import assert from "node:assert/strict";
import { it } from "node:test";
import { writeOutputs } from "../../node/cli/output/outputs.ts";
import { zonesOf } from "../../node/core/aggregation/zones.ts";
import { tagListText } from "../../node/plan/syntax/tag-list.ts";
import { readSummary } from "../../node/summary/read.ts";
import { markdown } from "../../node/summary/rendering/markdown.ts";
import { summaryPage } from "../../node/summary/rendering/page.ts";
import { summaryText } from "../../node/summary/rendering/text.ts";
import { selectZones } from "../../node/summary/rendering/zones.ts";
import { FakeIo } from "../cli/fake-io.ts";
import { fullSummary } from "./summaries.ts";
import { summaryWithZones, zone } from "./zone-summaries.ts";

const RENDERERS = [summaryText, (summary) => summaryText(summary, { mode: "full" }), summaryPage, markdown];

it("says nothing of zones for a run in one zone", () => {
  for (const render of RENDERERS) assert.doesNotMatch(render(fullSummary()), /zone/i);
});

it("lists the zones by weight, and marks only the one whose threshold failed", () => {
  const summary = summaryWithZones();
  const table = [
    "    ZONES   agents  planned    sent  count  failed    med  p(95)    max",
    "    eu           2   70.00%  70.00%    700       -   10ms   20ms   40ms",
    "    us           2   20.00%  20.00%    200   1.00%   45ms   90ms  180ms",
    "    asia ✗       2   10.00%  10.00%    100       -  200ms  400ms  800ms",
  ];
  assert.ok(summaryText(summary).includes(table.join("\n")), summaryText(summary));
  assert.match(
    markdown(summary),
    /\| `us` \| 2 \| 20.00% .*\n\| `asia` ❌ \| 2 \| 10.00% \| 10.00% \| 100 \| - \| 200ms \| 400ms/,
  );
  const rows = /<h2>Zones.*?<\/table>/s.exec(summaryPage(summary))[0].split("<tr>").slice(2);
  assert.deepEqual(
    rows.map((row) => [/width:(\d+)%/.exec(row)[1], row.includes("must be p(95)&lt;300, and is 400ms")]),
    [
      ["5", false],
      ["23", false],
      ["100", true],
    ],
  );
});

it("shows a zone that sent nothing and lost its agents, and no planned share without weights", () => {
  const silent = { agents: 1, requests: { total: 0, failed: 0 }, metrics: {} };
  for (const render of RENDERERS) {
    const text = render(fullSummary({ zones: { "": silent, us: { ...silent, share: 1, withoutAgents: true } } }));
    assert.match(text, /lost all its agents.*\(no zone\)/s);
    assert.doesNotMatch(text, /NaN|undefined|Infinity/);
  }
  assert.match(summaryText(fullSummary({ zones: { a: silent, b: silent } })), /ZONES +agents +sent/);
});

it("shows how many agents a zone had at once, if some were replaced", () => {
  const taking = [
    ["eu", 0, 10],
    ["eu", 10, Infinity],
    ["eu", 5, Infinity],
    ["us", 0, 10],
    ["us", 9, Infinity],
  ].map(([zone, fromMs, untilMs]) => ({ zone, fromMs, untilMs }));
  const { zones } = zonesOf({}, { ofZone: () => null }, taking, null);
  assert.deepEqual([zones.eu.agents, zones.eu.peakAgents, zones.us.agents, zones.us.peakAgents], [3, 2, 2, undefined]);
  const summary = readSummary(JSON.stringify(fullSummary({ zones })), "file");
  for (const render of RENDERERS) assert.deepEqual(render(summary).match(/\d \(\d in all\)/g), ["2 (3 in all)"]);
});

it("finds the thresholds of a zone with any name, and keeps that name as text", () => {
  for (const name of ["__proto__", "a,b:c", "x}", "<img src=x>|`", "\u001b[2J\nPASSED", "界".repeat(100)]) {
    const summary = summaryWithZones(name);
    summary.thresholds[2].metric = `http_req_duration{${tagListText([
      ["scenario", "s"],
      ["zone", name],
    ])}}`;
    const read = readSummary(JSON.stringify(summary), "file");
    assert.deepEqual(
      selectZones(read, 1).shown.map((row) => [row.name, row.problems.length]),
      [[name, 1]],
    );
    for (const render of RENDERERS) assert.doesNotMatch(render(read), /\u001b|^PASSED/m);
    assert.match(summaryText(read), /ZONES.* ✗\s+2 +10.00%/s);
    assert.doesNotMatch(summaryPage(read), /<img/);
  }
});

it("refuses a file with a broken zone, whatever its name", () => {
  for (const name of ["eu", "__proto__", "constructor"]) {
    const text = JSON.stringify(fullSummary({ zones: { [name]: { ...zone(1, 1), requests: null } } }));
    assert.throws(() => readSummary(text, "file"), /zones\b.* is missing or invalid/);
  }
});

it("follows another tool's summary, whose stdout a program may read, and leaves the verdict last", async () => {
  const written = async (summary, options) => {
    const io = new FakeIo();
    await writeOutputs(summary, { json: null, junit: null, html: null, hasText: false, ...options }, io);
    return `${io.stdout.text}|${io.stderr.text}`;
  };
  assert.match(await written(summaryWithZones(), {}), /^\|\n +ZONES.*800ms\n(the run failed: [^\n]*\n)+$/s);
  assert.match(await written(summaryWithZones(), { endsWithVerdict: true }), /^\n +ZONES.*800ms\nFAILED[^\n]*\n\|$/s);
  assert.match(await written(summaryWithZones(), { "summary-mode": "disabled" }), /^\|(the run failed: .*\n)+$/);
  assert.equal(await written(fullSummary({ thresholds: [] }), {}), "|");
});
