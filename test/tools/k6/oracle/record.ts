// Runs the scripts with real k6, and writes what it did to the golden files.
//
//   K6=PROGRAM node test/tools/k6/oracle/record.ts --jslib FOLDER [PART_OF_A_NAME…]
//
// FOLDER is `lib` in a checkout of github.com/grafana/jslib.k6.io. k6 runs a copy of the scripts that imports from
// there, so that recording needs no network. The golden files in the repository come from k6 2.4.0.

import { execFile } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { K6, k6Missing } from "../../../support/real-k6.ts";
import { goldenFile, NAMES, outcomeOf, SCRIPTS, SECRETS, type Tool } from "./outcome.ts";

const { values, positionals: parts } = parseArgs({
  options: { jslib: { type: "string" }, verbose: { type: "boolean" } },
  allowPositionals: true,
});
if (k6Missing) throw new Error(k6Missing);
if (values.jslib === undefined) throw new Error("--jslib must name the folder lib of grafana/jslib.k6.io");

const copy = mkdtempSync(join(tmpdir(), "loadswarm-oracle-k6-"));
cpSync(SCRIPTS, copy, { recursive: true });
for (const name of NAMES) {
  const source = readFileSync(join(copy, name), "utf8");
  writeFileSync(join(copy, name), source.replaceAll("https://jslib.k6.io", resolve(values.jslib)));
}
const secrets = readdirSync(SECRETS).map((name) => `${name}=${readFileSync(join(SECRETS, name), "utf8").trim()}\n`);
writeFileSync(join(copy, "secrets.txt"), secrets.join(""));

const k6: Tool = (name, flags, env) =>
  new Promise((done, failed) => {
    const quiet = ["--no-usage-report", "--quiet", "--no-color", "--log-format=raw", "--address="];
    const args = ["run", ...quiet, "--secret-source=file=secrets.txt", ...flags, name];
    execFile(K6, args, { cwd: copy, env: { PATH: process.env.PATH, ...env } }, (error, stdout, stderr) => {
      const code = error === null ? 0 : error.code;
      if (typeof code === "number") done({ code, output: stdout + stderr });
      else failed(error);
    });
  });

for (const name of NAMES.filter((each) => parts.length === 0 || parts.some((part) => each.includes(part)))) {
  const { outcome, output } = await outcomeOf(name, k6);
  mkdirSync(new URL(".", goldenFile(name)), { recursive: true });
  writeFileSync(goldenFile(name), `${JSON.stringify(outcome, null, 2)}\n`);
  console.log(`${name}: exit code ${outcome.exitCode}, ${outcome.requests.length} requests`);
  if (values.verbose) console.log(output);
}
rmSync(copy, { recursive: true });
