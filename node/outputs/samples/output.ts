// Defines an output of `--out`, which takes the samples of the whole swarm in the command that follows the run.

import type { Io } from "../../common/io.ts";
import type { SampleSink } from "../../metrics/samples/sample.ts";
import type { Plan } from "../../plan/types.ts";

export interface SampleOutput extends SampleSink {
  /** Is called after each batch. An output that is behind resolves later, which makes the agents keep their samples. */
  flush(): Promise<void> | void;
  /** @throws LoadswarmError OUTPUT_FAILED if a file is incomplete */
  close(): Promise<void>;
}

export interface OutputContext {
  readonly plan: Plan;
  readonly io: Io;
  warn(text: string): void;
}

/** An output whose settings have been checked. Nothing is created or sent before `open`. */
export interface PlannedOutput {
  /** The file that it writes, if any. */
  readonly file?: string;
  open(): SampleOutput;
}

/** Remembers what an output has made of an object, such as the text of a series. */
export function cached<K extends object, V>(make: (key: K) => V): (key: K) => V {
  const known = new WeakMap<K, V>();
  return (key) => known.get(key) ?? known.getOrInsertComputed(key, make);
}
