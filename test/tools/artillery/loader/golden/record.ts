// Records what Artillery's own runner sends for each file, its counters and its exit code, in results.json:
//
//   npm install --prefix /tmp/artillery artillery@2.0.34
//   node test/tools/artillery/loader/golden/record.ts /tmp/artillery/node_modules/artillery [FILE…]

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { CASES, RESULTS, observe } from "./cases.ts";

const [installed, ...only] = process.argv.slice(2);
const { version } = JSON.parse(readFileSync(join(installed, "package.json"), "utf8"));
const results = existsSync(RESULTS) ? JSON.parse(readFileSync(RESULTS, "utf8")).results : {};

/** With several workers, Artillery would go through the rows of a payload once in each. */
async function runArtillery(args, env) {
  const child = spawn(process.execPath, [join(installed, "bin/run"), ...args], {
    env: { PATH: process.env.PATH, ...env, ARTILLERY_DISABLE_TELEMETRY: "true", WORKERS: "1" },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, "exit")]);
  if (!existsSync(args.at(-1))) {
    console.error(`Artillery did not run ${args[1]}:\n${output}`);
    process.exitCode = 1;
  }
  return code;
}

const queue = (only.length > 0 ? only : CASES).values();
const work = async () => {
  for (const name of queue) {
    results[name] = await observe(name, runArtillery).catch((error) => console.error(name, error));
    const sorted = Object.fromEntries(CASES.map((each) => [each, results[each]]));
    writeFileSync(RESULTS, `${JSON.stringify({ artillery: version, results: sorted }, null, 2)}\n`);
  }
};
await Promise.all([work(), work()]);
