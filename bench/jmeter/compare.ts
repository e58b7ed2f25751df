// Compares `loadswarm jmeter` with plain JMeter: requests per CPU-second once the JVM is warm, and memory.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { homedir, loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { findJava } from "../../node/tools/jmeter/runtime/find-jmeter.ts";
import { group, http, jmx } from "../../test/support/jmx.ts";
import { installedCommand } from "../installed.ts";
import { count, readOptions } from "../options.ts";
import { measure } from "../peers/measure.ts";
import { Target } from "../peers/target.ts";

const HOME = process.env["JMETER_HOME"] ?? join(homedir(), ".cache/loadswarm-jmeter");
/** Both JVMs touch all of the same heap, so that the difference in memory is not one of garbage. */
const HEAP = "-Xms256m -Xmx256m -XX:+AlwaysPreTouch -XX:+UseG1GC";

async function measured(target: Target, argv: string[], cwd: string, warmupSeconds: number, seconds: number) {
  let others = await target.counted();
  const requests = async (): Promise<number> => (await target.counted()) - ++others;
  let cpuSeconds = (): number => 0;
  let residentMB = 0;
  const ended = measure({ argv, cwd, env: { JMETER_HOME: HOME, HEAP } }, 900_000, {
    onStart: (read) => (cpuSeconds = read),
    onMemory: (now) => (residentMB = now),
  });
  while ((await requests()) === 0) {
    const early = await Promise.race([ended, sleep(100)]);
    if (early !== undefined) throw new Error(`${argv[0]} sent no request: ${early.output}`);
  }
  await sleep(1000 * warmupSeconds);
  const before = await requests();
  const cpuBefore = cpuSeconds();
  await sleep(1000 * seconds);
  const result = { rate: ((await requests()) - before) / (cpuSeconds() - cpuBefore), residentMB };
  await ended;
  return result;
}

export async function run(args: string[]): Promise<void> {
  const { warmup: warmupSeconds, seconds } = readOptions(args, { warmup: count(60), seconds: count(20) });
  const target = await Target.start(null);
  const cwd = mkdtempSync(join(tmpdir(), "loadswarm-bench-"));
  try {
    // More threads would keep the JIT compiler from getting its share of two cores.
    const load = group({ threads: 2, seconds: warmupSeconds + seconds + 5 }, http(target.urls.plain, "/"));
    writeFileSync(join(cwd, "plan.jmx"), jmx(load));
    const runWith = (command: string[]) =>
      measured(target, [...command, "-n", "-t", "plan.jmx"], cwd, warmupSeconds, seconds);
    const theirs = await runWith([
      findJava(process.env),
      ...HEAP.split(" "),
      "-jar",
      join(HOME, "bin/ApacheJMeter.jar"),
    ]);
    const ours = await runWith([...installedCommand(), "jmeter"]);
    for (const [tool, { rate, residentMB }] of Object.entries({ JMeter: theirs, loadswarm: ours }))
      console.log(`${tool}: ${rate.toFixed(0)} requests per CPU-second, ${residentMB.toFixed(0)} MB`);
    const addedMB = (ours.residentMB - theirs.residentMB).toFixed(0);
    const ratio = (ours.rate / theirs.rate).toFixed(2);
    console.log(`${ratio} x JMeter, and ${addedMB} MB more, at a load average of ${loadavg()[0]!.toFixed(1)}`);
  } finally {
    rmSync(cwd, { recursive: true });
    await target.stop();
  }
}
