// The browser process of one run on one agent. It owns Playwright and Chromium, runs no code of the script, and ends
// together with Chromium and with its agent.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { chromium } from "playwright-core";
import { TargetGuard } from "../../../net/guard.ts";
import { tunnelNetworkOf } from "../../../net/network.ts";
import type { FromAgent, FromBrowser, ToAgent, ToBrowser } from "../messages.ts";
import { CpuMeter } from "./cpu.ts";
import { DevTools } from "./devtools.ts";
import { type Host, Visit } from "./visit.ts";

/** A page's process is killed above this size. Real pages stay far below it. */
const MAX_PAGE_BYTES = 2 * 2 ** 30;
/** The largest page is killed when the agent has less than this left, before the agent would end its load threads. */
const MIN_FREE_BYTES = 64 * 2 ** 20;
/** A page can fill about 200 MB in this time. */
const MEMORY_CHECK_MS = 200;

const send = (message: FromBrowser | ToAgent): void => void process.send!(message, () => {});

function die(why = ""): void {
  process.stderr.write(why, () => process.kill(process.platform === "win32" ? process.pid : 0, "SIGKILL"));
}

process.on("disconnect", die);
if (!process.connected) die();
// Playwright's calls may fail after their visit has ended.
process.on("unhandledRejection", () => {});
process.on("uncaughtException", (error) => die(error.message));

const visits = new Map<string, Visit>();
const cpu = new CpuMeter();
const waiting: (ToBrowser | FromAgent)[] = [];
let receive = (message: ToBrowser | FromAgent): void => void waiting.push(message);
let freeBytes = Number.POSITIVE_INFINITY;
process.on("message", (message: ToBrowser | FromAgent) => receive(message));

async function start(): Promise<Host> {
  const [{ settings }] = (await once(process, "message")) as [FromAgent & { kind: "start" }];
  const timer = setTimeout(die, settings.timeoutMs, "Chromium did not answer within K6_BROWSER_TIMEOUT");
  const devTools = new DevTools(settings, die);
  const browser = await chromium.connectOverCDP(devTools, { timeout: 0 });
  const userAgent = (await devTools.ask("Browser.getVersion")).userAgent.replace("Headless", "");
  clearTimeout(timer);
  send({ kind: "ready", identity: { version: browser.version(), userAgent } });
  const network = tunnelNetworkOf(settings.network, { files: settings.logins as never, secrets: {} });
  return { browser, devTools, userAgent, guard: new TargetGuard(settings.guard), network, send };
}

function serve(host: Host): void {
  receive = (message) => {
    if (message.kind === "memory") freeBytes = message.freeBytes;
    else if (message.kind !== "start")
      visits.getOrInsertComputed(message.visit, (id) => new Visit(id, host)).take(message);
  };
  waiting.splice(0).forEach(receive);
  setInterval(() => {
    send({ kind: "alive" });
    for (const [id, visit] of visits) if (visit.hasEnded) visits.delete(id);
    for (const visit of visits.values()) visit.check();
  }, 1000);
  if (process.platform !== "linux") return;
  // The first reading has Chromium's start, which belongs to no visit.
  void watchProcesses(host.devTools);
  setInterval(() => visits.size > 0 && watchProcesses(host.devTools), MEMORY_CHECK_MS);
}

/** Reports the waits for a CPU, and limits the memory. The page of a killed process crashes, which fails its iteration. */
async function watchProcesses(devTools: DevTools): Promise<void> {
  const { processInfo } = (await devTools.ask("SystemInfo.getProcessInfo")) as {
    processInfo: { id: number; type: string }[];
  };
  const open = visits
    .values()
    .filter(({ hasEnded }) => !hasEnded)
    .toArray();
  send({ kind: "cpu", visit: null, visits: open.length, ...cpu.read(processInfo.map(({ id }) => id)) });
  const pages = processInfo.filter(({ type }) => type === "renderer").map(({ id }) => ({ id, bytes: ownBytesOf(id) }));
  const largest = pages.sort((a, b) => b.bytes - a.bytes)[0];
  if (largest === undefined || (largest.bytes < MAX_PAGE_BYTES && freeBytes > MIN_FREE_BYTES)) return;
  freeBytes += largest.bytes;
  process.kill(largest.id, "SIGKILL");
}

function ownBytesOf(pid: number): number {
  return 1024 * Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "latin1"))?.[1] ?? 0);
}

start().then(serve, (error: Error) => die(error.message));
