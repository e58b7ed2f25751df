// The main thread of a sandbox process. It never runs script code, so it can always terminate the threads that do. It
// also ends the process when the parent has exited.

import { flushCompileCache } from "node:module";
import { resolveOwnModulesDirectly } from "../../common/own-modules.ts";
import { collectYoungGarbage } from "../threads/garbage.ts";
import type { Chunk, FromSandbox, Purpose, Tenant, TenantHost, ToEngine, ToJob, ToSandbox } from "./messages.ts";

const USAGE_INTERVAL_MS = 1000;
/** How often memory use is checked near the limit. A longer interval lets a script overshoot the limit further. */
const MEMORY_CHECK_INTERVAL_MS = 50;
/** The most that a thread can allocate in one check interval. A sandbox far below its limit can thus check less often. */
const MAX_GROWTH_PER_CHECK_BYTES = 100 * 2 ** 20;
/** The process ends itself if this many checks in a row find that ending the threads has not freed enough memory. */
const MAX_CHECKS_OVER_LIMIT = 40;

const files: Record<string, SharedArrayBuffer> = Object.create(null);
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
  else if (tenant === null) waiting.push(message);
  else tenant.receive(message);
});

/** Exits by SIGKILL, because a normal exit would wait for threads that may be stuck in a long native call. */
function die(): void {
  process.kill(process.pid, "SIGKILL");
}

function send(message: FromSandbox): void {
  // Send the CPU and memory usage first, because the parent may end this process as soon as it has the last answer.
  if (message.kind === "done" || message.kind === "report") sendUsage();
  process.send!(message, () => {});
}

function store({ name, sizeBytes, offset, bytes }: Chunk): void {
  new Uint8Array((files[name] ??= new SharedArrayBuffer(sizeBytes))).set(bytes, offset);
  if (offset > 0) collectYoungGarbage();
}

async function begin(purpose: Purpose, memoryBytes: number): Promise<void> {
  const host: TenantHost = { files, memoryBytes, send };
  const started =
    purpose.kind === "engine"
      ? new (await import("./engine-tenant.ts")).EngineTenant(purpose.settings, host)
      : new (await import("./job-tenant.ts")).JobTenant(purpose.moduleUrl, host);
  tenant = started;
  for (const message of waiting.splice(0)) started.receive(message);
  watchMemory(started, memoryBytes, purpose.kind === "engine" ? purpose.settings.workers : 1);
  sendUsage();
  setInterval(sendUsage, USAGE_INTERVAL_MS);
  flushCompileCache();
}

function sendUsage(): void {
  const { user, system } = process.cpuUsage();
  const counts = tenant?.openCounts?.() ?? { open: 0, made: 0, requests: 0 };
  const usage = { ...counts, cpuSeconds: (user + system) / 1e6, residentBytes: process.memoryUsage.rss() };
  send({ kind: "usage", usage });
}

/** Watches the resident memory, because V8's limit on the heap does not cover the contents of ArrayBuffers. */
function watchMemory(watched: Tenant, limitBytes: number, threads: number): void {
  const why = `the script used more than the ${Math.round(limitBytes / 2 ** 20)} MiB of memory that it may have here`;
  let checksOverLimit = 0;
  const check = (): void => {
    const freeBytes = limitBytes - process.memoryUsage.rss();
    checksOverLimit = freeBytes < 0 ? checksOverLimit + 1 : 0;
    if (checksOverLimit > 0) watched.endThreads(why);
    if (checksOverLimit === MAX_CHECKS_OVER_LIMIT) process.send!({ kind: "ending", why } satisfies FromSandbox, die);
    setTimeout(
      check,
      MEMORY_CHECK_INTERVAL_MS * Math.max(1, Math.floor(freeBytes / threads / MAX_GROWTH_PER_CHECK_BYTES)),
    );
  };
  setTimeout(check, MEMORY_CHECK_INTERVAL_MS);
}
