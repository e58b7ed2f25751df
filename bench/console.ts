// Measures the console: its size, how soon it shows charts, and what an open page costs its agent.
// It needs Linux and a `chromium` on PATH.

import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { type Browser, chromium, type Page } from "playwright-core";
import { type AgentProcess, AgentProcesses, untilMembers } from "../node/cli/local/spawn-agents.ts";
import { readOptions, sized } from "./options.ts";

const STEPS = 20;
/** The run is this old when the measurement begins, so that its summary has points to send. */
const SETTLE_MS = Number(process.env["SETTLE_SECONDS"] ?? sized(60, 3)) * 1000;
const WINDOW_MS = sized(15_000, 500);
const ROUNDS = sized(2, 1);
const LOADS = sized(5, 1);
const QUIET = "gpu quic background-networking component-update sync".split(" ").map((name) => `--disable-${name}`);

export async function run(args: string[]): Promise<void> {
  readOptions(args, {});
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  const executablePath = folders.map((folder) => join(folder, "chromium")).find((path) => existsSync(path));
  if (executablePath === undefined) throw new Error("chromium is not on PATH");
  let requests = 0;
  const target = createServer((_request, response) => response.end(() => requests++));
  await once(target.listen(0, "127.0.0.1"), "listening");
  const processes = new AgentProcesses();
  const state = mkdtempSync(join(tmpdir(), "loadswarm-bench-"));
  const browser = await chromium.launch({ executablePath, args: QUIET });
  try {
    const agent = await startSwarm(processes, state, `http://127.0.0.1:${(target.address() as AddressInfo).port}`);
    await sleep(SETTLE_MS);
    await measureLoads(browser, agent.apiUrl);
    await measureCost(browser, agent);
    if (requests === 0) throw new Error("The run sent no request.");
  } finally {
    await Promise.all([browser.close(), processes.killAll()]);
    target.close();
    rmSync(state, { recursive: true, force: true });
  }
}

/** Starts three agents and a run on them, and returns the first. */
async function startSwarm(processes: AgentProcesses, state: string, target: string): Promise<AgentProcess> {
  const cache = fileURLToPath(new URL("../node_modules/.cache/node", import.meta.url));
  const start = (name: string, peers: string[]) => {
    const env = { NODE_COMPILE_CACHE: cache, XDG_STATE_HOME: join(state, name) };
    return processes.start({ env, name, join: peers, flags: ["--workers", "1"] });
  };
  const first = await start("one", []);
  await Promise.all(["two", "three"].map((name) => start(name, [first.listen])));
  await untilMembers(first.apiUrl, 3, 60_000);
  const flow = Array.from({ length: STEPS }, (_, i) => ({ get: `/${i}` }));
  const scenarios = { all: { executor: "constant-arrival-rate", rate: 3, duration: "9m50s", flow } };
  const body = JSON.stringify({ name: "console", target, scenarios });
  const response = await fetch(`${first.apiUrl}/api/v1/runs`, { method: "POST", body });
  if (!response.ok) throw new Error(await response.text());
  return first;
}

async function untilCharts(page: Page, url: string): Promise<number> {
  await page.goto(url, { waitUntil: "commit" });
  // The page's content security policy forbids the `eval` on which `waitForFunction` relies.
  return page.evaluate(`new Promise(function check(resolve) {
    if (document.querySelector(".chart canvas")) resolve(Math.round(performance.now()));
    else setTimeout(check, 10, resolve);
  })`);
}

/** Each page has an empty cache. For the first one, the agent also bundles the console. */
async function measureLoads(browser: Browser, url: string): Promise<void> {
  const timesMs: number[] = [];
  let sizeBytes = 0;
  for (let load = 0; load <= LOADS; load++) {
    const page = await browser.newPage();
    timesMs.push(await untilCharts(page, url));
    sizeBytes = await page.evaluate(`performance.getEntries().filter(({ name }) => !name.includes("/api/"))
      .reduce((sum, { encodedBodySize = 0 }) => sum + encodedBodySize, 0)`);
    await page.close();
  }
  const [firstMs, ...laterMs] = timesMs;
  console.log(`the page with its editor: ${(sizeBytes / 1000).toFixed(1)} kB as transferred`);
  console.log(`charts: after ${firstMs} ms at first, then a median of ${laterMs.sort((a, b) => a - b)[LOADS >> 1]} ms`);
}

/** Alternates between no page and an open page, so that a drift of the machine affects both alike. */
async function measureCost(browser: Browser, { apiUrl }: AgentProcess): Promise<void> {
  const cpuSeconds = async (): Promise<number> => {
    const text = await (await fetch(`${apiUrl}/metrics`)).text();
    return Number(/^process_cpu_seconds_total (\S+)/m.exec(text)![1]);
  };
  const percent = async (): Promise<number> => {
    const before = await cpuSeconds();
    await sleep(WINDOW_MS);
    return (((await cpuSeconds()) - before) * 100_000) / WINDOW_MS / ROUNDS;
  };
  let [closed, open] = [0, 0];
  await cpuSeconds();
  for (let round = 0; round < ROUNDS; round++) {
    closed += await percent();
    const page = await browser.newPage();
    await untilCharts(page, apiUrl);
    open += await percent();
    await page.close();
  }
  const parts = `${open.toFixed(1)} % with it, ${closed.toFixed(1)} % without`;
  console.log(`an open console: ${(open - closed).toFixed(1)} % of a core of its agent (${parts})`);
}
