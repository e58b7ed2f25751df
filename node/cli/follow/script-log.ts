// Shows the lines that a script logs to the user who follows its run.

export interface LogPage {
  readonly lines: readonly { readonly agent: string; readonly level: string; readonly text: string }[];
  /** The next request asks for the lines after this position. */
  readonly next: number;
}

/** Further errors are printed each time, so that a test which puts an id into each cannot fill the memory. */
const MAX_COUNTED_ERRORS = 1000;

/** Counts equal errors, because an exception in every iteration would bury the progress. Disposing of it prints the counts. */
export class RepeatedErrors {
  readonly #note: (text: string) => void;
  readonly #counts = new Map<string, number>();

  constructor(note: (text: string) => void) {
    this.#note = note;
  }

  isRepeated(text: string): boolean {
    const count = this.#counts.get(text) ?? 0;
    if (count > 0 || this.#counts.size < MAX_COUNTED_ERRORS) this.#counts.set(text, count + 1);
    return count > 0;
  }

  [Symbol.dispose](): void {
    for (const [text, count] of this.#counts)
      if (count > 1) this.#note(`ERROR logged ${count} times: ${text.split(/\r?\n/, 1)[0]}`);
  }
}

/** Returns a function that prints the lines which it has not printed yet. `note` must escape control characters. */
export function logPrinter(
  fetchAfter: (after: number) => Promise<LogPage>,
  note: (text: string) => void,
  showsDebug: boolean,
  errors?: RepeatedErrors,
): () => Promise<void> {
  let after = 0;
  return async () => {
    const { lines, next } = await fetchAfter(after);
    after = next;
    for (const { agent, level, text } of lines) {
      if (level === "debug" && !showsDebug) continue;
      if (level === "error" && errors?.isRepeated(text)) continue;
      const [first, ...rest] = text.split(/\r?\n/);
      note(`${level.toUpperCase()} ${agent === "" ? "" : `[${agent}] `}${first}`);
      for (const line of rest) note(`  ${line}`);
    }
  };
}
