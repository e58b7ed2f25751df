// Measures in simulated time how long a large swarm takes to produce a summary. The production code gathers results
// over links with 1 to 7 ms of latency. It also measures what following a run costs, by the number of its series.

import { Slowdown } from "../node/core/agreement/failure-detector/slowdown.ts";
import { Members } from "../node/core/membership/members.ts";
import { Outbox } from "../node/core/outbox.ts";
import type { MemberRecord, RunRecord } from "../node/core/records.ts";
import { Results } from "../node/core/results/results.ts";
import { firstControl } from "../node/core/runs/run-record.ts";
import type { Summary } from "../node/core/summary-type.ts";
import { Chain } from "../node/core/view/chain.ts";
import { AgreedView } from "../node/core/view/view.ts";
import { emptyTotals } from "../node/metrics/merge.ts";
import { packed } from "../node/metrics/packed-sketch.ts";
import type { Snapshot } from "../node/metrics/results.ts";
import { sortSeries, union } from "../node/metrics/series/merge.ts";
import { REQUESTS, type Series } from "../node/metrics/series/series.ts";
import { Sketch } from "../node/metrics/sketch.ts";
import type { Plan } from "../node/plan/types.ts";
import { decodeFrame, encodeFrame } from "../node/wire/codec.ts";
import { aliveMember } from "./member.ts";

const STARTED_MS = 1_700_000_000_000;
const SECONDS = 60;
const LATENCY_MS = { min: 1, max: 7 } as const;

export interface GatherCost {
  readonly simulatedMs: number;
  readonly cpuMs: number;
  readonly frames: number;
  /** This many agents have their results in the summary. */
  readonly reported: number;
}

interface Node {
  readonly id: string;
  readonly out: Outbox;
  readonly results: Results;
  isUp: boolean;
}

/**
 * Gathers a summary after every agent has reported and one in `crashedEvery` has then crashed. With 0, no agent
 * crashes.
 */
export function measureGather(agents: number, crashedEvery: number): GatherCost {
  const swarm = new Swarm(agents);
  swarm.report();
  if (crashedEvery > 0) swarm.crash(crashedEvery);
  const cpu = process.cpuUsage();
  const { simulatedMs, summary } = swarm.ask();
  const { user, system } = process.cpuUsage(cpu);
  return { simulatedMs, cpuMs: (user + system) / 1000, frames: swarm.frames, reported: summary.agents.reported };
}

export interface FollowingCost {
  /** These are for one agent and one second. */
  readonly cpuMs: number;
  readonly sentBytes: number;
}

/**
 * Measures the reports, replicas and gathers of three agents that each hold `held` series and add ten a second, with
 * the encoding of their frames. A follower asks for a summary every second, and for new tables only if `withTables`.
 */
export function measureFollowing(held: number, withTables: boolean): FollowingCost {
  const [agents, seconds] = [3, withTables ? 5 : 40];
  const swarm = new Swarm(agents, true);
  const second = (urls: number): void => {
    swarm.addUrls(urls);
    swarm.ask(withTables ? undefined : Number.POSITIVE_INFINITY);
  };
  second(held);
  // The replicas need the budget of some seconds for the first report.
  for (let i = 0; i < 30; i++) swarm.addUrls(0);
  second(0);
  swarm.sentBytes = 0;
  const cpu = process.cpuUsage();
  for (let i = 0; i < seconds; i++) second(10);
  const { user, system } = process.cpuUsage(cpu);
  return { cpuMs: (user + system) / 1000 / agents / seconds, sentBytes: swarm.sentBytes / agents / seconds };
}

class Swarm {
  readonly #nodes = new Map<string, Node>();
  readonly #view: AgreedView;
  readonly #run = runOf();
  /** Pending events are kept by the millisecond in which they are due. */
  readonly #due = new Map<number, (() => void)[]>();
  #summary: Summary | null = null;
  #nowMs = STARTED_MS + 1000 * SECONDS + 10_000;
  readonly #encodes: boolean;
  readonly #urls = new Map<string, readonly Series[]>();
  #sequence = 0;
  frames = 0;
  sentBytes = 0;

  constructor(agents: number, encodes = false) {
    this.#encodes = encodes;
    const ids = Array.from({ length: agents }, (_, i) => `agent-${String(i).padStart(5, "0")}`);
    const member = (id: string) => ({ id, incarnation: 1, weight: 1, fromWindow: 0 });
    this.#view = AgreedView.of({ number: 1, fromWindow: 0, members: ids.map(member) });
    const members = new Members();
    for (const id of ids) members.merge(recordOf(id));
    const agreement = {
      lineage: { id: "bench", bornMs: 0 },
      view: this.#view,
      chain: new Chain(this.#view),
      isExcluded: () => false,
      slowdown: new Slowdown(),
    };
    ids.forEach((id, position) => {
      const neighbours = this.#view.neighboursOf(position).map((one) => ids[one]!);
      const out = new Outbox();
      for (const peer of neighbours) out.links.add(peer);
      this.#nodes.set(id, {
        id,
        out,
        results: new Results(
          id,
          { agreement, members, neighbours },
          out,
          () => true,
          () => 0,
        ),
        isUp: true,
      });
    });
  }

  report(): void {
    for (const node of this.#nodes.values()) {
      node.results.own(snapshotOf(node.id));
      this.#deliver(node);
    }
    this.#passUntil(() => false);
    this.frames = 0;
  }

  /** Lets a second pass, in which every agent reports this many new URLs. */
  addUrls(count: number): void {
    const untilMs = this.#nowMs + 1000;
    const stamp = { sequence: ++this.#sequence, atMs: this.#nowMs, done: false, points: [] };
    for (const node of this.#nodes.values()) {
      const series = union(this.#urls.get(node.id) ?? [], sortSeries(Array.from({ length: count }, urlSeries)));
      this.#urls.set(node.id, series);
      node.results.own({ run: RUN_ID, member: node.id, ...stamp, totals: { ...emptyTotals(1), series } });
      this.#deliver(node);
    }
    this.#passUntil(() => this.#nowMs >= untilMs);
    this.#nowMs = untilMs;
  }

  crash(every: number): void {
    [...this.#nodes.values()].forEach((node, index) => {
      node.isUp = index % every !== every - 1;
      if (node.isUp) return;
      for (const peer of node.out.links) {
        const other = this.#nodes.get(peer)!;
        other.out.links.delete(node.id);
        other.results.linkDown(node.id);
        this.#deliver(other);
      }
    });
    this.#passUntil(() => false);
    this.frames = 0;
  }

  ask(tablesAtMs?: number): { readonly simulatedMs: number; readonly summary: Summary } {
    const [asker] = this.#nodes.values();
    const fromMs = this.#nowMs;
    this.#summary = null;
    asker!.results.gather(this.#run, true, this.#nowMs, tablesAtMs === undefined ? {} : { tablesAtMs });
    this.#deliver(asker!);
    this.#passUntil(() => this.#summary !== null);
    return { simulatedMs: this.#nowMs - fromMs, summary: this.#summary! };
  }

  /** Schedules the frames that a node sends. A frame to a crashed node fails after one round trip. */
  #deliver(node: Node): void {
    for (const gathering of node.results.turn(this.#nowMs)) {
      this.#summary = node.results.summary(gathering, this.#run, this.#nowMs);
    }
    for (const effect of node.out.take()) {
      if (effect.kind !== "send") continue;
      this.frames++;
      const { to } = effect;
      const bytes = this.#encodes ? encodeFrame(effect.frame) : null;
      const frame = bytes === null ? effect.frame : decodeFrame(bytes);
      this.sentBytes += bytes?.length ?? 0;
      const latencyMs = LATENCY_MS.min + (this.frames % (LATENCY_MS.max - LATENCY_MS.min + 1));
      const other = this.#nodes.get(to)!;
      if (other.isUp) this.#at(latencyMs, other, () => other.results.hear(node.id, frame, this.#nowMs));
      else this.#at(2 * latencyMs, node, () => node.results.linkDown(to));
    }
    const nextMs = node.results.nextMs();
    if (Number.isFinite(nextMs)) this.#at(nextMs - this.#nowMs, node, () => {});
  }

  #at(afterMs: number, node: Node, act: () => void): void {
    const run = (): void => {
      act();
      this.#deliver(node);
    };
    const atMs = Math.ceil(this.#nowMs + Math.max(1, afterMs));
    const due = this.#due.get(atMs);
    if (due === undefined) this.#due.set(atMs, [run]);
    else due.push(run);
  }

  #passUntil(isOver: () => boolean): void {
    while (this.#due.size > 0 && !isOver()) {
      const due = this.#due.get(++this.#nowMs) ?? [];
      this.#due.delete(this.#nowMs);
      for (const run of due) run();
    }
  }
}

function recordOf(id: string): MemberRecord {
  return aliveMember(id, 1, STARTED_MS - 60_000);
}

/**
 * Builds a report as large as a real one after a minute, with a wide range of latencies and a point for every second.
 */
function snapshotOf(member: string): Snapshot {
  const sketch = Sketch.create();
  for (let ms = 1; ms < 1000; ms *= 1.05) sketch.record(ms);
  const duration = sketch.extract();
  const counts = { started: 10, dropped: 0, requests: 10, failed: 0, judged: 1, strained: 0, bottleneck: 0 };
  const points = Array.from({ length: SECONDS }, (_, index) => ({ index, ...counts, duration }));
  const sizes = { count: 600, unanswered: 0, bytesSent: 0, bytesReceived: 0 };
  const value = { type: "requests", ...sizes, duration, latency: duration, waiting: duration } as const;
  const tags = [{ name: "name", value: "hit", isReserved: true }];
  const totals = { ...emptyTotals(1), series: [{ metric: REQUESTS, tags, value }] };
  return { run: RUN_ID, member, sequence: 1, atMs: STARTED_MS + 1000 * SECONDS, done: true, totals, points };
}

function urlSeries(): Series {
  const sketch = Sketch.create();
  sketch.record(1 + 20 * Math.random());
  const duration = packed(sketch.extract());
  const sizes = { count: 1, unanswered: 0, bytesSent: 90, bytesReceived: 160 };
  const tags = [{ name: "name", value: `http://target/item/${Math.random()}`, isReserved: false }];
  return {
    metric: REQUESTS,
    tags,
    value: { type: "requests", ...sizes, duration, latency: duration, waiting: duration },
  };
}

const RUN_ID = "bench";

function runOf(): RunRecord {
  const rate = 1000;
  const curve = { startPerSecond: rate, stages: [{ durationMs: 1000 * SECONDS, targetPerSecond: rate }] };
  const request = {
    kind: "request",
    protocol: "http",
    name: "hit",
    method: "GET",
    url: "/",
    headers: {},
    body: null,
  } as const;
  const plan: Plan = {
    kind: "flow",
    name: "bench",
    targets: ["http://127.0.0.1:1"],
    start: { minAgents: 1, delayMs: 0 },
    onMinority: "stop",
    scenarios: [
      {
        name: "hits",
        executor: { kind: "constant-arrival-rate", curve, maxVUs: null },
        startTimeMs: 0,
        gracefulStopMs: 0,
        flow: [{ ...request, timeoutMs: 1000, checks: [], captures: [] }],
      },
    ],
    data: {},
    thresholds: [],
  };
  const notAfterMs = STARTED_MS + 3_600_000;
  const spec = { id: RUN_ID, plan, document: "", planHash: "", author: "bench", publishedAtMs: STARTED_MS, notAfterMs };
  return { spec, control: firstControl("bench", STARTED_MS, null) };
}
