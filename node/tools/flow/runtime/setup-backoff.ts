// Spaces out the attempts at a `vuSetup` that fails. It is usually a login, and a target locks an account after a few.
//
// A VU whose setup has failed waits before it tries again. That is not enough with an arrival rate, where each arrival
// takes another VU while that one waits. So if the setup keeps failing, the VUs that still need it get one attempt between them
// for each delay, and the other iterations fail without a request.

const FIRST_DELAY_MS = 1000;
/** A longer delay would hold up the end of a run, and the load after the target has recovered. */
const MAX_DELAY_MS = 10_000;
/** The setup keeps failing if it has failed this many times in a row, for any VUs. */
const MAX_FAILURES = 3;

/** The delays are spread, so that VUs that failed together do not try together. */
export function delayMsAfter(failures: number): number {
  return Math.min(MAX_DELAY_MS, FIRST_DELAY_MS * 2 ** (failures - 1)) * (1 - Math.random() / 4);
}

/** The attempts of all VUs of one scenario with an arrival rate in one thread. Times are monotonic. */
export class SharedAttempts {
  #failures = 0;
  #attempts = 0;
  #nextAtMs = 0;

  /** Returns whether a VU may begin its setup, and if so, counts that. */
  take(nowMs: number): boolean {
    if (this.#failures < MAX_FAILURES) return true;
    if (nowMs < this.#nextAtMs) return false;
    this.#nextAtMs = nowMs + delayMsAfter(++this.#attempts);
    return true;
  }

  fail(): void {
    this.#failures++;
  }

  pass(): void {
    this.#failures = this.#attempts = 0;
  }
}
