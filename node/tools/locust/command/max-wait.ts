// Stops a run if too few agents have joined within `--expect-workers-max-wait`.

import type { Companion, RunSource } from "../../../cli/follow/follow.ts";
import type { Io } from "../../../common/io.ts";

export class MaxWait {
  hasGivenUp = false;
  readonly #agents: number;
  readonly #seconds: number;
  readonly #io: Io;

  /** `seconds` is the longest wait for `agents` agents. As in Locust, 0 means no limit. */
  constructor(agents: number, seconds: number, io: Io) {
    this.#agents = agents;
    this.#seconds = seconds;
    this.#io = io;
  }

  /** Starts the timer, and returns `companion` wrapped so that it notices when the run has started. */
  watch(source: RunSource, companion: Companion): Companion {
    if (this.#seconds <= 0) return companion;
    let isWaiting = true;
    const check = async (): Promise<void> => {
      const members = await source.messages?.members();
      if (!isWaiting || members === undefined || members.length >= this.#agents) return;
      this.hasGivenUp = true;
      this.#io.stderr.write(`Gave up waiting for workers to connect: ${members.length} of ${this.#agents} agents\n`);
      await source.stop();
    };
    // Ignore errors: the code that follows the run already reports an unreachable swarm.
    setTimeout(() => void check().catch(() => {}), 1000 * this.#seconds).unref();
    return {
      ...companion,
      update(summary) {
        isWaiting = summary.state === "scheduled";
        companion.update?.(summary);
      },
    };
  }
}
