// Simulates the mesh's dialer, which keeps links to wanted members and dials discovered addresses to find other agents.

import type { In } from "../../node/core/events.ts";
import type { Frame } from "../../node/core/frame.ts";
import type { MemberId, MemberRecord } from "../../node/core/records.ts";
import type { Agent, Dial } from "../agent/agent.ts";
import { KIND } from "../base/event-kinds.ts";
import type { Network } from "../base/latency.ts";
import type { EventQueue } from "../base/queue.ts";
import type { Directory } from "./directory.ts";
import type { Links } from "./links.ts";
import type { Partitions } from "./partitions.ts";

/** These four values mirror those of the real dialer in node/mesh. */
const ROUND_MS = 1000;
const REDISCOVER_MS = 5000;
const DISCOVERY_DIALS = 8;
const DIAL_TIMEOUT_MS = 3000;
/**
 * A dial is retried at the first interval if the peer is unreachable, and at the second if the peer's process is
 * stalled.
 */
const SYN_RETRY_MS = 1000;
const ACCEPT_POLL_MS = 100;

export interface DialerParts {
  readonly queue: EventQueue;
  readonly network: Network;
  readonly partitions: Partitions;
  readonly links: Links;
  readonly directory: Directory;
  input(agent: Agent, input: In): void;
}

export class Dialer {
  readonly #parts: DialerParts;

  constructor(parts: DialerParts) {
    this.#parts = parts;
  }

  /** Runs one round of an agent's dial loop and schedules the next round. */
  start(agent: Agent): void {
    if (!agent.isRunning) return;
    for (const member of agent.wanted) this.dial(agent, member.id, true);
    this.#discover(agent);
    const { queue, network } = this.#parts;
    queue.push(queue.nowMs + ROUND_MS * network.random.between(0.5, 1.5), KIND.turn, agent, () => this.start(agent));
  }

  hold(agent: Agent, members: readonly MemberRecord[]): void {
    agent.wanted = members;
    for (const member of members) this.dial(agent, member.id, true);
  }

  /**
   * Dials a peer unless a link or a dial to it exists. If `reportsRefusal` is set, the state machine learns of a
   * refusal.
   */
  dial(agent: Agent, to: MemberId, reportsRefusal: boolean, frame?: Frame): void {
    if (to === agent.id || agent.links.has(to)) return;
    const { queue, network } = this.#parts;
    const underWay = agent.dialling.get(to);
    if (underWay !== undefined) {
      underWay.reportsRefusal ||= reportsRefusal;
      if (frame !== undefined) underWay.frames.push(frame);
      return;
    }
    const frames = frame === undefined ? [] : [frame];
    const dial: Dial = { reportsRefusal, frames, deadlineMs: queue.nowMs + DIAL_TIMEOUT_MS };
    agent.dialling.set(to, dial);
    this.#scheduleAttempt(
      agent,
      to,
      dial,
      2 * network.latencyMs() + (network.isUnreliable ? network.handshakeLossMs() : 0),
    );
  }

  #discover(agent: Agent): void {
    const { queue, network, directory } = this.#parts;
    const alone = agent.links.size === 0;
    if (!alone && queue.nowMs < agent.nextDiscoveryMs) return;
    agent.nextDiscoveryMs = queue.nowMs + REDISCOVER_MS * network.random.between(0.5, 1.5);
    for (const other of directory.sample(agent, alone ? DISCOVERY_DIALS : 1, network.random))
      this.dial(agent, other.id, false);
  }

  #scheduleAttempt(agent: Agent, to: MemberId, dial: Dial, afterMs: number): void {
    const { queue } = this.#parts;
    const atMs = Math.min(queue.nowMs + afterMs, dial.deadlineMs);
    queue.push(atMs, KIND.call, null, () => this.#attempt(agent, to, dial));
  }

  #attempt(agent: Agent, to: MemberId, dial: Dial): void {
    if (!agent.isRunning) return;
    const { queue, partitions, links, directory } = this.#parts;
    const other = directory.get(to);
    const path = other === undefined ? "open" : partitions.path(agent.index, other.index);
    if (path === "reject") return this.#refused(agent, to, dial);
    if (queue.nowMs >= dial.deadlineMs) return void agent.dialling.delete(to);
    if (
      other?.state === "unplugged" ||
      path === "silent" ||
      (other && partitions.path(other.index, agent.index) !== "open")
    ) {
      return this.#scheduleAttempt(agent, to, dial, SYN_RETRY_MS);
    }
    if (other === undefined || !other.isRunning) return this.#refused(agent, to, dial);
    // The kernel of a stalled peer accepts the connection, but the process does not complete the handshake.
    if (other.isStalled) return this.#scheduleAttempt(agent, to, dial, ACCEPT_POLL_MS);
    agent.dialling.delete(to);
    links.establish(agent, other);
    const end = agent.links.get(to);
    if (end !== undefined) for (const frame of dial.frames) links.send(end, frame);
  }

  #refused(agent: Agent, to: MemberId, dial: Dial): void {
    agent.dialling.delete(to);
    // The peer's own dial may have established the link in the meantime.
    if (dial.reportsRefusal && !agent.links.has(to)) this.#parts.input(agent, { kind: "refused", peer: to });
  }
}
