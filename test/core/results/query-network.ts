// A simulated network of many agents in one agreed view. Each agent runs only its `Results`, not the whole state
// machine.

import assert from "node:assert/strict";
import { Slowdown } from "../../../node/core/agreement/failure-detector/slowdown.ts";
import type { Effect } from "../../../node/core/events.ts";
import type { Frame } from "../../../node/core/frame.ts";
import { Members } from "../../../node/core/membership/members.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import type { Deps } from "../../../node/core/results/coordinator.ts";
import { Results } from "../../../node/core/results/results.ts";
import type { Summary } from "../../../node/core/summary-type.ts";
import { Chain } from "../../../node/core/view/chain.ts";
import { AgreedView } from "../../../node/core/view/view.ts";
import type { Snapshot } from "../../../node/metrics/results.ts";
import { Random } from "../../support/random.ts";
import { member, NOW, plan, point, runOf, scenarioTotals, sketch, snapshot, stepSeries, totals } from "../support.ts";

const CLOSED_MS = 30;

/**
 * A ten-second run. At the network's default `nowMs` it ended a minute ago; an earlier `nowMs` makes it a running one.
 */
export const RUN = runOf(plan(10, 10), NOW);

export class Node {
  readonly id: string;
  readonly out = new Outbox();
  readonly results: Results;
  readonly excluded = new Set<string>();
  readonly view: AgreedView;
  readonly slowdown = new Slowdown();
  state: "up" | "crashed" | "paused" = "up";
  wakeAtMs = Infinity;
  /** The events that arrived while this agent was paused. */
  readonly inbox: (() => void)[] = [];

  constructor(id: string, view: AgreedView, members: Members, roundTripMs: () => number) {
    this.id = id;
    this.view = view;
    const { excluded } = this;
    const chain = new Chain(view);
    const position = view.positionOf(id);
    const lineage = { id: "lineage", bornMs: 0 };
    const deps: Deps = {
      agreement: { lineage, view, chain, slowdown: this.slowdown, isExcluded: (other) => excluded.has(other) },
      members,
      neighbours: view.neighboursOf(position).map((one) => view.members[one]!.id),
    };
    this.results = new Results(id, deps, this.out, () => true, roundTripMs);
  }
}

interface Event {
  readonly atMs: number;
  readonly order: number;
  readonly run: () => void;
}

export class GatherNet {
  readonly nodes = new Map<string, Node>();
  readonly ids: readonly string[];
  readonly members = new Members();
  readonly random: Random;
  nowMs = NOW + 70_000;
  /** The frames that were sent and the number of links that were dialled. Tests reset them between gathers. */
  sent: Frame[] = [];
  dials = 0;
  /** The number of hops that the last gather's query took to reach the farthest member. */
  hops = 0;
  /** `farMs` is the extra latency of every frame, and `roundTripMs` the round-trip time that agents have measured. */
  farMs = 0;
  roundTripMs = 0;
  /**
   * `duplicates` is the fraction of frames that arrive twice, and `losses` the fraction that are resent `lossMs` later.
   */
  duplicates = 0;
  losses = 0;
  lossMs = 0;
  #queue: Event[] = [];
  #order = 0;
  readonly #arrivedMs = new Map<string, number>();
  readonly #listeners = new Map<string, (summary: Summary) => void>();
  readonly #hopsTo = new Map<string, number>();
  #about = RUN;

  /** `without` lists members that took part in the run but are no longer in the view. */
  constructor(size: number, seed: number, without: readonly string[] = [], incarnationOf = (_id: string) => 1) {
    this.random = new Random(seed);
    this.ids = Array.from({ length: size }, (_, i) => `m${String(i).padStart(4, "0")}`);
    for (const id of this.ids) this.members.merge(member(id, { incarnation: incarnationOf(id) }));
    for (const id of without) this.members.merge(member(id, { state: "lost", untilMs: NOW + 5000 }));
    const view = viewOf(this.ids, 7, incarnationOf);
    for (const id of this.ids) this.nodes.set(id, new Node(id, view, this.members, () => this.roundTripMs));
    view.members.forEach(({ id }, position) => {
      for (const neighbour of view.neighboursOf(position)) this.of(id).out.links.add(view.members[neighbour]!.id);
    });
  }

  of(id: string): Node {
    return this.nodes.get(id)!;
  }

  /** Replaces an agent with one that has a different view. */
  follows(id: string, view: AgreedView): void {
    const { links } = this.of(id).out;
    const node = new Node(id, view, this.members, () => this.roundTripMs);
    for (const peer of links) node.out.links.add(peer);
    this.nodes.set(id, node);
  }

  /** Delivers a report to an agent as if it came from that agent's own engine. */
  report(snapshot: Snapshot): void {
    this.#act(this.of(snapshot.member), (node) => node.results.own(snapshot));
  }

  /** Starts a gather at an agent and advances time until it returns a summary. */
  gather(id: string, run = RUN, seriesAfter?: string): { readonly summary: Summary; readonly tookMs: number } {
    const fromMs = this.nowMs;
    const found = this.ask(id, run, true, undefined, seriesAfter);
    while (found.length === 0 && this.nowMs < fromMs + 60_000) this.pass(1);
    if (found[0] === undefined) throw new Error(`${id} gave no summary`);
    return { summary: found[0], tookMs: this.nowMs - fromMs };
  }

  ask(id: string, run = RUN, withSeries = true, tablesAtMs?: number, seriesAfter?: string): Summary[] {
    const found: Summary[] = [];
    const node = this.of(id);
    this.#about = run;
    this.#hopsTo.clear();
    this.hops = 0;
    this.#listeners.set(id, (summary) => found.push(summary));
    this.#act(node, () => node.results.gather(run, withSeries, this.nowMs, { tablesAtMs, seriesAfter }));
    return found;
  }

  /** Crashes an agent like kill -9, which closes its links. */
  crash(id: string): void {
    const node = this.of(id);
    node.state = "crashed";
    for (const peer of node.out.links) this.closeLink(id, peer);
  }

  /** Makes an agent hand over its reports and exit. */
  leave(id: string): void {
    this.#act(this.of(id), (node) => node.results.flushReplicas());
    this.at(100, () => this.crash(id));
  }

  /** Pauses an agent like SIGSTOP, which leaves its links open. */
  pause(id: string): void {
    this.of(id).state = "paused";
  }

  resume(id: string): void {
    const node = this.of(id);
    node.state = "up";
    for (const run of node.inbox.splice(0)) run();
    this.#act(node, () => {});
  }

  /** Closes the link between two agents. */
  closeLink(id: string, peer: string): void {
    for (const [one, other] of [
      [id, peer],
      [peer, id],
    ] as const) {
      this.#later(CLOSED_MS * this.random.next(), one, (node) => {
        if (node.out.links.delete(other)) node.results.linkDown(other);
      });
    }
  }

  at(afterMs: number, run: () => void): void {
    this.#push(this.nowMs + afterMs, run);
  }

  pass(ms: number): void {
    const untilMs = this.nowMs + ms;
    for (;;) {
      const event = this.#queue[0];
      if (event === undefined || event.atMs > untilMs) break;
      this.#queue.shift();
      this.nowMs = event.atMs;
      event.run();
    }
    this.nowMs = untilMs;
  }

  #act(node: Node, what: (node: Node) => void): void {
    if (node.state === "crashed") return;
    if (node.state === "paused") return void node.inbox.push(() => this.#act(node, what));
    what(node);
    for (const gather of node.results.turn(this.nowMs)) {
      const summary = node.results.summary(gather, this.#about, this.nowMs);
      if (summary !== null) this.#listeners.get(node.id)?.(summary);
    }
    for (const effect of node.out.take()) this.#run(node, effect);
    const nextMs = Math.max(this.nowMs, node.results.nextMs());
    if (nextMs >= node.wakeAtMs || nextMs === Infinity) return;
    node.wakeAtMs = nextMs;
    this.#push(nextMs, () => {
      node.wakeAtMs = Infinity;
      this.#act(node, () => {});
    });
  }

  #run(from: Node, effect: Effect): void {
    if (effect.kind !== "send") return;
    const { to, frame } = effect;
    this.sent.push(frame);
    if (frame.query !== undefined) {
      const hops = (this.#hopsTo.get(from.id) ?? 0) + 1;
      this.#hopsTo.set(to, hops);
      this.hops = Math.max(this.hops, hops);
    }
    if (from.out.links.has(to)) return this.#send(from, to, frame);
    this.dials++;
    const node = this.nodes.get(to);
    if (node?.state === "paused") return;
    this.at(2 * this.#latencyMs(), () => {
      if (node === undefined || node.state !== "up") return this.#act(from, () => from.results.linkDown(to));
      from.out.links.add(to);
      node.out.links.add(from.id);
      this.#send(from, to, frame);
    });
  }

  #send(from: Node, to: string, frame: Frame): void {
    const copies = this.random.next() < this.duplicates ? 2 : 1;
    for (let i = 0; i < copies; i++) {
      // Frames on one link arrive in the order in which they were sent.
      const link = `${from.id} ${to}`;
      const lostMs = this.losses > 0 && this.random.next() < this.losses ? this.lossMs : 0;
      const atMs = Math.max(this.nowMs + this.#latencyMs() + lostMs, this.#arrivedMs.get(link) ?? 0);
      this.#arrivedMs.set(link, atMs);
      this.#later(atMs - this.nowMs, to, (node) => node.results.hear(from.id, frame, this.nowMs));
    }
  }

  #later(ms: number, to: string, what: (node: Node) => void): void {
    this.at(ms, () => this.#act(this.of(to), what));
  }

  #latencyMs(): number {
    return this.farMs + 1 + 6 * this.random.next();
  }

  #push(atMs: number, run: () => void): void {
    const event = { atMs, order: this.#order++, run };
    let [low, high] = [0, this.#queue.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#queue[middle]!.atMs <= atMs) low = middle + 1;
      else high = middle;
    }
    this.#queue.splice(low, 0, event);
  }
}

export function viewOf(ids: readonly string[], number: number, incarnationOf = (_id: string) => 1): AgreedView {
  const members = ids.map((id) => ({ id, incarnation: incarnationOf(id), weight: 1, fromWindow: 0 }));
  return AgreedView.of({ number, fromWindow: 0, members });
}

/** Builds a final report of `started` requests. Its latencies differ in magnitude, so that inexact sums would show. */
export function reportOf(member: string, started: number, random: Random, more: Partial<Snapshot> = {}): Snapshot {
  const duration = sketch(random.next() * 1e3, random.next() * 1e6, random.next());
  const series = stepSeries([{ requests: started, duration, latency: duration }]);
  const scenario = scenarioTotals({ scheduled: started, started, completed: started, pacing: duration });
  const points = [{ ...point(random.integer(0, 3), started), duration }, point(random.integer(4, 9), 1)];
  return snapshot(member, 1, { done: true, totals: totals({ scenarios: [scenario], series }), points, ...more });
}

/**
 * Makes every agent report, with `started(i)` iterations for agent i. Returns the total number of started iterations.
 */
export function reported(net: GatherNet, started: (i: number) => number = (i) => 1000 + i): number {
  net.ids.forEach((id, i) => net.report(reportOf(id, started(i), net.random)));
  net.pass(100);
  net.sent = [];
  return net.ids.reduce((sum, _, i) => sum + started(i), 0);
}

export function assertComplete(summary: Summary, size: number, started: number): void {
  assert.equal(summary.iterations.started, started);
  assert.deepEqual(summary.agents, { planned: size, reported: size, lost: 0, coverage: 1 });
  assert.equal(summary.state, "finished");
}
