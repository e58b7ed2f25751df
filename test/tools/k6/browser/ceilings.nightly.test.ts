// Runs pages that keep sending on an agent with ceilings. The site's log is the judge.

import assert from "node:assert/strict";
import { after, describe, it } from "node:test";
import { AgentProcesses } from "../../../support/agents.ts";
import { WITHOUT_CHROMIUM } from "../../../support/browser.ts";
import { PRIVATE_FOLDERS } from "../../../support/cli.ts";
import { folderWith, startSite, WITH_BROWSER } from "./support.ts";

const processes = new AgentProcesses();
after(() => processes.killAll());

const POLLING = `<script>setInterval(() => fetch("/poll" + location.search), 50)</script>`;
/** A request that was sent in time may be logged this much later on a busy machine. */
const LATE_MS = 1000;

/** The script marks its start without the browser, which is slow to open a page. */
async function run(ceiling, scenario, stayMs) {
  using site = await startSite({ "/": POLLING });
  using folder = folderWith(`
    import { browser } from "k6/browser"; import http from "k6/http"; import { scenario } from "k6/execution";
    export const options = { scenarios: { ui: { ${scenario}, ${WITH_BROWSER} } } };
    export default async function () {
      http.get("${site.url}/start");
      const page = await browser.newPage();
      await page.goto("${site.url}/?" + scenario.iterationInTest);
      await page.waitForTimeout(${stayMs});
    }`);
  const flags = ["--workers", "1", "--allow-scripts", "--browser", ...ceiling.split(" ")];
  const agent = await processes.start({ env: { ...process.env, ...PRIVATE_FOLDERS }, name: "strict", join: [], flags });
  const { code, stdout, stderr } = await folder.run(`run --to ${agent.apiUrl} script.js`);
  const timesOf = (pattern) =>
    site.log.filter(({ path }) => pattern.test(path)).map(({ atMs }) => atMs - site.log[0].atMs);
  return { code, text: stdout + stderr, timesOf };
}

describe("a browser under ceilings", { skip: WITHOUT_CHROMIUM }, () => {
  it("sends nothing after --allow-duration, also in a graceful stop", async () => {
    const scenario = `executor: "constant-vus", vus: 1, duration: "6s", gracefulStop: "15s"`;
    const { text, timesOf } = await run("--allow-duration 8s", scenario, 60_000);
    const lastMs = timesOf(/poll/).at(-1);
    assert.ok(lastMs > 6000 && lastMs < 8000 + LATE_MS, `the last request came after ${lastMs} ms\n${text}`);
  });

  it("opens pages no faster than --allow-rate, and does not pass", async () => {
    const scenario = `executor: "constant-vus", vus: 2, duration: "12s"`;
    const { code, text, timesOf } = await run("--allow-rate 0.2", scenario, 0);
    const pages = timesOf(/^\/\?/);
    assert.ok(pages.length >= 2 && pages.length <= 3, `pages were opened at ${pages}\n${text}`);
    assert.equal(code, 111, text);
    assert.match(text, /--allow-rate 0\.2/);
  });

  it("has no more pages sending than --allow-vus, although the script closes none", async () => {
    const scenario = `executor: "constant-arrival-rate", rate: 1, duration: "8s", preAllocatedVUs: 1, maxVUs: 4`;
    const { code, text, timesOf } = await run("--allow-vus 1", scenario, 1500);
    const visits = Array.from({ length: 9 }, (_, i) => timesOf(RegExp(`\\?${i}$`))).filter(({ length }) => length > 0);
    assert.ok(visits.length >= 2, text);
    visits.slice(1).forEach(([firstMs], i) => assert.ok(visits[i].at(-1) < firstMs, `two pages sent at ${firstMs} ms`));
    assert.notEqual(code, 0, text);
  });
});
