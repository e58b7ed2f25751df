// Leaves out the observed series that change between runs without saying anything about the application.

import type { ObservedSource } from "../../core/summary-type.ts";
import { baseName } from "../metrics.ts";

/** Exporters and Prometheus's client libraries measure the scrapes under these names. */
const OF_SCRAPES = /^(?:promhttp|exposer)_|(?:^|_)scrapes?(?:_|$)/;
/** A runtime's own figures about its memory depend on when it last collected garbage. The process's memory still counts. */
const OF_COLLECTOR = /(?:^|_)gc_|^(?:go_mem(?:stats|ory)|jvm_memory_pool|nodejs_heap_space)_/;
const COLLECTING_TIME = /(?:^|_)gc_.*seconds_(?:sum|total)$/;
/** Garbage collection can explain a slower run if it takes this part of the time. */
const MIN_COLLECTING_FRACTION = 0.05;

export function possibleClues({ url, series }: ObservedSource): ObservedSource["series"] {
  const path = URL.parse(url)?.pathname ?? "/";
  const isOfScrapes = (name: string): boolean =>
    OF_SCRAPES.test(baseName(name)) || (path !== "/" && name.includes(`="${path}"`));
  const isCollecting = series.some(
    ({ name, mean }) => COLLECTING_TIME.test(baseName(name)) && mean >= MIN_COLLECTING_FRACTION,
  );
  // The quantiles of a collector's pauses cover the time before the run too.
  const isRoutine = (name: string): boolean =>
    OF_COLLECTOR.test(baseName(name)) && (!isCollecting || /\bquantile=/.test(name));
  return series.filter(({ name }) => !isOfScrapes(name) && !isRoutine(name));
}
