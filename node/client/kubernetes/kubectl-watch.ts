// Monitors a kubectl process until it responds: shows the prompts of its credential plug-in, and reports a timeout.

import type { Io } from "../../common/io.ts";
import { printableLines } from "../../common/printable.ts";
import { withoutLog } from "./failures.ts";
import type { KubectlProcess } from "./kubectl-process.ts";

/** This timeout applies once a credential plug-in has printed something, as the user may be busy logging in. */
export const LOGIN_TIMEOUT_MS = 300_000;
/**
 * If kubectl is still running this long after it wrote to stderr, the text is shown to the user as a login prompt.
 * After an error message, kubectl would have exited sooner.
 */
const PROMPT_AFTER_MS = 300;
/** After this long without output, a note tells the user what kubectl is waiting for. */
const NOTE_AFTER_MS = 5000;
/** Matches messages from the API server. These are never login prompts, even if kubectl is slow to exit after them. */
const OF_THE_SERVER = /^(Warning: |Error from server).*\n?/gm;

export class KubectlWatch {
  /** This is the part of kubectl's stderr that the user has seen. */
  shown = "";
  readonly #sinceMs = performance.now();
  readonly #timer: NodeJS.Timeout;

  /** On a timeout, `onLate` is called with the time limit. `note` is printed if kubectl is slow and has written nothing. */
  constructor(kubectl: KubectlProcess, io: Io, timeoutMs: number, note: string, onLate: (limitMs: number) => void) {
    let [pending, unsaid] = ["", note];
    this.#timer = setInterval(() => {
      if (pending.length > this.shown.length) {
        io.stderr.write(printableLines(pending.slice(this.shown.length)));
        this.shown = pending;
      }
      pending = withoutLog(kubectl.stderr).replace(OF_THE_SERVER, "");
      if (pending === "" && unsaid !== "" && this.waitedMs > NOTE_AFTER_MS) {
        io.stderr.write(printableLines(`${unsaid}\n`));
        unsaid = "";
      }
      const limitMs = this.shown === "" ? timeoutMs : LOGIN_TIMEOUT_MS;
      if (this.waitedMs > limitMs) onLate(limitMs);
    }, PROMPT_AFTER_MS);
  }

  get waitedMs(): number {
    return performance.now() - this.#sinceMs;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}
