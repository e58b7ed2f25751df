// Writes a run's summary as text, and optionally as JSON, JUnit XML, HTML, CSV or Markdown to files or stdout.

import { EXIT, usageError } from "../../common/errors.ts";
import { type Io, wantsColour } from "../../common/io.ts";
import { printableLines } from "../../common/printable.ts";
import { standardStream } from "../../common/standard-stream.ts";
import type { Finding, Summary } from "../../core/summary-type.ts";
import { withoutSamples } from "../../summary/failures.ts";
import { warningsOf } from "../../summary/judging/findings.ts";
import { verdictOf } from "../../summary/judging/verdict.ts";
import { RENDERERS } from "../../summary/rendering/renderers.ts";
import type { TextOptions } from "../../summary/rendering/text.ts";
import { unguarded } from "./guarded-stream.ts";
import { checkFiles, type OutputFile, writeFiles } from "./output-files.ts";

/** Each option names the file to write. `-` means stdout, and null means that the format is not wanted. */
interface OutputFiles {
  readonly json: string | null;
  readonly junit: string | null;
  readonly html: string | null;
  readonly csv?: string | null;
  readonly markdown?: string | null;
}

/** The options have the names of their flags, so that a command can pass on its parsed values. */
export interface OutputOptions extends OutputFiles, Pick<TextOptions, "trendCells" | "failuresCommand"> {
  readonly "no-samples"?: boolean;
  readonly "all-steps"?: boolean;
  readonly "summary-mode"?: string;
  /** The text summary is left out if this is false. */
  readonly hasText?: boolean;
  /** If true, our pass/fail line is printed after another tool's summary, although our text summary is left out. */
  readonly endsWithVerdict?: boolean;
  /** If true, an empty line separates the text summary from the progress display above it. */
  readonly followsProgress?: boolean;
  /** If true, failing to write an output does not mark the run as failed. Commands such as `report` set this. */
  readonly keepsVerdict?: boolean;
}

const FORMATS = ["json", "junit", "html", "csv", "markdown"] as const;
/** These flags name a file for the results. The last one is k6's. */
export const REPORT_FLAGS = [...FORMATS, "summary-export"] as const;

function requested(options: OutputOptions): (OutputFile & { format: keyof OutputFiles })[] {
  return FORMATS.flatMap((format) => {
    const file = options[format] ?? null;
    return file === null ? [] : [{ format, flag: `--${format}`, file }];
  });
}

/**
 * Returns the stream for human-readable text, which is stderr if stdout carries data.
 * @throws LoadswarmError USAGE if several outputs use stdout
 */
export function textStream(options: OutputOptions, io: Io): Io["stdout"] {
  return streamBeside(requested(options), io);
}

/** Works like `textStream` for any files. */
export function streamBeside(outputs: readonly OutputFile[], io: Io): Io["stdout"] {
  const onStdout = outputs.filter(({ file }) => standardStream(file, io) === io.stdout).length;
  if (onStdout > 1) {
    throw usageError("only one output can go to stdout", "Give each of the others a file of its own.");
  }
  return onStdout === 1 ? io.stderr : io.stdout;
}

/**
 * Checks the outputs before a run, and returns the stream for text. `inputs` are the files that the command reads.
 * @throws LoadswarmError USAGE if an output cannot be written, or would overwrite an input or another output
 */
export function checkOutputs(options: OutputOptions, inputs: readonly string[], io: Io): Io["stdout"] {
  const mode = options["summary-mode"] ?? "compact";
  if (!["compact", "full", "disabled"].includes(mode))
    throw usageError(`--summary-mode ${mode} is unknown`, "Use compact, full or disabled.");
  const text = textStream(options, io);
  checkFiles(requested(options), inputs, io);
  return text;
}

/** Returns the summary marked as failed, for an error that the command meets after the run has ended. */
export function failedBy(summary: Summary, messages: readonly string[], exitCode: number = EXIT.internal): Summary {
  const { reasons = [], findings = [] } = summary.outcome ?? {};
  const own = messages.map((text): Finding => {
    return { topic: "output", claim: "test", text, exitCode, label: "failed", reason: true };
  });
  const outcome = { result: "failed", exitCode, headline: messages.join("; ") } as const;
  return { ...summary, outcome: { ...outcome, reasons: [...messages, ...reasons], findings: [...own, ...findings] } };
}

/** Writes the text summary and each requested format, even if some fail. @throws LoadswarmError OUTPUT_FAILED */
export async function writeOutputs(whole: Summary, options: OutputOptions, io: Io): Promise<void> {
  const ofRun = options["no-samples"] ? withoutSamples(whole) : whole;
  let summary = ofRun;
  const { NOTED_TOPICS, reasonsText, summaryText, supplementText } = await import("../../summary/rendering/text.ts");
  const { "all-steps": listsAll = false, failuresCommand } = options;
  const text = textStream(options, io);
  const outputs = requested(options).map(({ format, ...output }) => ({
    ...output,
    render: () =>
      format === "json"
        ? printableLines(`${JSON.stringify(summary, null, 2)}\n`)
        : RENDERERS[format](summary, listsAll),
  }));
  const mode = options["summary-mode"] ?? "compact";
  const form = mode === "full" ? mode : "compact";
  let isPrinted = false;
  const printText = (isWhole = options.hasText !== false): void => {
    if ((options.hasText === false && !options.endsWithVerdict) || mode === "disabled") return;
    const colour = wantsColour(text, io.env);
    const lines = summaryText(summary, {
      colour,
      listsAll,
      failuresCommand,
      trendCells: options.trendCells,
      mode: form,
    });
    const shown = isWhole ? lines : lines.slice(0, lines.indexOf("\n") + 1);
    isPrinted = true;
    unguarded(text).write(options.followsProgress ? `\n${shown}` : shown);
  };
  const printAll = (): void => {
    if (options.hasText === false && mode !== "disabled") {
      // Add the tables of zones and traces, which other tools' summaries lack. Use stderr if stdout may be parsed.
      const stream = options.endsWithVerdict ? text : io.stderr;
      const table = supplementText(summary, {
        colour: wantsColour(stream, io.env),
        listsAll,
        failuresCommand,
        mode: form,
      });
      if (table !== "") unguarded(stream).write(`\n${table}`);
    }
    // If no text summary shows the reasons for the exit code, print them to stderr.
    const hasLine = mode !== "disabled" && (options.hasText !== false || options.endsWithVerdict === true);
    const hasNotes = warningsOf(summary).some(({ topic }) => NOTED_TOPICS.includes(topic));
    const isSaid = hasLine && (options.hasText !== false || !(verdictOf(summary).isShortened || hasNotes));
    const reasons = isSaid || options.keepsVerdict ? "" : reasonsText(summary);
    if (reasons !== "") unguarded(io.stderr).write(reasons);
    printText();
  };
  const onFailures = (messages: readonly string[]): void => {
    summary = failedBy(ofRun, messages);
    // Pipes and devices are written after the text summary. If one fails, print the changed verdict line again.
    if (isPrinted) printText(false);
  };
  await writeFiles(outputs, printAll, io, options.keepsVerdict ? undefined : onFailures);
}
