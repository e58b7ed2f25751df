// Implements `npm run bench -- artillery`, which gives one file with a processor to loadswarm and to real Artillery.
// Each figure is the requests that nginx counted, divided by the CPU time of the whole command with its child processes.

import { parseArgs } from "node:util";
import { installedCommand } from "./installed.ts";
import { measure } from "./peers/measure.ts";
import { cores, pinSelfToTargetCore } from "./peers/pin.ts";
import { median } from "./peers/results.ts";
import { write } from "./peers/scripts.ts";
import { Target } from "./peers/target.ts";
import { findTool } from "./peers/tools.ts";

const GOAL = 5;
/** With ten requests each, Artillery keeps up with this many users a second on one core. */
const USERS_PER_SECOND = 50;
const ROUNDS_PER_USER = 5;

const PROCESSOR = `const { createHmac, randomUUID } = require("node:crypto");
exports.makeRating = (context, events, done) => {
  context.vars.rating = { key: randomUUID(), stars: 1 + Math.floor(Math.random() * 5) };
  done();
};
exports.sign = (request, context, events, done) => {
  request.headers = { "x-signature": createHmac("sha256", "key").update(context.vars.rating.key).digest("hex") };
  done();
};
exports.countTitle = (request, response, context, events, done) => {
  events.emit("histogram", "title.length", JSON.parse(response.body).title.length);
  done();
};
`;

const STEPS = [
  { function: "makeRating" },
  { get: { url: "/search", capture: { json: "$.id", as: "id" }, afterResponse: "countTitle" } },
  { post: { url: "/movies/{{ id }}/ratings", json: { rating: "{{ rating }}" }, beforeRequest: "sign" } },
];

/** Returns true if the goal is met. */
export async function run(args: string[]): Promise<boolean> {
  const options = { seconds: { type: "string", default: "60" }, rounds: { type: "string", default: "3" } } as const;
  const { values } = parseArgs({ args, options });
  const artillery = findTool({ binary: "artillery" });
  if (artillery === null) throw new Error("Artillery is not installed: bench/peers/install.sh artillery");
  const commands = {
    loadswarm: [...installedCommand(), "artillery", "run", "--workers", "1"],
    artillery: [artillery, "run"],
  };
  const pins = cores();
  pinSelfToTargetCore(pins);
  const target = await Target.start(pins.target);
  const figureOf = async (tool: keyof typeof commands, seconds: number): Promise<number> => {
    const config = {
      target: target.urls.plain,
      processor: "./processor.cjs",
      phases: [{ duration: seconds, arrivalRate: USERS_PER_SECOND }],
    };
    const file = write(
      target.folder,
      "test.json",
      JSON.stringify({ config, scenarios: [{ flow: [{ loop: STEPS, count: ROUNDS_PER_USER }] }] }),
    );
    const pin = pins.generator === null ? [] : ["taskset", "-c", String(pins.generator)];
    const argv = [...pin, ...commands[tool], "--quiet", file];
    const before = await target.counted();
    const cost = await measure(
      { argv, cwd: target.folder, env: { ARTILLERY_DISABLE_TELEMETRY: "true" } },
      (seconds + 300) * 1000,
    );
    const requests = (await target.counted()) - before - 1;
    if (requests === 0) throw new Error(`${tool} exited with ${cost.exitCode}: ${cost.output}`);
    const cpuSeconds = cost.userSeconds + cost.systemSeconds;
    console.log(`${tool.padEnd(9)} ${requests} requests in ${cpuSeconds.toFixed(1)} CPU-seconds`);
    return requests / cpuSeconds;
  };
  try {
    write(target.folder, "processor.cjs", PROCESSOR);
    // The first start fills loadswarm's compile cache.
    await figureOf("loadswarm", 1);
    const ratios: number[] = [];
    for (let round = 0; round < Number(values.rounds); round++)
      ratios.push(
        (await figureOf("loadswarm", Number(values.seconds))) / (await figureOf("artillery", Number(values.seconds))),
      );
    const ratio = median(ratios);
    console.log(
      `${ratio.toFixed(1)} x Artillery's requests per CPU-second, goal ${GOAL} x${ratio < GOAL ? " MISSED" : ""}`,
    );
    return ratio >= GOAL;
  } finally {
    await target.stop();
  }
}
