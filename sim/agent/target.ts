// Simulates the target. It counts the requests that arrive, so the checks need not trust the agents' own counts.

/** The target keeps the hits of each scenario of a run under this key. */
export function keyOf(run: string, scenario: number): string {
  return scenario === 0 ? run : `${run} ${scenario}`;
}

export class Target {
  readonly #hits = new Map<string, Set<number>>();
  /** The times of all hits, in the order in which they were recorded. */
  readonly timesMs: number[] = [];
  /** The number of each hit, in the same order. */
  readonly numbers: number[] = [];
  duplicates = 0;
  /** The highest number of any hit. */
  highest = -1;
  /** The numbers that came from each zone. */
  readonly byZone = new Map<string, number[]>();
  /** The periods in which each VU could send requests, if iterations take time. */
  readonly periods = new Map<number, { readonly fromMs: number; toMs: number }[]>();
  /** For each key, its first hit, and the last time at which one of its iterations could have sent a request. */
  readonly spans = new Map<string, { firstMs: number; lastMs: number }>();
  /** The time that interrupted iterations would still have taken after their hits. */
  cutShortMs = 0;
  /** Each time at which an iteration could have sent the result of a setup, with that result. */
  readonly tokens: { readonly data: string; readonly atMs: number }[] = [];

  seenFrom(zone: string): Pick<Target, "hit" | "run" | "cutShort" | "couldSend" | "tokens"> {
    if (zone === "") return this;
    return {
      tokens: this.tokens,
      run: (vu, fromMs, toMs) => this.run(vu, fromMs, toMs),
      cutShort: (leftMs) => this.cutShort(leftMs),
      couldSend: (key, atMs) => this.couldSend(key, atMs),
      hit: (run, k, atMs) => {
        this.byZone.getOrInsert(zone, []).push(k);
        this.hit(run, k, atMs);
      },
    };
  }

  hit(run: string, k: number, atMs: number): void {
    let hits = this.#hits.get(run);
    if (hits === undefined) this.#hits.set(run, (hits = new Set()));
    if (hits.has(k)) this.duplicates++;
    else hits.add(k);
    this.highest = Math.max(this.highest, k);
    this.timesMs.push(atMs);
    this.numbers.push(k);
    this.couldSend(run, atMs);
  }

  couldSend(key: string, atMs: number): void {
    const span = this.spans.getOrInsertComputed(key, () => ({ firstMs: atMs, lastMs: atMs }));
    span.firstMs = Math.min(span.firstMs, atMs);
    span.lastMs = Math.max(span.lastMs, atMs);
  }

  run(vu: number, fromMs: number, toMs: number): void {
    const periods = this.periods.getOrInsert(vu, []);
    if (periods.at(-1)?.toMs === fromMs) periods.at(-1)!.toMs = toMs;
    else periods.push({ fromMs, toMs });
  }

  cutShort(leftMs: number): void {
    this.cutShortMs += leftMs;
  }

  /** Returns how many distinct arrivals of a run the target has received. */
  distinct(run: string): number {
    return this.#hits.get(run)?.size ?? 0;
  }

  /** Returns the number of hits in the interval [fromMs, toMs). */
  between(fromMs: number, toMs: number): number {
    let count = 0;
    for (const time of this.timesMs) if (time >= fromMs && time < toMs) count++;
    return count;
  }

  /** Returns the largest number of hits in any sliding window of one second. */
  worstSecond(): number {
    return worstSecondOf(this.timesMs);
  }
}

/** Returns the most of these instants that fall within any one second. */
export function worstSecondOf(timesMs: readonly number[]): number {
  const times = Float64Array.from(timesMs).sort();
  let worst = 0;
  for (let from = 0, to = 0; to < times.length; to++) {
    while (times[to]! - times[from]! >= 1000) from++;
    worst = Math.max(worst, to - from + 1);
  }
  return worst;
}
