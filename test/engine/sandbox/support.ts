// Helpers for tests that run scripts in sandboxes: loading a script's text, and an engine that has prepared it.

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { filesOf } from "../../../node/loader/files/plan-files.ts";
import { loadScript } from "../../../node/tools/k6/loader/load-script.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { assignmentOf, startEngine } from "../support.ts";

/** Writes `test.js` and further files into a folder that is removed when the process exits. Returns the script's path. */
export function scriptFile(source, others = {}) {
  const folder = temporaryFolder();
  process.setMaxListeners(0).once("exit", () => rmSync(folder, { recursive: true, force: true }));
  for (const [name, content] of Object.entries({ "test.js": source, ...others })) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
  return join(folder, "test.js");
}

export async function planOfScript(source, others = {}) {
  const loaded = await loadScript(scriptFile(source, others), {}, { env: {}, warn() {}, log() {} });
  const files = Object.entries(filesOf(loaded)).map(([name, bytes]) => {
    const memory = new SharedArrayBuffer(bytes.length);
    new Uint8Array(memory).set(bytes);
    return [name, memory];
  });
  return { plan: loaded.plan, files: Object.fromEntries(files) };
}

/** Returns an engine whose sandbox has loaded the script. `start` assigns the run, and `child` is the sandbox. */
export async function prepared({ plan, files }, options = {}, secrets = {}) {
  const inputs = { files, secrets, setupData: null };
  const [lines, aborts, failures] = [[], [], []];
  const harness = startEngine({
    inputsOf: () => inputs,
    onLog: (_, batch) => lines.push(...batch.map(({ text }) => text)),
    onAbort(_, reason, why) {
      aborts.push(reason);
      if (why === "exception") failures.push(reason);
    },
    ...options,
  });
  let child;
  const onSpawn = ({ process }) => (child = process);
  subscribe("child_process", onSpawn);
  const ready = harness.engine.prepareRun("run-1", plan, inputs);
  unsubscribe("child_process", onSpawn);
  await ready;
  const start = (more = {}) => {
    const assignment = assignmentOf(plan, 100, more);
    harness.engine.assign(assignment);
    return assignment;
  };
  const phase = (name, signal?) => harness.engine.runPhase(name, "run-1", plan, inputs, signal);
  return { ...harness, lines, aborts, failures, child, start, phase };
}

export async function until(condition, what, timeoutMs = 60_000) {
  for (const endMs = performance.now() + timeoutMs; !(await condition()); await sleep(20))
    if (performance.now() > endMs) throw new Error(`timed out waiting until ${what}`);
}
