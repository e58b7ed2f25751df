// Collects the inputs of a capacity estimate from a plan and its tool, and lists the estimate's assumptions.

import { printable } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import { tlsKiBOf } from "../../engine/threads/vu-limit.ts";
import { requestsOf } from "../../plan/requests.ts";
import { atOwnFactor } from "../../plan/schedule/vu-time.ts";
import type { Plan } from "../../plan/types.ts";
import { costTexts } from "../../summary/judging/cost.ts";
import type { Workload } from "./capacity.ts";
import type { Cost } from "./cost.ts";
import { peakDemand } from "./demand.ts";
import { type Given, iterationAssumptionsOf } from "./iteration.ts";
import { figuresOf } from "./measured.ts";

/** The response time that is assumed if neither the user nor a run gives one. */
const LATENCY_MS = 100;
/** This size of a request with its response is assumed in the same case, and each tool's usual speed is for that size. */
const USUAL_EXCHANGE_BYTES = 1000;
/** Each further kB is assumed to cost this much CPU time, which pays for receiving JSON and reading a few values of it. */
const MICROSECONDS_PER_KB = 10;

type Flags = Given & {
  readonly requestsPerCore?: number | null;
  readonly latencyMs?: number | null;
  readonly exchangeBytes?: number | null;
};

/** Takes each figure from the user's flags, or else from the `measured` run, or else assumes it. `notes` say which. */
export function estimateOf(
  plan: Plan,
  usual: Cost,
  measured: Summary | null,
  flags: Flags = {},
): { workload: Workload; exchangeBytes: number; notes: string[] } {
  const ofRun = measured && figuresOf(measured, { ...usual, vuKiB: usual.vuKiB + tlsKiBOf(plan) });
  const given = { requests: flags.requests ?? ofRun?.requests, thinkMs: flags.thinkMs ?? ofRun?.thinkMs };
  const exchangeBytes = flags.exchangeBytes ?? ofRun?.exchangeBytes ?? USUAL_EXCHANGE_BYTES;
  const cost = ofRun?.cost ?? withBytes(usual, exchangeBytes);
  const notes = [
    ...(plan.hasLiveVus
      ? ["the test decides its VUs while it runs, so none are counted; size a copy that has a fixed number of VUs"]
      : []),
    ...(measured === null ? assumptionsOf(plan, cost, flags) : notesOn(measured, plan)),
    ...sizeNotes(flags, ofRun?.exchangeBytes),
  ];
  return {
    workload: workloadOf(plan, cost, flags.latencyMs ?? ofRun?.latencyMs ?? LATENCY_MS, given),
    exchangeBytes,
    notes,
  };
}

function withBytes(usual: Cost, exchangeBytes: number): Cost {
  const furtherKB = Math.max(0, exchangeBytes - USUAL_EXCHANGE_BYTES) / 1000;
  const microseconds = 1e6 / usual.requestsPerCore + furtherKB * MICROSECONDS_PER_KB;
  return { ...usual, requestsPerCore: Number((1e6 / microseconds).toPrecision(3)) };
}

/** `measuredBytes` is undefined without a measured run, and null if that run has counted no bytes. */
function sizeNotes({ exchangeBytes, requestsPerCore }: Flags, measuredBytes: number | null | undefined): string[] {
  if (!exchangeBytes)
    return measuredBytes
      ? []
      : [
          "a request with its response is assumed to have 1 kB; larger ones need more CPU time and bandwidth, so give their average with --exchange-bytes",
        ];
  if (exchangeBytes <= USUAL_EXCHANGE_BYTES || measuredBytes !== undefined || requestsPerCore) return [];
  return [
    `each further kB of a response is taken to cost ${MICROSECONDS_PER_KB} µs, as for reading a few values of JSON; a body that is not read costs less, and one that is compressed or parsed whole costs more`,
  ];
}

function notesOn(run: Summary, { name }: Plan): string[] {
  return [
    `measured in run ${run.run}: ${costTexts(run)[0]}; the agents' cores are assumed to be as fast`,
    ...(run.plan === name ? [] : [`that run was of the test ${run.plan}, and this is ${name}`]),
  ].map(printable);
}

export function workloadOf(plan: Plan, cost: Cost, latencyMs: number, given: Given = {}): Workload {
  const withBrowser = cost.browserScenarios?.(plan) ?? [];
  return {
    demand: peakDemand(atOwnFactor(plan), latencyMs, cost.pool, given),
    cost,
    browserVus: peakDemand(atOwnFactor(plan), latencyMs, cost.pool, given, ({ name }) => withBrowser.includes(name))
      .vus,
    // A measured cost includes the connections.
    tlsKiB: cost.isMeasured ? 0 : tlsKiBOf(plan),
    steps: Math.max(requestsOf(plan).length, plan.scenarios.length),
    scenarios: plan.scenarios.length,
    maxWorkers: cost.processes?.maxPerAgent(plan) ?? null,
  };
}

/** Returns a sentence for each figure that had to be assumed because neither the test nor the user gave it. */
function assumptionsOf(plan: Plan, { benchmark, requestsPerCore }: Cost, given: Flags): string[] {
  const speed = `a core is assumed to send ${requestsPerCore.toLocaleString("en-US")} requests/s`;
  return [
    ...iterationAssumptionsOf(plan, given),
    given.requestsPerCore
      ? `memory is assumed from the benchmark of ${benchmark}`
      : `${speed}; this and the memory come from the benchmark of ${benchmark}${given.exchangeBytes ? " and from --exchange-bytes" : ""}, and your test may cost 100 times as much; run it for 30 s with --json FILE, and give --measured FILE`,
  ];
}
