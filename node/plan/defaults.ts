// Defines the default values of plan options and the size limits of a plan.

export const DEFAULTS = {
  /** A run waits until the swarm has this many agents. A higher default would make `publish` wait on small swarms. */
  minAgents: 1,
  /**
   * By default, agents in a minority partition stop sending load. With `hold` they continue, so the planned rate may be
   * exceeded, but a stall does not interrupt the load.
   */
  onMinority: "stop",
  /** An extra wait before a run starts, on top of the time that the agents always need to prepare. */
  delayMs: 0,
  /**
   * The default matches k6. A longer graceful stop lets slow iterations finish but ends the run later, and a shorter
   * one interrupts more iterations.
   */
  gracefulStopMs: 30_000,
  /** A VU that is removed by a ramp-down has this long to finish its iteration, as in k6. */
  gracefulRampDownMs: 30_000,
  /**
   * An arrival that is this late is dropped. A lower value would let the stalls of a shared machine fail a run, and a higher
   * one would allow a larger burst after a stall.
   */
  lateLimitMs: 1_000,
  /** A `ramping-vus` scenario starts with this many VUs, as in k6. */
  startVUs: 1,
  /** A rate written as a bare number counts iterations per this time unit, as in k6. */
  timeUnitMs: 1_000,
  /** A `shared-iterations` or `per-vu-iterations` scenario ends after this time at the latest, as in k6. */
  maxDurationMs: 600_000,
  /**
   * The request timeout equals `gracefulStopMs`, so that a hanging request is reported as a timeout and not as an
   * interruption. k6 waits 60 s.
   */
  timeoutMs: 30_000,
  /** By default a threshold may abort the run from the very start, as in k6. */
  delayAbortEvalMs: 0,
  /** The interval for scraping the target's metrics. CPU time is counted in ticks, so a shorter interval is less exact. */
  observeIntervalMs: 1_000,
} as const;

/** Every agent parses every plan, so these limits cap what a single document can cost the whole swarm. */
export const LIMITS = {
  /** The maximum size of a plan in UTF-8 bytes. A plan is sent to each agent as one message. */
  textBytes: 1_048_576,
  /** The maximum nesting depth of maps and lists, which bounds recursion over the document. */
  depth: 32,
  /** The maximum number of values in the document after YAML aliases are expanded. */
  values: 1_000_000,
  /** The maximum number of characters in one key. */
  keyLength: 1_024,
  /** The maximum number of errors that are listed individually. Further errors are only counted. */
  diagnostics: 100,
  targets: 100,
  scenarios: 100,
  /** The maximum number of steps in one flow, pauses included. */
  steps: 5_000,
  /**
   * The maximum number of request steps in all flows together. Each one has series of its own, which take memory in
   * every load thread and enlarge the reports.
   */
  requests: 5_000,
  /** The maximum number of tags of one step, including its scenario's. Every series of the step carries all of them. */
  tags: 16,
  tagNameLength: 64,
  /** The maximum number of characters in a tag's template, and also in the rendered value. */
  tagValueLength: 200,
  stages: 1_000,
  /** The maximum number of rows in all data tables together. */
  rows: 100_000,
  fields: 100,
  /** The maximum number of columns of a data table that is sent to the agents as a file, not inside the plan. */
  fileFields: 1_000,
  /** The most characters that default headers and query parameters may add in total. Every step gets a copy of them. */
  defaultsChars: 16_777_216,
  /** The maximum number of times that a loop repeats, even if the count comes from a response. */
  loopRounds: 1_000_000_000,
  /** The maximum number of branches of one `choose`, and of steps that run in `parallel`. */
  branches: 1_000,
  /** The maximum number of characters in one condition, or in one `{{ … }}` of a template. */
  expressionLength: 2_000,
  /** The maximum number of characters in a variable's value. It equals the byte limit for a kept response body. */
  valueLength: 16_777_216,
  randomStringLength: 65_536,
  thresholds: 1_000,
  /** The maximum number of files that are sent to the agents with a plan or script. */
  files: 1_000,
  /** A test of another program may have this many files, which are then packed. Each agent writes and watches them all. */
  packedFiles: 50_000,
  /** The compiled Python packages of a run take at most this much of an agent's disk when they are unpacked. */
  compiledBytes: 1024 * 1024 * 1024,
  hosts: 1_000,
  /** The maximum number of custom metrics of a script. Each keeps at least one series, even beyond the series limit. */
  customMetrics: 1_000,
  /** The maximum number of variables in a script's `__ENV`. */
  variables: 1_000,
  /** The maximum number of tags in the options of a script's scenario. */
  scriptTags: 64,
  /** The maximum number of .proto files that a plan may name. */
  protos: 100,
  /**
   * The maximum number of fields in one protobuf type. A type with 500 fields takes 30 ms to build, and one with 2,000
   * takes ten times as long.
   */
  protoFields: 500,
  /** The maximum number of fields in all protobuf types together. Every agent builds the types several times. */
  protoFieldsInAll: 5_000,
  labelLength: 100,
  nameLength: 200,
  regexLength: 500,
  minAgents: 100_000,
  zones: 100,
  /** The maximum length of a zone's name, which is also the limit for an agent's `--zone`. */
  zoneLength: 100,
  /** The maximum number of VUs of one scenario across the whole swarm. */
  vus: 10_000_000,
  iterations: 1_000_000_000_000,
  ratePerSecond: 1_000_000_000,
  /** A run, and any duration in its plan, may last at most 7 days. */
  durationMs: 604_800_000,
} as const;

/** Bounds `maxConnectionAge`. Below the minimum a test measures little but handshakes, and a timer cannot wait for weeks. */
export const CONNECTION_AGE_MS = { min: 1000, max: 24 * 3_600_000 } as const;

/** Offsets into a file must fit into 31 bits. */
export const MAX_FILES_SIZE_BYTES = 2 ** 31 - 1;
