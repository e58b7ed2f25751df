// Defines the schema of a plan: its keys and the values that each may hold. Rules that span several keys are checked in
// normalise.ts. The descriptions also appear in docs/plans/reference.md, which reads a final "Default: …" sentence into
// a column.

import { printable } from "../../common/printable.ts";
import { isTraceLink, TRACE_LINK_RULE } from "../../common/trace-link.ts";
import { LIMITS } from "../defaults.ts";
import { SCHEMES, readTarget } from "../protocols/protocols.ts";
import { MAX_FACTOR } from "../schedule/scaling.ts";
import { HOSTS, MAX_CONNECTION_AGE, PROXIES, PROXY, TLS } from "../schema/connection.ts";
import { duration } from "../schema/expect.ts";
import { FILES } from "../schema/files.ts";
import { scalarJson } from "../schema/matcher.ts";
import { OBSERVE } from "../schema/observe.ts";
import { PROTOS } from "../schema/proto-settings.ts";
import { SCRIPT } from "../schema/script.ts";
import { readHeaderName } from "../schema/step.ts";
import { ZONES } from "../schema/zones.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import {
  type Schema,
  dictionary,
  flag,
  integer,
  leaf,
  list,
  oneOf,
  optional,
  orList,
  orMap,
  readMatch,
  readNumber,
  readScalar,
  readText,
  struct,
} from "../syntax/schema-kit.ts";
import { TABLE } from "./data.ts";
import { PLAN_DEFAULTS, steps } from "./flow.ts";
import { SCENARIO, SCENARIO_OF_SCRIPT } from "./scenario.ts";

const readName = readMatch(/^[\w.-]{1,64}$/, "1 to 64 letters, digits, '.', '_' or '-'");
const PLAN_NAME = /^[A-Za-z0-9._-]([A-Za-z0-9._ -]{0,62}[A-Za-z0-9._-])?$/;

const SCHEME_NAMES = Array.from(SCHEMES.keys(), (scheme) => scheme.slice(0, -1));
const TARGET = leaf(
  readTarget,
  { type: "string", format: "uri" },
  "An origin such as http://127.0.0.1:8080. The scheme is " +
    `${SCHEME_NAMES.slice(0, -1).join(", ")} or ${SCHEME_NAMES.at(-1)}. The first ` +
    "HTTP target may have a base path, such as http://127.0.0.1:8080/api.",
);
const TARGETS = list("A list of origins. Relative URLs resolve against the first.", TARGET, 1, LIMITS.targets);

const EXPRESSION = leaf(readText(200), { type: "string" }, "An expression in k6's syntax, such as `p(95)<200`.");
const ABORTING = struct(
  "A threshold that can abort the run, or that only warns.",
  {
    threshold: EXPRESSION,
    abortOnFail: optional(flag("If true, the run is aborted as soon as the threshold fails. Default: `false`.")),
    delayAbortEval: optional(
      duration("How long after the start of the run the threshold may first abort it. Default: `0s`."),
    ),
    window: optional(
      duration(
        "With `abortOnFail`, only the results of this long a time can abort the run. Default: all since the start.",
      ),
    ),
    level: optional(
      oneOf(
        ["fail", "warn"],
        "With `warn`, a threshold that does not hold is shown in every output, but the run passes. Default: `fail`.",
      ),
    ),
  },
  ({ level, abortOnFail }) =>
    level === "warn" && abortOnFail === true
      ? ["has level: warn, which fails nothing, and abortOnFail; remove one of them"]
      : [],
);
const THRESHOLD = orMap(
  "An expression, or `{ threshold, abortOnFail, delayAbortEval, window, level }`.",
  EXPRESSION,
  ABORTING,
);

const TRACE = struct("Gives every HTTP and gRPC request a W3C `traceparent`, and lists the slowest sampled requests.", {
  sample: leaf(
    readNumber(0, 1),
    { type: "number", minimum: 0, maximum: 1 },
    "The fraction of the requests that are marked as sampled.",
  ),
  sampledOnly: optional(
    flag(
      "If true, the other requests get no header, so that the target samples them by its own rules. Default: `false`.",
    ),
  ),
  link: optional(
    leaf(
      (input) =>
        typeof input === "string" && !isTraceLink(input) ? bad(`must be ${TRACE_LINK_RULE}`) : readText(2_000)(input),
      { type: "string" },
      "The http or https URL of a trace, with `{traceId}` in place of its id.",
    ),
  ),
});

export const KEYS = {
  name: leaf(
    readMatch(PLAN_NAME, "1 to 64 letters, digits, '.', '_', '-' or spaces between them"),
    { type: "string", pattern: PLAN_NAME.source },
    "The name of the plan: 1 to 64 letters, digits, dots, underscores, hyphens or spaces between them.",
  ),
  label: optional(
    leaf(
      readLabel,
      { type: "string", minLength: 1, maxLength: LIMITS.labelLength },
      `Names the run in lists and comparisons, in one line of at most ${LIMITS.labelLength} characters.`,
    ),
  ),
  factor: optional(
    leaf(
      (input) =>
        typeof input === "number" && input > 0 && input <= MAX_FACTOR
          ? good(input)
          : bad(`must be a number above 0 and at most ${MAX_FACTOR}, but is ${shown(input)}`),
      { type: "number", exclusiveMinimum: 0, maximum: MAX_FACTOR },
      "Multiplies every rate and number of users. Default: `1`.",
    ),
  ),
  target: optional(
    orList(
      "The origin that the plan sends load to, or a list of origins. No other origin is contacted. A path " +
        "after the origin is put before the steps' paths. `--target` replaces it. Default: the " +
        "value of `--target-url`.",
      TARGET,
      TARGETS,
    ),
  ),
  start: optional(
    struct("The conditions for starting the run.", {
      minAgents: optional(
        integer("The run waits until the swarm has this many agents. Default: `1`.", 1, LIMITS.minAgents),
      ),
      delay: optional(duration("An extra wait between publishing the plan and starting the run. Default: `0s`.")),
      queue: optional(flag("If true, the run and its setup wait until all earlier runs are over. Default: `false`.")),
    }),
  ),
  onMinority: optional(
    oneOf(
      ["stop", "hold"],
      "What an agent does when it cannot reach a majority of the swarm. `stop` stops its load. `hold` keeps its " +
        "share, so the planned rate may be exceeded. Default: `stop`.",
    ),
  ),
  zones: optional(ZONES),
  precision: optional(
    oneOf(
      ["normal", "high"],
      "How precisely iterations start. `normal` is accurate to about 1 ms. `high` is accurate to about 0.2 ms and " +
        "costs each agent another 0.2 of a core. Default: `normal`.",
    ),
  ),
  scenarios: dictionary(
    "Maps a name to a scenario. Scenarios run concurrently, unless `startTime` or `startAfter` orders them. Only a plan with `locust` " +
      "has none.",
    readName,
    SCENARIO,
    { min: 1, max: LIMITS.scenarios },
  ),
  setup: optional(steps("Steps that one agent runs before the load starts. Their variables are visible everywhere.")),
  renewEvery: optional(
    duration(
      "At this interval, of at least `1s`, one agent runs `renew`, or else `setup` again. Iterations that start later " +
        "get the new values.",
    ),
  ),
  renew: optional(
    steps("Steps that give variables of `setup` new values, such as a token. They see the present ones."),
  ),
  teardown: optional(steps("Steps that one agent runs after the load has ended, also after a stop or an abort.")),
  defaults: optional(PLAN_DEFAULTS),
  env: optional(
    dictionary(
      "Maps a name to the value that `{{ env.NAME }}` has if neither `-e` nor the environment sets it.",
      readMatch(/^[A-Za-z_]\w*$/, "letters, digits and _, not starting with a digit"),
      leaf(readScalar, scalarJson, "The value. It is never a template."),
      { max: LIMITS.variables },
    ),
  ),
  data: optional(
    dictionary(
      "Maps a name to a data table. The columns become template variables, and each iteration uses one row.",
      readName,
      TABLE,
      { max: 100 },
    ),
  ),
  protos: optional(PROTOS),
  tls: optional(TLS),
  proxy: optional(PROXY),
  proxies: optional(PROXIES),
  hosts: optional(HOSTS),
  maxConnectionAge: optional(MAX_CONNECTION_AGE),
  backendHeader: optional(
    leaf(
      readHeaderName,
      { type: "string" },
      "The response header that names the target's instance in the results, such as `x-pod`. Default: its address.",
    ),
  ),
  samples: optional(flag("With false, examples of requests keep no headers or bodies.")),
  warmUp: optional(
    duration("What starts within this time is sent and charted, but left out of thresholds, tables and comparisons."),
  ),
  observe: optional(OBSERVE),
  trace: optional(TRACE),
  files: optional(FILES),
  thresholds: optional(
    dictionary(
      "Maps a metric, such as `http_reqs` or `http_reqs{name:search}`, to the expressions that must hold for the " +
        "run to pass.",
      readText(LIMITS.nameLength + 200),
      list("The expressions that must hold.", THRESHOLD, 1, LIMITS.thresholds),
      { max: LIMITS.thresholds },
    ),
  ),
  $schema: optional(
    leaf(readText(1_000), { type: "string" }, "Where an editor finds the JSON Schema. It has no effect on the test."),
  ),
};

function readLabel(input: unknown): Read<string> {
  const read = readText(LIMITS.labelLength)(input);
  if (!read.ok) return read;
  if (read.value.trim() === "") return bad("must not be empty");
  return printable(read.value) === read.value ? read : bad("must be one line without control characters");
}

export const PLAN: Schema = struct("A loadswarm test plan.", KEYS);

const { name, start, onMinority, zones, precision, tls, proxy, proxies, hosts, maxConnectionAge, trace, thresholds } =
  KEYS;

/** The schema of a plan generated from a script. It has no target, because the script computes its URLs. */
export const SCRIPT_PLAN: Schema = struct("The plan of a k6 script.", {
  name,
  label: KEYS.label,
  factor: KEYS.factor,
  start,
  onMinority,
  zones,
  precision,
  tls,
  proxy,
  proxies,
  hosts,
  maxConnectionAge,
  backendHeader: KEYS.backendHeader,
  samples: KEYS.samples,
  warmUp: KEYS.warmUp,
  renewEvery: KEYS.renewEvery,
  trace,
  observe: KEYS.observe,
  thresholds,
  script: SCRIPT,
  files: FILES,
  scenarios: dictionary("Maps a name to a scenario.", readName, SCENARIO_OF_SCRIPT, { min: 1, max: LIMITS.scenarios }),
});
