// Shows the lines that a script logs to the user who follows its run.

export interface LogPage {
  readonly lines: readonly { readonly agent: string; readonly level: string; readonly text: string }[];
  /** The next request asks for the lines after this position. */
  readonly next: number;
}

/** Returns a function that prints the lines which it has not printed yet. `note` must escape control characters. */
export function logPrinter(
  fetchAfter: (after: number) => Promise<LogPage>,
  note: (text: string) => void,
  showsDebug: boolean,
): () => Promise<void> {
  let after = 0;
  return async () => {
    const { lines, next } = await fetchAfter(after);
    after = next;
    for (const { agent, level, text } of lines) {
      if (level === "debug" && !showsDebug) continue;
      const [first, ...rest] = text.split(/\r?\n/);
      note(`${level.toUpperCase()} ${agent === "" ? "" : `[${agent}] `}${first}`);
      for (const line of rest) note(`  ${line}`);
    }
  };
}
