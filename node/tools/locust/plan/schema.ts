// Defines the schema of the plan key `locust`. A plan with this key runs a locustfile instead of scenarios.

import { LIMITS } from "../../../plan/defaults.ts";
import { duration, positiveDuration } from "../../../plan/schema/expect.ts";
import { scalarJson } from "../../../plan/schema/matcher.ts";
import { FOREVER } from "../../../plan/syntax/forever.ts";
import { type Read, bad, good, shown } from "../../../plan/syntax/read-result.ts";
import {
  type Schema,
  choice,
  dictionary,
  flag,
  integer,
  leaf,
  list,
  oneOf,
  optional,
  readInteger,
  readScalar,
  readText,
  struct,
} from "../../../plan/syntax/schema-kit.ts";
import { MASTER_KINDS } from "./types.ts";

/** A plan stores at most this many user-count changes of a load shape, because every summary iterates over them. */
const MAX_SHAPE_CHANGES = 2_000;
const MAX_PROCESSES = 1_024;
const MAX_NAMES = 1_000;

const text = (description: string): Schema => leaf(readText(LIMITS.keyLength), { type: "string" }, description);
const texts = (description: string): Schema => list(description, text(description), 0, MAX_NAMES);

function number(description: string, isZeroAllowed: boolean): Schema {
  const read = (input: unknown): Read<unknown> =>
    typeof input === "number" && Number.isFinite(input) && (input > 0 || (isZeroAllowed && input === 0))
      ? good(input)
      : bad(`must be a number ${isZeroAllowed ? "of 0 or more" : "above 0"}, but is ${shown(input)}`);
  return leaf(read, { type: "number", [isZeroAllowed ? "minimum" : "exclusiveMinimum"]: 0 }, description);
}

const FILE = text("The path of a locustfile.");
const FILES = list("The paths of several locustfiles.", FILE, 1, LIMITS.files);
const TIME = positiveDuration("A time such as 5m.");
const ENDLESS = oneOf([FOREVER], "The run lasts until it is stopped.");

const RECORDED = struct("What the shape returned when it was played in simulated time.", {
  changes: list(
    "The results of `tick` that differ from the one before.",
    struct("One result of `tick`.", {
      at: number("The seconds since the start of the run.", true),
      users: integer("The number of users.", 0, LIMITS.vus),
      spawnRate: number("The users that start or stop per second.", false),
      classes: optional(texts("The classes of new users.")),
    }),
    0,
    MAX_SHAPE_CHANGES,
  ),
  end: optional(number("The second at which `tick` returned None.", true)),
});
const LIVE = oneOf(["live"], "The shape depends on the run, so it is asked while the run lasts.");

export const LOCUST = struct("A locustfile, which real Locust runs. The plan then has no scenarios.", {
  file: choice("The locustfile, relative to the plan, or a list of them.", [FILE, FILES], (input) =>
    Array.isArray(input) ? FILES : FILE,
  ),
  host: optional(text("Locust's `--host`, for a host that is not a URL. Default: `target`.")),
  classes: optional(texts("The user classes that run. Default: all.")),
  tags: optional(texts("Only tasks with one of these tags run.")),
  excludeTags: optional(texts("Tasks with one of these tags do not run.")),
  users: optional(integer("The number of users across the whole swarm. Default: `1`.", 0, LIMITS.vus)),
  spawnRate: optional(number("The users that the whole swarm starts per second. Default: `1`.", false)),
  duration: optional(
    choice("How long the run lasts, the ramp included. Default: `forever`.", [TIME, ENDLESS], (input) =>
      input === FOREVER ? ENDLESS : TIME,
    ),
  ),
  stopTimeout: optional(duration("How long a user that is stopped may continue its task. Default: `0s`.")),
  resetStats: optional(flag("If true, requests count only once all users have started. Default: `false`.")),
  processes: optional(
    leaf(
      (input) => (input === -1 ? good(input) : readInteger(1, MAX_PROCESSES)(input)),
      { type: "integer", minimum: -1, maximum: MAX_PROCESSES },
      "The Python processes of each agent, up to its `--workers`. `-1` means as many as that. Default: `1` on this " +
        "machine, and `-1` on a swarm.",
    ),
  ),
  logLevel: optional(oneOf(["DEBUG", "INFO", "WARNING", "ERROR", "CRITICAL"], "Locust's log level. Default: `INFO`.")),
  options: optional(
    dictionary(
      "The values of the options that the file adds to Locust's parser.",
      readText(LIMITS.keyLength),
      leaf(good, {}, "The value."),
      { max: LIMITS.variables },
    ),
  ),
  env: optional(
    dictionary(
      "Variables for the Python processes.",
      (input) => (/[=\0]/.test(String(input)) ? bad("must not contain =") : readText(LIMITS.keyLength)(input)),
      leaf(readScalar, scalarJson, "The value."),
      { max: LIMITS.variables },
    ),
  ),
  include: optional(texts("Patterns of further files that the agents need.")),
  cwd: optional(text("The working directory among `files`. The publishing command fills this in.")),
  pythonPath: optional(texts("The folders among `files` that hold modules. The publishing command fills this in.")),
  quitting: optional(
    flag("If true, each Python process fires `quitting` itself. The publishing command fills this in."),
  ),
  skipsExitCode: optional(
    flag("If true, nothing judges the exit code that the file sets. The publishing command fills this in."),
  ),
  logsOutput: optional(
    flag("If true, what a single process prints goes to the log. The publishing command fills this in."),
  ),
  returnsFiles: optional(
    flag("If true, the files that the test writes go to the publishing command, which fills this in."),
  ),
  hasTotals: optional(flag("Has no effect. Earlier releases wrote it.")),
  master: optional(
    oneOf(MASTER_KINDS, "What the file expects of the command as its master. The publishing command fills this in."),
  ),
  shape: optional(
    choice("The file's `LoadTestShape`. The publishing command fills this in.", [RECORDED, LIVE], (input) =>
      typeof input === "string" ? LIVE : RECORDED,
    ),
  ),
});
