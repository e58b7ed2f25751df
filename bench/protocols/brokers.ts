// Compares the acknowledged messages per CPU-second of NATS, AMQP, Kafka and Redis steps with those of a bare loop over
// the same library.

import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { Summary } from "../../node/core/summary-type.ts";
import { type BrokerProcess, LOGIN } from "../../test/support/servers/broker-process.ts";
import { Kafka } from "../../test/support/servers/kafka.ts";
import { Nats } from "../../test/support/servers/nats.ts";
import { RabbitMq } from "../../test/support/servers/rabbitmq.ts";
import { Redis } from "../../test/support/servers/redis.ts";
import { count, readOptions, sized, someOf } from "../options.ts";
import { hasFinished, measure } from "../peers/measure.ts";
import { cores, pinned, pinSelfToTargetCore } from "../peers/pin.ts";
import { median } from "../peers/results.ts";

export const MAIN = fileURLToPath(new URL("../../node/main.ts", import.meta.url));
export const BARE = fileURLToPath(new URL("brokers-bare.ts", import.meta.url));
export const CONNECTIONS = sized(50, 2);
const SIZE_BYTES = 256;
export const GOAL = 0.7;
const PINS = cores();
/** The cost of a short run is subtracted from that of a long one, which leaves out starting and warming up. */
const SHORT_SECONDS = sized(3, 0);
const LONG_SECONDS = sized(13, 2);
const TIMEOUT_MS = 120_000;

type Broker = BrokerProcess & { readonly url: string };

interface Subject {
  start(): Promise<Broker>;
  readonly scenario: object;
}

export interface Sample {
  readonly messages: number;
  readonly cpuSeconds: number;
}

const SUBJECTS: Readonly<Record<string, Subject>> = {
  nats: { start: Nats.start, scenario: { nats: LOGIN, flow: [{ publish: "bench", size: SIZE_BYTES, ack: "flush" }] } },
  amqp: {
    async start() {
      const rabbit = await RabbitMq.start();
      await rabbit.create("bench", { durable: false, maxLength: 1000 });
      return rabbit;
    },
    scenario: { amqp: LOGIN, flow: [{ publish: "bench", size: SIZE_BYTES }] },
  },
  kafka: {
    async start() {
      const kafka = await Kafka.start();
      await kafka.create("bench", 1);
      return kafka;
    },
    scenario: { flow: [{ publish: "bench", size: SIZE_BYTES }] },
  },
  redis: { start: Redis.start, scenario: { redis: LOGIN, flow: [{ redis: "SET bench", size: SIZE_BYTES }] } },
};

export async function cpuOf(broker: Broker, argv: readonly string[]): Promise<{ cpuSeconds: number; output: string }> {
  const cost = await measure({ argv: pinned(PINS.generator, [...argv]), cwd: broker.folder }, TIMEOUT_MS);
  if (!hasFinished(cost)) throw new Error(`${argv.slice(0, 2).join(" ")} failed: ${cost.output}`);
  return { cpuSeconds: cost.userSeconds + cost.systemSeconds, output: cost.output };
}

async function runOurs(broker: Broker, { scenario }: Subject, seconds: number): Promise<Sample> {
  const scenarios = { bench: { executor: "constant-vus", vus: CONNECTIONS, duration: `${seconds}s`, ...scenario } };
  const plan = broker.write("plan.json", JSON.stringify({ name: "bench", target: broker.url, scenarios }));
  const { cpuSeconds } = await cpuOf(broker, [
    process.execPath,
    MAIN,
    "run",
    plan,
    "--workers",
    "1",
    "--json",
    "summary.json",
  ]);
  const { requests } = JSON.parse(readFileSync(`${broker.folder}/summary.json`, "utf8")) as Summary;
  if (requests.failed > 0) throw new Error(`${requests.failed} messages failed`);
  return { messages: requests.total, cpuSeconds };
}

async function runBare(broker: Broker, seconds: number): Promise<Sample> {
  const { cpuSeconds, output } = await cpuOf(
    broker,
    [process.execPath, BARE, broker.url, CONNECTIONS, SIZE_BYTES, seconds].map(String),
  );
  return { messages: Number(output.trim().split("\n").at(-1)), cpuSeconds };
}

export async function perCpuSecond(runFor: (seconds: number) => Promise<Sample>): Promise<number> {
  const short = SHORT_SECONDS > 0 ? await runFor(SHORT_SECONDS) : { messages: 0, cpuSeconds: 0 };
  const long = await runFor(LONG_SECONDS);
  if (!(long.messages > 0)) throw new Error(`No message was sent in ${LONG_SECONDS} s.`);
  return (long.messages - short.messages) / (long.cpuSeconds - short.cpuSeconds);
}

/** Returns true if every protocol meets the goal. */
export async function run(args: string[]): Promise<boolean> {
  const { only, rounds } = readOptions(args, { only: someOf(Object.keys(SUBJECTS)), rounds: count(3) });
  // The brokers inherit this core.
  pinSelfToTargetCore(PINS);
  let isMet = true;
  for (const name of only) {
    const subject = SUBJECTS[name]!;
    const broker = await subject.start();
    try {
      const [ours, bare]: [number[], number[]] = [[], []];
      for (let round = 0; round < rounds; round++) {
        bare.push(await perCpuSecond((seconds) => runBare(broker, seconds)));
        ours.push(await perCpuSecond((seconds) => runOurs(broker, subject, seconds)));
      }
      const ratios = ours.map((each, round) => each / bare[round]!);
      isMet &&= median(ratios) >= GOAL;
      console.log(
        `${name.padEnd(6)} ${median(ours).toFixed(0)} messages per CPU-second, bare loop ${median(bare).toFixed(0)}, ` +
          `ratio ${median(ratios).toFixed(2)} (${ratios.map((ratio) => ratio.toFixed(2)).join(", ")})`,
      );
    } finally {
      await broker.stop();
    }
  }
  return isMet;
}
