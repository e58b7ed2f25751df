// The schema of a loadswarm plan that wraps a JMeter plan. Commands generate such plans, and users do not write them.

import { LIMITS } from "../../../plan/defaults.ts";
import { KEYS } from "../../../plan/document/schema.ts";
import type { Format } from "../../../plan/format.ts";
import type { Problem } from "../../../plan/syntax/diagnostics.ts";
import { dictionary, flag, integer, leaf, list, optional, readMatch } from "../../../plan/syntax/schema-kit.ts";
import { readText, type Schema, struct } from "../../../plan/syntax/schema-kit.ts";
import { scenariosOf, startsOf } from "./scenarios.ts";
import { CLASS_PATH, FEATURES, type JmeterPlan, type JmeterSettings, settingsOf, WRITES_FILES } from "./types.ts";

/** The timeout for setUp and tearDown groups. JMeter has none, but the swarm needs one in case an agent hangs. */
const PHASE_TIMEOUT_MS = 3_600_000;
/**
 * Limits the data files and counters of a thread group. Each costs memory per thread on every agent, and enlarges the
 * messages by which agents back up each other's progress.
 */
const MAX_SEQUENCES = 1000;
/** The number of threads is limited because every agent holds the schedule of all threads of a group. */
const MAX_THREADS = 1_000_000;
/** Matches a relative path without `..`, so that no file is written outside the agent's folder for the run. */
const RELATIVE = /^(?!\/|[A-Za-z]:|(.*\/)?\.\.(\/|$))[^\\\0]+$/s;

const text = (description: string): Schema => leaf(readText(LIMITS.textBytes, 0), { type: "string" }, description);
const path = (description: string): Schema =>
  leaf(readMatch(RELATIVE, "a relative path without .. or \\"), { type: "string" }, description);
const time = (description: string): Schema => integer(description, 0, LIMITS.durationMs);

const FEATURE = leaf(
  readMatch(new RegExp(`^(${Object.keys(FEATURES).join("|")})$`), "a feature"),
  { type: "string" },
  "Its name.",
);

const GROUP = struct("A thread group.", {
  name: text("Its name."),
  threads: integer("Its threads in the whole swarm.", 1, MAX_THREADS),
  loops: optional(integer("The loops of each thread.", 1, 2 ** 31)),
  arrivals: optional(integer("The threads that an Open Model group starts.", 1, 2 ** 31)),
  curve: list("Its threads over time.", list("A time in ms and a count.", time("A number."), 2, 2), 1, LIMITS.stages),
  endMs: optional(time("When its last thread stops.")),
  endsEarly: flag("Whether its threads may stop earlier."),
  sequences: integer("Its data files, counters and throughput controllers.", 0, MAX_SEQUENCES),
});

const JMETER = struct("A JMeter plan, which real JMeter runs.", {
  file: path("The .jmx file among `files`."),
  cwd: optional(path("The working directory among `files`.")),
  args: optional(list("JMeter's flags for properties and the proxy.", text("A flag."), 0, LIMITS.variables)),
  jars: optional(list("The jars among `files`.", path("A jar."), 0, LIMITS.files)),
  env: optional(
    dictionary("Variables for JMeter.", readMatch(/^[^=\0]+$/, "a name without ="), text("The value."), {
      max: LIMITS.variables,
    }),
  ),
  results: optional(flag("If true, the lines of the results file go to the command.")),
  acceptsLocal: optional(flag("If true, each process may have its own locks and queues.")),
  sharesValues: optional(flag("If true, the properties that the load sets reach the other agents.")),
  features: optional(list("What the agents must be able to do.", FEATURE, 1, Object.keys(FEATURES).length)),
  jvm: optional(list("The flags for Java.", text("A flag."), 0, LIMITS.variables)),
  outputs: optional(list("The files of the listeners.", path("A file."), 0, LIMITS.files)),
  folders: optional(list("The folders that scripts may write to.", path("A folder."), 0, LIMITS.files)),
  layout: struct("What JMeter found in the file.", {
    serial: flag("Whether the groups run one after another."),
    setup: flag("Whether one agent runs something before the load."),
    teardown: flag("Whether one agent runs something after the load."),
    groups: list("The thread groups of the load.", GROUP, 1, LIMITS.scenarios),
  }),
});

function read(document: Readonly<Record<string, unknown>>, problems: Problem[]): Partial<JmeterPlan> {
  const written = document["jmeter"] as Partial<JmeterSettings> & Pick<JmeterSettings, "file" | "layout">;
  const flags = { results: false, acceptsLocal: false, sharesValues: false };
  const lists = { args: [], jars: [], features: [], jvm: [], outputs: [], folders: [] };
  const jmeter: JmeterSettings = { cwd: ".", env: {}, ...lists, ...flags, ...written };
  const { layout } = jmeter;
  for (const name of Object.keys(document["files"] ?? {}))
    if (!RELATIVE.test(name)) problems.push({ path: ["files", name], message: "must be a relative path without .." });
  for (const [i, { curve, endMs = Number.POSITIVE_INFINITY }] of layout.groups.entries())
    if (curve.some(([atMs], k) => atMs >= (curve[k + 1]?.[0] ?? endMs)))
      problems.push({ path: ["jmeter", "layout", "groups", i, "curve"], message: "must go forward in time" });
  if (document["onMinority"] === "hold")
    problems.push({ path: ["onMinority"], message: "cannot be hold, because both sides would use the same rows" });
  const starts = startsOf(layout);
  const isOpenEnded = layout.groups.some(
    ({ loops, endsEarly }, i) => loops === undefined && (endsEarly || starts[i] === null),
  );
  // A value reaches other agents only after a moment, and a lock or a file does not reach them during the load.
  const sharesState = jmeter.sharesValues || jmeter.acceptsLocal || jmeter.args.includes(WRITES_FILES);
  // A fast group takes the rows and numbers that a slow one leaves, but only in the same JVM (Sequence.java).
  const mayCompete = layout.groups.filter(({ sequences }) => sequences > 0).length > 1;
  return {
    jmeter,
    scenarios: scenariosOf(layout),
    sharesPlaces: layout.serial || sharesState || mayCompete,
    hasMessages: true,
    ...(jmeter.args.some((arg) => arg.startsWith(CLASS_PATH)) && { hasClassFolders: true }),
    hasLiveVus: isOpenEnded,
    mayEndEarly: isOpenEnded,
    phaseTimeoutsMs: {
      ...(layout.setup && { setup: PHASE_TIMEOUT_MS }),
      ...(layout.teardown && { teardown: PHASE_TIMEOUT_MS }),
    },
  };
}

/** The limit is a property that Starts.java reads. */
function setLateLimit(document: Record<string, unknown>, limitMs: number): boolean {
  const written = document["jmeter"] as Partial<JmeterSettings> & Pick<JmeterSettings, "layout">;
  if (written.layout.groups.every(({ arrivals }) => arrivals === undefined)) return false;
  document["jmeter"] = { ...written, args: [...(written.args ?? []), `-Jloadswarm.lateLimitMs=${limitMs}`] };
  return true;
}

const { name, start, onMinority, zones, observe, files, thresholds, backendHeader, $schema } = KEYS;
const keys = {
  name,
  label: KEYS.label,
  start,
  onMinority,
  zones,
  jmeter: JMETER,
  observe,
  files,
  thresholds,
  backendHeader,
  samples: KEYS.samples,
  $schema,
};

export const format: Format = {
  schema: struct("A plan that runs a JMeter plan.", { ...keys, warmUp: KEYS.warmUp }),
  target: "none",
  isGenerated: true,
  own: {
    key: "jmeter",
    read,
    setLateLimit,
    filesOf: (plan) => [settingsOf(plan).file, ...settingsOf(plan).jars].map((file) => [file, ["jmeter"]]),
  },
};
