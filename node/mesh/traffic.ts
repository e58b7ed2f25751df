// Counts the messages and bytes that this agent sends and receives, over links and by gossip.

/** `frames` is traffic over links to neighbours; `runs` is gossip, which is forwarded to all agents. */
export type Carrier = "frames" | "runs";
export type Direction = "in" | "out";

export interface TrafficCount {
  readonly carrier: Carrier;
  readonly direction: Direction;
  readonly messages: number;
  readonly bytes: number;
}

/** Traffic counters since the agent started. They exclude the overhead of encryption and stream multiplexing. */
export class Traffic {
  readonly #counts = (["frames", "runs"] as const).flatMap((carrier) =>
    (["in", "out"] as const).map((direction) => ({ carrier, direction, messages: 0, bytes: 0 })),
  );

  count(carrier: Carrier, direction: Direction, sizeBytes: number): void {
    const count = this.#counts.find((one) => one.carrier === carrier && one.direction === direction)!;
    count.messages++;
    count.bytes += sizeBytes;
  }

  counts(): readonly TrafficCount[] {
    return this.#counts;
  }
}
