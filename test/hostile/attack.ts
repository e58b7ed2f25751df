// Runs an attack against a local test swarm and asserts that it has no effect that is visible from outside.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { HostilePeer } from "./peer.ts";
import { type Metrics, RATE, VictimSwarm } from "./swarm.ts";

/** The total number of frames in all attacks. */
export const FRAMES = 1_000_000;
/** The minimum fraction of an agent's main-thread timers that must fire less than 100 ms late. */
const MIN_IN_TIME = 0.99;
/**
 * Links that close together are handled in one turn of the event loop, which may make timers late for this long. A stall of
 * up to 0.7 s loses no load, and its first 100 ms do not count as late.
 */
const MAX_LEAVING_LATE_MS = 600;
/** After the attacks, an agent's memory must return to within this much of what it was before them. */
const MAX_KEPT_MIB = 32;
/** V8 returns memory only some time after the work has ended. */
const FALL_BACK_MS = 180_000;
/** How long to wait after an attack for its effects to show. */
const SETTLE_MS = 3000;
/** The interval at which the agents' memory is sampled. */
const SAMPLE_MS = 500;
const RUN_SECONDS = 3600;

/** An attack whose size is set by `frames`. It resolves to the number of frames that it sent. */
export type Attack = (arena: Arena, frames: number) => Promise<number>;

export class Arena implements AsyncDisposable {
  readonly swarm: VictimSwarm;
  readonly #beforeMiB: readonly number[];
  readonly #isTimed: boolean;
  readonly #staying: HostilePeer[] = [];

  private constructor(swarm: VictimSwarm, beforeMiB: readonly number[], isTimed: boolean) {
    this.swarm = swarm;
    this.#beforeMiB = beforeMiB;
    this.#isTimed = isTimed;
  }

  /**
   * Starts the test swarm. `isTimed` also asserts the load's rate and timer delays, which is meaningless on a busy
   * machine.
   */
  static async open({ isTimed }: { isTimed: boolean }): Promise<Arena> {
    const swarm = await VictimSwarm.start(RUN_SECONDS);
    try {
      // Agents grow by about 20 MB in their first minute of link churn. A first link keeps that out of the measurement.
      await Promise.all(swarm.agents.map((_, at) => linkOnce(swarm, at, isTimed ? 1000 : 200)));
      const beforeMiB = usedMiB(swarm);
      // An agent loads the code for its metrics when they are first read.
      await swarm.metrics();
      // The timers that all this delays must not count against the first attack.
      await sleep(SETTLE_MS);
      return new Arena(swarm, beforeMiB, isTimed);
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

  /** Keeps these peers running until the attack's effects have been checked. The swarm must then endure their leaving too. */
  keep(peers: readonly HostilePeer[]): void {
    this.#staying.push(...peers);
  }

  /** Runs the attack and asserts that no agent is killed or sheds load, and that the rate, shares and plan stay. */
  async endures(name: string, attack: () => Promise<number>): Promise<Metrics[]> {
    const leave = async () => {
      await Promise.all(this.#staying.splice(0).map((peer) => peer.stop()));
      return 0;
    };
    try {
      const metrics = await this.#endures(name, attack);
      if (this.#staying.length > 0) await this.#endures(`leaving after ${name}`, leave, MAX_LEAVING_LATE_MS);
      return metrics;
    } finally {
      await leave();
    }
  }

  /** `maxLateMs` takes the place of the usual bound on late timers. */
  async #endures(name: string, attack: () => Promise<number>, maxLateMs?: number): Promise<Metrics[]> {
    const { swarm } = this;
    const before = await swarm.metrics();
    const stateBefore = await swarm.visibleState();
    const hits = swarm.hits;
    const sinceMs = performance.now();
    const [frames, peakMiB] = await this.#withPeakMemory(async () => {
      const sent = await attack();
      await sleep(SETTLE_MS);
      return sent;
    });
    const seconds = (performance.now() - sinceMs) / 1000;
    const rate = (swarm.hits - hits) / seconds;
    for (const { cgroup } of swarm.agents) assert.equal(cgroup.oomKills, 0, "an agent was killed for its memory");
    const metrics = await swarm.metrics();
    const inTime = 1 - Math.max(...metrics.map((now, i) => now.lateMs - before[i]!.lateMs)) / (1000 * seconds);
    const punctual = `${(100 * inTime).toFixed(2)} % of timers within 100 ms`;
    const figures = [`${rate.toFixed(1)} of ${RATE} hits/s`, `at most ${peakMiB.join(", ")} MiB`, punctual];
    console.log(`${name}: ${frames} frames in ${seconds.toFixed(0)} s; ${figures.join("; ")}`);
    assert.deepEqual(await swarm.visibleState(), stateBefore, "members, shares and the run are unchanged");
    assert.ok(rate > 0, "the load continues");
    assert.equal(await swarm.shed(), 0, "no load is shed");
    if (!this.#isTimed) return metrics;
    assert.ok(rate > 0.9 * RATE && rate < 1.1 * RATE, `${rate} hits a second`);
    const minInTime = maxLateMs === undefined ? MIN_IN_TIME : 1 - maxLateMs / (1000 * seconds);
    assert.ok(inTime >= minInTime, `${inTime} of the timers within 100 ms`);
    return metrics;
  }

  /** Asserts that each agent returns the memory that the attacks have taken, while its load goes on. */
  async fallsBack(): Promise<void> {
    const keptMiB = () => usedMiB(this.swarm).map((used, i) => used - this.#beforeMiB[i]!);
    const sinceMs = performance.now();
    while (Math.max(...keptMiB()) > MAX_KEPT_MIB && performance.now() - sinceMs < FALL_BACK_MS) {
      await sleep(SAMPLE_MS);
    }
    const text = `${keptMiB().join(", ")} MiB are kept after ${Math.round((performance.now() - sinceMs) / 1000)} s`;
    console.log(`${text}, beside ${this.#beforeMiB.join(", ")} MiB`);
    assert.ok(Math.max(...keptMiB()) <= MAX_KEPT_MIB, text);
  }

  /** Runs `action` and returns its result together with each agent's peak memory during it. */
  async #withPeakMemory<T>(action: () => Promise<T>): Promise<[T, number[]]> {
    let peakMiB = usedMiB(this.swarm);
    const sample = () => (peakMiB = usedMiB(this.swarm).map((used, i) => Math.max(used, peakMiB[i]!)));
    const timer = setInterval(sample, SAMPLE_MS);
    const result = await action().finally(() => clearInterval(timer));
    return [result, peakMiB];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.swarm.stop();
  }
}

function usedMiB({ agents }: VictimSwarm): number[] {
  return agents.map(({ cgroup }) => Math.round(cgroup.usedBytes / 2 ** 20));
}

async function linkOnce(swarm: VictimSwarm, at: number, frames: number): Promise<void> {
  const peer = await HostilePeer.start(swarm.key, swarm.address(at));
  await peer.learn();
  for (let i = 0; i < frames; i++) await peer.send({ peerStatus: peer.peerStatus!, pull: i % 100 === 0 });
  await peer.stop();
}
