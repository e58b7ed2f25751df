// Decides whether a load thread may hold one more iteration, connection or response body. budget/budget.ts explains why.

import { Bag, type Bagged } from "../common/bag.ts";
import { REASON } from "../common/reasons.ts";
import { RequestError } from "../metrics/errors/outcome.ts";
import { Budget, type Resource } from "./budget.ts";
import { MAX_KEPT_BODIES_BYTES, MAX_KNOWN_BODIES_BYTES, MIN_HELD, MIN_KEPT_BODIES_BYTES } from "./limits.ts";

/**
 * An iteration opens its connection a little after it starts, so up to this part of the descriptors is kept for those
 * that have none yet. More would be wasted if iterations share connections. With less, they would start and then fail.
 */
const MAX_EXPECTED_FRACTION = 0.05;

const ERRORS: Readonly<Record<Resource, RequestError>> = {
  memory: new RequestError("generator", REASON.noMemory, "ENOMEM"),
  files: new RequestError("generator", "EMFILE: too many open files", "EMFILE"),
};

export interface Connection {
  readonly writableLength?: number;
  readonly bytesRead?: number;
  destroy(error: Error): void;
}

export interface IdleCloser {
  /** Destroys a connection that carries no request. Returns false if it has found none. */
  closeOne(): boolean;
}

export class ThreadBudget {
  /** Without these, the connections that a stalled target has left idle would keep other hosts from getting any. */
  readonly idleClosers = new Set<IdleCloser>();
  readonly #budget: Budget;
  readonly #thread: number;
  readonly #open = new Bag<Bagged & { readonly connection: Connection }>();
  /** The thread may hold this many even while a resource is short. */
  #safeIterations = 1;
  #safeConnections = 1;
  /** The limit on bodies, and the measurement from which it was derived. */
  #bodies = { freeBytes: Number.POSITIVE_INFINITY, maxBytes: MAX_KEPT_BODIES_BYTES };

  constructor(budget: Budget, thread: number) {
    this.#budget = budget;
    this.#thread = thread;
    this.reset();
  }

  /** Forgets what earlier runs have held, because the iterations of the next one may be larger. */
  reset(): void {
    this.#safeIterations = this.#safeConnections = MIN_HELD;
  }

  get isShortOfMemory(): boolean {
    return this.#budget.spareBytes < 0;
  }

  /** This thread's part of the memory that may be used before it is short. */
  get spareBytes(): number {
    return this.#budget.spareBytes / this.#budget.threads;
  }

  admitsIteration(inFlight: number): boolean {
    if (inFlight < this.#safeIterations) return true;
    const { connections, maxConnections, threads } = this.#budget;
    // The other threads are taken to have as many iterations without a connection as this one.
    const expected = Math.min(
      MAX_EXPECTED_FRACTION * maxConnections,
      threads * Math.max(0, inFlight - this.#open.size),
    );
    const lacking = this.isShortOfMemory ? "memory" : connections + expected >= maxConnections ? "files" : null;
    if (lacking === null) this.#safeIterations = inFlight + 1;
    else this.#budget.noteReached(lacking);
    return lacking === null;
  }

  /** Returns why no further connection may be opened, or null. At a limit, it closes an idle one to make room. */
  refusalOfConnection(): RequestError | null {
    const budget = this.#budget;
    // Until memory is critical, each iteration that was admitted gets its connection.
    const safe = Math.max(this.#safeConnections, budget.isCritical() ? 0 : this.#safeIterations);
    const lacksFiles = budget.connections >= budget.maxConnections;
    if (!lacksFiles && (!this.isShortOfMemory || this.#open.size < safe)) return null;
    const error = this.#errorFor(lacksFiles ? "files" : "memory");
    return this.idleClosers.values().some((closer) => closer.closeOne()) ? null : error;
  }

  /**
   * Returns a check for the end of a handshake that begins now. Hundreds of handshakes can end in one turn of the event
   * loop, and their requests would fill the memory before the thread reads the message that makes it halve them.
   */
  refusalAfterHandshake(): () => RequestError | null {
    const wasCritical = this.#budget.isCritical();
    return () => {
      if (wasCritical || !this.#budget.isCritical() || this.#open.size <= MIN_HELD) return null;
      // Otherwise a new iteration would take the place of this one at once.
      this.#safeConnections = this.#open.size - 1;
      this.#safeIterations = Math.min(this.#safeIterations, this.#safeConnections);
      return this.#errorFor("memory");
    };
  }

  /** Counts a connection until the returned function is called. */
  hold(connection: Connection): () => void {
    const entry = { connection, bagIndex: -1 };
    this.#open.add(entry);
    this.#safeConnections = Math.max(this.#safeConnections, this.#open.size);
    this.#budget.setConnections(this.#thread, this.#open.size);
    return () => {
      this.#open.delete(entry);
      this.#budget.setConnections(this.#thread, this.#open.size);
    };
  }

  /**
   * Returns true if the thread's response bodies may grow. They can fill any memory between two measurements, so they
   * get the thread's part of what was spare at the last one. Half of that is for the copies that growing leaves behind.
   */
  admitsBodies(keptBytes: number, moreBytes: number): boolean {
    if (keptBytes + moreBytes <= MIN_KEPT_BODIES_BYTES) return true;
    const { freeBytes, spareBytes, threads } = this.#budget;
    if (freeBytes !== this.#bodies.freeBytes)
      this.#bodies = { freeBytes, maxBytes: Math.min(MAX_KEPT_BODIES_BYTES, keptBytes + spareBytes / threads / 2) };
    return keptBytes + moreBytes <= this.#bodies.maxBytes;
  }

  /** Returns true if the thread may remember this much of bodies that repeat. They only save time, so they get little. */
  admitsKnownBodies(sizeBytes: number): boolean {
    return sizeBytes <= Math.min(MAX_KNOWN_BODIES_BYTES, this.#budget.spareBytes / this.#budget.threads / 4);
  }

  /** Returns how much a connection may read ahead of the script. Thousands of them could otherwise fill what is left. */
  unreadBytesWithin(usualBytes: number): number {
    return Math.min(usualBytes, Math.max(0, this.#budget.spareBytes) / this.#budget.threads / (1 + this.#open.size));
  }

  /** Closes the half of the connections that are likely to hold the most memory. */
  halve(inFlight: number): void {
    const sized = this.#open.all().map(({ connection }) => {
      return { connection, sizeBytes: (connection.writableLength ?? 0) + (connection.bytesRead ?? 0) };
    });
    const kept = Math.floor(sized.length / 2);
    this.#safeIterations = Math.max(MIN_HELD, Math.floor(inFlight / 2));
    this.#safeConnections = Math.max(MIN_HELD, kept);
    sized.sort((a, b) => a.sizeBytes - b.sizeBytes);
    for (const { connection } of sized.slice(kept)) connection.destroy(this.#errorFor("memory"));
  }

  #errorFor(resource: Resource): RequestError {
    this.#budget.noteReached(resource);
    return ERRORS[resource];
  }
}

/** The budget of this thread. It has no limits unless this is a load thread. */
export let threadBudget = new ThreadBudget(Budget.allocate(1), 0);

export function useBudget(budget: Budget, thread: number): void {
  threadBudget = new ThreadBudget(budget, thread);
}
