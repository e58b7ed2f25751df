// Runs a real browser with enough CPU and with too little, and checks the verdict.
// Kind: real-time, because a busy machine would starve the healthy browser too.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { WITHOUT_CHROMIUM as skip } from "../../../support/browser.ts";
import { loadswarmIn, temporaryFolder } from "../../../support/cli.ts";
import { measure } from "../../../support/measure.ts";
import { itNightly } from "../../../support/nightly.ts";

/** The page computes a fixed amount, so it takes longer when it has to share a core. */
const PAGE = "<script>for (let i = 0, x = 0; i < 2e8; i++) x = (x * 31 + i) | 0</script><h1>Shop</h1>";

async function visit(t, vus, iterations) {
  const server = createServer((_, response) => response.writeHead(200, { "content-type": "text/html" }).end(PAGE));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const folder = temporaryFolder();
  const script = `import { browser } from "k6/browser";
    const withBrowser = { browser: { type: "chromium" } };
    export const options = { scenarios: { ui: { executor: "per-vu-iterations", vus: ${vus}, iterations: ${iterations}, options: withBrowser } } };
    export default async function () {
      const page = await browser.newPage();
      await page.goto("http://127.0.0.1:${server.address().port}/");
      await page.close();
    }`;
  writeFileSync(join(folder, "script.js"), script);
  const { code, stdout, stderr } = await loadswarmIn(folder, {}, "run", "script.js", "--json", "-");
  assert.notEqual(stdout, "", stderr);
  return { code, ...JSON.parse(stdout) };
}

it("passes a browser that has enough CPU, and has the vitals of its page over time", { skip }, (t) =>
  measure(async (timed) => {
    const { code, browser, outcome } = await visit(t, 1, 3);
    const [{ views, lcp }] = browser.pages;
    assert.deepEqual([browser.iterations, browser.pages.length, views, lcp.count], [3, 1, 3, 3]);
    assert.ok(Math.abs(Math.max(...lcp.course) / lcp.max - 1) < 0.02, JSON.stringify(lcp));
    timed(() => assert.deepEqual([code, browser.shortOfCpu], [0, undefined], outcome.headline));
  }),
);

const vus = 5 * availableParallelism();

itNightly(
  "makes a run with five busy VUs for each core INCOMPLETE",
  { skip: skip || (vus > 40 && "too many cores") },
  async (t) => {
    const { code, browser, outcome } = await visit(t, vus, 1);
    const { topic, claim } = outcome.findings[0];
    assert.deepEqual([code, topic, claim], [111, "browser short of CPU", "thresholds"], outcome.headline);
    assert.ok(browser.shortOfCpu.maxVus < vus / 2, JSON.stringify(browser.shortOfCpu));
  },
);
