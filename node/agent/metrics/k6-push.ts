// Pushes k6's series for all runs of an agent that has `--remote-write-names k6`.

import type { RunRecord } from "../../core/records.ts";
import { runStateAt } from "../../core/runs/run-record.ts";
import { untilPush } from "../../metrics/push-schedule.ts";
import { BatchDecoder, type SampleBatch } from "../../metrics/samples/batch.ts";
import { runTagsOf } from "../../metrics/samples/sample.ts";
import { VuGauges } from "../../metrics/samples/vu-gauges.ts";
import { K6Series, type K6SeriesOptions } from "../../outputs/remote-write/k6-series.ts";
import { k6OptionsOf } from "../../plan/script-settings.ts";
import type { Logger } from "../log.ts";

/** Each pair of URL and status needs nine series. Raise this limit only if the receivers can handle more series. */
const MAX_SERIES = 5000;
const TICK_MS = 1000;

export interface K6PushOptions extends Omit<K6SeriesOptions, "maxSeries" | "onError"> {
  readonly intervalMs: number;
  readonly log: Logger;
  record(run: string): RunRecord | undefined;
}

export class K6Push {
  readonly #options: K6PushOptions;
  readonly #series: K6Series;
  readonly #decoder = new BatchDecoder();
  readonly #runs = new Map<string, { readonly gauges: VuGauges; isQuiet: boolean; dropped: number }>();
  readonly #ticks = setInterval(() => this.#guarded(() => this.#tick()), TICK_MS).unref();
  #timer: NodeJS.Timeout | undefined;

  constructor(options: K6PushOptions) {
    this.#options = options;
    this.#series = new K6Series({ ...options, maxSeries: MAX_SERIES, onError: (error) => this.#failed(error) });
    this.#schedule();
  }

  take({ spec }: RunRecord, { count, bytes }: SampleBatch): void {
    const run = this.#runs.getOrInsertComputed(spec.id, () => {
      return { gauges: new VuGauges(runTagsOf(k6OptionsOf(spec.plan))), isQuiet: false, dropped: 0 };
    });
    run.isQuiet = false;
    this.#series.totals.run = spec.id;
    if (bytes.length === 0) run.dropped += count;
    else this.#guarded(() => run.gauges.heard(this.#decoder.decode(bytes, this.#series.totals), this.#options.now()));
  }

  async leave(graceMs = 0): Promise<void> {
    clearInterval(this.#ticks);
    clearTimeout(this.#timer);
    this.#guarded(() => this.#tick());
    await this.#series.close(false, graceMs);
  }

  /** Pushes each ended run a last time and forgets it, so that the next run with the same labels starts at 0. */
  #tick(): void {
    const { record, now, log } = this.#options;
    const { totals } = this.#series;
    for (const [id, run] of this.#runs) {
      totals.run = id;
      run.gauges.sample(totals, now());
      const known = record(id);
      const isActive = known !== undefined && ["scheduled", "running"].includes(runStateAt(known, now()));
      const isOver = !isActive && run.isQuiet && run.gauges.isIdle;
      run.isQuiet = true;
      if (!isOver) continue;
      if (run.dropped > 0) log.warn({ run: id, samples: run.dropped }, "k6's series lack samples that came too fast");
      if (totals.hasOverflowed) log.warn({ run: id }, `k6's series beyond ${MAX_SERIES} were added up as __other__`);
      this.#series.push({ isSkippable: false });
      totals.forget(id);
      // This second push marks the run's series as ended, so that the next run starts them from zero.
      this.#series.push();
      this.#runs.delete(id);
    }
  }

  #schedule(): void {
    const { intervalMs, instance } = this.#options;
    const push = (): void => {
      if (!this.#series.isBusy) this.#series.push();
      this.#schedule();
    };
    this.#timer = setTimeout(push, untilPush(Date.now(), intervalMs, instance)).unref();
  }

  #guarded(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#failed(error);
    }
  }

  #failed(err: unknown): void {
    this.#options.log.error({ err }, "k6's series could not be read or encoded; the load is not affected");
  }
}
