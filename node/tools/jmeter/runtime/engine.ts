// Creates the engine that runs JMeter plans. Each run gets its own JVM.

import { join } from "node:path";
import type { Summary } from "../../../core/summary-type.ts";
import { ChildEngine } from "../../../engine/child/child-engine.ts";
import type { ChildTest } from "../../../engine/child/contract.ts";
import { rootOfOriginals } from "../../../engine/child/process.ts";
import { RunFolder } from "../../../engine/child/run-folder.ts";
import { sightingSettingsOf } from "../../../engine/child/sightings.ts";
import type { Variables } from "../../../engine/programs/program.ts";
import { Credentials } from "../../../engine/recording/credentials.ts";
import { agentVariables, type RunInputs } from "../../../engine/resources.ts";
import type { EngineFactory, ToolEngineOptions } from "../../../engine/threads/process-engine.ts";
import { networksOf } from "../../../net/guard.ts";
import { INSTALLED } from "../../../plan/own-files.ts";
import type { Plan } from "../../../plan/types.ts";
import {
  CHANNELS,
  CLASS_PATH,
  type JmeterSettings,
  NEEDED_JARS,
  ROOT,
  sendsToCommand,
  settingsOf,
  STOP_NOW,
} from "../plan/types.ts";
import { BatchRecorder } from "./batches.ts";
import { GroupStarts } from "./group-starts.ts";
import { artifactOf, jarsIn } from "./installed-jars.ts";
import { javaCommand, JVM_VARIABLES, withFolders } from "./java.ts";
import { lineOf } from "./log.ts";

/** The JVM inherits only these environment variables from an agent, because others may hold the agent's keys. */
const PASSED_ON = ["PATH", "JAVA_HOME", "TMPDIR", "TZ", ...JVM_VARIABLES];

export const createEngine: EngineFactory = (options) =>
  new ChildEngine(options, (run, plan, inputs) => testOf(run, plan, inputs, options));

/** The command has asked only one agent for its jars, and this one may have fewer. */
function checkJars(home: string, args: readonly string[]): void {
  const needed = args.find((arg) => arg.startsWith(NEEDED_JARS))?.slice(NEEDED_JARS.length);
  if (!needed) return;
  const own = new Set(jarsIn(home).map(artifactOf));
  const missing = needed.split("/").filter((name) => !own.has(name));
  if (missing.length === 0) return;
  throw new Error(`its JMeter lacks ${missing.slice(0, 5).join(", ")}, unlike that of the agent that took the run`);
}

function freshVariables({ home, variables }: RunFolder): Variables {
  const passedOn = Object.fromEntries(PASSED_ON.map((name) => [name, process.env[name]]));
  return { HOME: home, LANG: "C.UTF-8", ...passedOn, ...variables };
}

function jarsAndFolders(root: string, { args, jars, cwd }: JmeterSettings): string[] {
  const listed = args.find((arg) => arg.startsWith(CLASS_PATH))?.slice(CLASS_PATH.length);
  const entries = listed?.split(";").map((entry) => join(root, cwd, entry)) ?? [];
  const paths = jars.map((jar) => join(root, jar));
  return withFolders(paths, entries);
}

function testOf(run: string, plan: Plan, inputs: RunInputs, options: ToolEngineOptions): ChildTest {
  const jmeter = options.programs?.["jmeter"];
  if (jmeter === undefined) throw new Error("it has no JMeter");
  const { file, args, layout, results, acceptsLocal, features, outputs, jvm, ...settings } = settingsOf(plan);
  checkJars(jmeter.path, args);
  const own = jmeter.isLocal ? rootOfOriginals(plan, settings.cwd, [file]) : null;
  const mailbox = options.mailboxOf?.(run) ?? null;
  const folder = new RunFolder({
    prefix: "loadswarm-jmeter-",
    inputs: own === null ? inputs.files : {},
    folders: [settings.cwd, ...settings.folders],
    mailbox: features.includes("files") && mailbox !== null ? { box: mailbox, channel: CHANNELS.files } : null,
    outputs,
    warn: (text) => options.onLog?.(run, [{ level: "warn", text }]),
  });
  const { files } = folder;
  if (!layout.setup) files.skipSetup();
  const root = own ?? folder.root;
  const cwd = join(root, settings.cwd);
  const jars = jarsAndFolders(root, settingsOf(plan));
  const inherited = jmeter.isLocal ? process.env : freshVariables(folder);
  const env = { ...inherited, ...settings.env, ...agentVariables(inputs) };
  const starts = new GroupStarts(plan, async () => (await options.gather?.(run)) as Summary | undefined);
  const credentials = new Credentials(inputs, plan).add("variables", env);
  const shown = (text: string): string => credentials.mask(own === null ? text.replaceAll(`${root}/`, "") : text);
  const command = javaCommand({ home: jmeter.path, cwd, env, jars, jvm });
  return {
    subject: "the JMeter plan",
    processes: 1,
    command,
    metered: starts.metered,
    hasTeardown: layout.teardown,
    isInterruptible: true,
    folder,
    setup: () => ({
      file: join(root, file),
      args: args.map((arg) => arg.replace(ROOT, () => root)),
      // JMeter searches these for plug-ins, which it would not do with a library in its own folder lib.
      jars: jars.filter((jar) => !jar.includes(`/${INSTALLED}`) || jar.includes(`/${INSTALLED}lib/ext/`)),
      features,
      root: own === null ? root : null,
      outputs: outputs.map((name) => join(folder.root, name)),
      guard: networksOf(options.guard),
      seed: Math.round(inputs.publishedAtMs ?? 0),
      layout,
      results,
      acceptsLocal,
      backendHeader: plan.backendHeader,
      sightings: sightingSettingsOf(plan),
      sharesValues: settings.sharesValues,
    }),
    usersAt: (elapsedMs) => starts.at(elapsedMs),
    recorderOf: (arena, phase) => new BatchRecorder(arena, plan, phase ?? starts, shown),
    onMessage({ kind, data }: { kind: string; data?: string }, _, control) {
      if (kind === "backend") mailbox?.post({ process: CHANNELS.backends, data: data! }, true);
      if (kind === "flush" || kind === "gather")
        void files.exchange(kind).then(() => control.broadcast({ kind: "exchanged" }));
    },
    onLetter({ data }, control) {
      if (data === STOP_NOW.data) control.broadcast({ kind: "stopTest", now: true });
      else files.take(data);
      return true;
    },
    needsNoCommand: !sendsToCommand(settingsOf(plan)),
    setupResult: files,
    credentials,
    lineOf,
    shown,
    remove: () => folder.remove(),
  };
}
