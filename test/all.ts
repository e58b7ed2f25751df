// Implements `npm test`, which runs every test within the time that CI has on two cores. Most tests wait for real timers
// and leave the cores idle, so the tests that only compute run beside them at the lowest priority.
// Arguments are passed on to `node --test`.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { globSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { resolve } from "node:path";
import { text } from "node:stream/consumers";
import { PRIVATE_FOLDERS } from "./support/cli.ts";

/** `npm run hostile` runs these, because they take too long. */
const LEFT_OUT = ["test/hostile/{hostile,forgeries}.test.ts"];

/** These tests use no clock, so they cannot fail for lack of CPU time. */
const PURE = ["test/{common,conventions,core,docs,plan,sim,summary,wire}/**", "test/script/{compile,options}/**"];

/** These tests hold a guarantee to its time, or use the default ports, so they run one at a time. */
const ALONE = [
  "test/{chaos,hostile}/**",
  "test/integration/{agent-faults,clock-jump,commands,containers,manual,nginx,ramp-in}.test.ts",
  "test/load/{engine,lease,stall}.test.ts",
];

const all = new Set(globSync("test/**/*.test.ts", { exclude: LEFT_OUT }).sort());
const [pure, alone] = [PURE, ALONE].map((patterns) => all.intersection(new Set(globSync(patterns))));
// The compile cache saves each test process from stripping the types of the same modules again.
const env = { ...process.env, ...PRIVATE_FOLDERS, NODE_COMPILE_CACHE: resolve("node_modules/.cache/node") };

function start(files: Set<string>, concurrency: number, stdout: "inherit" | "pipe") {
  const args = ["--test", `--test-concurrency=${concurrency}`, ...process.argv.slice(2), ...[...files].sort()];
  const child = spawn(process.execPath, args, { stdio: ["ignore", stdout, "inherit"], env });
  return { child, passed: once(child, "exit").then(([code]) => code === 0) };
}

const background = start(pure, 2, "pipe");
setPriority(background.child.pid, constants.priority.PRIORITY_LOW);
const backgroundOutput = text(background.child.stdout);
const results = [
  await start(alone, 1, "inherit").passed,
  await start(all.difference(pure).difference(alone), 2, "inherit").passed,
  await background.passed,
];
process.stdout.write(await backgroundOutput);
process.exitCode = results.includes(false) ? 1 : 0;
