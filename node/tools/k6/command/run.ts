// `loadswarm k6 run` runs a script or an archive on this machine, or with --to on a swarm.

import type { Adaptation } from "../../../cli/invocation.ts";
import { printLogLine } from "../../../cli/output/log-line.ts";
import type { Progress } from "../../../cli/output/progress.ts";
import { errorOf } from "../../../cli/source/load-source.ts";
import { launch } from "../../../cli/tool-command/launch.ts";
import type { Destination } from "../../../cli/tool-command/swarm-flags.ts";
import { printWarning } from "../../../cli/warnings.ts";
import { EXIT } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { printable } from "../../../common/printable.ts";
import type { Summary } from "../../../core/summary-type.ts";
import { type Loaded, load } from "../../../loader/load.ts";
import type { UrlSource } from "../plan/url-sources.ts";
import { fileNameOfSecret } from "../runtime/modules/secret-names.ts";
import { variablesOfCollectors } from "./collectors.ts";
import { dashboardOf, isDashboard } from "./dashboard.ts";
import { CommandLineError, GENERIC_EXIT_CODE } from "./errors.ts";
import { K6_VERSION } from "./flags.ts";
import { K6Log } from "./log.ts";
import type { Settings } from "./settings.ts";
import type { K6Summary } from "./summary-data.ts";
import { machineReadable, trendCellsOf } from "./summary.ts";

export async function run(source: string, settings: Settings, destination: Destination, bare: Io): Promise<number> {
  const isLocal = destination.command === "run";
  const mode = settings.oneOf("summary-mode", ["compact", "full", "legacy", "disabled"]) ?? "compact";
  const hasSummary = mode !== "disabled" && !settings.isOn("no-summary");
  const named = settings.list("out").filter((output) => output !== "");
  const outputs = named.length > 0 ? named : settings.config.out;
  const { secretSources, ...secretsDir } = await secretsOf(settings, destination, bare.env);
  const translated = {
    ...dashboardOf(settings, outputs, isLocal, bare),
    ...secretsDir,
    out: outputs.filter((output) => !isDashboard(output)),
    reshapeSummary: settings.isOn("new-machine-readable-summary")
      ? (data: K6Summary, text: string) => machineReadable(data, text, K6_VERSION, mode === "compact")
      : undefined,
    "summary-export": hasSummary ? settings.text("summary-export") : null,
    "summary-mode": hasSummary ? (mode === "legacy" ? "full" : mode) : "disabled",
  };
  const forLoader = settings.forLoader(true, isLocal && translated.ui !== true);
  const hasConsole = translated.ui === true || (destination.command === "run" && destination.values.ui);
  const inputs = [source, settings.config.file];
  using log = new K6Log(settings, inputs, bare, !isLocal || destination.values.agents > 1);
  const env = { ...variablesOfCollectors(settings.config.collectors, outputs), ...bare.env };
  const io: Io = { ...bare, env: environmentOf(settings, forLoader.k6.features, env), onScriptLog: log.onLog };
  const adaptation: Adaptation = {
    usesK6Names: true,
    async load(swarm): Promise<Loaded> {
      const options = {
        ...destination.values,
        ...swarm,
        ...forLoader,
        ui: hasConsole,
        k6: { ...forLoader.k6, secretSources },
      };
      const result = await load(source, options, {
        kind: "k6",
        env: bare.env,
        onLog: (line) => printLogLine(line, io),
      });
      for (const each of result.diagnostics) if (each.severity === "warning") printWarning(each, io);
      if (result.ok) return result;
      throw errorOf(result);
    },
    follow: ({ plan }: Loaded, usual) => ({
      trendCells: trendCellsOf(plan.script!.options),
      inputs: [...(usual.inputs ?? []), ...inputs],
      progress: settings.flag("quiet").at(-1) === "true" ? noProgress(io) : undefined,
      imitates: { name: "k6", exitCodeOf },
      onLog: log.onLog,
      // As in k6, disabling the summary also skips handleSummary().
      ...(hasSummary ? {} : { afterRun: undefined }),
    }),
  };
  const code = await launch(destination, source, translated, io, adaptation);
  return code === EXIT.interrupted ? EXIT.stoppedByPerson : code;
}

function noProgress(io: Io): Progress {
  return { update() {}, untilNextMs: () => 0, note: (text) => io.stderr.write(`${printable(text)}\n`), stop() {} };
}

/** k6 has no code of its own for a failed promise, nor for a threshold that aborts the test. */
function exitCodeOf({ state, abort, setup, teardown }: Summary, usual: number): number {
  if (usual === EXIT.scriptFailed && (setup?.inPromise || teardown?.inPromise)) return GENERIC_EXIT_CODE;
  return usual === EXIT.abortedByThreshold && state === "aborted" && abort === undefined
    ? EXIT.thresholdsFailed
    : usual;
}

/** Returns the environment for the outputs and the summary. The script still sees the user's own environment. */
function environmentOf(settings: Settings, features: readonly string[] | null, env: Io["env"]): Io["env"] {
  const hasNativeHistograms = [features ?? settings.config.options["features"]].flat().includes("native-histograms");
  return {
    ...env,
    K6_OUT: undefined,
    ...(settings.flag("no-color").at(-1) === "true" || env["K6_NO_COLOR"] ? { NO_COLOR: "1" } : {}),
    ...(hasNativeHistograms ? { K6_PROMETHEUS_RW_TREND_AS_NATIVE_HISTOGRAM: "true" } : {}),
  };
}

async function secretsOf(
  settings: Settings,
  destination: Destination,
  env: Io["env"],
): Promise<{ secretSources: UrlSource[]; "secrets-dir"?: string }> {
  const flag = settings.sourceOf("secret-source");
  const written = flag.startsWith("--")
    ? settings.flag("secret-source")
    : [settings.text("secret-source") ?? []].flat();
  if (written.length === 0) return { secretSources: [] };
  const { secretsFolder, sourcesOf } = await import("./secret-sources.ts");
  const sources = sourcesOf(written, env);
  const secretSources = sources.flatMap(({ name, isDefault, url }) => (url ? [{ name, isDefault, ...url }] : []));
  const held = sources.find(({ url, secrets }) => url === undefined || secrets.length > 0);
  if (held === undefined) return { secretSources };
  if (destination.command === "publish") {
    const hint = "Secrets never travel to a swarm. Give each agent a --secrets-dir";
    if (held.url === undefined) throw new CommandLineError(`${flag} cannot be used with --to`, `${hint}.`);
    const files = held.secrets.map(([key]) => fileNameOfSecret(key, held.name)).join(", ");
    throw new CommandLineError(
      `the headers of the secret source ${held.name} cannot be used with --to`,
      `${hint} with their values in the files ${files}, and leave them out here.`,
    );
  }
  if (destination.values["secrets-dir"] !== null)
    throw new CommandLineError(`${flag} and --secrets-dir cannot be used together`);
  return { secretSources, "secrets-dir": secretsFolder(sources) };
}
