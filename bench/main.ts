// Implements `npm run bench`, which compares loadswarm with other load generators or runs one of the other benchmarks.

import { parseArgs } from "node:util";
import { runBaseline } from "./baseline.ts";
import { runData } from "./data.ts";
import { runGarbage } from "./engine/garbage.ts";
import { runGrowth } from "./engine/growth.ts";
import { runMemory } from "./engine/memory.ts";
import { runSteady } from "./engine/steady.ts";
import { runThink } from "./engine/think.ts";
import { printFigures } from "./figures.ts";
import { runJourneys } from "./journeys.ts";
import { runLimit } from "./limit.ts";
import { runPeers, type PeersFlags, runRow, runSite, writeDocs } from "./peers/command.ts";
import { WORKLOADS } from "./peers/workloads.ts";
import { runReceiver } from "./receiver.ts";
import { runScripts } from "./scripts.ts";

const USAGE = `npm run bench [-- BENCHMARK] [OPTIONS]

  peers       Compare requests per CPU-second with every installed load generator. This is the default.
              --only bare,tls,…  --tools loadswarm,wrk,…  --rounds 3  --seconds 10  --json FILE
              --script FILE adds a k6 script of yours, which must send to __ENV.BASE or __ENV.TARGET_HOSTNAME alone.
              The benchmark then runs in a network namespace with nothing but loopback.
  row WORKLOAD [TOOL]  Compare one workload with one tool, in a little over a minute. The workloads are
              ${WORKLOADS.join(", ")}.
  site        Compare k6 scripts with real k6 on a site with TLS, HTTP/2, gzip, cookies and pages, in 90 s a row.
              --only site-visit,list-length,…  --rounds 3  --seconds 5
              --only also takes script-long, script-changing and script-repeating.
  docs FILE   Write the results that "peers --json FILE" saved into docs/benchmarks.md and its chart.
  limit       Compare a script at full speed with wrk, and with itself under --timing read.
              --only plain,tls  --rounds 3  --seconds 4
  baseline [DIR]  Compare requests per CPU-second with the checkout in DIR or with the last release, for a bare GET, a
              three-step flow and a script.
              --only bare,flow,script  --rounds 5  --seconds 10
              --only also takes the rows of "site".
  scripts     Compare a script with real k6 in the memory of 10,000 VUs, in requests per CPU-second with
              --out json, and in the cost of a large bundle and of a streamed CSV file.
              --only memory,out,bundle,csv
  packages [DIR]  Measure the memory and CPU time of 1,000 VUs with axios and with mongodb, copied and shared, and compare
              a shared package and a script without any with the last release or DIR. It installs both from npm.
              --only axios,mongodb,requests,plain  --rounds 3
  journeys    Compare a flow that has a choice, a loop and a condition with the same requests written flat.
              --rounds 5  --seconds 10
  latency     Compare what loadswarm, k6, Locust, Artillery and JMeter add to a target's own percentiles.
              --only plain,computing,paused  --tools loadswarm,k6,…  --seconds 30  --chart FILE
  traces      Compare the CPU time of a bare GET with and without a traceparent.
              --rounds 5  --requests 500000  --from DIR also compares the plain GET with the checkout in DIR.
  steady      Check counts and pacing at a constant rate against nginx's log.
              --rate 20000  --seconds 60  --precision normal|high
  think       Show the times that are reported for 10,000 VUs that think for a second between requests.
  growth      Compare the cost at the usual size and at ten times as many VUs, steps, series, bytes and seconds.
              --only vus,steps,series,size,duration
  memory [h1|h2|script|locust]  Measure how resident memory grows at a constant rate, for all four side by side.
              --rate 2000 (Locust gets a quarter)  --seconds 1500
  garbage     Measure the CPU time that goes into garbage collection.
              --rate 20000  --seconds 10
  swarm       Measure what real agents cost while they form a swarm, are idle and run a plan, and judge the run by
              nginx's log, including its first five seconds against the next ten. Each agent gets a network
              namespace, so this needs root.
              --agents 6  --rate (60 for each agent)  --seconds 45  --idle 20 (seconds; 0 skips it)
              --kill N and --join N kill and add agents during the run, and --files gives the plan a table of 1 MB.
              --script runs a k6 script with distinct URLs instead of the plan. The costs leave out its sandboxes.
              --delay SECONDS is the plan's start.delay.
              --first N starts only N agents at once, and then doubles the swarm until it is whole.
              --per-process N lets N agents share a process, if memory is short.
              --slower N slows time down N times, and --logs DIR keeps the logs and the summary.
  agents      Compare the CPU time of three agents and the command with k6's, for ordinary scripts at a set rate and
              at full speed. The measurement begins --skip seconds after the first request.
              --only one,named,distinct,named-fast,typical  --tools k6,loadswarm  --rounds 3  --skip 15  --seconds 20
  following   Compare the CPU time of a followed agent in the 70th and the 10th minute of a run, in about six minutes.
  receiver    Measure what 200 agents cost one Prometheus, over 50 s.
  dashboards  Measure the CPU time that Prometheus needs to load each dashboard, and exit with 1 if one needs too much.
              --agents 200  --only run-overview,…  --histograms native,classic  --rounds 3
              --panels lists the cost of each panel, and --from DIR takes the dashboards' JSON from that folder.
  start       Measure the time to the first request and to the exit, beside the last release and k6. It takes --only and --rounds.
  data        Measure what a million rows and a 50 MB body cost three agents, in time and memory.
  ws, grpc, mqtt, brokers  Compare a protocol with a bare loop over its library or with k6, or measure idle connections.
  sql         Compare SELECT 1 through k6/x/sql with a bare loop over its client and with pgbench.
              --rounds 3
  tokens      Compare the time to the first token that loadswarm and AIPerf report on one core with a mock's own.
              --streams 1000  --seconds 15  --tools loadswarm,aiperf
  libraries   Compare our WebSocket handshake, cookie jar and CSV reader with libraries in their place.
              --only ws-connect,cookies,papaparse,…  --rounds 3
  locust      Compare a locustfile with plain Locust in CPU time, time to the first request and memory.
              --only Http,Fast,memory  --rounds 3  --seconds 10
  jmeter      Compare a .jmx plan with plain JMeter in CPU time once it is warm, and in memory.
              --warmup 60  --seconds 20
  gate        Count the false alarms and the detections of --baseline, in 45 short runs against a real server.
  console     Measure the size of the console, the time until its charts appear, and what it costs its agent.
  figures     Measure splitting, recording, start-up, an idle agent, summaries and metrics pushes.`;

/** These benchmarks are loaded on demand, because each brings a client library or a testbed. */
const ON_DEMAND: Readonly<Record<string, () => Promise<{ run(args: string[]): Promise<boolean | void> }>>> = {
  ws: () => import("./protocols/ws.ts"),
  grpc: () => import("./protocols/grpc.ts"),
  tokens: () => import("./protocols/tokens.ts"),
  following: () => import("./following.ts"),
  packages: () => import("./packages.ts"),
  gate: () => import("./gate.ts"),
  console: () => import("./console.ts"),
  locust: () => import("./locust/compare.ts"),
  jmeter: () => import("./jmeter/compare.ts"),
  mqtt: () => import("./protocols/mqtt.ts"),
  brokers: () => import("./protocols/brokers.ts"),
  sql: () => import("./protocols/sql.ts"),
  libraries: () => import("./libraries/compare.ts"),
  dashboards: () => import("./dashboards/dashboards.ts"),
  latency: () => import("./latency/compare.ts"),
  traces: () => import("./traces.ts"),
  agents: () => import("./k6-on-agents.ts"),
  swarm: () => import("./swarm/swarm.ts"),
  start: () => import("./start.ts"),
};

const { values, positionals } = parseArgs({
  allowPositionals: true,
  // These benchmarks read their own options.
  args: process.argv
    .slice(2)
    .filter(
      (arg, i) =>
        !["swarm", "agents", "dashboards", "traces", "jmeter", "latency", "tokens", "start"].includes(
          process.argv[2]!,
        ) ||
        i === 0 ||
        arg === "--help",
    ),
  options: {
    only: { type: "string" },
    tools: { type: "string" },
    rounds: { type: "string" },
    seconds: { type: "string" },
    rate: { type: "string" },
    precision: { type: "string", default: "normal" },
    json: { type: "string" },
    script: { type: "string" },
    help: { type: "boolean", default: false },
  },
});
const [what = "peers", file, tool] = positionals;

if (values.help) console.log(USAGE);
else if (what === "peers") await runPeers(values as PeersFlags);
else if (what === "row" && file !== undefined) await runRow(file, tool, values as PeersFlags);
else if (what === "site") await runSite(values as PeersFlags);
else if (what === "limit") await runLimit(values as PeersFlags);
else if (what === "docs" && file !== undefined) writeDocs(file);
else if (what === "baseline") await runBaseline(file, values);
else if (what === "scripts") process.exitCode = (await runScripts(values.only)) ? 0 : 1;
else if (what === "journeys") process.exitCode = (await runJourneys(values)) ? 0 : 1;
else if (what === "steady") process.exitCode = (await runSteady(values)) ? 0 : 1;
else if (what === "memory") process.exitCode = (await runMemory(file ?? "all", values)) ? 0 : 1;
else if (what === "think") await runThink();
else if (what === "growth") process.exitCode = (await runGrowth(values.only)) ? 0 : 1;
else if (what === "garbage") process.exitCode = (await runGarbage(values)) ? 0 : 1;
else if (what === "receiver") await runReceiver();
else if (what === "data") process.exitCode = (await runData()) ? 0 : 1;
else if (Object.hasOwn(ON_DEMAND, what))
  process.exitCode = (await (await ON_DEMAND[what]!()).run(process.argv.slice(3))) === false ? 1 : 0;
else if (what === "figures") await printFigures();
else {
  console.error(USAGE);
  process.exitCode = 1;
}
