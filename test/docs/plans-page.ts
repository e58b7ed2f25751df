// Generates the tables of the plan reference from the plan schema, the built-in variables, the metrics and the limits.

import { LIMITS } from "../../node/plan/defaults.ts";
import { METHODS } from "../../node/plan/protocols/http.ts";
import { FUNCTIONS } from "../../node/plan/syntax/functions.ts";
import { BUILTINS } from "../../node/plan/syntax/template.ts";
import { AGGREGATORS, BY_SCENARIO_ONLY, type MetricName, METRICS } from "../../node/plan/syntax/thresholds.ts";
import { DURATION_PATTERN, formatDuration, RATE_PATTERN } from "../../node/plan/syntax/units.ts";
import { code, listOf, table } from "./markdown.ts";
import { pageWith } from "./pages.ts";
import { render as renderSchema } from "./plan-schema-page.ts";

/** The subset of JSON Schema that the plan schema uses. */
interface JsonSchema {
  readonly $ref?: string;
  readonly $defs?: Record<string, JsonSchema>;
  readonly description?: string;
  readonly type?: string | string[];
  readonly const?: unknown;
  readonly enum?: unknown[];
  readonly pattern?: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly anyOf?: JsonSchema[];
  readonly items?: JsonSchema;
  readonly properties?: Record<string, JsonSchema>;
  readonly additionalProperties?: JsonSchema;
  readonly required?: string[];
}

const ROOT: JsonSchema = JSON.parse(renderSchema());

const METRIC_DESCRIPTIONS: Record<MetricName, string> = {
  http_reqs: "Requests that have ended, including failed ones.",
  http_req_duration: "Time from the actual start of a request to its last byte. Unlike in k6, it includes connecting.",
  http_req_latency: "Time from the scheduled start of a request to its last byte.",
  http_req_blocked: "Time before a connection could be opened.",
  http_req_connecting: "Time to open the connection.",
  http_req_tls_handshaking: "Time for the TLS handshake.",
  http_req_sending: "Time to write the request.",
  http_req_waiting: "Time from the end of the request to the first byte of the response.",
  http_req_receiving: "Time from the first byte of the response to the last.",
  http_req_failed: "Fraction of requests that failed.",
  grpc_req_duration: "`http_req_duration` of gRPC calls only.",
  messages: "`http_reqs` of `send` and `publish` steps only.",
  iterations: "Completed iterations.",
  iteration_duration: "Time that an iteration took, including pauses.",
  dropped_iterations: "Iterations that were due but not started, for any reason.",
  pacing_error: "Time from the scheduled start of an iteration to its actual start.",
  checks: "Fraction of checks that passed.",
  data_sent: "Bytes sent.",
  data_received: "Bytes received.",
};

const LIMIT_DESCRIPTIONS: Partial<Record<keyof typeof LIMITS, string>> = {
  textBytes: "Bytes in a plan, including its protobuf types and expanded aliases",
  targets: "Targets",
  scenarios: "Scenarios",
  steps: "Steps in one flow, including pauses and nested steps",
  requests: "Requests, calls and messages in all flows together",
  tags: "Tags of one step, including its scenario's",
  stages: "Stages in one scenario",
  rows: "Rows of the tables that are written in the plan",
  files: "Files that travel with a plan",
  vus: "VUs of one scenario",
  durationMs: "Length of a run, and of any duration",
};

const number = (value: number) => value.toLocaleString("en");

/** Returns the alternative shapes of a value, or the schema itself if it has only one. */
function shapesOf(schema: JsonSchema): JsonSchema[] {
  if (schema.$ref !== undefined) return shapesOf(ROOT.$defs![schema.$ref.split("/").at(-1)!]!);
  return schema.anyOf?.flatMap(shapesOf) ?? [schema];
}

function shapeWithKey(schema: JsonSchema, key: string): JsonSchema {
  return shapesOf(schema).find(({ properties }) => properties?.[key] !== undefined)!;
}

function typeOf(schema: JsonSchema): string {
  const shapes = shapesOf(schema);
  // Durations and rates may also be bare numbers, which the section on units explains.
  const isUnit = (pattern: string) => shapes.some((shape) => shape.pattern === pattern);
  if (isUnit(RATE_PATTERN)) return "rate";
  if (isUnit(DURATION_PATTERN)) return shapes.some(({ type }) => type === "object") ? "duration or map" : "duration";
  return [...new Set(shapes.map(shapeTypeOf))].join(" or ");
}

function shapeTypeOf({ type, const: constant, enum: choices, minimum, maximum }: JsonSchema): string {
  if (constant !== undefined) return code(constant);
  if (choices !== undefined) return choices.length > 5 ? "string" : choices.map(code).join(", ");
  // Large upper bounds are listed under "Limits" instead.
  if (type === "integer") return maximum! > 1000 ? `integer ≥ ${minimum}` : `integer ${minimum}–${maximum}`;
  return type === "object" ? "map" : type === "array" ? "list" : [type ?? "any"].flat().join(", ");
}

const AS_CHECK = "As in [`expect`](#checks).";
const PROXY_OF_SCHEME = "The URL of the proxy for targets with that scheme.";
const COMPARISON = "The value is >, ≥, < or ≤ this.";
/**
 * An editor shows each description alone, so some repeat another key or a page of the manual. These texts replace them, but
 * not their defaults. Neighbours with the same type and text share a row.
 */
const SHORT_TEXTS: Record<string, string> = {
  target: "The [origin](targets.md) that gets the load, or a list of them.",
  onMinority: "What an agent does [without a quorum](../guarantees.md#quorum-and-onminority).",
  zones: "Maps each [zone](../zones.md) to its weight.",
  precision: "Iterations start to within about 1 ms, or 0.2 ms with `high`, which costs each agent 0.2 of a core.",
  scenarios: "Maps a name to a [scenario](#scenarios).",
  setup: "Steps [before the load](setup.md).",
  renewEvery: "The interval of [renewals](setup.md#renewal), at least `1s`.",
  renew: "The steps of a renewal. Default: those of `setup`.",
  teardown: "Steps after the load.",
  defaults: "[Defaults](requests.md#defaults) for the steps.",
  env: "Defaults for [environment variables](targets.md#environment-variables).",
  data: "Maps a name to a [data table](#data-tables).",
  protos: "The [.proto files](../protocols/grpc.md#types) of gRPC methods.",
  tls: "The [TLS settings](#tls).",
  proxy: "The URL of a [proxy](../protocols.md#proxies) for all requests.",
  hosts: "[Replaces DNS](../protocols.md#host-names) for some names.",
  samples: "If false, examples of requests keep no headers or bodies. Default: `true`.",
  warmUp: "The length of the [warm-up](../results.md#warm-up).",
  observe: "Reads [the target's metrics](targets.md#the-targets-metrics).",
  trace: "Gives requests a [`traceparent`](../results.md#traces).",
  files: "The plan's files. The command fills this in.",
  thresholds: "Maps a metric to its [thresholds](thresholds.md).",
  $schema: "Where an editor finds the JSON Schema.",
  "observe.url": "The target's Prometheus endpoint: a URL, or a path without the base path.",
  "proxies.http": PROXY_OF_SCHEME,
  "proxies.https": PROXY_OF_SCHEME,
  "proxies.ws": PROXY_OF_SCHEME,
  "proxies.wss": PROXY_OF_SCHEME,
  ca: "The certificates that are trusted instead of the system's.",
  cert: "The client certificate, which can [vary by row](targets.md#a-client-certificate-for-each-device).",
  pfx: "The client certificate and key as PKCS#12. A secret holds it in Base64.",
  passphrase: "The passphrase of `pfx` or `key`.",
  startAfter: "The scenarios that [must end first](load.md#scenarios-in-sequence).",
  vuSetup: "Steps that each VU runs [once](setup.md).",
  flow: "The steps of one iteration.",
  tags: "[Tags](thresholds.md#tags) for the results. A step's tag wins over its scenario's.",
  version: "`2` uses prior knowledge without TLS. `auto` lets a TLS target choose, and otherwise uses 1.1.",
  close: "What happens to a connection after a response. `rst` leaves no port in TIME_WAIT.",
  client: "undici needs about twice the CPU time of the built-in client.",
  idleTimeout: "An [idle connection](../protocols.md#idle-connections) is not reused after this time.",
  localAddresses: "The [source addresses](targets.md#source-addresses) of new connections.",
  redirects: "The most [redirects](../protocols.md#redirects) that a request follows.",
  rate: "The iterations that start per `timeUnit`.",
  lateLimit: "How [late](load.md#late-arrivals) an arrival may start before it is dropped.",
  preAllocatedVUs: "Has no effect outside a k6 script.",
  "stages[].arrivals": "As `arrivals`, for this stage.",
  order: "[Which row](data.md#which-row-an-iteration-gets) an iteration gets.",
  get: "The URL, as a template: a path on the first target, or an absolute URL on any target.",
  query: "Parameters that are added to the URL. The values are templates.",
  form: "The fields of a URL-encoded form. The values are templates.",
  multipart:
    "The fields of a multipart form. Each is a template, a [part](#parts-of-a-multipart-body), or a list of these.",
  bodySize: "Sends this many random bytes, such as `5MB`.",
  sign: "[Signs](requests.md#signatures-and-digest-authentication) the request with `hmac` or `aws`.",
  capture: "Maps a variable to its [source](#captures) in the response.",
  failOn: "The failures that [end the iteration](flows.md#failing-an-iteration), or `any`.",
  think: "A [pause](load.md#pauses-and-pacing). A range is uniformly random.",
  timeout: "The time limit from the start of the step to the last byte.",
  status: "The expected status, or a list of them.",
  gt: COMPARISON,
  gte: COMPARISON,
  lt: COMPARISON,
  lte: COMPARISON,
  grpc: "`package.Service/Method`, with an origin before it for another target than the first.",
  ws: "The URL, as a template. A path is on the first WebSocket target, or else on the first HTTP target.",
  "wait.json": AS_CHECK,
  "wait.body": AS_CHECK,
  "until.json": AS_CHECK,
  "until.body": AS_CHECK,
  ack: "The [acknowledgement](../protocols/brokers.md#acknowledgements) that the step waits for.",
  qos: "The MQTT quality of service.",
  level: "With `warn`, a crossed threshold does not fail the run.",
  window: "Only the results of this [latest period](thresholds.md#aborting-a-run-and-warning-only) can abort the run.",
  password: "The password, as a template.",
  "will.qos": "As for `publish`.",
  "will.retain": "As for `publish`.",
};

/** These texts are for a key that means something else in another table. `null` keeps the schema's description. */
type OwnTexts = Record<string, string | null>;

function descriptionOf(key: string, { description }: JsonSchema, own: OwnTexts): string {
  const short = Object.hasOwn(own, key) ? own[key] : SHORT_TEXTS[key];
  if (short === undefined || short === null) return description!;
  const [byDefault = ""] = / Default: .*?\.(?= |$)/.exec(description!) ?? [];
  return short.includes("Default: ") ? short : short + byDefault;
}

/** Returns one row per key. */
function keyRows(map: JsonSchema, keys = Object.keys(map.properties!), prefix = "", own: OwnTexts = {}): string[][] {
  return keys.map((key) => {
    const schema = map.properties![key]!;
    const required = map.required?.includes(key) ? "Required. " : "";
    const description = descriptionOf(prefix + key, schema, own);
    return [code(prefix + key), ...withoutConventions(typeOf(schema), required + description)];
  });
}

/** An editor shows each description alone. The reference states its conventions once, and has a column for the type. */
function withoutConventions(type: string, description: string): [type: string, description: string] {
  const TEMPLATE = /,? as a (?:text )?template(?=[.:])/;
  const VALUES = / The values are templates\./;
  const BYTES = / Bytes are written as .*base64 \}`\./;
  let shown = TEMPLATE.test(description) ? type.replace("string", "template") : type;
  if (VALUES.test(description)) shown = shown.replace("map", "map of templates");
  if (BYTES.test(description)) shown = shown.replace("map", "bytes");
  const text = description
    .replace(type.includes("string") ? TEMPLATE : "", "")
    .replace(VALUES, "")
    .replace(BYTES, "")
    .replace(/ Variable values are JSON-escaped .*|, in which variable values are JSON-escaped/, "")
    .replace(/,? or (?:to )?a map of tests(?: for it)?(?=\.)/, "")
    .replace(/ Blanks are ignored\./, "")
    .replace(/ (?:across|of) the whole swarm|, relative to the plan,?(?=[. ])| Default: `?false`?\.$/g, "")
    .replace(/^If true, (?!.*if false)(.)/, (_, first) => first.toUpperCase());
  return [shown, text];
}

/** Returns the rows of a map, followed by those of the maps under its `nested` keys. */
function rowsWith(map: JsonSchema, nested: readonly string[], own: OwnTexts = {}): string[][] {
  const inner = nested.flatMap((key) => {
    const shape = shapesOf(map.properties![key] ?? {}).find(({ properties }) => properties !== undefined);
    return shape === undefined ? [] : keyRows(shape, undefined, `${key}.`);
  });
  return [...keyRows(map, undefined, "", own), ...inner];
}

function keyTable(rows: readonly string[][]): string {
  const merged: string[][] = [];
  for (const [key, type, description] of rows) {
    const last = merged.at(-1);
    if (last !== undefined && last[1] === type && last[2] === description) last[0] += `, ${key}`;
    else merged.push([key!, type!, description!]);
  }
  return table(["Key", "Type", "Description"], merged);
}

/** Returns a function that writes a sequence of tables, and only names a key whose row is in an earlier one. */
function tablesWithoutRepeats(): (rows: readonly string[][]) => string {
  const latest = new Map<string, string>();
  return (rows) => {
    const repeats = rows.filter((row) => latest.get(row[0]!) === row.join());
    for (const row of rows) latest.set(row[0]!, row.join());
    const note = repeats.length === 0 ? "" : `\n\nAs above: ${listOf(repeats.map(([key]) => key!))}.`;
    return keyTable(rows.filter((row) => !repeats.includes(row))) + note;
  };
}

const keysExcept = (map: JsonSchema, except: readonly string[]) =>
  Object.keys(map.properties!).filter((key) => !except.includes(key));

const BROKERS = ["MQTT", "NATS", "AMQP", "Kafka", "Redis"];

/** Lists a setting that several brokers share only once. */
function connectionTable(scenario: JsonSchema): string {
  const settings = BROKERS.flatMap((broker) =>
    rowsWith(shapesOf(scenario.properties![broker.toLowerCase()]!)[0]!, ["will"], { version: null }).map((row) => ({
      broker,
      row,
    })),
  );
  const rows = [...Map.groupBy(settings, ({ row }) => row.join()).values()].map((same) => [
    same.length === BROKERS.length ? "all" : same.map(({ broker }) => broker).join(", "),
    ...same[0]!.row,
  ]);
  return table(
    ["Broker", "Key", "Type", "Description"],
    rows.toSorted((a, b) => +(b[0] === "all") - +(a[0] === "all")),
  );
}

function scenarioSections(executors: readonly JsonSchema[]): Record<string, string> {
  const first = executors[0]!;
  const common = Object.keys(first.properties!).filter((key) => executors.every((each) => key in each.properties!));
  const executorTable = tablesWithoutRepeats();
  const brokers = BROKERS.map((name) => name.toLowerCase());
  const sections = executors.map((executor) => {
    const stage = executor.properties!["stages"]?.items;
    const rows = keyRows(executor, keysExcept(executor, common));
    if (stage !== undefined) {
      rows.splice(rows.findIndex(([key]) => key === code("stages")) + 1, 0, ...keyRows(stage, undefined, "stages[]."));
    }
    return `### ${executor.properties!["executor"]!.const}\n\n${executorTable(rows)}`;
  });
  return {
    scenario: keyTable([
      ...keyRows(
        first,
        common.filter((key) => key !== "executor" && !brokers.includes(key)),
      ),
      [brokers.map(code).join(", "), "map", "The [connection](#broker-connections) of each VU."],
    ]),
    executors: sections.join("\n\n"),
    http: keyTable(keyRows(first.properties!["http"]!)),
    connections: connectionTable(first),
  };
}

const STEP_TITLES = {
  grpc: "gRPC calls",
  ws: "WebSocket steps",
  sse: "Server-sent events",
  send: "TCP, TLS and UDP messages",
  publish: "Publishing to a broker",
  subscribe: "Subscriptions",
  redis: "Redis commands",
};

const STEP_TEXTS: OwnTexts = { defaults: null, close: null };
const TEXTS_OF_STEP: Record<string, OwnTexts> = {
  grpc: {
    message: "The request message in ProtoJSON. Its strings are templates.",
    compression: "Compresses the request messages.",
  },
  sse: { expect: "Checks on the event's data." },
  send: { expect: "Checks on the [reply](../protocols.md#tcp-tls-and-udp)." },
  redis: { expect: "Checks on the [reply](../protocols/brokers.md#redis)." },
};

/** The names of all steps mean the same, and differ only in their defaults. */
function withShortName([key, type, description]: string[]): string[] {
  return [key!, type!, key === code("name") ? description!.replace(/^.* (?=Default: )/, "") : description!];
}

function stepSections(step: JsonSchema): Record<string, string> {
  const request = shapeWithKey(step, "get");
  const { expect, capture } = request.properties!;
  const methodTexts = Object.fromEntries(METHODS.map((method) => [method, SHORT_TEXTS["get"]!]));
  const [stepTable, valueTable] = [tablesWithoutRepeats(), tablesWithoutRepeats()];
  const stepRows = (key: string) =>
    rowsWith(shapeWithKey(step, key), ["stream", "wait", "until"], { ...STEP_TEXTS, ...TEXTS_OF_STEP[key] }).map(
      withShortName,
    );
  return {
    request: stepTable(keyRows(request, undefined, "", { ...methodTexts, ...STEP_TEXTS })),
    steps: Object.entries(STEP_TITLES)
      .map(([key, title]) => `## ${title}\n\n${stepTable(stepRows(key))}`)
      .join("\n\n"),
    choose: keyTable([
      ...keyRows({ ...shapeWithKey(step, "think"), required: [] }),
      ...keyRows({ ...shapeWithKey(step, "choose"), required: [] }),
      ...keyRows(shapeWithKey(step, "choose").properties!["choose"]!.items!, undefined, "choose[]."),
    ]),
    loop: keyTable(keyRows(shapeWithKey(step, "loop").properties!["loop"]!)),
    part: keyTable(keyRows(shapeWithKey(request.properties!["multipart"]!.additionalProperties!, "file"))),
    tests: valueTable(keyRows(shapeWithKey(expect!.properties!["body"]!, "eq"))),
    expect: keyTable(
      keyRows(expect!, undefined, "", { bodySize: null, json: "Maps a JSON path to its expected value." }),
    ),
    capture: valueTable(
      keyRows(capture!.additionalProperties!, undefined, "", { json: "A JSON path, such as `$.items[0].id`." }),
    ),
  };
}

function allSections(): Record<string, string> {
  const { scenarios, data, thresholds } = ROOT.properties!;
  const executors = shapesOf(scenarios!.additionalProperties!);
  const dataRows = shapesOf(data!.additionalProperties!)
    .filter(({ properties }) => properties!["rowCount"] === undefined)
    .flatMap((shape) => keyRows({ ...shape, required: [] }));
  return {
    plan: keyTable(rowsWith(ROOT, ["start", "observe", "trace", "proxies"])),
    ...scenarioSections(executors),
    ...stepSections(executors[0]!.properties!["flow"]!.items!),
    variables: table(
      ["Variable", "Value"],
      Object.entries({
        ...BUILTINS,
        timestamp: "The time in milliseconds since 1970, unless a column or a step defines this name.",
      }).map(([name, description]) => [code(name), description]),
    ),
    functions: table(
      ["Function", "Value"],
      Object.values(FUNCTIONS).map(({ usage, description }) => [code(usage), description]),
    ),
    tls: keyTable(keyRows(ROOT.properties!["tls"]!, undefined, "", { key: "The private key of `cert`." })),
    data: keyTable(dataRows.filter(([key], i) => dataRows.findLastIndex(([other]) => other === key) === i)),
    threshold: keyTable(keyRows(shapeWithKey(thresholds!.additionalProperties!.items!, "threshold"))),
    metrics: table(
      ["Metric", "Type", "Tags of", "Description"],
      Object.entries(METRICS).map(([name, type]) => [
        code(name),
        type,
        BY_SCENARIO_ONLY.includes(name) ? "scenario" : name === "checks" ? "step, check" : "step, response",
        METRIC_DESCRIPTIONS[name as MetricName],
      ]),
    ),
    aggregations: table(
      ["Type", "Aggregations"],
      Object.entries(AGGREGATORS)
        .filter(([type]) => Object.values(METRICS).includes(type))
        .map(([type, names]) => [type, names.map(code).join(", ")]),
    ),
    limits: table(
      ["Limit", "Maximum"],
      Object.entries(LIMIT_DESCRIPTIONS).map(([key, description]) => {
        const limit = LIMITS[key as keyof typeof LIMITS];
        return [description, key === "durationMs" ? formatDuration(limit) : number(limit)];
      }),
    ),
  };
}

export const PAGES = [pageWith("docs/plans/reference.md", allSections())];
