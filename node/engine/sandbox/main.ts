// The main thread of a sandbox process. It never runs script code, so it can always terminate the threads that do. It
// also ends the process when the parent has exited.

import { flushCompileCache } from "node:module";
import { Budget } from "../../budget/budget.ts";
import { connectionsWithin, MIB, reserveBytesOf } from "../../budget/sizes.ts";
import { residentBytes } from "../../common/own-memory.ts";
import { resolveOwnModulesDirectly } from "../../common/own-modules.ts";
import { collectYoungGarbage } from "../threads/garbage.ts";
import type { Usage } from "../threads/process-engine.ts";
import type {
  Chunk,
  EngineSettings,
  FromSandbox,
  Purpose,
  Tenant,
  TenantHost,
  ToEngine,
  ToJob,
  ToSandbox,
} from "./messages.ts";

/** This is a little longer than the time between reports, which carry the usage too and so make the timer needless. */
const USAGE_INTERVAL_MS = 1200;
/** The process ends itself if ending the threads has not freed enough memory within this time. */
const MAX_EXHAUSTED_MS = 2000;

const files: Record<string, SharedArrayBuffer> = Object.create(null);
/** The resident memory at which this process would have used all that its agent had left. */
let agentLimitBytes = Number.POSITIVE_INFINITY;
let followLimit = (_limitBytes: number): void => {};
let checkMemory = (): void => {};
let usageTimer: NodeJS.Timeout | undefined;
let tenant: Tenant | null = null;
/** The messages that arrived while the engine or job module (`tenant`) was still loading. */
const waiting: (ToEngine | ToJob)[] = [];

resolveOwnModulesDirectly();
// Ignore signals that a terminal or systemd sends to the whole process group. The agent decides how a run ends.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => {});
process.on("disconnect", die);
if (!process.connected) die();

process.on("message", (message: ToSandbox) => {
  if (message.kind === "chunk") store(message);
  else if (message.kind === "engine" || message.kind === "job") void begin(message, message.memoryBytes);
  else if (message.kind === "memory") {
    agentLimitBytes = residentBytes() + message.freeBytes;
    followLimit(message.limitBytes);
    checkMemory();
  } else if (tenant === null) waiting.push(message);
  else tenant.receive(message);
});

/** Exits by SIGKILL, because a normal exit would wait for threads that may be stuck in a long native call. */
function die(): void {
  process.kill(process.pid, "SIGKILL");
}

function send(message: FromSandbox): void {
  // An answer carries the CPU and memory usage, because the parent may end this process as soon as it has the last one.
  const hasUsage = message.kind === "done" || message.kind === "report" || message.kind === "usage";
  if (hasUsage) usageTimer?.refresh();
  process.send!(hasUsage ? { ...message, usage: usageNow() } : message, () => {});
}

function store({ name, sizeBytes, offset, bytes }: Chunk): void {
  new Uint8Array((files[name] ??= new SharedArrayBuffer(sizeBytes))).set(bytes, offset);
  if (offset > 0) collectYoungGarbage();
}

async function begin(purpose: Purpose, memoryBytes: number): Promise<void> {
  const budget = purpose.kind === "engine" ? budgetOf(purpose.settings, memoryBytes) : Budget.allocate(1);
  if (purpose.kind === "engine") followLimit = (limitBytes) => budget.setLimit(Math.min(limitBytes, memoryBytes));
  const host: TenantHost = { files, budget, send };
  const started =
    purpose.kind === "engine"
      ? new (await import("./engine-tenant.ts")).EngineTenant(purpose.settings, host)
      : new (await import("./job-tenant.ts")).JobTenant(purpose.moduleUrl, host);
  tenant = started;
  for (const message of waiting.splice(0)) started.receive(message);
  watchMemory(started, budget, memoryBytes);
  send({ kind: "usage" });
  usageTimer = setInterval(() => send({ kind: "usage" }), USAGE_INTERVAL_MS);
  flushCompileCache();
}

function usageNow(): Usage {
  const secondsOf = ({ user, system }: NodeJS.CpuUsage): number => (user + system) / 1e6;
  return {
    ...(tenant?.openCounts?.() ?? { open: 0, made: 0, requests: 0 }),
    mainCpuSeconds: secondsOf(process.threadCpuUsage()),
    cpuSeconds: secondsOf(process.cpuUsage()),
    residentBytes: residentBytes(),
  };
}

function budgetOf({ workers, limits }: EngineSettings, memoryBytes: number): Budget {
  const reserveBytes = reserveBytesOf(Math.min(limits.memoryBytes, memoryBytes), workers);
  return Budget.allocate(workers, reserveBytes, connectionsWithin(limits.files, workers, false));
}

/** Watches the resident memory, because V8's limit on the heap does not cover the contents of ArrayBuffers. */
function watchMemory(watched: Tenant, budget: Budget, ownLimitBytes: number): void {
  let sufficedAtMs = performance.now();
  let timer: NodeJS.Timeout | undefined;
  checkMemory = (): void => {
    if (budget.setFree(Math.min(ownLimitBytes, agentLimitBytes) - residentBytes())) watched.freeMemory?.();
    clearTimeout(timer);
    timer = setTimeout(checkMemory, budget.intervalMs);
    if (budget.freeBytes >= 0) return void (sufficedAtMs = performance.now());
    const why =
      ownLimitBytes < agentLimitBytes
        ? `the script used more than the ${Math.round(ownLimitBytes / MIB)} MiB of memory that it may have here`
        : "the script ran out of memory; give the agent more (up --memory)";
    watched.endThreads(why);
    if (performance.now() - sufficedAtMs > MAX_EXHAUSTED_MS)
      process.send!({ kind: "ending", why } satisfies FromSandbox, die);
  };
  checkMemory();
}
