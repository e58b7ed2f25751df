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
/** The schema's descriptions of these keys repeat that of another key, or a page of the manual. */
const REFERRALS: Record<string, string> = {
  order: "[Which row](data.md#which-row-an-iteration-gets) an iteration gets. Default: `sequence`.",
  lateLimit: "How [late](load.md#late-arrivals) an arrival may start before it is dropped. Default: `1s`.",
  onMinority: "What an agent does [without a quorum](../guarantees.md#quorum-and-onminority). Default: `stop`.",
  zones: "Maps each [zone](../zones.md) to its weight. Default: all agents share the load.",
  warmUp: "The length of the [warm-up](../results.md#warm-up).",
  trace: "Gives requests a [`traceparent`](../results.md#traces).",
  proxy: "The URL of a [proxy](../protocols.md#proxies) for all requests.",
  setup: "Steps that one agent runs [before the load](setup.md).",
  teardown: "Steps that one agent runs [after the load](setup.md).",
  vuSetup: "Steps that each VU runs [once, at its start](setup.md).",
  renewEvery: "The interval of [renewals](setup.md#renewal), at least `1s`.",
  renew: "The steps of a [renewal](setup.md#renewal). Default: those of `setup`.",
  observe: "The target's [own Prometheus endpoint](targets.md#the-targets-metrics).",
  protos: "The [.proto files](../protocols/grpc.md#types) of the plan's gRPC methods.",
  localAddresses:
    "The [source addresses](targets.md#source-addresses) of new connections. Default: the system chooses.",
  data: "Maps a name to a [data table](data.md).",
  hosts: "[Replaces DNS](../protocols.md#host-names) for some names.",
  get: "The URL to request with GET, as a template: a path on the first target, or an absolute URL on any target.",
  "stages[].arrivals": "As `arrivals`, for this stage.",
  "wait.json": AS_CHECK,
  "wait.body": AS_CHECK,
  "until.json": AS_CHECK,
  "until.body": AS_CHECK,
  "will.qos": "As for `publish`.",
  "proxies.https": "The same for `https://`.",
  "proxies.ws": "The same for `ws://`.",
  "proxies.wss": "The same for `wss://`.",
};

/** Returns one row per key. */
function keyRows(map: JsonSchema, keys = Object.keys(map.properties!), prefix = ""): string[][] {
  return keys.map((key) => {
    const schema = map.properties![key]!;
    const required = map.required?.includes(key) ? "Required. " : "";
    const description = REFERRALS[prefix + key] ?? schema.description!;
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
    .replace(
      /With the field of a data table, .*/,
      "It can [vary by row](targets.md#a-client-certificate-for-each-device).",
    )
    .replace(/Variable values are JSON-escaped .*/, "Variables are [escaped](variables.md#templates-and-variables).")
    .replace(/ (?:across|of) the whole swarm|, relative to the plan,?(?=[. ])| Default: `?false`?\.$/g, "")
    .replace(/^If true, (?!.*if false)(.)/, (_, first) => first.toUpperCase());
  return [shown, text];
}

/** Returns the rows of a map, followed by those of the maps under its `nested` keys. */
function rowsWith(map: JsonSchema, ...nested: string[]): string[][] {
  const inner = nested.flatMap((key) => {
    const shape = shapesOf(map.properties![key] ?? {}).find(({ properties }) => properties !== undefined);
    return shape === undefined ? [] : keyRows(shape, undefined, `${key}.`);
  });
  return [...keyRows(map), ...inner];
}

const keyTable = (rows: readonly string[][]) => table(["Key", "Type", "Description"], rows);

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

function scenarioSections(executors: readonly JsonSchema[]): Record<string, string> {
  const first = executors[0]!;
  const common = Object.keys(first.properties!).filter((key) => executors.every((each) => key in each.properties!));
  const [executorTable, loginTable] = [tablesWithoutRepeats(), tablesWithoutRepeats()];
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
      [brokers.map(code).join(", "), "map", "The [connection](#mqtt-settings) of each VU."],
    ]),
    executors: sections.join("\n\n"),
    http: keyTable(keyRows(first.properties!["http"]!)),
    connections: BROKERS.map((name) => {
      const settings = shapesOf(first.properties![name.toLowerCase()]!)[0]!;
      return `## ${name} settings\n\n${loginTable(rowsWith(settings, "will"))}`;
    }).join("\n\n"),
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

/** The names of all steps mean the same, and differ only in their defaults. */
function withShortName([key, type, description]: string[]): string[] {
  return [key!, type!, key === code("name") ? description!.replace(/^.* (?=Default: )/, "") : description!];
}

function stepSections(step: JsonSchema): Record<string, string> {
  const request = shapeWithKey(step, "get");
  const { expect, capture } = request.properties!;
  const otherMethods = METHODS.filter((method) => method !== "get");
  const [stepTable, valueTable] = [tablesWithoutRepeats(), tablesWithoutRepeats()];
  const stepRows = (key: string) => rowsWith(shapeWithKey(step, key), "stream", "wait", "until").map(withShortName);
  return {
    request: stepTable(keyRows(request, keysExcept(request, otherMethods))),
    steps: Object.entries(STEP_TITLES)
      .map(([key, title]) => `## ${title}\n\n${stepTable(stepRows(key))}`)
      .join("\n\n"),
    pause: keyTable(stepRows("think")),
    choose: keyTable([
      ...keyRows(shapeWithKey(step, "choose")),
      ...keyRows(shapeWithKey(step, "choose").properties!["choose"]!.items!, undefined, "choose[]."),
    ]),
    loop: keyTable(keyRows(shapeWithKey(step, "loop").properties!["loop"]!)),
    part: keyTable(keyRows(shapeWithKey(request.properties!["multipart"]!.additionalProperties!, "file"))),
    tests: valueTable(keyRows(shapeWithKey(expect!.properties!["body"]!, "eq"))),
    expect: keyTable(keyRows(expect!)),
    capture: valueTable(keyRows(capture!.additionalProperties!)),
  };
}

function allSections(): Record<string, string> {
  const { scenarios, data, thresholds } = ROOT.properties!;
  const executors = shapesOf(scenarios!.additionalProperties!);
  const dataRows = shapesOf(data!.additionalProperties!)
    .filter(({ properties }) => properties!["rowCount"] === undefined)
    .flatMap((shape) => keyRows({ ...shape, required: [] }));
  return {
    plan: keyTable(rowsWith(ROOT, "start", "observe", "trace", "proxies")),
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
    tls: keyTable(keyRows(ROOT.properties!["tls"]!)),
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
