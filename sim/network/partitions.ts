// Tracks the active network partitions, each with its sides and its effect on packets that cross it.

import { hash32 } from "../../node/core/view/rings.ts";

/**
 * A `silent` partition drops packets without notice. In a `reject` partition a firewall resets links at once and
 * refuses dials.
 */
export type PartitionStyle = "silent" | "reject";

/** What happens to a packet sent from one agent to another. */
export type Path = "open" | PartitionStyle;

export interface PartitionOptions {
  readonly style: PartitionStyle;
  /**
   * If true, the partition is asymmetric and acts on packets that leave side 0. With `silent`, side 0 receives but is
   * not heard. With `reject`, side 0 sees resets and refusals, while the other sides see silence.
   */
  readonly oneWay: boolean;
  /**
   * The relative sizes of the sides, used to place agents that start during the partition. If the list is empty, the
   * partition affects only the agents named at its creation.
   */
  readonly parts: readonly number[];
}

/** A network partition whose sides are numbered from 0. */
export class Partition {
  readonly options: PartitionOptions;
  readonly #sides = new Map<number, number>();
  readonly #seed: number;

  /** `sides[i]` lists the indices of the agents on side i. */
  constructor(options: PartitionOptions, sides: readonly (readonly number[])[], seed: number) {
    this.options = options;
    this.#seed = seed;
    sides.forEach((agents, side) => agents.forEach((agent) => this.#sides.set(agent, side)));
  }

  sideOf(agent: number): number {
    const known = this.#sides.get(agent);
    if (known !== undefined) return known;
    const side = this.#drawn(agent);
    this.#sides.set(agent, side);
    return side;
  }

  path(from: number, to: number): Path {
    if (this.options.parts.length === 0 && !(this.#sides.has(from) && this.#sides.has(to))) return "open";
    const side = this.sideOf(from);
    if (side === this.sideOf(to)) return "open";
    const { style, oneWay } = this.options;
    if (!oneWay || side === 0) return style;
    // Replies from the rejecting side are blocked too, so the other sides see silence. In a silent asymmetric
    // partition, frames still reach side 0.
    return style === "reject" ? "silent" : "open";
  }

  /** Chooses a side from a hash of the agent's index, so that the choice does not depend on other events. */
  #drawn(agent: number): number {
    const total = this.options.parts.reduce((sum, part) => sum + part, 0);
    let at = (hash32(String(agent), this.#seed) / 2 ** 32) * total;
    const side = this.options.parts.findIndex((part) => (at -= part) < 0);
    return Math.max(0, side);
  }
}

/** The set of all active partitions. */
export class Partitions {
  readonly #partitions: Partition[] = [];

  add(partition: Partition): void {
    this.#partitions.push(partition);
  }

  remove(partition: Partition): void {
    const index = this.#partitions.indexOf(partition);
    if (index >= 0) this.#partitions.splice(index, 1);
  }

  /** Returns what happens to a packet. If several partitions apply, a reject takes precedence over silent loss. */
  path(from: number, to: number): Path {
    let worst: Path = "open";
    for (const partition of this.#partitions) {
      const path = partition.path(from, to);
      if (path === "reject") return path;
      if (path === "silent") worst = path;
    }
    return worst;
  }
}
