// Checks that memory stays level at a constant rate, by the slope of resident memory in the later part of a long run.
// The loads run side by side and unpinned, because it is their memory that is measured and not their speed.

import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { installedCommand } from "../installed.ts";
import { count, readOptions } from "../options.ts";
import { GET_AND_CHECK } from "../peers/k6-sources.ts";
import { hasFinished, measure } from "../peers/measure.ts";
import { write } from "../peers/scripts.ts";
import { Target } from "../peers/target.ts";
import { type OursOptions, runFile, runOurs, type Steady, steadyOptions } from "./ours.ts";

const SECONDS = 25 * 60;
/** The slope is that of the last 15 of 25 minutes, because buffers, connections and compiled code settle before. */
const MEASURED_SHARE = 15 / 25;
const MAX_MB_PER_MINUTE = 0.2;

const PYTHON = process.env["LOADSWARM_PYTHON"] ?? join(homedir(), ".cache/loadswarm-locust/bin/python");
/** All four loads together then take less than one core. */
const RATE = 2000;
/** A request costs Locust so much more that it gets only this part of the rate. */
const LOCUST_SHARE = 1 / 4;
const LOCUST_USERS = 100;
const LOCUST_GRACE_SECONDS = 60;

type Asked = Omit<Steady, "url">;

const LOADS: Readonly<Record<string, (asked: Asked, options: OursOptions) => Promise<unknown>>> = {
  h1: (asked, options) => runOurs({ ...asked, url: options.target.urls.plain }, options),
  h2: (asked, options) => runOurs({ ...asked, url: options.target.urls.h2 }, options, { http: { version: 2 } }),
  script({ rate, seconds }, options) {
    const { folder, urls } = options.target;
    const one = { executor: "constant-arrival-rate", rate, duration: `${seconds}s`, preAllocatedVUs: 1000 };
    const source = `${GET_AND_CHECK}export const options = ${JSON.stringify({ scenarios: { one } })};\n`;
    return runFile([write(folder, "script.js", source), "-e", `BASE=${urls.plain}`], seconds, options);
  },
  async locust({ rate, seconds }, options) {
    if (!existsSync(PYTHON)) throw new Error(`${PYTHON} is missing; set LOADSWARM_PYTHON to a Python with Locust`);
    const { folder, urls } = options.target;
    write(folder, "locustfile.py", locustfile(rate / LOCUST_USERS));
    const args = `--headless --only-summary -u ${LOCUST_USERS} -r ${LOCUST_USERS} -t ${seconds}s -H ${urls.plain}`;
    const argv = [...installedCommand(), "locust", ...args.split(" ")];
    const command = { argv, cwd: folder, env: { LOADSWARM_PYTHON: PYTHON } };
    const cost = await measure(command, 1000 * (seconds + LOCUST_GRACE_SECONDS), options);
    if (!hasFinished(cost)) throw new Error(`loadswarm locust ended with exit code ${cost.exitCode}: ${cost.output}`);
  },
};

const locustfile = (ratePerUser: number): string => `from locust import FastHttpUser, constant_throughput, task

class Steady(FastHttpUser):
    wait_time = constant_throughput(${ratePerUser})

    @task
    def get(self):
        self.client.get("/")
`;

interface Sample {
  readonly minute: number;
  readonly residentMB: number;
}

/** Runs the named load, or all of them. Returns true if each stayed level. */
export async function run(args: string[]): Promise<boolean> {
  // Even a small run needs a sample for each tenth of its time.
  const { positionals, ...asked } = readOptions(
    args,
    { ...steadyOptions(SECONDS, RATE), seconds: count(SECONDS, 13) },
    1,
  );
  const [name = "all"] = positionals;
  const all = Object.keys(LOADS);
  if (name !== "all" && !all.includes(name)) throw new Error(`memory: ${name} is not one of ${all.join(", ")}`);
  const [minutes, measured] = [1, MEASURED_SHARE].map((share) => Number(((share * asked.seconds) / 60).toFixed(1)));
  console.log(`The limit is ${MAX_MB_PER_MINUTE} MB/min in the last ${measured} of ${minutes} minutes.`);
  const results = (name === "all" ? all : [name]).map((one) =>
    isLevel(one, one === "locust" ? { ...asked, rate: asked.rate * LOCUST_SHARE } : asked),
  );
  // The other loads go on if one fails.
  await Promise.allSettled(results);
  return (await Promise.all(results)).every(Boolean);
}

/** Each load has its own nginx, whose count gives the rate that was reached. */
async function isLevel(name: string, asked: Asked): Promise<boolean> {
  const { rate, seconds } = asked;
  const target = await Target.start(null);
  const samples: Sample[] = [];
  let startMs: number | undefined;
  const onMemory = (residentMB: number): void => {
    const second = (performance.now() - (startMs ??= performance.now())) / 1000;
    // The first sample comes a second after the start. The last seconds are left out, since the run may be ending.
    if (second < seconds - 2) samples.push({ minute: second / 60, residentMB });
  };
  try {
    await LOADS[name]!(asked, { target, pin: null, onMemory });
    const reached = (await target.counted()) / seconds;
    const slope = slopeOf(samples.filter(({ minute }) => minute * 60 >= (1 - MEASURED_SHARE) * seconds));
    const endMB = samples.at(-1)!.residentMB;
    console.log(`${name}: ${reached.toFixed(0)}/s of ${rate}/s, ${endMB.toFixed(0)} MB at the end, ${slope.toFixed(2)} MB/min
  mean MB in each tenth of the run: ${tenths(samples).join(" ")}`);
    return slope < MAX_MB_PER_MINUTE;
  } finally {
    await target.stop();
  }
}

const meanOf = (samples: readonly Sample[], valueOf: (sample: Sample) => number): number =>
  samples.reduce((sum, sample) => sum + valueOf(sample), 0) / samples.length;

/** Returns the slope of the least-squares line through the samples, in MB per minute. */
function slopeOf(samples: readonly Sample[]): number {
  const middle = meanOf(samples, ({ minute }) => minute);
  const covariance = meanOf(samples, ({ minute, residentMB }) => (minute - middle) * residentMB);
  return covariance / meanOf(samples, ({ minute }) => (minute - middle) ** 2);
}

function tenths(samples: readonly Sample[]): string[] {
  return Array.from({ length: 10 }, (_, i) => {
    const part = samples.slice((i * samples.length) / 10, ((i + 1) * samples.length) / 10);
    return meanOf(part, ({ residentMB }) => residentMB).toFixed(1);
  });
}
