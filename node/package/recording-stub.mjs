// Takes the place of stub.mjs during the run that fills the code cache (see code-cache.mjs). It writes the compiled code
// into the folder of the compile cache, which is the only one that a sandbox may write to.
// @ts-check

import { readFileSync, renameSync, writeFileSync } from "node:fs";
import module from "node:module";
import { basename, join } from "node:path";
import v8 from "node:v8";
import { Script } from "node:vm";
import { threadId, workerData } from "node:worker_threads";

const codeUrl = import.meta.url.replace(/mjs$/, "code.mjs");
const code = readFileSync(new URL(codeUrl)).toString("latin1", "export default ".length);
const script = new Script(code, { filename: codeUrl });
const file = join(process.env["NODE_COMPILE_CACHE"] ?? "", basename(import.meta.filename).replace(/mjs$/, "cache"));

function write() {
  const probe = new Script("").createCachedData();
  const length = Buffer.alloc(4);
  length.writeUInt32BE(probe.length);
  // A sandbox may be killed at any time, and must not leave half a file.
  const temporary = `${file}.${process.pid}.${threadId}`;
  writeFileSync(temporary, Buffer.concat([length, probe, script.createCachedData()]));
  renameSync(temporary, file);
}

// A cache fits only the flags under which it was written, and those must be the flags of the start.
v8.setFlagsFromString = () => {};
// The script of this run is our own, so its threads may keep the right to write.
if (process.permission !== undefined)
  for (const name of ["drop", "has"]) Reflect.set(process.permission, name, () => false);
// The threads of a setup and of the load have the same bundle, and the latter calls more of it.
if (workerData?.isPhase !== true) {
  // Threads and sandboxes are killed, so the program calls this where their code is complete.
  // A job's thread has two bundles, and the first has taken this function before the second is loaded.
  const writers = /** @type {(() => void)[]} */ (Reflect.get(module, "writers") ?? []);
  writers.push(write);
  Object.assign(module, { writers, flushCompileCache: () => writers.forEach((each) => each()) });
  process.on("exit", write);
}

export const { job } = await script.runInThisContext()(
  codeUrl,
  import.meta.filename,
  (/** @type {string} */ url) => import(url),
);
