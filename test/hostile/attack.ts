// Runs an attack against a local test swarm and asserts that it has no effect that is visible from outside.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { HostilePeer } from "./peer.ts";
import { type Metrics, RATE, VictimSwarm } from "./swarm.ts";

/** The total number of frames in all attacks. */
export const FRAMES = 1_000_000;
/** The minimum fraction of an agent's main-thread timers that must fire less than 100 ms late. */
const MIN_IN_TIME = 0.99;
const MAX_GROWTH_BYTES = 64 * 1024 * 1024;
/** How long to wait after an attack for its effects to show. */
const SETTLE_MS = 3000;
/** The interval at which the agents' memory is sampled. */
const SAMPLE_MS = 500;
const RUN_SECONDS = 3600;

/** An attack whose size is set by `frames`. It resolves to the number of frames that it sent. */
export type Attack = (arena: Arena, frames: number) => Promise<number>;

export class Arena implements AsyncDisposable {
  readonly swarm: VictimSwarm;
  readonly #before: readonly Metrics[];
  readonly #isTimed: boolean;
  readonly #staying: HostilePeer[] = [];

  private constructor(swarm: VictimSwarm, before: readonly Metrics[], isTimed: boolean) {
    this.swarm = swarm;
    this.#before = before;
    this.#isTimed = isTimed;
  }

  /**
   * Starts the test swarm. `isTimed` also asserts the load's rate and timer delays, which is meaningless on a busy
   * machine.
   */
  static async open({ isTimed }: { isTimed: boolean }): Promise<Arena> {
    const swarm = await VictimSwarm.start(RUN_SECONDS);
    try {
      // Agents grow by about 20 MB in their first minute of link churn. The warm-up keeps that out of the measurement.
      await Promise.all(swarm.agents.map((_, at) => warmUp(swarm, at, isTimed ? 1000 : 200)));
      const before = await swarm.metrics();
      // The timers that the warm-up delays must not count against the first attack.
      await sleep(SETTLE_MS);
      return new Arena(swarm, before, isTimed);
    } catch (cause) {
      await swarm.stop();
      throw cause;
    }
  }

  /** Starts a peer that no agent has seen before. */
  newPeer(agent = 0): Promise<HostilePeer> {
    return HostilePeer.start(this.swarm.key, this.swarm.address(agent));
  }

  /** Starts a new peer that is linked to an agent and has fetched the swarm's state. */
  async peer(agent = 0): Promise<HostilePeer> {
    const peer = await this.newPeer(agent);
    await peer.learn();
    return peer;
  }

  /** Keeps these peers running until the attack's effects have been checked. */
  keep(peers: readonly HostilePeer[]): void {
    this.#staying.push(...peers);
  }

  /** Runs the attack and asserts that the rate, shares, plan and memory use are unaffected. */
  async endures(name: string, attack: () => Promise<number>): Promise<Metrics[]> {
    try {
      return await this.#endures(name, attack);
    } finally {
      await Promise.all(this.#staying.splice(0).map((peer) => peer.stop()));
    }
  }

  async #endures(name: string, attack: () => Promise<number>): Promise<Metrics[]> {
    const { swarm } = this;
    const before = await swarm.metrics();
    const stateBefore = await swarm.visibleState();
    const hits = swarm.hits;
    const sinceMs = performance.now();
    const [frames, peakBytes] = await this.#withPeakMemory(async () => {
      const sent = await attack();
      await sleep(SETTLE_MS);
      return sent;
    });
    const seconds = (performance.now() - sinceMs) / 1000;
    const rate = (swarm.hits - hits) / seconds;
    const metrics = await swarm.metrics();
    const growth = peakBytes.map((bytes, i) => bytes - this.#before[i]!.rssBytes);
    const inTime = 1 - Math.max(...metrics.map((now, i) => now.lateMs - before[i]!.lateMs)) / (1000 * seconds);
    const grown = growth.map((bytes) => Math.round(bytes / 2 ** 20)).join(" ");
    const punctual = `${(100 * inTime).toFixed(2)} % of timers within 100 ms`;
    const figures = [`${rate.toFixed(1)} of ${RATE} hits/s`, `RSS +${grown} MiB`, punctual];
    console.log(`${name}: ${frames} frames in ${seconds.toFixed(0)} s; ${figures.join("; ")}`);
    assert.deepEqual(await swarm.visibleState(), stateBefore, "members, shares and the run are unchanged");
    assert.ok(rate > 0, "the load continues");
    for (const bytes of growth) assert.ok(bytes <= MAX_GROWTH_BYTES, `memory grew by ${bytes} bytes`);
    if (!this.#isTimed) return metrics;
    assert.ok(rate > 0.9 * RATE && rate < 1.1 * RATE, `${rate} hits a second`);
    assert.ok(inTime >= MIN_IN_TIME, `${inTime} of the timers within 100 ms`);
    return metrics;
  }

  /** Runs `action` and returns its result together with each agent's peak memory during it. */
  async #withPeakMemory<T>(action: () => Promise<T>): Promise<[T, number[]]> {
    let peak = this.swarm.agents.map(() => 0);
    const over = new AbortController();
    const sampling = (async () => {
      do {
        const now = await this.swarm.metrics();
        peak = peak.map((bytes, i) => Math.max(bytes, now[i]!.rssBytes));
        await sleep(SAMPLE_MS, undefined, { signal: over.signal }).catch(() => {});
      } while (!over.signal.aborted);
    })();
    const [result] = await Promise.all([action().finally(() => over.abort()), sampling]);
    return [result, peak];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.swarm.stop();
  }
}

async function warmUp(swarm: VictimSwarm, at: number, frames: number): Promise<void> {
  const peer = await HostilePeer.start(swarm.key, swarm.address(at));
  await peer.learn();
  for (let i = 0; i < frames; i++) await peer.send({ peerStatus: peer.peerStatus!, pull: i % 100 === 0 });
  await peer.stop();
}
