// Runs a script with a browser and with HTTP on three agents, through a kill and a stop. The site's log is the judge.

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { after, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { orElse } from "../../../../node/common/or-else.ts";
import { AgentProcesses } from "../../../support/agents.ts";
import { WITHOUT_CHROMIUM } from "../../../support/browser.ts";
import { loadswarm, PRIVATE_FOLDERS } from "../../../support/cli.ts";
import { until } from "../../../support/until.ts";
import { folderWith, scriptOf, startSite, WITH_BROWSER } from "./support.ts";

const processes = new AgentProcesses();
after(() => processes.killAll());

const POLLING = `<script>setInterval(() => fetch("/poll" + location.search), 200)</script>`;
const hybrid = (url) => `
  import { browser } from "k6/browser"; import http from "k6/http"; import { sleep } from "k6";
  export const options = { scenarios: {
    ui: { executor: "constant-vus", vus: 3, duration: "5m", ${WITH_BROWSER} },
    api: { executor: "constant-vus", vus: 3, duration: "5m", exec: "api" },
  } };
  export function api() { http.get("${url}/api?vu=" + __VU); sleep(0.5); }
  export default async function () {
    const page = await browser.newPage();
    await page.goto("${url}/?vu=" + __VU + "&on=" + __ENV.LOADSWARM_ZONE);
    await page.screenshot({ path: "on-" + __ENV.LOADSWARM_ZONE + ".png" });
    await page.evaluate(() => fetch("/ready" + location.search).then(() => {}));
    await page.waitForTimeout(300000);
  }`;

/** Chromium's command line names its profile, which lies in its agent's temporary folder. */
const browsersIn = (folder) =>
  readdirSync("/proc").filter((pid) =>
    orElse(() => readFileSync(`/proc/${pid}/cmdline`, "utf8"), "").includes(`=${folder}/`),
  );

it("moves a killed agent's browser VUs, and ends all pages with the stop", { skip: WITHOUT_CHROMIUM }, async (t) => {
  using site = await startSite({ "/": POLLING });
  using folder = folderWith(hybrid(site.url));
  const temporaryOf = (name) => `${folder.path}/${name}`;
  const start = (name, join) => {
    mkdirSync(temporaryOf(name));
    const env = { ...process.env, ...PRIVATE_FOLDERS, TMPDIR: temporaryOf(name) };
    return processes.start({
      env,
      name,
      join,
      flags: ["--workers", "1", "--zone", name, "--allow-scripts", "--browser"],
    });
  };
  const a = await start("a", []);
  const [b, c] = await Promise.all(["b", "c"].map((name) => start(name, [a.listen])));
  await until(
    "three members",
    async () => (await (await fetch(`${a.apiUrl}/api/v1/members`)).json()).members.length === 3,
  );
  const command = folder.run(`k6 run --to ${a.apiUrl} script.js`);
  t.after(
    () =>
      t.passed ||
      t.diagnostic(
        site
          .paths()
          .filter((path) => !/poll|api/.test(path))
          .join(" "),
      ),
  );
  const since = (atMs, pattern) => site.log.filter((one) => one.atMs > atMs && pattern.test(one.path));
  const vusOf = (requests) => new Set(requests.map(({ path }) => /vu=(\d+)/.exec(path)[1]));
  await until("three pages", () => vusOf(since(0, /ready/)).size === 3, 120_000);
  const on = (name) => RegExp(`on=${name}`);
  const victim = [b, c].find(({ name }) => since(0, on(name)).length > 0);
  const [vus, moved] = [vusOf(since(0, /ready/)), vusOf(since(0, on(victim.name)))];
  assert.notDeepEqual(browsersIn(temporaryOf(victim.name)), []);

  const killedAtMs = performance.now();
  victim.kill();
  await until("the killed agent's Chromium has ended", () => browsersIn(temporaryOf(victim.name)).length === 0);
  const readyElsewhere = () => since(killedAtMs, RegExp(`ready.*on=[^${victim.name}]`));
  await until("the takeover", () => moved.isSubsetOf(vusOf(readyElsewhere())), 120_000);
  const takenAtMs = since(killedAtMs, on(`[^${victim.name}]`)).find((one) => moved.isSupersetOf(vusOf([one]))).atMs;
  assert.deepEqual(since(takenAtMs, on(victim.name)), [], "a VU ran on two agents at once");
  await until("all VUs send", () => vusOf(since(takenAtMs, /poll|api/)).size === 6);
  assert.deepEqual(vusOf(since(0, /poll/)), vus);

  assert.equal((await loadswarm("stop", "--all", "--to", a.apiUrl)).code, 0);
  const { stdout, stderr } = await command;
  const endedAtMs = performance.now();
  await sleep(1500);
  assert.deepEqual(since(endedAtMs, /^/), []);
  await until("all Chromiums have ended", () => browsersIn(folder.path).length === 0);
  assert.match(stdout, /browser_http_req_duration/, stderr);
  for (const { path } of readyElsewhere()) assert.ok(folder.has(`on-${path.at(-1)}.png`), stderr);
});

it("names an agent without --browser before any load", async () => {
  using site = await startSite();
  using folder = folderWith(scriptOf(`await page.goto("${site.url}/");`));
  const env = { ...process.env, ...PRIVATE_FOLDERS };
  const agent = await processes.start({ env, name: "plain", join: [], flags: ["--allow-scripts"] });
  const { code, stderr } = await folder.run(`k6 run --to ${agent.apiUrl} script.js`);
  assert.deepEqual([code, site.connections], [104, 0], stderr);
  assert.match(stderr, /started without --browser/);
});
