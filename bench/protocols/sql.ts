// Compares `SELECT 1` through k6/x/sql with a bare Node loop over the same client, and with pgbench, in statements per
// CPU-second of the generator.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Summary } from "../../node/core/summary-type.ts";
import { Postgres, POSTGRES_PROGRAMS } from "../../test/support/servers/databases.ts";
import { count, readOptions } from "../options.ts";
import { cores, pinSelfToTargetCore } from "../peers/pin.ts";
import { median } from "../peers/results.ts";
import { BARE, CONNECTIONS, cpuOf, GOAL, MAIN, perCpuSecond, type Sample } from "./brokers.ts";

type Generator = (server: Postgres, seconds: number) => Promise<Sample>;

const urlOf = (server: Postgres): string => `${server.url}?sslmode=disable`;

const GENERATORS: Readonly<Record<string, Generator>> = {
  async "bare loop"(server, seconds) {
    const argv = [process.execPath, BARE, urlOf(server), CONNECTIONS, 0, seconds].map(String);
    const { cpuSeconds, output } = await cpuOf(server, argv);
    return { messages: Number(output.trim().split("\n").at(-1)), cpuSeconds };
  },
  async loadswarm(server, seconds) {
    const script = server.write(
      "select.js",
      `import sql from "k6/x/sql";
      const db = sql.open("postgres", "${urlOf(server)}");
      export default () => void db.query("SELECT 1");`,
    );
    const load = ["--vus", String(CONNECTIONS), "--duration", `${seconds}s`, "--workers", "1"];
    const { cpuSeconds } = await cpuOf(server, [
      process.execPath,
      MAIN,
      "run",
      script,
      ...load,
      "--json",
      "summary.json",
    ]);
    const { requests } = JSON.parse(readFileSync(join(server.folder, "summary.json"), "utf8")) as Summary;
    if (requests.failed > 0) throw new Error(`${requests.failed} statements failed`);
    return { messages: requests.total, cpuSeconds };
  },
  async pgbench(server, seconds) {
    const load = [
      "-n",
      "-f",
      server.write("select.sql", "SELECT 1;"),
      "-c",
      String(CONNECTIONS),
      "-T",
      String(seconds),
    ];
    const { cpuSeconds, output } = await cpuOf(server, [join(POSTGRES_PROGRAMS, "pgbench"), ...load, urlOf(server)]);
    return { messages: Number(/actually processed: (\d+)/.exec(output)![1]), cpuSeconds };
  },
};

/** Returns true if loadswarm meets the goal. */
export async function run(args: string[]): Promise<boolean> {
  const { rounds } = readOptions(args, { rounds: count(3) });
  // The server inherits this core.
  pinSelfToTargetCore(cores());
  const server = await Postgres.start();
  const rates = new Map(Object.keys(GENERATORS).map((name) => [name, [] as number[]]));
  try {
    for (let round = 0; round < rounds; round++)
      for (const [name, each] of rates) each.push(await perCpuSecond((seconds) => GENERATORS[name]!(server, seconds)));
  } finally {
    await server.stop();
  }
  const ratiosOf = (name: string): number[] => rates.get(name)!.map((rate, i) => rate / rates.get("bare loop")![i]!);
  for (const [name, each] of rates) {
    const ratios = ratiosOf(name).map((ratio) => ratio.toFixed(2));
    const share = `${median(ratiosOf(name)).toFixed(2)} of the bare loop (${ratios.join(", ")})`;
    console.log(`${name.padEnd(9)} ${median(each).toFixed(0)} statements per CPU-second, ${share}`);
  }
  return median(ratiosOf("loadswarm")) >= GOAL;
}
