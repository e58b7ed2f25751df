// Passes a finished run's summary to the script's handleSummary, and writes its outputs and --summary-export.

import { SecretsDirectory } from "../../../agent/runs/secrets.ts";
import { destinationOf, writeAtomically } from "../../../cli/output/atomic-file.ts";
import { printLogLine } from "../../../cli/output/log-line.ts";
import { LoadswarmError } from "../../../common/errors.ts";
import { fileReason } from "../../../common/file-errors.ts";
import { type Io, wantsColour } from "../../../common/io.ts";
import { withoutColours } from "../../../common/printable.ts";
import type { Summary } from "../../../core/summary-type.ts";
import { Credentials } from "../../../engine/recording/credentials.ts";
import { maskJson, withoutSecrets } from "../../../engine/recording/setup-marks.ts";
import type { LogLine } from "../../../engine/resources.ts";
import { Job } from "../../../engine/sandbox/job.ts";
import type { LoadedPlan } from "../../../loader/files/plan-file.ts";
import { filesOf } from "../../../loader/files/plan-files.ts";
import type { Mask } from "../../../plan/credentials/mask.ts";
import { customMetricsOf, timeMetricsOf } from "../../../plan/script-settings.ts";
import { readDuration } from "../../../plan/syntax/units.ts";
import type { ScriptFlags } from "../flags.ts";
import type { LoadedScript } from "../loader/load-script.ts";
import { type K6Summary, summaryData, summaryExport } from "./summary-data.ts";
import type { SummaryInput, SummaryOutput } from "./summary-job.ts";

/** This is the default of k6's option `handleSummaryTimeout`. */
const HANDLE_SUMMARY_TIMEOUT_MS = 120_000;

export interface AfterRunFlags extends ScriptFlags {
  /** The hosts that handleSummary may send requests to. If the list is empty, only loopback is allowed. */
  readonly "allow-target"?: readonly string[];
  readonly "secrets-dir"?: string | null;
  /** Converts the summary data to another format before it goes to handleSummary and --summary-export. */
  readonly reshapeSummary?: ((data: K6Summary, source: string) => object) | undefined;
}

/**
 * Resolves to true if the script has replaced the text summary. As in k6, an exception in handleSummary or a failure to
 * write one of its files is reported, but does not change the exit code.
 * @throws LoadswarmError OUTPUT_FAILED if --summary-export cannot be written
 */
export async function afterScriptRun(
  loaded: LoadedPlan & Partial<LoadedScript>,
  summary: Summary,
  flags: AfterRunFlags,
  io: Pick<Io, "env" | "stdout" | "stderr">,
  setupData: string | null = null,
): Promise<boolean> {
  const exportFile = flags["summary-export"] ?? (io.env["K6_SUMMARY_EXPORT"] || null);
  if (exportFile === null && loaded.hasHandleSummary !== true) return false;
  // A short secret would garble the numbers of the outputs, so secrets are taken out of the data instead.
  const withoutMarks = setupData && withoutSecrets(setupData);
  const data = summaryData(summary, {
    options: loaded.plan.script!.options,
    // A token that setup has got stays, as in k6, because handleSummary may send requests with it. What it writes is masked.
    setupData: withoutMarks,
    timeMetrics: timeMetricsOf(loaded.plan),
    declared: customMetricsOf(loaded.plan),
    isStdOutTTY: io.stdout.isTTY === true,
    isStdErrTTY: io.stderr.isTTY === true,
    noColor: !wantsColour(io.stdout, io.env),
  });
  const reshaped = flags.reshapeSummary?.(data, loaded.mainText?.() ?? "");
  const { mask } = Credentials.of({ files: filesOf(loaded), secrets: {}, setupData: withoutMarks }, loaded.plan);
  const outputs =
    loaded.hasHandleSummary === true ? await handleSummary(loaded, reshaped ?? data, flags, io, mask) : {};
  for (const [path, content] of Object.entries(outputs)) {
    try {
      write(path, typeof content === "string" ? maskOutput(content, mask) : content, io);
    } catch (error) {
      printLogLine({ level: "error", text: `handleSummary: ${(error as Error).message}` }, io);
    }
  }
  if (exportFile !== null) {
    write(exportFile, maskJson(reshaped ? JSON.stringify(reshaped, null, 4) : summaryExport(data), mask), io);
  }
  return Object.keys(outputs).length > 0;
}

function maskOutput(text: string, mask: Mask): string {
  const masked = mask(text);
  if (masked === text) return text;
  try {
    JSON.parse(text);
    return maskJson(text, mask);
  } catch {
    return masked;
  }
}

async function handleSummary(
  loaded: LoadedPlan,
  data: Partial<K6Summary>,
  flags: AfterRunFlags,
  io: Pick<Io, "stderr">,
  mask: Mask,
): Promise<SummaryOutput> {
  const { plan } = loaded;
  const allow = flags["allow-target"] ?? [];
  const guard: SummaryInput["guard"] = allow.length > 0 ? { allow } : { loopbackOnly: true };
  const job = new Job<SummaryInput, SummaryOutput, LogLine>(new URL("./summary-job.ts", import.meta.url), { guard });
  const onEvent = ({ level, text }: LogLine): void => printLogLine({ level, text: mask(text) }, io);
  const timeout = readDuration(plan.script!.options["handleSummaryTimeout"]);
  try {
    const directory = new SecretsDirectory(flags["secrets-dir"] ?? null, []);
    const secrets = await directory.read(await directory.list());
    return await job.run(
      { plan, data, guard, secrets },
      { files: filesOf(loaded), timeoutMs: timeout.ok ? timeout.value : HANDLE_SUMMARY_TIMEOUT_MS, onEvent },
    );
  } catch (error) {
    onEvent({ level: "error", text: `handleSummary failed: ${(error as Error).message}` });
    return {};
  } finally {
    job.cancel();
  }
}

function write(path: string, content: string | Uint8Array, io: Pick<Io, "stdout" | "stderr">): void {
  // The streams spell out control characters, and many scripts ask `textSummary` for colours.
  if (path === "stdout" || path === "stderr")
    return void io[path].write(withoutColours(Buffer.from(content).toString()));
  try {
    writeAtomically(destinationOf(path), content as string);
  } catch (error) {
    const message = `cannot write ${path}: ${fileReason(error, "write")}`;
    throw new LoadswarmError("OUTPUT_FAILED", message, "Check that its folder exists and can be written.", error);
  }
}
