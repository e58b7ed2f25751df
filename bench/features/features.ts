// Implements `npm run bench -- features`, which prints one table of how fast each feature is beside the tool that it is from.

import { installedCommand } from "../installed.ts";
import { count, readOptions, someOf } from "../options.ts";
import { inTurns, ratiosOf, type TimedCommand } from "../peers/in-turns.ts";
import { cores, pinned, pinSelfToTargetCore } from "../peers/pin.ts";
import { median, withRange } from "../peers/results.ts";
import { write } from "../peers/scripts.ts";
import { Target } from "../peers/target.ts";
import { k6Path } from "../peers/tools.ts";
import { PROTO, startGrpcServer } from "../protocols/grpc-server.ts";
import { startEchoServer } from "../protocols/ws-server.ts";
import { SCRIPT_ROWS, scriptOf } from "./scripts.ts";
import { TOOL_ROWS, type ToolRow } from "./tool-rows.ts";

const USUAL_GOAL = 2;
const USUAL_BYTES = 100;
const WARM_UP_SECONDS = 4;
/** Each VU reads the file from its start, and none may reach its end. */
const CSV_ROWS = 3_000_000;

/** Returns a row for each size of a script's input. `env` names the servers. */
function rowsOfScript(name: string, env: Readonly<Record<string, string>>): ToolRow[] {
  const row = SCRIPT_ROWS[name]!;
  return (row.sizes ?? [USUAL_BYTES]).map((bytes) => ({
    title: row.sizes === undefined ? row.title : `${row.title}, ${bytes < 1000 ? "small" : "large"}`,
    tool: "k6",
    goal: row.goal ?? USUAL_GOAL,
    env,
    program: () => [k6Path()],
    args(target, seconds) {
      const script = write(target.folder, "feature.js", scriptOf(row, bytes, seconds));
      return ["run", "--quiet", "--no-usage-report", ...(row.flags ?? []), script];
    },
  }));
}

/** Returns true if every goal is met. */
export async function run(args: string[]): Promise<boolean> {
  const { only, rounds, seconds } = readOptions(args, {
    only: someOf([...Object.keys(SCRIPT_ROWS), ...Object.keys(TOOL_ROWS)]),
    rounds: count(3),
    seconds: count(1),
  });
  const pins = cores();
  pinSelfToTargetCore(pins);
  using echo = await startEchoServer();
  using grpc = await startGrpcServer();
  const target = await Target.start(pins.target);
  const counter = { counted: async () => (await target.counted()) + echo.counts.messages + grpc.counts.calls };
  const env = { BASE: target.urls.plain, WS: echo.url, GRPC: grpc.address };
  let isMet = true;
  try {
    write(target.folder, "bench.proto", PROTO);
    write(target.folder, "rows.csv", Array.from({ length: CSV_ROWS }, (_, i) => `u${i % 9973},${i % 89}\n`).join(""));
    console.log("| Feature | Times the tool's speed | Goal |\n| --- | ---: | ---: |");
    for (const row of only.flatMap((name) => TOOL_ROWS[name] ?? rowsOfScript(name, env))) {
      const commands = [[...installedCommand(), row.tool], row.program()].map(
        (program): TimedCommand =>
          (testSeconds) => ({
            argv: pinned(pins.generator, [...program, ...row.args(target, testSeconds)]),
            env: row.env,
            cwd: target.folder,
          }),
      );
      const warmUpSeconds = row.warmUpSeconds ?? WARM_UP_SECONDS;
      const [ours, theirs] = await inTurns(commands, seconds, counter, { rounds, warmUpSeconds });
      const ratios = ratiosOf(ours!, theirs!);
      const isMissed = median(ratios) < row.goal;
      isMet &&= !isMissed;
      console.log(`| ${row.title} | ${withRange(ratios, 2)} | ${row.goal}${isMissed ? ", missed" : ""} |`);
    }
  } finally {
    await target.stop();
  }
  return isMet;
}
