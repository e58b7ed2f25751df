// Implements `npm test`, and with `--system` or `--nightly` the other two suites. The real-time tests run first, one by one.
// Tests with real timers often wait and leave the cores idle, so the simulated ones run beside them at the lowest priority.
// Arguments name files, folders, groups or kinds. Other options, written as `--name=value`, go to `node --test`.

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { dirname, resolve } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { ROOT } from "../conventions/repository.ts";
import { PRIVATE_FOLDERS } from "../support/cli.ts";
import { installedPackage } from "../support/installed-package.ts";
import { chosenFiles } from "./choose.ts";
import { type Kind, kindOf, needsOwnProcess, suiteOf } from "./files.ts";
import { REPORT_MARK } from "./reporter.ts";
import { Results } from "./results.ts";

/** How many files run at a time. A system test starts several processes, so more of them would starve two cores. */
const CONCURRENCY = {
  quick: { "real-time": 1, functional: 4, simulated: 2 },
  system: { "real-time": 1, functional: 4, simulated: 1 },
  nightly: { "real-time": 1, simulated: 2 },
};

const REPORTER = fileURLToPath(new URL("reporter.ts", import.meta.url));
const COMPILE = fileURLToPath(new URL("compile.ts", import.meta.url));
const PRELOAD = new URL("preload.mjs", import.meta.url);
const ONE_PROCESS = "--test-isolation=none";
/** With fewer files than this, it saves nothing to compile them beforehand. */
const MIN_COMPILED_FILES = 20;

const args = process.argv.slice(2);
const suite = ["system", "nightly"].find((name) => args.includes(`--${name}`)) ?? "quick";
const options = args.filter((arg) => arg.startsWith("-") && arg !== `--${suite}`);
const chosen = chosenFiles(
  suite,
  args.filter((arg) => !arg.startsWith("-")),
);
// The nightly tests of a functional file may judge time, so in that suite such a file runs alone too.
const byKind = Object.groupBy(chosen, (file) =>
  suite === "nightly" && kindOf(file) === "functional" ? "real-time" : kindOf(file),
);

// The compile cache saves each test process from stripping the types of the same modules again.
const env = { ...process.env, ...PRIVATE_FOLDERS, NODE_COMPILE_CACHE: resolve(ROOT, "node_modules/.cache/node") };
// Java's optimising compiler would cost more than it saves in the short runs of tests.
if (suite !== "quick") env.JVM_ARGS ??= "-XX:TieredStopAtLevel=1";
env.NIGHTLY = suite === "nightly" ? "1" : "";
const results = new Results();

async function run(kind: Kind): Promise<void> {
  const files = byKind[kind];
  if (files === undefined) return;
  const concurrency = CONCURRENCY[suite][kind];
  if (suite === "system" && kind === "functional") {
    // Each file gets a session, and so a share of the cores. In one session, the agents of one file would starve the others.
    await forEachConcurrently(files, concurrency, (file) => runNode(kind, "--test-concurrency=1", [file], file));
    return;
  }
  if (suite !== "quick") {
    await runNode(kind, `--test-concurrency=${concurrency}`, files);
    return;
  }
  // Most of these files take less time than it takes to load and optimise their modules, so they share processes.
  const folderOf = (file: string) => (kind === "simulated" ? file.split("/", 2).join("/") : dirname(file));
  const batches = Map.groupBy(files, (file) => (needsOwnProcess(file) ? file : folderOf(file)));
  const largestFirst = [...batches].sort(([, a], [, b]) => b.length - a.length);
  await forEachConcurrently(largestFirst, concurrency, ([name, batch]) =>
    batch.length === 1 ? runNode(kind, "--test-concurrency=1", batch, name) : runTogether(kind, name, batch),
  );
}

async function forEachConcurrently<T>(
  items: T[],
  concurrency: number,
  act: (item: T) => Promise<unknown>,
): Promise<void> {
  const queue = items.values();
  const work = async () => {
    for (const item of queue) await act(item);
  };
  await Promise.all(Array.from({ length: concurrency }, work));
}

/** Runs files in one process, and reports their folder in the place of a file. */
async function runTogether(kind: Kind, folder: string, files: string[]): Promise<void> {
  const startMs = performance.now();
  results.add({ type: "started", file: folder });
  const hasPassed = await runNode(kind, ONE_PROCESS, files, folder);
  results.add({ type: "ended", file: folder, durationMs: performance.now() - startMs, hasPassed });
}

/** Runs `node --test`, and resolves to whether it has passed. */
async function runNode(kind: Kind, flag: string, files: string[], name = "node --test"): Promise<boolean> {
  const flags = ["--test", flag, `--test-reporter=${REPORTER}`, ...(suite === "quick" ? [`--import=${PRELOAD}`] : [])];
  const hasSession = suite === "system" && kind !== "real-time";
  const child = spawn(process.execPath, [...flags, ...options, ...files], {
    stdio: ["ignore", "pipe", "inherit"],
    env,
    detached: hasSession,
  });
  if (kind === "simulated") lowerPriority(child.pid);
  // A process that runs the tests itself would handle SIGTERM only after them.
  const signal = flag === ONE_PROCESS ? "SIGKILL" : "SIGTERM";
  const kill = () => (hasSession ? endGroup(child) : child.kill(signal));
  process.once("exit", kill);
  let isComplete = false;
  createInterface(child.stdout).on("line", (line) => {
    const [, report] = line.split(REPORT_MARK);
    if (report === undefined) results.add({ type: "output", file: name, message: `${line}\n` });
    else if (report === "") isComplete = true;
    else results.add(JSON.parse(report));
  });
  const [code] = await once(child, "close");
  process.off("exit", kill);
  if (!isComplete || (code !== 0 && !results.hasFailed))
    results.add({ type: "failed", file: name, name: kind, message: "It failed and named no test." });
  return isComplete && code === 0;
}

/** Ctrl-C does not reach the servers and commands in another session. */
function endGroup(leader: ChildProcess): void {
  try {
    process.kill(-leader.pid, "SIGTERM");
  } catch {
    // The group has ended, or the system has no groups.
    leader.kill();
  }
}

/**
 * Linux may share the cores evenly between sessions first, and agents, Locust and JMeter each have their own. A low
 * priority yields to them only if the whole session has it, so the process must lead one.
 */
function lowerPriority(pid: number): void {
  setPriority(pid, constants.priority.PRIORITY_LOW);
  if (suite !== "system") return;
  try {
    writeFileSync(`/proc/${pid}/autogroup`, String(constants.priority.PRIORITY_LOW));
  } catch {
    // Other systems have no such file.
  }
}

// A suite that hangs is ended by a signal, and should then say where it was.
for (const signal of ["SIGINT", "SIGTERM"] as const)
  process.once(signal, () => {
    results.add({ type: "failed", file: "node --test", name: suite, message: `The suite was ended by ${signal}.` });
    results.print();
    process.exit(128 + constants.signals[signal]);
  });

// The tests would each install the package if they started before it is there.
if (chosen.some((file) => suiteOf(file) !== "quick") && resolve(".") === resolve(ROOT)) await installedPackage();
if (chosen.length >= MIN_COMPILED_FILES) spawnSync(process.execPath, [COMPILE, ...chosen], { env });
console.log(`Running ${chosen.length} test files. Each dot is a process that has passed.`);
const realTime = run("real-time");
// Only the system suite gives the simulated tests a session, without which they would not yield to a real-time test.
if (suite !== "system") await realTime;
await Promise.all([run("simulated"), realTime.then(() => run("functional"))]);
results.storeTimes(`.cache/test-times/${suite}.tsv`);
results.print();
process.exitCode = results.hasFailed ? 1 : 0;
