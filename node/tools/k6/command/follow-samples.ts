// Watches a run from the command line, and passes its k6 samples to the outputs that `--out` names.

import {
  type Companion,
  type Follower,
  follower,
  type FollowOptions,
  type RunSource,
} from "../../../cli/follow/follow.ts";
import { forPrograms } from "../../../cli/output/guarded-stream.ts";
import { checkFiles } from "../../../cli/output/output-files.ts";
import { REPORT_FLAGS } from "../../../cli/output/outputs.ts";
import { warn as warnAtOnce } from "../../../cli/warnings.ts";
import { EXIT, LoadswarmError, usageError } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { printable } from "../../../common/printable.ts";
import { vuSeries } from "../../../core/aggregation/vu-gauges.ts";
import type { LoadedPlan } from "../../../loader/files/plan-file.ts";
import { runTagsOf } from "../../../metrics/samples/sample.ts";
import { VuGauges } from "../../../metrics/samples/vu-gauges.ts";
import { trustSystem } from "../../../net/system-trust.ts";
import type { OutputContext, PlannedOutput, SampleOutput } from "../../../outputs/samples/output.ts";
import { SampleReader } from "../../../outputs/samples/reader.ts";
import type { NamedOutput } from "../../../outputs/samples/table.ts";
import { parsePlan } from "../../../plan/parse.ts";
import { k6OptionsOf } from "../../../plan/script-settings.ts";
import type { Plan } from "../../../plan/types.ts";
import { remoteWriteSettings } from "./remote-write.ts";

/**
 * Checks the outputs, and returns a plan that asks the agents for samples. Output files are created only after the run
 * is published, so a refused run does not overwrite old files. @throws LoadswarmError USAGE or CONFIG_INVALID
 */
export async function followSamples<L extends LoadedPlan>(
  named: readonly NamedOutput[],
  loaded: L,
  options: FollowOptions,
  io: Io,
): Promise<Follower & { loaded: L }> {
  let warn = (text: string): void => warnAtOnce(text, io);
  const context = {
    plan: loaded.plan,
    io: { ...io, stdout: forPrograms(io.stdout) },
    warn: (text: string) => warn(text),
    remoteWrite: () => remoteWriteSettings(io),
  };
  trustSystem();
  const planned: PlannedOutput[] = [];
  for (const { kind, argument } of named) planned.push((await kind.load()).planOutput(argument, context));
  const files = [
    ...Object.entries(options).flatMap(([flag, file]) =>
      REPORT_FLAGS.some((name) => name === flag) && file ? [{ flag: `--${flag}`, file }] : [],
    ),
    ...planned.flatMap(({ file }) => (file === undefined ? [] : [{ flag: "--out", file, toStdout: "json=-" }])),
  ];
  checkFiles(files, options.inputs ?? [], io);
  if (files.filter(({ file }) => file === "-").length > 1)
    throw usageError("only one output can go to stdout", "Give each of the others a file of its own.");
  const failures: string[] = [];
  const beside = (source: RunSource): Companion => {
    const other = options.beside?.(source);
    const end = startOutputs(source, planned, context, failures);
    return {
      ...(other?.update && { update: (summary) => other.update!(summary) }),
      async end(summary) {
        // The progress display has stopped, so print any later warnings directly.
        warn = (text) => warnAtOnce(text, io);
        await Promise.all([end(summary !== null), other?.end?.(summary)]);
      },
    };
  };
  // An incomplete output file makes the command fail, even if the run passed.
  const unmetOf: FollowOptions["unmetOf"] = (summary) => [
    ...(options.unmetOf?.(summary) ?? []),
    ...failures.map((text) => ({ text, exitCode: EXIT.internal })),
  ];
  const { note, finish } = await follower({ ...options, beside, unmetOf }, io);
  warn = (text) => note(`warning: ${printable(text)}`);
  return { loaded: withSamples(loaded), note, finish };
}

/** Opens the outputs and starts reading samples. Returns a function that finishes and closes the outputs. */
function startOutputs(
  source: RunSource,
  planned: readonly PlannedOutput[],
  { plan, warn }: OutputContext,
  failures: string[],
): (hasRunEnded: boolean) => Promise<void> {
  const outputs: SampleOutput[] = [];
  for (const each of planned) {
    try {
      outputs.push(each.open());
    } catch (error) {
      warn(`${(error as Error).message}; the run goes on without this output`);
      failures.push((error as Error).message);
    }
  }
  const gauges = new VuGauges(runTagsOf(k6OptionsOf(plan)), plannedVus(plan));
  const reader = new SampleReader(source.samples!, outputs, gauges, warn);
  return async (hasRunEnded) => {
    await reader.end(hasRunEnded);
    await Promise.all(outputs.map((output) => output.close().catch(({ message }: Error) => failures.push(message))));
  };
}

function plannedVus(plan: Plan): number {
  const most = vuSeries(plan, []).find(({ metric }) => metric === "vus_max")?.value;
  return most?.type === "gauge" ? most.value : 0;
}

function withSamples<L extends LoadedPlan>(loaded: L): L {
  const { script, ...rest } = JSON.parse(loaded.document) as { script: object };
  const parsed = parsePlan(JSON.stringify({ ...rest, script: { ...script, samples: true } }));
  if (!parsed.ok) throw new LoadswarmError("PLAN_INVALID", parsed.faults[0]!.message, "");
  return { ...loaded, plan: parsed.plan, document: parsed.document };
}
