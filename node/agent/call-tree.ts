// Delivers one request to many members within one deadline, and collects their responses.
//
// Most calls need a new connection, whose handshake costs about 20 ms. So an agent splits the members into a few groups,
// and the first member of a group that responds does the same for the rest of it.

import { setTimeout as sleep } from "node:timers/promises";
import * as v from "valibot";
import type { CallNetwork, Reachable } from "../mesh/network.ts";

/** This reaches 4,000 members in three hops. More handshakes at once would delay the agent's heartbeats. */
const MAX_GROUPS = 16;
/** While nobody in a group responds, this many more of it are called in each round. More would burden an agent that is cut off. */
const CALLS_BY_ROUND = [1, 2, 4, 8];
/** A shorter round would add handshakes while the first ones are still under way. */
const ROUND_MS = 400;
const RETRY_MS = 200;
/** A member that forwards gets this fraction of the remaining time, so that its own response arrives in time. */
const FORWARD_FRACTION = 0.8;
/** The mesh aborts a call that has no response after 10 s. */
const MAX_FORWARD_MS = 9000;

const CALL = v.object({
  request: v.unknown(),
  forward: v.optional(v.object({ to: v.array(v.string()), timeoutMs: v.pipe(v.number(), v.maxValue(MAX_FORWARD_MS)) })),
});
type Call = v.InferOutput<typeof CALL>;

export interface CallTreeOptions<Response> {
  readonly network: CallNetwork;
  readonly response: v.GenericSchema<Response>;
  /** Returns undefined for an agent that is no member, or is leaving. */
  peer(id: string): Reachable | undefined;
}

interface Delivery<Response> {
  readonly request: unknown;
  readonly untilMs: number;
  readonly responses: Map<string, Response>;
}

export class CallTree<Response> {
  readonly #options: CallTreeOptions<Response>;

  constructor(options: CallTreeOptions<Response>) {
    this.#options = options;
  }

  /** A request may arrive more than once, and after its deadline. */
  serve(respond: (request: unknown) => Promise<Response>): Promise<void> {
    return this.#options.network.serve(async (bytes) => {
      const { request, forward } = v.parse(CALL, JSON.parse(String(bytes)));
      const response = forward ? [...(await this.ask(forward.to, request, forward.timeoutMs))] : await respond(request);
      return Buffer.from(JSON.stringify(response));
    });
  }

  /** Resolves to the responses that came in time, by the ids of their members. */
  async ask(ids: readonly string[], request: unknown, timeoutMs: number): Promise<Map<string, Response>> {
    const delivery = { request, untilMs: performance.now() + timeoutMs, responses: new Map<string, Response>() };
    const groups = Map.groupBy(ids, (_, i) => i % MAX_GROUPS).values();
    const done = Promise.all(groups.map((group) => this.#askGroup(group, delivery)));
    await Promise.race([done, sleep(Math.max(0, timeoutMs), null, { ref: false })]);
    return new Map(delivery.responses);
  }

  async #askGroup(rest: string[], delivery: Delivery<Response>): Promise<void> {
    const calls: Promise<void>[] = [];
    let forwarding = Promise.resolve();
    const askOne = async (id: string): Promise<void> => {
      if (await this.#deliver(id, delivery))
        await (forwarding = forwarding.then(() => this.#forward(id, rest, delivery)));
    };
    for (const count of CALLS_BY_ROUND) {
      calls.push(...rest.splice(0, count).map(askOne));
      await Promise.race([Promise.all(calls), sleep(ROUND_MS, null, { ref: false })]);
      await forwarding;
      if (rest.length === 0) break;
    }
    await Promise.all(calls);
  }

  /** Resolves to true if the member has responded. */
  async #deliver(id: string, { request, untilMs, responses }: Delivery<Response>): Promise<boolean> {
    while (performance.now() < untilMs && this.#options.peer(id) !== undefined) {
      const response = await this.#call(id, { request }, this.#options.response);
      if (response !== null) {
        responses.set(id, response);
        return true;
      }
      await sleep(RETRY_MS);
    }
    return false;
  }

  /** Empties `rest`, unless the call fails, so that another member can then take the group. */
  async #forward(id: string, rest: string[], { request, untilMs, responses }: Delivery<Response>): Promise<void> {
    const timeoutMs = Math.min(MAX_FORWARD_MS, FORWARD_FRACTION * (untilMs - performance.now()));
    if (rest.length === 0 || timeoutMs <= 0) return;
    const to = rest.splice(0);
    const schema = v.array(v.tuple([v.picklist(to), this.#options.response]));
    const collected = await this.#call(id, { request, forward: { to, timeoutMs } }, schema);
    if (collected === null) rest.push(...to);
    else for (const [member, response] of collected) responses.set(member, response);
  }

  async #call<T>(id: string, call: Call, schema: v.GenericSchema<T>): Promise<T | null> {
    const peer = this.#options.peer(id);
    if (peer === undefined) return null;
    return this.#options.network
      .call(peer, Buffer.from(JSON.stringify(call)))
      .then((bytes) => v.parse(schema, JSON.parse(String(bytes))))
      .catch(() => null);
  }
}
