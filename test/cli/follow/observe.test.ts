// Tests --observe, from the text of an endpoint to the series that a report names.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { join } from "node:path";
import { test } from "node:test";
import { SeriesLog } from "../../../node/agent/observe/series-log.ts";
import { observerOf } from "../../../node/cli/follow/observe.ts";
import { judge } from "../../../node/summary/comparing/baseline.ts";
import { movedSeries, movedTexts } from "../../../node/summary/comparing/moved.ts";
import { exitCode } from "../../../node/summary/judging/judge.ts";
import { readSummary } from "../../../node/summary/read.ts";
import { markdown } from "../../../node/summary/rendering/markdown.ts";
import { summaryPage } from "../../../node/summary/rendering/page.ts";
import { summaryText } from "../../../node/summary/rendering/text.ts";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { runMaker } from "../../summary/noisy-runs.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { forSeeds } from "../../support/random.ts";

const io = { env: { XDG_CONFIG_HOME: temporaryFolder() } };

/** Returns what a run has observed of an endpoint whose text at each second is `textAt(second)`. */
async function observed(textAt, scrapes = 10) {
  const log = new SeriesLog();
  for (let t = 0; t < scrapes; t++) await log.add(textAt(t), 1000 * t);
  const counts = { scrapes, failed: 0 };
  return { observed: { ...counts, sources: [{ url: "http://app", ...counts, ...log.digest(0, Infinity, 3000) }] } };
}

test("counters are judged as rates, and neither a restart nor one spike is a change", async () => {
  const before = await observed((t) => `# TYPE hits counter\nhits ${5 * t}\nwaiting 0\nspike 0\nok_total ${t}`);
  const after = await observed(
    (t) =>
      `# TYPE hits counter\nhits ${900 + 5 * t}\nwaiting 12\nspike ${t === 4 ? 9 : 0}\nok_total ${1 + (t % 5)}\nerrors_total ${2 * t}`,
  );
  assert.deepEqual(movedTexts(movedSeries([before], after)).sort(), [
    "errors_total went from 0/s to 2/s",
    "waiting went from 0 to 12",
  ]);
});

test("a series that only grew with the load has not moved", async () => {
  const before = await observed((t) => `hits_total ${t}\nsize 8\nwaiting 1\nidle 0`);
  const after = await observed((t) => `hits_total ${3 * t}\nsize 8\nwaiting 40\nidle 0`);
  assert.deepEqual(movedTexts(movedSeries([before], after, 3)), ["waiting went from 1 to 40"]);
});

test("100,000 series of one metric do not hide another, and a long run keeps few points", async () => {
  const flood = Array.from({ length: 100_000 }, (_, i) => `user{id="${i}"} 1\n`).join("");
  const [{ series, leftOut }] = (await observed(() => `${flood}waiting 3`, 1)).observed.sources;
  assert.deepEqual([series.length, leftOut, series.at(-1).name], [201, 99_800, "waiting"]);
  assert.ok((await observed((t) => `a ${t}`, 200)).observed.sources[0].series[0].points.length <= 60);
});

test("any labels are read whole, and any value leaves a summary that can be read", async () => {
  const names = [];
  const pieces = ["}", "{", '\\"', "\\\\", " 7", ",", "#", "é", "\\n"];
  forSeeds(200, (random) => names.push(`m${names.length}{a="${pieces.map(() => random.pick(pieces)).join("")}"}`));
  const run = await observed(
    (t) => `${names.join(" 2 1700000000\r\n")} 2e0 # {id="1"} 9\nb NaN\nc +Inf\nd ${t}e307\n{`,
  );
  const [{ series }] = readSummary(JSON.stringify({ ...runMaker(0)(), ...run }), "file").observed.sources;
  assert.deepEqual(
    series.map(({ name, mean }) => [name, mean]),
    names.map((name) => [name, 2]),
  );
});

test("a worse run names at most five series, whose labels stay text in every report", async () => {
  const run = runMaker(0.002);
  const at = (value) => observed(() => [..."abcdefg"].map((name) => `${name}{x="<img>\u001b[2J"} ${value}`).join("\n"));
  const before = [{ ...run(), ...(await at(1)) }];
  assert.equal(judge({ ...run(), ...(await at(9)) }, before, 10).moved, undefined);
  const summary = { ...run({ slower: 3 }), ...(await at(9)) };
  summary.baseline = judge(summary, before, 10);
  assert.equal(summary.baseline.moved.length, 5);
  for (const text of [summaryText(summary), markdown(summary), summaryPage(summary)])
    assert.ok(text.includes("went from 1 to 9") && !text.includes("\u001b"));
  assert.doesNotMatch(summaryPage(summary) + markdown(summary).replace(/`[^`]*`/g, ""), /<img/);
});

test("an endpoint needs --allow-target, and one that never responds is mentioned once and fails nothing", async (t) => {
  const server = createServer().listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const observe = [`http://ann:hunter22@127.0.0.1:${server.address().port}/metrics`];
  await assert.rejects(observerOf({ observe, "allow-target": ["127.0.0.2"] }, io), { code: "TARGET_REFUSED" });
  await assert.rejects(observerOf({ observe: ["metrics"] }, io), { code: "USAGE" });
  const observing = (await observerOf({ observe }, io))();
  await once(server, "request");
  const run = runMaker(0)();
  const summary = { ...run, ...observing.end(run) };
  assert.deepEqual([exitCode(summary), summaryText(summary).match(/\/metrics/g).length], [0, 1]);
  assert.doesNotMatch(JSON.stringify(summary), /hunter22/);
});

test("counters without a type are rates, and neither an uptime nor a failed collector is a change", async () => {
  const textOf = (age, threads, waiting) => (t) =>
    [
      `# TYPE queries untyped\nqueries ${50 * (age + t)}`,
      `# TYPE process_uptime_seconds gauge\nprocess_uptime_seconds ${age + t}`,
      `threads_created ${28 + threads * t}\nhits_created ${age * 1e9}\nwaiting ${waiting + (t % 2)}`,
      t % 3 === 1 ? "" : `rows_total ${9 * (age + t)}`,
    ].join("\n");
  const moved = movedSeries([await observed(textOf(10, 0, 0))], await observed(textOf(900, 4, 8)));
  assert.deepEqual(movedTexts(moved), ["threads_created went from 0/s to 4/s", "waiting went from 0.5 to 8.5"]);
});

test("a run that is too short for two scrapes gets no rate from the idle time around it", async () => {
  const log = new SeriesLog();
  for (const [t, hits] of [0, 0, 30, 50].entries())
    await log.add(`hits_total ${hits}\nwaiting ${t === 2 ? 8 : 0}`, 1000 * t);
  const { series, leftOut } = log.digest(1700, 2200, 3000);
  assert.deepEqual([series.map(({ name, mean }) => [name, mean]), leftOut], [[["waiting", 8]], 1]);
  assert.deepEqual(log.digest(2100, 2600, 3000), { series: [], leftOut: 2 });
});

test("a histogram is given as its mean, and a counter for each request", async () => {
  const page = (queries, ms) => (t) =>
    `query_seconds_sum{db="a"} ${(queries * t * ms) / 1000}\nquery_seconds_count{db="a"} ${queries * t}\nticks_total ${t}`;
  const before = { ...(await observed(page(100, 0.4))), requestsPerSecond: 50 };
  // The VUs of the slower run send fewer requests, which moves neither the ticks nor a counter that follows them.
  const after = { ...(await observed(page(200, 20))), requestsPerSecond: 10 };
  assert.deepEqual(movedTexts(movedSeries([before], after)).sort(), [
    'query_seconds_count{db="a"} went from 2 to 20 per request',
    'query_seconds{db="a"} went from 400µs to 20ms on average',
  ]);
  assert.deepEqual(movedSeries([before], { ...(await observed(page(20, 0.4))), requestsPerSecond: 10 }), []);
});

test("the warm-up is left out of a series", async () => {
  const log = new SeriesLog();
  for (let t = 0; t < 10; t++) await log.add(`waiting ${t < 4 ? 100 : 1}`, 1000 * t);
  assert.equal(log.digest(0, Infinity, 10, 4000).series[0].mean, 1);
});

test("a scrape has the token, and trusts what the test trusts", async (t) => {
  const seen = [];
  const server = createTlsServer({ key: KEY, cert: CERTIFICATE }, ({ headers }, response) => {
    seen.push(headers.authorization);
    response.end("up 1\n");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const file = join(temporaryFolder(), "token");
  writeFileSync(file, "s3cret\n");
  const options = { observe: [`https://127.0.0.1:${server.address().port}/metrics`], "observe-token-file": file };
  const scrapedWith = async (tls) => {
    const plan = { targets: [], scenarios: [], tls, files: { "ca.pem": { sha256: "ca" } } };
    const loaded = { plan, blobs: new Map([["ca", Buffer.from(CERTIFICATE)]]) };
    using _observing = (await observerOf({ ...options, loaded }, io))();
    const [event] = await Promise.race([once(server, "request"), once(server, "tlsClientError")]);
    return event.url === "/metrics";
  };
  assert.equal(await scrapedWith({ insecure: true }), true);
  assert.equal(await scrapedWith({ ca: "ca.pem", cert: "{{ secret.CERT }}", key: "{{ secret.KEY }}" }), true);
  assert.deepEqual(seen, ["Bearer s3cret", "Bearer s3cret"]);
  assert.equal(await scrapedWith(undefined), false);
});

test("the scrapes themselves and a runtime's usual garbage collection are no clues", async () => {
  const page = (factor: number, pauseS: number, waiting: number) => (t: number) =>
    [
      `go_gc_duration_seconds{quantile="0.75"} ${pauseS}`,
      `go_gc_duration_seconds_sum ${factor * pauseS * t}\ngo_gc_duration_seconds_count ${factor * t}`,
      `go_memstats_heap_idle_bytes ${factor * 1e6}\npython_gc_collections_total{generation="0"} ${factor * t}`,
      `promhttp_metric_handler_requests_total{code="200"} ${t / factor}\npg_exporter_last_scrape_duration_seconds ${factor}`,
      `http_requests_total{handler="/metrics"} ${t / factor}\npool_waiting ${waiting}`,
    ].join("\n");
  const of = async (...figures: Parameters<typeof page>) => {
    const run = await observed(page(...figures));
    run.observed.sources[0].url = "http://app/metrics";
    return run;
  };
  const before = await of(1, 0.0001, 0);
  const clues = async (...figures: Parameters<typeof page>) => movedTexts(movedSeries([before], await of(...figures)));
  assert.deepEqual(await clues(4, 0.0009, 0), []);
  assert.deepEqual(await clues(4, 0.0009, 12), ["pool_waiting went from 0 to 12"]);
  assert.ok((await clues(4, 0.05, 0)).includes("go_gc_duration_seconds went from 100µs to 50ms on average"));
});
