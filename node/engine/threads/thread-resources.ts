// Builds a thread's `RunResources`, which forward a run's log lines and aborts to the main thread.

import type { Plan } from "../../plan/types.ts";
import { Credentials } from "../recording/credentials.ts";
import type { RunInputs, RunResources } from "../resources.ts";
import { cleanerOf, LogLimiter } from "./log.ts";
import type { Notice } from "./messages.ts";

export interface ThreadResources extends RunResources {
  /** A script is loaded before its setup has run, so this is set later. */
  setupData: string | null;
  isAborted: boolean;
  /** Reports how many log lines the rate limit dropped. Call it before the thread reports that it has finished. */
  flush(): void;
}

export function threadResources(
  run: string,
  inputs: RunInputs,
  post: (notice: Notice) => void,
  plan?: Plan,
): ThreadResources {
  const limiter = new LogLimiter((lines) => post({ kind: "left-out", run, lines }), plan);
  const resources: ThreadResources = {
    ...inputs,
    isAborted: false,
    // Each line is posted at once, so that it arrives even if the thread then hangs.
    log: ({ level, text }) => {
      if (limiter.admits()) post({ kind: "log", run, line: { level, text: clean(text) } });
    },
    abort: (reason, why) => {
      if (!resources.isAborted) post({ kind: "abort", run, reason: clean(reason), why });
      resources.isAborted = true;
    },
    flush: () => limiter.flush(),
  };
  const clean = cleanerOf(Credentials.of(resources, plan).mask);
  return resources;
}
