// Implements `npm run bench`, which compares loadswarm with other load generators or runs one of the other benchmarks.

import { IS_SMALL, SMALL_FLAG } from "./options.ts";
import { WORKLOADS } from "./peers/workloads.ts";

interface Benchmark {
  readonly positionals?: string;
  readonly help: string;
  /** `run` reads the benchmark's own options. It returns false if a goal was missed, and throws if it has no figures. */
  load(): Promise<{ run(args: string[]): Promise<boolean | void> | void }>;
}

/** Only the chosen benchmark is loaded, because many bring a client library or a testbed. */
export const BENCHMARKS: Readonly<Record<string, Benchmark>> = {
  peers: {
    help: `Compare requests per CPU-second with every installed load generator. This is the default.
      --only bare,tls,…  --tools loadswarm,wrk,…  --rounds 3  --seconds 10  --json FILE
      --script FILE adds a k6 script of yours, which must send to __ENV.BASE or __ENV.TARGET_HOSTNAME alone.
      The benchmark then runs in a network namespace with nothing but loopback.`,
    load: async () => ({ run: (await import("./peers/command.ts")).runPeers }),
  },
  row: {
    positionals: "WORKLOAD [TOOL]",
    help: `Compare one workload with one tool, in a little over a minute. The workloads are
      ${WORKLOADS.join(", ")}.`,
    load: async () => ({ run: (await import("./peers/command.ts")).runRow }),
  },
  features: {
    help: `Compare each module and idiom of a script with real k6, and files of Locust, Artillery and JMeter with their
      tools, in about 15 s a row.
      --only cookies,ws,fast-http-user,…  --rounds 3  --seconds 1`,
    load: () => import("./features/features.ts"),
  },
  site: {
    help: `Compare k6 scripts with real k6 on a site with TLS, HTTP/2, gzip, cookies and pages, in 35 s a row.
      --only site-visit,list-length,…  --rounds 3  --seconds 3
      --only also takes script-long, script-changing and script-repeating.`,
    load: async () => ({ run: (await import("./peers/command.ts")).runSite }),
  },
  docs: {
    positionals: "FILE",
    help: `Write the results that "peers --json FILE" saved into docs/benchmarks.md and its chart.`,
    load: async () => ({ run: (await import("./peers/command.ts")).writeDocs }),
  },
  limit: {
    help: `Compare a script at full speed with wrk, and with itself under --timing read.
      --only plain,tls  --rounds 3  --seconds 4`,
    load: () => import("./limit.ts"),
  },
  baseline: {
    positionals: "[DIR]",
    help: `Compare requests per CPU-second with the checkout in DIR or with the last release, for a bare GET, three
      of them, a flow with checks and a script.
      --only bare,steps,flow,script  --rounds 5  --seconds 10
      --only also takes the rows of "site".`,
    load: () => import("./baseline.ts"),
  },
  scripts: {
    help: `Compare a script with real k6 in the memory of 10,000 VUs, in requests per CPU-second with
      --out json, and in the cost of a large bundle and of a streamed CSV file.
      --only memory,out,bundle,csv`,
    load: () => import("./scripts.ts"),
  },
  packages: {
    positionals: "[DIR]",
    help: `Measure the memory and CPU time of 1,000 VUs with axios and with mongodb, copied and shared, and compare
      a shared package and a script without any with the last release or DIR. It installs both from npm.
      --only axios,mongodb,requests,plain  --rounds 3`,
    load: () => import("./packages.ts"),
  },
  journeys: {
    help: `Compare a flow that has a choice, a loop and a condition with the same requests written flat.
      --rounds 5  --seconds 10`,
    load: () => import("./journeys.ts"),
  },
  cookies: {
    help: `Compare a flow whose first response sets a cookie with one that gets none.
      --rounds 5  --seconds 10`,
    load: () => import("./cookies.ts"),
  },
  latency: {
    help: `Compare what loadswarm, k6, Locust, Artillery and JMeter add to a target's own percentiles.
      --only plain,computing,paused  --tools loadswarm,k6,…  --seconds 30  --chart FILE`,
    load: () => import("./latency/compare.ts"),
  },
  traces: {
    help: `Compare the CPU time of a bare GET with and without a traceparent.
      --rounds 5  --requests 500000  --from DIR also compares the plain GET with the checkout in DIR.`,
    load: () => import("./traces.ts"),
  },
  steady: {
    help: `Check counts and pacing at a constant rate against nginx's log.
      --rate 20000  --seconds 60  --precision normal|high`,
    load: () => import("./engine/steady.ts"),
  },
  think: {
    help: `Show the times that are reported for 10,000 VUs that think for a second between requests.`,
    load: () => import("./engine/think.ts"),
  },
  growth: {
    help: `Compare the cost at the usual size and at ten times as many VUs, steps, series, bytes and seconds.
      --only vus,steps,series,size,duration`,
    load: () => import("./engine/growth.ts"),
  },
  memory: {
    positionals: "[h1|h2|script|locust]",
    help: `Measure how resident memory grows at a constant rate, for all four side by side.
      --rate 2000 (Locust gets a quarter)  --seconds 1500`,
    load: () => import("./engine/memory.ts"),
  },
  garbage: {
    help: `Measure the CPU time that goes into garbage collection.
      --rate 20000  --seconds 10`,
    load: () => import("./engine/garbage.ts"),
  },
  swarm: {
    help: `Measure what real agents cost while they form a swarm, are idle and run a plan, and judge the run by
      nginx's log, including its first five seconds against the next ten. Each agent gets a network
      namespace, so this needs root.
      --agents 6  --rate (60 for each agent)  --seconds 45  --idle 20 (seconds; 0 skips it)
      --kill N and --join N kill and add agents during the run, and --files gives the plan a table of 1 MB.
      --script runs a k6 script with distinct URLs instead of the plan. The costs leave out its sandboxes.
      --delay SECONDS is the plan's start.delay.
      --first N starts only N agents at once, and then doubles the swarm until it is whole.
      --per-process N lets N agents share a process, if memory is short.
      --slower N slows time down N times, and --logs DIR keeps the logs and the summary.`,
    load: () => import("./swarm/swarm.ts"),
  },
  agents: {
    help: `Compare the CPU time of three agents and the command with k6's, for ordinary scripts at a set rate and
      at full speed. The measurement begins --skip seconds after the first request.
      --only one,named,distinct,named-fast,typical  --tools k6,loadswarm  --rounds 3  --skip 15  --seconds 20`,
    load: () => import("./k6-on-agents.ts"),
  },
  following: {
    help: `Compare the CPU time of a followed agent in the 70th and the 10th minute of a run, in about six minutes.`,
    load: () => import("./following.ts"),
  },
  receiver: {
    help: `Measure what 200 agents cost one Prometheus, over 50 s.`,
    load: () => import("./receiver.ts"),
  },
  dashboards: {
    help: `Measure the CPU time that Prometheus needs to load each dashboard, and exit with 1 if one needs too much.
      --agents 200  --only run-overview,…  --histograms native,classic  --rounds 3
      --panels lists the cost of each panel, and --from DIR takes the dashboards' JSON from that folder.`,
    load: () => import("./dashboards/dashboards.ts"),
  },
  start: {
    help: `Measure the time to the first request and to the exit, beside the last release and k6. It takes --only and --rounds.`,
    load: () => import("./start.ts"),
  },
  data: {
    help: `Measure what a million rows and a 50 MB body cost three agents, in time and memory.`,
    load: () => import("./data.ts"),
  },
  ws: {
    help: `Compare a plan's WebSocket echoes with k6 and a bare loop over the library, and measure idle connections.
      --only echo,memory  --rounds 3  --seconds 15`,
    load: () => import("./protocols/ws.ts"),
  },
  grpc: {
    help: `Compare a plan's unary gRPC calls with k6.
      --rounds 3  --seconds 20`,
    load: () => import("./protocols/grpc.ts"),
  },
  mqtt: {
    help: `Measure the memory of 10,000 idle MQTT connections.`,
    load: () => import("./protocols/mqtt.ts"),
  },
  brokers: {
    help: `Compare each broker's steps with a bare loop over its library.
      --only nats,amqp,kafka,redis  --rounds 3`,
    load: () => import("./protocols/brokers.ts"),
  },
  sql: {
    help: `Compare SELECT 1 through k6/x/sql with a bare loop over its client and with pgbench.
      --rounds 3`,
    load: () => import("./protocols/sql.ts"),
  },
  tokens: {
    help: `Compare the time to the first token that loadswarm and AIPerf report on one core with a mock's own.
      --streams 1000  --seconds 15  --tools loadswarm,aiperf`,
    load: () => import("./protocols/tokens.ts"),
  },
  libraries: {
    help: `Compare our WebSocket handshake, cookie jar and CSV reader with libraries in their place.
      --only ws-connect,cookies,papaparse,…  --rounds 3`,
    load: () => import("./libraries/compare.ts"),
  },
  locust: {
    help: `Compare a locustfile with plain Locust in memory and in the time of a custom message.
      --only memory,messages  --rounds 3  --seconds 10  --users 60`,
    load: () => import("./locust/compare.ts"),
  },
  jmeter: {
    help: `Compare a .jmx plan with plain JMeter in CPU time once it is warm, and in memory.
      --warmup 60  --seconds 20`,
    load: () => import("./jmeter/compare.ts"),
  },
  browser: {
    help: `Compare a visit of k6/browser with real k6 in the CPU time of all processes, and in its Web Vitals.
      --rounds 2  --visits 8`,
    load: () => import("./browser/compare.ts"),
  },
  gate: {
    help: `Count the false alarms and the detections of --baseline, in 45 short runs against a real server.`,
    load: () => import("./gate.ts"),
  },
  console: {
    help: `Measure the size of the console, the time until its charts appear, and what it costs its agent.`,
    load: () => import("./console.ts"),
  },
  figures: {
    help: `Measure splitting, recording, start-up, an idle agent, summaries and metrics pushes.`,
    load: () => import("./figures.ts"),
  },
};

function usage(): string {
  const indent = " ".repeat(14);
  const entries = Object.entries(BENCHMARKS).map(
    ([name, { positionals = "", help }]) =>
      `  ${`${name} ${positionals}`.padEnd(10)}  ${help.replaceAll(/\n +/g, `\n${indent}`)}`,
  );
  return `npm run bench [-- BENCHMARK] [OPTIONS]

The variable K6 names the program of k6 2.4.

${entries.join("\n")}

With ${SMALL_FLAG}, a benchmark runs at its smallest size, to show that it works. A missed goal is then no failure.`;
}

/** Returns the exit code. */
async function main(given: string[]): Promise<number> {
  const [name, ...args] = given[0] === undefined || given[0].startsWith("-") ? ["peers", ...given] : given;
  if (args.includes("--help")) {
    console.log(usage());
    return 0;
  }
  if (!Object.hasOwn(BENCHMARKS, name!)) {
    console.error(usage());
    return 1;
  }
  const { run } = await BENCHMARKS[name!]!.load();
  return (await run(args)) === false && !IS_SMALL ? 1 : 0;
}

if (import.meta.main) process.exitCode = await main(process.argv.slice(2).filter((arg) => arg !== SMALL_FLAG));
