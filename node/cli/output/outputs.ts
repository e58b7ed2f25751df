// Where the summary of a run goes: text for people; JSON, JUnit and a page for files or stdout.

import { closeSync, openSync, realpathSync, rmSync, statSync, writeFileSync } from "node:fs";
import { LoadswarmError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import type { Summary } from "../../core/summary-type.ts";
import { junit } from "../../summary/junit.ts";
import { summaryText } from "../../summary/text.ts";
import { type Io, wantsColour } from "../io.ts";

/** Files to write; `-` is stdout, null is none. */
export interface OutputOptions {
  readonly json: string | null;
  readonly junit: string | null;
  readonly html: string | null;
}

const FORMATS = {
  json: (summary) => `${JSON.stringify(summary, null, 2)}\n`,
  junit,
  // Loaded by whoever asks for it: no run is to start later for it.
  html: async (summary) => (await import("../../summary/page.ts")).summaryPage(summary),
} as const satisfies Record<keyof OutputOptions, (summary: Summary) => string | Promise<string>>;

/** Each that is asked for, with its file. */
function asked(options: OutputOptions): [format: keyof OutputOptions, file: string][] {
  const formats = Object.keys(FORMATS) as (keyof OutputOptions)[];
  return formats.flatMap((format) => (options[format] === null ? [] : [[format, options[format]]]));
}

/** Where text for people goes: not to stdout when that carries data. @throws LoadswarmError USAGE if two want stdout */
export function textStream(options: OutputOptions, io: Io): Io["stdout"] {
  const onStdout = asked(options).filter(([, file]) => file === "-").length;
  if (onStdout > 1) {
    throw new LoadswarmError("USAGE", "only one output can go to stdout", "Give the others a file name instead of -.");
  }
  return onStdout === 1 ? io.stderr : io.stdout;
}

/** Writes everything asked for. @throws LoadswarmError OUTPUT_FAILED after the text has been written */
export async function writeOutputs(summary: Summary, options: OutputOptions, io: Io): Promise<void> {
  const text = textStream(options, io);
  text.write(summaryText(summary, wantsColour(text, io.env)));
  for (const [format, file] of asked(options)) write(format, file, await FORMATS[format](summary), io);
}

function write(format: string, file: string, content: string, io: Io): void {
  if (file === "-") {
    io.stdout.write(content);
    return;
  }
  try {
    writeFileSync(file, content);
  } catch (error) {
    throw failed(format, file, error);
  }
}

/** Before a run that may take hours. @throws LoadswarmError OUTPUT_FAILED if a file asked for cannot be written now */
export function checkOutputs(options: OutputOptions): void {
  for (const [format, file] of asked(options)) {
    if (file === "-") continue;
    try {
      const known = statSync(file, { throwIfNoEntry: false });
      // Whoever reads a pipe would take this for its end.
      if (known !== undefined && !known.isFile() && !known.isDirectory()) continue;
      closeSync(openSync(file, "a"));
      // Where it is a link to nothing, that made what it links to.
      if (known === undefined) rmSync(realpathSync(file));
    } catch (error) {
      throw failed(format, file, error);
    }
  }
}

function failed(format: string, file: string, cause: unknown): LoadswarmError {
  const hint = `Give another file; --${format} - prints to stdout instead.`;
  return new LoadswarmError("OUTPUT_FAILED", `cannot write ${file}: ${fileReason(cause, "write")}`, hint, cause);
}
