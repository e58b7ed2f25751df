// Watches a kubectl that has not responded yet: it shows what a credential plug-in writes, and says when to give up.

import type { Io } from "../../common/io.ts";
import { printableLines } from "../../common/printable.ts";
import { withoutLog } from "./failures.ts";
import type { KubectlProcess } from "./kubectl-process.ts";

/** A plug-in that has written something may be waiting for the user to log in. */
export const LOGIN_TIMEOUT_MS = 300_000;
/** Text is shown once kubectl has outlived it by this long. Before that it may be part of an error. */
const PROMPT_AFTER_MS = 300;
/** The user is told why nothing happens after this long. */
const NOTE_AFTER_MS = 5000;
/** These lines come from the API server, so they are no prompt, however slowly kubectl ends after them. */
const OF_THE_SERVER = /^(Warning: |Error from server).*\n?/gm;

export class KubectlWatch {
  /** This is the part of kubectl's stderr that the user has seen. */
  shown = "";
  readonly #sinceMs = performance.now();
  readonly #timer: NodeJS.Timeout;

  /** `onLate` gets the time that was allowed. `note` is printed if kubectl is slow and has written nothing. */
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
