// Defines an output of `--out`. It runs in the CLI process that watches the run, and gets the samples of all agents.

import type { Io } from "../../common/io.ts";
import type { SampleSink } from "../../metrics/samples/sample.ts";
import type { Plan } from "../../plan/types.ts";
import type { CheckedRemoteWrite } from "../remote-write/settings.ts";

export interface SampleOutput extends SampleSink {
  /** Called after each batch. A slow output resolves late, and the agents buffer their samples meanwhile. */
  flush(): Promise<void> | void;
  /** @throws LoadswarmError OUTPUT_FAILED if a file is incomplete */
  close(): Promise<void>;
}

export interface OutputContext {
  readonly plan: Plan;
  readonly io: Io;
  warn(text: string): void;
  /** Checks k6's variables for remote write as the agents' options are checked. @throws LoadswarmError CONFIG_INVALID */
  remoteWrite(): CheckedRemoteWrite;
}

/** An output whose settings have been checked. Nothing is created or sent before `open`. */
export interface PlannedOutput {
  /** The file that the output writes, if any. */
  readonly file?: string;
  open(): SampleOutput;
}

/** Memoises `make` for each key object, for example to format a series only once. */
export function cached<K extends object, V>(make: (key: K) => V): (key: K) => V {
  const known = new WeakMap<K, V>();
  return (key) => known.get(key) ?? known.getOrInsertComputed(key, make);
}
