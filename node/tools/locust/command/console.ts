// Serves the console in place of Locust's web interface, and follows the runs that its form starts.

import { relative } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { usableCores } from "../../../agent/config/cores.ts";
import { follower } from "../../../cli/follow/follow.ts";
import type { Invocation } from "../../../cli/invocation.ts";
import { type LocalSwarm, withLocalSwarm } from "../../../cli/local/local-swarm.ts";
import { allowedTargets } from "../../../cli/source/allowed-targets.ts";
import { EXIT, usageError } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import type { FilledLocustForm, LocustForm } from "../../../common/locust-form.ts";
import { findPython } from "../../../engine/programs/find-python.ts";
import { parseOrThrow } from "../../../loader/files/plan-file.ts";
import type { Loaded } from "../../../loader/load.ts";
import { LOAD } from "../../../loader/options/source-options.ts";
import { parseOption } from "../../../loader/options/spec.ts";
import { parseZones } from "../../../loader/options/zones.ts";
import { startingWith } from "../../../loader/overrides.ts";
import { isForever } from "../../../plan/syntax/forever.ts";
import { readPrometheus } from "../../../plan/syntax/observe.ts";
import { formatDuration } from "../../../plan/syntax/units.ts";
import { originOf } from "../loader/hosts.ts";
import { inspect, type Written } from "../loader/inspection.ts";
import { settingsOf } from "../plan/types.ts";
import type { Started } from "./locust-main.ts";
import { asFollowed, withMaster } from "./master.ts";
import { isComplete, type Reporter } from "./reporter.ts";
import { loadedOf } from "./test-plan.ts";

const DEFAULT_PORT = 8089;

type Values = Invocation<"run">["values"];

/** Resolves to the exit code when the user presses Ctrl-C, or after `--autoquit`. */
export async function serveConsole(
  started: Started,
  settings: Written,
  values: Values,
  reporter: Reporter,
  io: Io,
): Promise<number> {
  const { options, inspection } = started;
  const hosts = inspection.classes.flatMap(({ host }) => originOf(options.host ?? host ?? "") ?? []);
  const allowed = await allowedTargets({ targets: [...hosts, ...prometheusOf(values)] }, values["allow-target"], io);
  const runs = new Runs(values, reporter, io);
  const form = formOf(started);
  const start = (filled: FilledLocustForm) =>
    runs.start(() => load(started, filledIn(settings, filled, form), values, io));
  const served = { api: `127.0.0.1:${options.web_port ?? DEFAULT_PORT}`, locustForm: { form, start } };
  const localZones = Object.keys(values.zones === null ? {} : parseZones(values.zones));
  const quitting = Promise.withResolvers<void>();
  const undo = io.onInterrupt(() => quitting.resolve());
  try {
    await withLocalSwarm(
      { ...values, "allow-target": allowed, served, localZones, python: findPython(values.python, io.env) },
      true,
      io,
      async (swarm) => {
        runs.swarm = swarm;
        io.stderr.write(`console: ${swarm.consoleUrl}/\n`);
        if (options["autostart"]) await runs.start(async () => loadedOf(inspection, settings, values, io));
        const { autoquit = -1 } = options;
        if (autoquit >= 0)
          void runs.ended.then(() => sleep(1000 * autoquit, null, { ref: false })).then(() => quitting.resolve());
        await quitting.promise;
        await runs.ended;
        return EXIT.pass;
      },
    );
  } finally {
    undo();
  }
  const code = await reporter.end();
  return runs.incompleteCode ?? code;
}

/** An invalid URL is reported when a run is started. */
function prometheusOf({ prometheus }: Values): string[] {
  const read = readPrometheus(prometheus);
  return read.ok ? [read.value.url] : [];
}

/** Starts the console's runs. As in Locust, only one runs at a time, and the final reports cover the last run. */
class Runs {
  swarm: LocalSwarm | null = null;
  /** Resolves when the latest run has ended. */
  ended: Promise<void> = Promise.resolve();
  /** The exit code of the latest run if that run failed to send its load, otherwise null. */
  incompleteCode: number | null = null;
  #isBusy = false;
  readonly #values: Values;
  readonly #reporter: Reporter;
  readonly #io: Io;

  constructor(values: Values, reporter: Reporter, io: Io) {
    this.#values = values;
    this.#reporter = reporter;
    this.#io = io;
  }

  async start(load: () => Promise<Loaded>): Promise<string> {
    if (this.#isBusy || this.swarm === null)
      throw usageError("a run of this locustfile is still active", "Stop it under Runs first.");
    this.#isBusy = true;
    try {
      const given = asFollowed(await load());
      const { agents, workers } = this.#values;
      const mastered = await withMaster(given, { agents, workers: workers ?? (agents === 1 ? usableCores() : 1) });
      const loaded = mastered?.loaded ?? given;
      this.#reporter.master = mastered?.job ?? null;
      let hasLocustsCode = false;
      const { finish } = await follower(
        {
          ...this.#values,
          ...this.#reporter.followOptions,
          onInterrupt: "stop",
          afterRun: async (summary) => (hasLocustsCode = isComplete(summary)),
          isStopPlanned: () => true,
        },
        this.#io,
      );
      const source = await this.swarm.start(startingWith(this.#values.agents, loaded), loaded.plan.name, loaded.blobs);
      this.ended = finish(source)
        .catch((error: Error) => {
          this.#io.stderr.write(`loadswarm: ${error.message}\n`);
          return EXIT.internal;
        })
        .then((code) => {
          this.incompleteCode = code === EXIT.pass || (hasLocustsCode && code !== EXIT.internal) ? null : code;
          this.#isBusy = false;
        });
      return source.run;
    } catch (error) {
      this.#isBusy = false;
      throw error;
    }
  }
}

function formOf({ options, ownOptions, inspection }: Started): LocustForm {
  const hosts = new Set(inspection.classes.map(({ host }) => host ?? ""));
  return {
    files: inspection.locustfiles.map((file) => relative(".", file)),
    fields: {
      vus: String(options.num_users ?? 1),
      "spawn-rate": String(options.spawn_rate ?? options.hatch_rate ?? 1),
      target: options.host ?? (hosts.size === 1 ? [...hosts][0]! : ""),
      duration: options.run_time ? formatDuration(1000 * options.run_time) : "",
    },
    hasShape: inspection.shape !== null,
    classes: inspection.classes.map(({ name }) => name),
    options: ownOptions.filter(({ isInForm }) => isInForm),
  };
}

function filledIn(settings: Written, { fields, classes, options }: FilledLocustForm, form: LocustForm): Written {
  if (classes.length === 0) throw usageError("no user class is selected", "Select at least one.");
  const unknown = Object.keys(options).find((dest) => !form.options.some((option) => option.dest === dest));
  if (unknown !== undefined) throw usageError(`the form has no option ${unknown}`, "Reload the page.");
  const numberOf = (name: keyof typeof fields): number =>
    parseOption(
      LOAD.find((spec) => spec.name === name)!,
      fields[name],
      `--${name}`,
      "USAGE",
    ) as number;
  const { host: _host, duration: _duration, ...kept } = settings;
  const hasEnd = fields.duration !== "" && !form.hasShape && !isForever(numberOf("duration"));
  return {
    ...kept,
    ...(fields.target.trim() !== "" && { host: fields.target.trim() }),
    ...(hasEnd && { duration: formatDuration(numberOf("duration")) }),
    users: numberOf("vus"),
    spawnRate: numberOf("spawn-rate"),
    classes,
    options: { ...(settings["options"] as object), ...options },
  };
}

/** Builds the plan for a submitted form. Reloads the locustfiles, whose shape and classes may depend on its values. */
async function load({ inspection }: Started, settings: Written, values: Values, io: Io): Promise<Loaded> {
  const file = inspection.locustfiles;
  const { plan } = parseOrThrow(JSON.stringify({ name: "form", locust: { ...settings, file } }), "the form", null);
  const context = { options: values, env: io.env, origin: "user", log: () => {} } as const;
  return loadedOf(await inspect(file, settingsOf(plan), process.cwd(), context), settings, values, io);
}
