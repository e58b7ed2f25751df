// Implements `npm test`, which runs every test within the time that CI has on two cores. Most tests wait for real timers
// and leave the cores idle, so the tests that only compute run beside them at the lowest priority.
// Arguments are passed on to `node --test`.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { constants, setPriority, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import { PRIVATE_FOLDERS } from "./support/cli.ts";
import type { Failure } from "./support/failure-reporter.ts";

/** `npm run hostile` runs these, because they take too long. */
const LEFT_OUT = ["test/hostile/{hostile,forgeries}.test.ts"];

/** These tests use no clock, so they cannot fail for lack of CPU time. */
const PURE = [
  "test/{common,conventions,core,docs,plan,sim,summary,wire}/**",
  "test/script/{compile,options}/**",
  "test/dashboards/{dashboards,endurance,preview}.test.ts",
  "test/metrics/{histograms,series}/**",
  "test/metrics/{merge,sketch,catalogue/cardinality}.test.ts",
  "test/load/{recording/recorder,session/json-scanner,protocols/http/h1/fuzz}.test.ts",
];

/** These tests hold a guarantee to its time, use the default ports or need both cores, so they run one at a time. */
const ALONE = [
  "test/{chaos,hostile}/**",
  "test/integration/{agent-faults,clock-jump,commands,containers,manual,nginx,ramp-in}.test.ts",
  "test/integration/protocols/**",
  "test/load/{engine,lease,stall}.test.ts",
];

/**
 * `node --test` runs files in the order of their names, so the long files at the end would leave a core idle. They run
 * beside a group of short files that takes about as long.
 */
const LONG = ["test/{mesh,package}/**", "test/script/oracle/**"];
const BESIDE_LONG = ["test/load/**"];

/**
 * A shared machine can withhold the CPU for longer than a test with real timers allows, so a file of such tests gets a
 * second attempt when nothing else runs. If more files than this fail, the machine is not a likely cause.
 */
const MAX_REPEATED_FILES = 4;

const all = new Set(globSync("test/**/*.test.ts", { exclude: LEFT_OUT }).sort());
const rest = new Set(all);
const [pure, alone, long, besideLong] = [PURE, ALONE, LONG, BESIDE_LONG].map((patterns) =>
  globSync(patterns).filter((file) => rest.delete(file)),
);
// The compile cache saves each test process from stripping the types of the same modules again.
const env = { ...process.env, ...PRIVATE_FOLDERS, NODE_COMPILE_CACHE: resolve("node_modules/.cache/node") };

const folder = mkdtempSync(join(tmpdir(), "loadswarm-test-failures-"));
let starts = 0;

function start(files: Iterable<string>, concurrency: number, stdout: "inherit" | "pipe") {
  const list = join(folder, `${starts++}.jsonl`);
  const args = [
    "--test",
    `--test-concurrency=${concurrency}`,
    "--test-reporter=spec",
    "--test-reporter-destination=stdout",
    "--test-reporter=./test/support/failure-reporter.ts",
    `--test-reporter-destination=${list}`,
    ...process.argv.slice(2),
    ...[...files].sort(),
  ];
  const child = spawn(process.execPath, args, { stdio: ["ignore", stdout, "inherit"], env });
  return { child, failures: once(child, "exit").then(([code]) => (code === 0 ? [] : failuresIn(list))) };
}

function failuresIn(list: string): Failure[] {
  const lines = existsSync(list) ? readFileSync(list, "utf8").split("\n").filter(Boolean) : [];
  if (lines.length > 0) return lines.map((line) => JSON.parse(line));
  return [{ file: "node --test", name: "the test runner", message: "It failed without naming a test." }];
}

function print(heading: string, failures: readonly Failure[]): void {
  if (failures.length > 0) console.log(`\n${heading}`);
  for (const { file, name, message } of failures) console.log(`- ${file}: ${name}\n${message.replace(/^/gm, "    ")}`);
}

const background = start(pure, 2, "pipe");
setPriority(background.child.pid, constants.priority.PRIORITY_LOW);
const backgroundOutput = text(background.child.stdout);
const timed = [
  ...(await start(alone, 1, "inherit").failures),
  ...(await start(rest, 2, "inherit").failures),
  ...(await Promise.all([long, besideLong].map((files) => start(files, 1, "inherit").failures))).flat(),
];
const untimed = await background.failures;
process.stdout.write(await backgroundOutput);

const failedFiles = new Set(timed.map(({ file }) => file));
const isRepeated = failedFiles.size > 0 && failedFiles.size <= MAX_REPEATED_FILES && failedFiles.isSubsetOf(all);
const failures = [...untimed, ...(isRepeated ? await start(failedFiles, 1, "inherit").failures : timed)];
rmSync(folder, { recursive: true });
// The lists come last because a CI system may keep only the end of the output.
if (isRepeated) print("These tests failed in the first attempt, so their files were run again on their own:", timed);
print("These tests failed:", failures);
process.exitCode = failures.length > 0 ? 1 : 0;
