// `loadswarm plan-capacity` estimates how many agents a plan needs and which limit it reaches first.

import { checkDetail, checkHistograms } from "../../agent/config/remote-write-config.ts";
import { EXIT } from "../../common/errors.ts";
import { printable } from "../../common/printable.ts";
import { formatDuration } from "../../plan/syntax/units.ts";
import { bytes } from "../../summary/format.ts";
import { type Capacity, capacityFor, type Limit, snatPortsOf, type Workload } from "../capacity/capacity.ts";
import { measuredRun } from "../capacity/measured.ts";
import { pushesSentence } from "../capacity/pushes.ts";
import { estimateOf } from "../capacity/workload.ts";
import { clientOf } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";
import { loadSource } from "../source/load-source.ts";
import { toolOf } from "../tools.ts";

/** The fewest SNAT ports that any cloud provider gives a node by default. A note is printed if a plan needs more. */
const MIN_SNAT_PORTS = 64;
/** Matches the origins that are reached without NAT: private addresses, and names within a cluster or network. */
const PRIVATE =
  /\/\/((10|127|192\.168|172\.(1[6-9]|2\d|3[01]))(\.\d+)+|\[(::1|f[cd][^\]]+)\]|[\w-]+|.*\.(svc|local|internal)\.?)(:\d+)?$/;

export async function command({ values, positionals, io }: Invocation<"plan-capacity">): Promise<number> {
  const [file] = positionals as [string];
  const { plan } = await loadSource(file, values, io);
  const { cost } = toolOf(plan);
  const given = {
    requests: values["requests-per-iteration"],
    thinkMs: values["think-time"],
    requestsPerCore: values["requests-per-core"],
    latencyMs: values.latency,
    exchangeBytes: values["exchange-bytes"],
  };
  const measured = await measuredRun(values.measured, () => clientOf(values, io));
  const { workload, exchangeBytes, notes: assumptions } = estimateOf(plan, cost, measured, given);
  const { demand } = workload;
  const machines = {
    nodeCores: values["node-cores"],
    nodes: values.nodes,
    requestsPerCore: given.requestsPerCore,
    targetAddresses: values["target-addresses"],
    exchangeBytes,
    nodeGbps: values["node-gbps"],
    ports: values.ports,
    conntrack: values.conntrack,
    snatPorts: values["snat-ports"],
  };
  const push = {
    intervalMs: values["remote-write-interval"],
    histograms: checkHistograms(values["remote-write-histograms"]),
    detail: checkDetail(values["metrics-detail"]),
  };
  const capacity = capacityFor(workload, machines, push);
  const snatPorts = Math.ceil(snatPortsOf(demand, machines, capacity.agents));
  if (machines.snatPorts === null && snatPorts > MIN_SNAT_PORTS && plan.targets.some((each) => !PRIVATE.test(each))) {
    assumptions.push(
      `behind a cloud's outbound NAT, each node needs ${number(snatPorts)} SNAT ports; by default AKS gives at most 1,024 and Google's Cloud NAT 64, so give yours with --snat-ports`,
    );
  }
  io.stdout.write(
    values.json
      ? `${JSON.stringify({ demand, ...capacity, assumptions })}\n`
      : text(file, workload, capacity, values["node-cores"]),
  );
  const pushes = pushesSentence({ ...push, agents: capacity.agents, workers: capacity.workers, test: workload });
  if (!values.json)
    for (const note of [...assumptions, `with remote write, ${pushes}`]) io.stdout.write(`  note: ${note}\n`);
  return capacity.fits ? EXIT.pass : EXIT.rateNotMet;
}

function text(
  file: string,
  { demand, cost }: Workload,
  { agents, workers, fits, perAgent, metrics, limits }: Capacity,
  cores: number,
): string {
  const first = limits[0]!;
  const [one, many] = cost.processes === undefined ? ["load thread", "load threads"] : ["process", "processes"];
  const workerNoun = workers === 1 ? one : many;
  const outcome = fits
    ? `first limit reached: ${first.name}, at ${number(1 / first.used)} times this rate`
    : `does not fit: ${limits
        .filter(({ used }) => used > 1)
        .map(({ name }) => name)
        .join(", ")}`;
  const rows = [["limit", "need", "available", "used", "source"], ...limits.map(cells)];
  const widths = [0, 1, 2, 3].map((column) => Math.max(...rows.map((row) => row[column]!.length)));
  const table = rows.map(
    (row) =>
      `  ${row.map((cell, i) => (i === 0 ? cell.padEnd(widths[0]!) : i < 4 ? cell.padStart(widths[i]!) : cell)).join("  ")}`,
  );
  return `${[
    `${printable(file)}, at peak: ${number(demand.requestsPerSecond)} requests/s (${formatDuration(Math.round(demand.atMs))} after its start), ${number(demand.iterationsPerSecond)} iterations/s, ${number(demand.connections)} connections`,
    `  ${number(agents)} agents of ${workers} ${workerNoun}, on nodes of ${cores} cores`,
    `  each  ${number(perAgent.requestsPerSecond)} requests/s, ${number(perAgent.connections)} connections, ${number(perAgent.megabitsPerSecond)} Mbit/s, ${number(perAgent.usedMemoryMiB)} MiB; memory limit ${number(perAgent.memoryMiB)} MiB`,
    `  remote write  ${number(metrics.samplesPerSecond)} samples/s, ${bytes(metrics.bytesPerSecond)}/s (${metrics.seriesPerAgent} series per agent)`,
    "",
    ...table,
    "",
    `  ${outcome}`,
  ].join("\n")}\n`;
}

function cells({ name, need, limit, used, origin }: Limit): string[] {
  return [name, number(need), number(limit), `${number(used * 100)} %`, origin];
}

/** Formats a number with thousands separators, or with two significant digits if it is below 100. */
function number(value: number): string {
  return value < 100 ? String(Number(value.toPrecision(2))) : Math.round(value).toLocaleString("en-US");
}
