// Compares the rates and times of real runs with what the target saw, alone and on three agents.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { scriptFile } from "../engine/sandbox/support.ts";
import { startTarget } from "../engine/support.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";

async function summaryOf(file, ...flags) {
  const result = await loadswarm("run", file, "--json", `${file}.json`, ...flags);
  return { ...result, summary: JSON.parse(readFileSync(`${file}.json`, "utf8")) };
}

for (const agents of ["1", "3"]) {
  it(`a script's rates cover its setup and its graceful stop, on ${agents} agents`, async () => {
    await using target = await startTarget();
    const file = scriptFile(`import http from "k6/http"; import { sleep } from "k6";
      export const options = { vus: 3, duration: "2s", thresholds: { http_reqs: ["rate>5"] } };
      export const setup = () => void sleep(1);
      export default function () { for (let i = 0; i < 6; i++) { http.get("${target.url}"); sleep(0.5); } }
      export const handleSummary = ({ state }) => ({ stdout: "took " + state.testRunDurationMs });`);
    const { code, stdout, summary } = await summaryOf(file, "--agents", agents, "--summary-export", `${file}.k6`);
    const seconds = Number(/took ([\d.]+)/.exec(stdout)[1]) / 1000;
    assert.ok(seconds >= 4, `the setup and one iteration take 4 s, but the run took ${seconds}`);
    const exported = JSON.parse(readFileSync(`${file}.k6`, "utf8")).metrics.http_reqs.rate;
    for (const rate of [summary.requests.rate, summary.thresholds[0].value, exported])
      assert.equal(Math.round(rate * seconds), target.seen.length);
    assert.equal(code, 99);
  });

  it(`a plan's rates last until its last request began, on ${agents} agents`, async () => {
    await using target = await startTarget();
    const file = join(temporaryFolder(), "plan.json");
    const flow = [{ get: "/first" }, { think: "3s" }, { get: "/last" }, { think: "6s" }];
    const scenarios = { one: { executor: "constant-vus", vus: 3, duration: "2s", flow } };
    writeFileSync(file, JSON.stringify({ name: "late", target: target.url, scenarios }));
    const { countedSeconds, requests } = (await summaryOf(file, "--agents", agents)).summary;
    assert.ok(countedSeconds >= 3 && countedSeconds < 9, `the rates cover ${countedSeconds} s`);
    assert.equal(Math.round(requests.rate * countedSeconds), target.seen.length);
  });
}

it("a script's refused connections have a duration only in k6's own metric", async () => {
  await using target = await startTarget();
  const closed = await startTarget();
  await closed[Symbol.asyncDispose]();
  const file = scriptFile(`import http from "k6/http";
    export const options = { iterations: 4 };
    export default () => void http.get(__ITER === 0 ? "${target.url}" : "${closed.url}", { tags: { name: "page" } });`);
  const { steps, metrics, series } = (await summaryOf(file)).summary;
  assert.deepEqual([steps.page.requests, steps.page.duration.count, metrics.http_req_duration.count], [4, 1, 4]);
  assert.equal(metrics.http_req_duration.min, 0);
  const medians = series.map(({ p50 }) => p50).filter((ms) => ms > 0);
  assert.ok(medians.length === 1 && medians[0] > 0.9 * steps.page.duration.min, String(medians));
});
