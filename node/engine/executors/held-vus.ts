// Estimates how many iterations the looping VUs of a scenario miss, because they wait for a ceiling.
//
// A wait postpones all later iterations of its VU. So the VU misses one for each mean iteration's time that it has waited.
// The rest of that time costs an iteration only if it moves one past the VU's end. Each VU has its own mean, because the
// same wait costs a fast VU more than one that sleeps. The adapters of Locust and JMeter estimate in the same way.

import { recordHeldBack } from "../recording/held-back.ts";
import type { Recorder } from "../recording/recorder.ts";
import type { HeldBy } from "./limiter.ts";

/** An iteration is taken to last this long if none has ended. With a higher value, a fast VU that never ran would go unnoticed. */
const ASSUMED_MS = 10;
/** An iteration counts as at least this long, because the clock may not have moved during it. */
const MIN_MS = 0.01;

interface Times {
  busyMs: number;
  iterations: number;
}

interface Account extends Times {
  /** The waits that have not yet been counted as missed iterations. */
  owedMs: number;
  /** The value of `#heldMs` when the VU became ready, or null if it is not ready. */
  readyAtMs: number | null;
  startMs: number;
}

export class HeldVus<User> {
  readonly #series: Recorder;
  readonly #pacingMs: number;
  readonly #accounts = new Map<User, Account>();
  readonly #all: Times = { busyMs: 0, iterations: 0 };
  /** The total time for which a ceiling has held the ready VUs, and the ceiling that did so last. */
  #heldMs = 0;
  #kind: HeldBy = "rate";
  /** The number of VUs that have been waiting since the latest turn. */
  #waiting = 0;
  #turnMs = 0;

  constructor(series: Recorder, pacingMs = 0) {
    this.#series = series;
    this.#pacingMs = pacingMs;
  }

  /** Counts the waits until now. A turn calls this before it starts VUs, and `noteWaiting` after that. */
  advance(nowMs: number): void {
    if (this.#waiting > 0 && nowMs > this.#turnMs) {
      this.#heldMs += nowMs - this.#turnMs;
      recordHeldBack(this.#series, { kind: this.#kind, waitedMs: this.#waiting * (nowMs - this.#turnMs) });
    }
    this.#turnMs = nowMs;
  }

  noteWaiting(vus: number, by: HeldBy): void {
    this.#waiting = vus;
    if (vus > 0) this.#kind = by;
  }

  onReady(user: User): void {
    this.#accountOf(user).readyAtMs ??= this.#heldMs;
  }

  onStart(user: User, nowMs: number): void {
    const account = this.#accountOf(user);
    account.owedMs += this.#heldMs - (account.readyAtMs ?? this.#heldMs);
    account.readyAtMs = null;
    account.startMs = nowMs;
  }

  onEnd(user: User, nowMs: number): void {
    const account = this.#accounts.get(user);
    if (account === undefined || account.readyAtMs !== null) return;
    for (const times of [account, this.#all]) {
      times.busyMs += Math.max(MIN_MS, this.#pacingMs, nowMs - account.startMs);
      times.iterations++;
    }
    const meanMs = this.#meanMsOf(account);
    const missed = Math.floor(account.owedMs / meanMs);
    account.owedMs -= missed * meanMs;
    if (missed > 0) recordHeldBack(this.#series, { kind: this.#kind, missed });
  }

  /** Counts the rest of the waits of those VUs whose time in this thread is over. */
  settle(nowMs: number, isOver: (user: User) => boolean = () => true): void {
    for (const [user, account] of this.#accounts) {
      if (!isOver(user)) continue;
      this.#accounts.delete(user);
      const { owedMs, readyAtMs, startMs } = account;
      const meanMs = this.#meanMsOf(account);
      // This is when the VU would next start. It is unknown if the iteration is longer than usual.
      const nextInMs = readyAtMs === null ? meanMs - (nowMs - startMs) : 0;
      const waitedMs = owedMs + this.#heldMs - (readyAtMs ?? this.#heldMs);
      const missed =
        nextInMs <= 0 && readyAtMs === null ? waitedMs / meanMs : Math.ceil((waitedMs - nextInMs) / meanMs);
      if (missed > 0) recordHeldBack(this.#series, { kind: this.#kind, missed });
    }
  }

  #meanMsOf(account: Account): number {
    const { busyMs, iterations } = account.iterations > 0 ? account : this.#all;
    if (iterations > 0) return busyMs / iterations;
    // A first iteration that is still running lasts at least as long as it has until now.
    return Math.max(ASSUMED_MS, account.readyAtMs === null ? this.#turnMs - account.startMs : 0);
  }

  #accountOf(user: User): Account {
    return this.#accounts.getOrInsertComputed(user, newAccount);
  }
}

const newAccount = (): Account => ({ busyMs: 0, iterations: 0, owedMs: 0, readyAtMs: null, startMs: 0 });
