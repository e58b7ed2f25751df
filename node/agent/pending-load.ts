// Extends a stop of all runs to the load that has no run yet: the next step of a search, and the plan of `agent --publish`.
// No record of the swarm describes such load, so the agent that gets the stop passes it to every member.

import { setTimeout as sleep } from "node:timers/promises";
import * as v from "valibot";
import { PENDING_LOAD_LEVEL } from "../core/view/levels.ts";
import type { CallNetwork, Reachable } from "../mesh/network.ts";
import { readPlan } from "./read-plan.ts";
import { idAtStart, stopBeforeStart, type Stopper } from "./stop-at-start.ts";
import type { StopOptions, Stopped } from "./stop.ts";

/** A member has this long to confirm. A higher value would delay `stop` while one is silent. */
const CONFIRM_MS = 2500;
/** Recording a stop publishes the plan, which starts load threads and copies files. A lower value would fail on a busy machine. */
const RECORD_MS = 20_000;
const RETRY_MS = 200;
/** A call may need a new connection, and more handshakes at once would delay this agent's heartbeats. */
const MAX_CALLS = 32;

/** With `records`, the member turns its own plan into a stopped run. */
const REQUEST = v.object({ by: v.optional(v.string()), isGraceful: v.optional(v.boolean()), records: v.boolean() });
/** `unrecorded` is the id of the member's own plan, if later members could not learn that it has been stopped. */
const RESPONSE = v.object({ stopped: v.array(v.string()), unrecorded: v.nullable(v.string()) });
type Request = v.InferOutput<typeof REQUEST>;
type Response = v.InferOutput<typeof RESPONSE>;

interface Peer extends Reachable {
  readonly name: string;
  readonly level: number;
}

export interface PendingLoadOptions {
  readonly agent: Stopper & { slowdown(): number };
  readonly name: string;
  readonly planAtStart: string | null;
  readonly network: CallNetwork;
  /** Returns the other members, without those that are leaving. */
  peers(): readonly Peer[];
}

export class PendingLoad {
  readonly #options: PendingLoadOptions;
  /** The last stop of all runs, with the runs that this agent knew then. */
  #last: { readonly options: StopOptions; readonly runs: ReadonlySet<string> } | null = null;
  /** The runs that were published here to follow another. A stop on another agent may come before their records do. */
  #successors = new Set<string>();

  constructor(options: PendingLoadOptions) {
    this.#options = options;
  }

  get wasStopped(): boolean {
    return this.#last !== null;
  }

  serve(): Promise<void> {
    return this.#options.network.serve(async (bytes) =>
      Buffer.from(JSON.stringify(await this.#stopHere(v.parse(REQUEST, JSON.parse(String(bytes)))))),
    );
  }

  /** Stops a new run before it begins, if all runs have been stopped since the one that it follows was published. */
  async follow(previous: string, run: string): Promise<void> {
    this.#successors = new Set([...this.#waitingSuccessors(), run]);
    if (this.#last?.runs.has(previous)) await this.#options.agent.stop(run, this.#last.options);
  }

  async stop(options: StopOptions): Promise<Pick<Stopped, "stopped" | "unreached">> {
    const stopped: string[] = [];
    const unreached: string[] = [];
    // One member records each plan, so that 200 agents do not all send it to the swarm.
    const recorded = new Set<string>();
    const stopAt = async (name: string, ask: (request: Request) => Promise<Response | null>): Promise<void> => {
      const first = await ask({ ...options, records: false });
      if (first === null) return void unreached.push(name);
      stopped.push(...first.stopped);
      if (first.unrecorded === null || recorded.has(first.unrecorded)) return;
      recorded.add(first.unrecorded);
      const second = await ask({ ...options, records: true });
      stopped.push(...(second?.stopped ?? []));
      if (second?.unrecorded !== null) unreached.push(name);
    };
    const peers = this.#options
      .peers()
      .filter(({ level }) => level >= PENDING_LOAD_LEVEL)
      .values();
    const callPeers = async (): Promise<void> => {
      for (const peer of peers) await stopAt(peer.name, (request) => this.#ask(peer, request));
    };
    const own = stopAt(this.#options.name, (request) => this.#stopHere(request));
    await Promise.all([own, ...Array.from({ length: MAX_CALLS }, callPeers)]);
    return { stopped, unreached };
  }

  /** Resolves to null if the peer stays a member and does not respond. */
  async #ask(peer: Peer, request: Request): Promise<Response | null> {
    const { agent, network, peers } = this.#options;
    const untilMs = performance.now() + (request.records ? RECORD_MS : CONFIRM_MS) * agent.slowdown();
    while (peers().some(({ id }) => id === peer.id)) {
      const leftMs = untilMs - performance.now();
      if (leftMs <= 0) return null;
      const call = network
        .call(peer, Buffer.from(JSON.stringify(request)))
        .then((bytes) => v.parse(RESPONSE, JSON.parse(String(bytes))))
        .catch(() => sleep(RETRY_MS, null));
      const response = await Promise.race([call, sleep(leftMs, null, { ref: false })]);
      if (response !== null) return response;
    }
    return { stopped: [], unrecorded: null };
  }

  async #stopHere({ records, by, isGraceful = false }: Request): Promise<Response> {
    const { agent, planAtStart } = this.#options;
    const options = { by, isGraceful };
    this.#last = { options, runs: new Set(agent.runs().map(({ run }) => run)) };
    const stopped = this.#waitingSuccessors();
    await Promise.all(stopped.map((run) => agent.stop(run, options)));
    const own = planAtStart === null ? null : await readPlan(planAtStart);
    if (!own?.ok) return { stopped, unrecorded: null };
    const id = idAtStart(own);
    const isKnown = agent.runs().some(({ run }) => run === id);
    const early = records || isKnown ? await stopBeforeStart(agent, own, options) : null;
    return { stopped: [...stopped, ...(early ?? [])], unrecorded: early === null ? id : null };
  }

  #waitingSuccessors(): string[] {
    const runs = this.#options.agent.runs();
    return runs.flatMap(({ run, state }) => (state === "scheduled" && this.#successors.has(run) ? run : []));
  }
}
