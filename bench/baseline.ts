// Implements `npm run bench -- baseline [DIR]`, which compares this checkout's requests per CPU-second with those of
// another checkout, or of the last release. Both run as installed packages.

import { spawnSync } from "node:child_process";
import { copyFileSync, mkdtempSync } from "node:fs";
import { join, resolve } from "node:path";
import { checkOutRelease } from "../test/support/released-version.ts";
import { installedCommand, ROOT } from "./installed.ts";
import { count, readOptions, someOf } from "./options.ts";
import { FAILING_PATH } from "./peers/bodies.ts";
import { inTurns, type TimedCommand } from "./peers/in-turns.ts";
import { K6_SOURCES } from "./peers/k6-sources.ts";
import { cores, type Pin, pinned, pinSelfToTargetCore } from "./peers/pin.ts";
import { withRange } from "./peers/results.ts";
import { THREE_STEPS, write } from "./peers/scripts.ts";
import { type SiteRow, siteRowOf, siteSourceOf, SITE_WORKLOADS } from "./peers/site.ts";
import { Target } from "./peers/target.ts";
import { CONNECTIONS } from "./peers/tools.ts";

/** The steps of a flow, the source of a script without its options, or a row of the benchmark `site`. */
type Work = readonly object[] | string | SiteRow;

const FLOWS: Readonly<Record<string, Work>> = {
  bare: [{ get: "/" }],
  steps: [{ get: "/" }, { get: "/a" }, { get: "/b" }],
  flow: THREE_STEPS,
  script: K6_SOURCES["script-typical"]!,
  "failing-script": K6_SOURCES["script-typical"]!.replace("/items/", `${FAILING_PATH}/items/`),
};

export async function run(args: string[]): Promise<void> {
  const rows = someOf([...Object.keys(FLOWS), ...SITE_WORKLOADS], Object.keys(FLOWS));
  const { only, rounds, seconds, positionals } = readOptions(
    args,
    { only: rows, rounds: count(5), seconds: count(10) },
    1,
  );
  const [folder] = positionals;
  const pins = cores();
  pinSelfToTargetCore(pins);
  const target = await Target.start(pins.target);
  try {
    const other =
      folder === undefined ? join(target.folder, "release") : resolve(process.env["INIT_CWD"] ?? ".", folder);
    if (folder === undefined) checkOutRelease(other);
    for (const name of only) {
      const work = FLOWS[name] ?? siteRowOf(name)!;
      const commands = [ROOT, other].map((root) => flowCommand(root, work, target, pins.generator));
      const ratios = await ratiosOf(commands, rounds, seconds, target);
      console.log(`${name.padEnd(14)} ${withRange(ratios, 2)} x the baseline's requests per CPU-second`);
    }
  } finally {
    await target.stop();
  }
}

/** Returns the first command's requests per CPU-second in each round, as a multiple of the second's. */
export function ratiosOf(commands: TimedCommand[], rounds: number, seconds: number, target: Target): Promise<number[]> {
  return Array.fromAsync({ length: rounds }, async () => {
    const [first, second] = await inTurns(commands, seconds, target);
    return first!.perCpuSecond / second!.perCpuSecond;
  });
}

export function flowCommand(root: string, work: Work, target: Target, pin: Pin): TimedCommand {
  const cwd = mkdtempSync(join(target.folder, "test-"));
  const row = typeof work === "object" && "code" in work ? work : null;
  const flow = row === null ? work : siteSourceOf(row);
  const url = target.urls[row?.port ?? "plain"];
  if (row !== null) copyFileSync(join(target.folder, "upload.bin"), join(cwd, "upload.bin"));
  const trust = row === null ? [] : [`SSL_CERT_FILE=${target.authority}`];
  const installed = ["env", ...trust, ...installedCommand([], root)];
  const command: TimedCommand = (seconds) => {
    const scenario = { executor: "constant-vus", vus: row?.vus ?? CONNECTIONS, duration: `${seconds}s` };
    const plan = { name: "baseline", target: url, scenarios: { one: { ...scenario, flow } } };
    const limits = String(flow).includes(FAILING_PATH) && { thresholds: { http_req_failed: ["rate>0.99"] } };
    const options = `export const options = ${JSON.stringify({ scenarios: { one: scenario }, ...limits, ...row?.options })};`;
    const source =
      typeof flow === "string"
        ? [write(cwd, "script.js", flow + options), "-e", `BASE=${url}`]
        : [write(cwd, "plan.json", JSON.stringify(plan))];
    return { argv: pinned(pin, [...installed, "run", ...source, "--workers", "1"]), cwd };
  };
  // The first start fills the compile cache.
  const [program, ...args] = command(1).argv;
  spawnSync(program!, args, { cwd });
  return command;
}
