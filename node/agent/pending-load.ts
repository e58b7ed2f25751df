// Extends a stop of all runs to the load of which the asked agent has no record: runs that it has not heard of or cannot
// read, the next step of a search, and the plan of `agent --publish`. It passes the stop to every member, and a member
// confirms only after it has stopped all that it knows.

import { setTimeout as sleep } from "node:timers/promises";
import * as v from "valibot";
import type { StopOrder } from "../core/runs/unstopped.ts";
import type { CallNetwork, Reachable } from "../mesh/network.ts";
import { CallTree } from "./call-tree.ts";
import { readPlan } from "./read-plan.ts";
import { idAtStart, stopBeforeStart, stopIfActive, type Stopper } from "./stop-at-start.ts";
import type { StopOptions, Stopped } from "./stop.ts";

/** The members have this long to confirm. A higher value would delay `stop` while one is silent. */
const MIN_CONFIRM_MS = 2500;
/** A large swarm needs further hops. With a lower value, `stop` would name healthy members there. */
const CONFIRM_PER_MEMBER_MS = 15;
/** With `RECORD_MS`, this must stay below the 60 s for which a command waits. */
const MAX_CONFIRM_MS = 10_000;
/** Recording a stop publishes the plan, which starts load threads and copies files. A lower value would fail on a busy machine. */
const RECORD_MS = 20_000;
/** A member waits this long for the stop of a run that the asked agent knows. Otherwise hundreds would announce their own. */
const GOSSIP_WAIT_MS = 300;
const POLL_MS = 20;

const REQUEST = v.object({
  options: v.object({ by: v.optional(v.string()), isGraceful: v.optional(v.boolean(), false) }),
  /** The runs that the first agent knew, and stops by itself. A request that arrives late thus ends no later search. */
  runs: v.array(v.string()),
  /** The swarm time of the stop. */
  atMs: v.number(),
  /** If true, the member turns its own plan into a stopped run. */
  records: v.boolean(),
});
const RESPONSE = v.object({
  stopped: v.array(v.string()),
  /** The members that have not confirmed the stop of those runs. */
  unreached: v.array(v.string()),
  /** The id of the member's own plan, if later members could not learn that it has been stopped. */
  unrecorded: v.nullable(v.string()),
});
type Response = v.InferOutput<typeof RESPONSE>;

interface Member {
  readonly id: string;
  readonly name: string;
}

export interface PendingLoadOptions {
  readonly agent: Stopper & { readonly member: string; slowdown(): number };
  readonly name: string;
  readonly planAtStart: string | null;
  readonly network: CallNetwork;
  /** Returns the other members. */
  others(): readonly Member[];
  /** Returns undefined for an agent that is no member, or is leaving. */
  peer(id: string): Reachable | undefined;
  hasLeft(id: string): boolean;
  nowMs(): number;
  /** Returns the runs that this agent knows and that `order` has yet to stop. */
  unstopped(order: StopOrder): readonly string[];
}

export class PendingLoad {
  /** The last stop of all runs that came while this agent's own plan had no run. */
  stopOfOwnPlan: StopOptions | undefined;
  #lastStop: StopOptions = {};
  readonly #options: PendingLoadOptions;
  readonly #calls: CallTree<Response>;
  /** The runs that existed at a stop of all runs, and that no run may follow. */
  #beforeStop = new Set<string>();
  /** Maps a run that was published here to the one that it follows. A stop on another agent may come before its record does. */
  readonly #previous = new Map<string, string>();
  /** What the latest order has done to this agent's runs. A repeated request gets the same response. */
  #latest: { readonly order: StopOrder; readonly outcome: Promise<Stopped> } | null = null;

  constructor(options: PendingLoadOptions) {
    this.#options = options;
    this.#calls = new CallTree({ ...options, response: RESPONSE });
  }

  serve(): Promise<void> {
    return this.#calls.serve((request) => this.#stopHere(request));
  }

  /** Stops a new run before it begins, if all runs have been stopped since the one that it follows was published. */
  async follow(previous: string, run: string): Promise<void> {
    const known = this.#knownRuns();
    for (const each of this.#previous.keys()) if (!known.has(each)) this.#previous.delete(each);
    this.#previous.set(run, previous);
    if (this.#beforeStop.has(previous)) await this.#options.agent.commands.stop(run, this.#lastStop);
  }

  async stop(options: StopOptions): Promise<Stopped> {
    const { agent, name, others, hasLeft, nowMs } = this.#options;
    const asked = others();
    const ids = asked.map(({ id }) => id);
    const request = { options, runs: [...this.#knownRuns()], atMs: nowMs(), records: false };
    const neededMs = Math.max(MIN_CONFIRM_MS, CONFIRM_PER_MEMBER_MS * ids.length) * agent.slowdown();
    const confirmed = await this.#ask([agent.member, ...ids], request, Math.min(MAX_CONFIRM_MS, neededMs));
    // One member records each plan, so that 200 agents do not all send it to the swarm.
    const recorders = new Map<string, string>();
    for (const [id, { unrecorded }] of confirmed) if (unrecorded !== null) recorders.set(unrecorded, id);
    const again = [...new Set(recorders.values())];
    const recorded = await this.#ask(again, { ...request, records: true }, RECORD_MS);
    const failed = new Set(again.filter((id) => recorded.get(id)?.unrecorded !== null));
    // A member that the swarm has given up meanwhile is named too, because it may only be paused.
    const unreached = [{ id: agent.member, name }, ...asked].filter(
      ({ id }) => failed.has(id) || (!confirmed.has(id) && !hasLeft(id)),
    );
    const responses = [...confirmed.values(), ...recorded.values()];
    const names = [...unreached.map((member) => member.name), ...responses.flatMap((one) => one.unreached)];
    return {
      stopped: [...new Set(responses.flatMap(({ stopped }) => stopped))],
      unreached: [...new Set(names)],
    };
  }

  async #ask(ids: readonly string[], request: unknown, timeoutMs: number): Promise<Map<string, Response>> {
    const { member } = this.#options.agent;
    const others = ids.filter((id) => id !== member);
    const [own, responses] = await Promise.all([
      ids.includes(member) ? this.#stopHere(request) : null,
      this.#calls.ask(others, request, timeoutMs),
    ]);
    return own === null ? responses : responses.set(member, own);
  }

  async #stopHere(request: unknown): Promise<Response> {
    const { agent, planAtStart } = this.#options;
    const { options, runs, records, atMs } = v.parse(REQUEST, request);
    this.#lastStop = options;
    this.#beforeStop = this.#beforeStop.intersection(this.#knownRuns()).union(new Set(runs));
    const missed = [...this.#previous].filter(([run, previous]) => runs.includes(previous) && !runs.includes(run));
    const steps = await Promise.all(missed.map(([run]) => stopIfActive(agent, run, options)));
    const ofRuns = await this.#stopRunsOnce({ atMs, isGraceful: options.isGraceful }, runs, options);
    const [stopped, unreached] = [[...steps.flat(), ...ofRuns.stopped], [...ofRuns.unreached]];
    const own = planAtStart === null ? null : await readPlan(planAtStart);
    if (!own?.ok || runs.includes(idAtStart(own))) return { stopped, unreached, unrecorded: null };
    this.stopOfOwnPlan = options;
    const id = idAtStart(own);
    const early = records || this.#knownRuns().has(id) ? await stopBeforeStart(agent, own, options) : null;
    return { stopped: [...stopped, ...(early ?? [])], unreached, unrecorded: early === null ? id : null };
  }

  #stopRunsOnce(order: StopOrder, known: readonly string[], options: StopOptions): Promise<Stopped> {
    if (this.#latest?.order.atMs !== order.atMs || this.#latest.order.isGraceful !== order.isGraceful)
      this.#latest = { order, outcome: this.#stopRuns(order, known, options) };
    return this.#latest.outcome;
  }

  /** `known` lists the runs that the asked agent stops by itself. */
  async #stopRuns(order: StopOrder, known: readonly string[], options: StopOptions): Promise<Stopped> {
    const { agent, unstopped } = this.#options;
    const isOnItsWay = (): boolean => unstopped(order).some((run) => known.includes(run));
    for (let waitedMs = 0; waitedMs < GOSSIP_WAIT_MS && isOnItsWay(); waitedMs += POLL_MS) await sleep(POLL_MS);
    const all = await Promise.all(unstopped(order).map((run) => agent.commands.stop(run, options)));
    return { stopped: all.flatMap(({ stopped }) => stopped), unreached: all.flatMap(({ unreached }) => unreached) };
  }

  #knownRuns(): Set<string> {
    return new Set(this.#options.agent.results.runs().map(({ run }) => run));
  }
}
