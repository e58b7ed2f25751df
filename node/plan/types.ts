// Defines the types of a parsed plan. They are plain data, and every field name includes its unit.

/** Properties of a kind of test, such as k6 or Locust, that shared code needs to know. A native YAML plan sets none. */
export interface Traits {
  /** The test contains the user's code, so only agents that allow scripts run it. */
  readonly hasCode?: true;
  /** The test's code is JavaScript, which runs in the load threads of a sandbox process. */
  readonly runsInSandbox?: true;
  /** The external program that the test needs. An agent runs the test only if it was given the flag of the same name. */
  readonly program?: string;
  /** The code can ask for the number of its iteration, which is unique in the swarm. */
  readonly numbersIterations?: true;
  /** The results have k6's built-in metrics, and fixed iterations that never started count as dropped. */
  readonly countsAsK6?: true;
  /** The test may export a function `renew`, which renews the result of its setup. */
  readonly mayExportRenew?: true;
  /** Rates are per second of the whole run: with the setup, the teardown and the iterations that end after the load. */
  readonly hasRatesOfWholeRun?: true;
  /** Thresholds select `data_sent` and `data_received` by the tags of iterations, and not by those of requests. */
  readonly tagsTrafficByIteration?: true;
  /** The number of VUs is decided at run time, so only the agents know how many were planned. */
  readonly hasLiveVus?: boolean;
  /** The test's processes exchange messages with the CLI process that watches the run. */
  readonly hasMessages?: boolean;
  /** The test's processes become ready only after that CLI process has responded to them. */
  readonly waitsForCommand?: boolean;
  /** Folders of the test go on Java's class path. */
  readonly hasClassFolders?: true;
  /** Once most agents are ready, the run waits this long for the others, instead of `STRAGGLER_MS`. */
  readonly stragglerMs?: number;
  /** The VUs may all stop before their time is over, which ends the run. */
  readonly mayEndEarly?: boolean;
  /** The scenarios may depend on running in the same process, so the places of each begin at 0. */
  readonly sharesPlaces?: boolean;
  /** Shared iterations are arrivals whose times only the test knows, so their VUs are not all busy at once. */
  readonly hasArrivalsAsIterations?: true;
  /** The load cannot be scaled during the run. */
  readonly hasFixedLoad?: true;
}

/** A validated, immutable plan. Every agent parses its own copy from the canonical document. */
export interface Plan extends Traits {
  /** The kind of test, which selects its entry in `tools/table.ts`. */
  readonly kind: string;
  readonly name: string;
  /** The origins that the plan may contact, as `scheme://host:port`. */
  readonly targets: readonly string[];
  /** With `queue`, the run waits until the runs that were published before it are over. */
  readonly start: { readonly minAgents: number; readonly delayMs: number; readonly queue?: true };
  /** Decides whether agents that see no majority stop their load, or continue and possibly exceed the planned rate. */
  readonly onMinority: OnMinority;
  /** The load is divided among these zones, which are sorted by name. Agents in other zones send no load. */
  readonly zones?: readonly Zone[];
  /** With `high`, each agent runs an extra thread that wakes its load threads on time. Otherwise they use a 1 ms timer. */
  readonly precision?: "high";
  readonly scenarios: readonly Scenario[];
  /** Only a plan with `startAfter` has this. It is the plan's duration if every scenario starts as late as it can. */
  readonly longestMs?: number;
  readonly data: Readonly<Record<string, DataTable>>;
  /** The protobuf types that the plan's gRPC calls need. */
  readonly protos?: Descriptor;
  readonly thresholds: readonly Threshold[];
  /** The run's files, by the name that the plan or script uses. Their content is sent separately from the plan. */
  readonly files?: Readonly<Record<string, BlobRef>>;
  /** Present for a script. The scenarios then call its exported functions, and there are no steps or targets. */
  readonly script?: ScriptSettings;
  /** One agent runs these steps before the load starts. The variables that they capture are visible in all scenarios. */
  readonly setup?: readonly Step[];
  /** At this interval one agent runs `renew`, a script's `renew()` or else the setup, to replace the result of setup. */
  readonly renewEveryMs?: number;
  readonly renew?: readonly Step[];
  /** One agent runs these steps after the load has ended, also after a stop or an abort. */
  readonly teardown?: readonly Step[];
  /** The timeouts of setup and teardown, for a test whose own child processes run these phases. */
  readonly phaseTimeoutsMs?: { readonly setup?: number; readonly teardown?: number };
  /** The HTTP settings of setup and teardown. */
  readonly phaseHttp?: HttpSettings;
  /** The values of `{{ env.NAME }}`, as the publishing command found them. */
  readonly env?: Readonly<Record<string, string>>;
  /** The names of the secrets that the steps use. */
  readonly secrets?: readonly string[];
  readonly tls?: TlsSettings;
  /** The URL of an HTTP proxy through which all HTTP requests go. It may contain secrets. */
  readonly proxy?: string;
  /** The proxy for each scheme. Ignored if `proxy` is set. */
  readonly proxies?: Proxies | undefined;
  /** Maps `host` or `host:port`, which may begin with `*.`, to the `address` or `address:port` to connect to instead. */
  readonly hosts?: Readonly<Record<string, string>>;
  /** HTTP and gRPC connections are renewed before they reach this age. */
  readonly maxConnectionAgeMs?: number;
  /** The response header, in lower case, that names the instance of the target. By default its address does. */
  readonly backendHeader?: string;
  readonly label?: string;
  /** The run starts scaled by this factor. `scenarios` has the load as it was written. */
  readonly factor?: number;
  /** If false, the results keep no headers and nothing of a body. */
  readonly samples?: false;
  /** What starts within this time after the start of the run is left out of thresholds, tables and comparisons. */
  readonly warmUpMs?: number;
  /** If set, the fraction `sample` of the requests is marked as sampled in a `traceparent` header. */
  readonly trace?: { readonly sample: number; readonly link?: string; readonly sampledOnly?: boolean };
  /** What one agent at a time reads about the target. It has `url`, `prometheus` or both. */
  readonly observe?: {
    /** The target's own Prometheus endpoint. The URL is absolute. */
    readonly url?: string;
    readonly prometheus?: Prometheus;
    readonly intervalMs: number;
  };
}

export type Cloud = "sigv4" | "azure";

export interface Prometheus {
  /** The base URL of the server, without credentials. */
  readonly url: string;
  /** `USER:PASSWORD`, or a bearer token if it has no colon. The password or token is a reference to a secret. */
  readonly login?: string;
  /** The agent authorizes the queries with its identity in this cloud. */
  readonly auth?: Cloud;
  /** The names are in lower case, and the values may refer to secrets. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Maps a name to its PromQL. The results are the gauge `target_NAME`. */
  readonly queries: Readonly<Record<string, string>>;
}

/** What one agent does for the whole run, besides the load. */
export type Phase = "setup" | "renew" | "teardown";

/** The outcome is "aborted" after `test.abort()`, and "incomplete" if the code read a variable that was not sent. */
export type PhaseOutcome = "passed" | "failed" | "aborted" | "incomplete";

/** Why a test's code has ended its run: it asked for that, it threw, or it read a variable that stayed with its user. */
export type AbortKind = "deliberate" | "exception" | "unsent";

export interface Zone {
  readonly name: string;
  /** The weight is relative to those of the plan's other zones. */
  readonly weight: number;
}

/** Identifies a file's content by hash, so that the plan's hash and an operator's signature also cover the file. */
export interface BlobRef {
  /** The hash is written as 64 lower-case hexadecimal digits. */
  readonly sha256: string;
  readonly sizeBytes: number;
}

/** As in k6, a counter is a sum, a gauge a latest value, a rate a fraction of events, and a trend a distribution. */
export type CustomMetricType = "counter" | "gauge" | "rate" | "trend";

/** What the publisher found out by compiling a k6 script and running its init code. */
export interface ScriptSettings {
  /** The key in `Plan.files` of the compiled script. */
  readonly bundle: string;
  /** The variables of `__ENV`. */
  readonly env: Readonly<Record<string, string>>;
  /** Each timeout is absent if the script does not export that function (`setup` or `teardown`). */
  readonly setupTimeoutMs?: number;
  readonly teardownTimeoutMs?: number;
  /** If true, agents keep every raw k6 sample, so that the CLI can fetch them for `--out`. */
  readonly samples?: boolean;
  /** The metrics that the init code declares. A script can record no others, as in k6. */
  readonly metrics: Readonly<Record<string, CustomMetricType>>;
  /** The script's `options` after flags and variables were applied, under k6's names. */
  readonly options: Readonly<Record<string, unknown>>;
}

export type ProxiedScheme = "http" | "https" | "ws" | "wss";

/** Maps each target scheme to a proxy URL, like the variables HTTP_PROXY and HTTPS_PROXY. */
export interface Proxies extends Readonly<Partial<Record<ProxiedScheme, string | undefined>>> {
  /** The hosts that are reached without a proxy, in the syntax that Go accepts for NO_PROXY. */
  readonly except?: string | undefined;
  /** If false, `localhost` and loopback addresses are reached directly. */
  readonly loopback?: boolean;
  /** If true, plain HTTP goes through a tunnel too. */
  readonly tunnel?: boolean;
}

/** `ca`, `cert` and `key` each hold a key of `Plan.files`, PEM text, or `{{ secret.NAME }}`. */
export interface TlsSettings {
  /** If true, the target's certificate is not verified. */
  readonly insecure?: boolean;
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  /** The client certificate and its key in PKCS#12: a key of `Plan.files`, or a secret in Base64. */
  readonly pfx?: string;
  readonly passphrase?: string | number;
  readonly serverName?: string;
  /** If false, every connection makes a full handshake. */
  readonly resume?: boolean;
}

/**
 * The protobuf definitions of the called methods, in the JSON format of protobufjs. `nested` is empty until the .proto
 * files have been read.
 */
export interface Descriptor {
  readonly nested: Readonly<Record<string, unknown>>;
  /** The other methods in the .proto files, which are suggested when a method name is misspelt. */
  readonly others?: readonly string[];
  /** If true, the types of methods missing from `nested` are fetched from the target by server reflection. */
  readonly reflect?: true;
}

export type OnMinority = "stop" | "hold";

/** When a scenario with `startAfter` starts (schedule/sequence.ts). The times count from the start of the run. */
export interface After {
  readonly names: readonly string[];
  /** All scenarios that end before this one starts: `names`, those that they start after, and so on. */
  readonly earlier: readonly string[];
  /** The scenario takes over no VU from another. schedule/vu-placement.ts sets this for a run. */
  readonly hasOwnVus?: true;
  /** The scenario's `startTime`, which counts from the end of `names`. */
  readonly delayMs: number;
  readonly earliestMs: number;
  readonly latestMs: number;
  /** True once the swarm has agreed on the start. Until then, the scenario must not start at any time. */
  readonly isAgreed?: true;
}

export interface Scenario {
  readonly name: string;
  readonly executor: Executor;
  /** The scenario starts this long after the start of the run. */
  readonly startTimeMs: number;
  readonly after?: After;
  /** Whatever is left of the scenario ends at this time, because one that starts after it is about to begin. */
  readonly cutAtMs?: number;
  /** Iterations in flight may continue for this long after the scenario has ended. */
  readonly gracefulStopMs: number;
  /** The place of VU 0, which schedule/vu-placement.ts sets for a run. It is not part of the document. */
  readonly firstPlace?: number;
  readonly flow: readonly Step[];
  /** A VU runs these steps at the start of its first iteration. Their variables and cookies last as long as the VU. */
  readonly vuSetup?: readonly Step[];
  /** The data tables with `order: unique` that `flow` reads. Absent if the plan has no such table. */
  readonly tables?: readonly string[];
  /** Only `vuSetup` reads these tables, so they need a row for each VU instead of each iteration. */
  readonly vuTables?: readonly string[];
  readonly http?: HttpSettings;
  /** The templates of the scenario's tags, which its steps inherit. Absent if there are none. */
  readonly tags?: Readonly<Record<string, string>>;
  /** The function of the plan's script that an iteration calls. `flow` is then empty. */
  readonly exec?: string;
  /** These variables are added to the script's `__ENV` in this scenario. */
  readonly env?: Readonly<Record<string, string>>;
  /** A VU starts an iteration at most once in this time, as with Locust's `constant_pacing`. */
  readonly pacingMs?: number;
  /** How many swarm-wide number sequences the test's child processes use, for unique data rows and counters. */
  readonly sequences?: number;
}

/**
 * The HTTP settings of a scenario. The defaults are HTTP/1.1, the built-in client, and one request at a time on
 * persistent connections.
 */
export interface HttpSettings {
  /** With "auto", a TLS target chooses between 1.1 and 2, and other targets get 1.1. */
  readonly version?: 1.1 | 2 | "auto";
  /** The maximum number of concurrent requests on one HTTP/2 connection. */
  readonly streams?: number;
  readonly client?: "own" | "undici";
  /** The maximum number of requests that may await a response on one HTTP/1.1 connection. */
  readonly pipelining?: number;
  readonly close?: "keep" | "close" | "rst";
  /** The maximum number of redirects that one request follows. Redirects may only lead to targets of the plan. */
  readonly redirects?: number;
  /** Unless this is false, each iteration stores the cookies that it receives and sends them back. */
  readonly cookies?: boolean;
  /** A connection that has been idle for this duration, as written in the plan, is not used again. */
  readonly idleTimeout?: string | number;
  /** Decides who shares a connection: all VUs of a load thread, which is the default, one VU, or one iteration. */
  readonly pool?: "shared" | "per-vu" | "per-iteration";
  /** New connections are made from these addresses, ranges and CIDR blocks in turn. */
  readonly localAddresses?: readonly string[];
  readonly secureLoopback?: boolean;
}

export type Executor = ArrivalRateExecutor | ConstantVusExecutor | RampingVusExecutor | IterationsExecutor;

/** An open-model executor, which starts iterations on schedule regardless of how fast the target responds. */
export interface ArrivalRateExecutor {
  readonly kind: "constant-arrival-rate" | "ramping-arrival-rate";
  readonly curve: RateCurveSpec;
  /** The maximum number of iterations in flight across the swarm. If null, only each agent's own limit applies. */
  readonly maxVUs: number | null;
  /** The VUs that take turns before any further one is started. Only a script's scenario has this. */
  readonly preAllocatedVUs?: number;
  /** The number of VUs across the swarm, which take turns and have one connection each. If set, `maxVUs` equals it. */
  readonly connections?: number;
  /** An arrival that is older than this is dropped. Absent unless the plan sets it. */
  readonly lateLimitMs?: number;
  /** Each stage's `maxVUs` and its end, counted from the scenario's start. Absent if no stage sets `maxVUs`. */
  readonly stageVUs?: readonly { readonly untilMs: number; readonly maxVUs: number | null }[];
  /** If true, arrivals follow the VUs that their stage allows. Like `firstPlace`, this is set for a run. */
  readonly hasStageTurns?: true;
  /** The arrivals with these numbers come at random intervals. The bounds may be fractional. */
  readonly poisson?: readonly (readonly [from: number, to: number])[];
}

/** A piecewise linear rate, in iterations per second across the whole swarm. */
export interface RateCurveSpec {
  readonly startPerSecond: number;
  readonly stages: readonly { readonly durationMs: number; readonly targetPerSecond: number }[];
}

export interface ConstantVusExecutor {
  readonly kind: "constant-vus";
  readonly vus: number;
  readonly durationMs: number;
}

export interface RampingVusExecutor {
  readonly kind: "ramping-vus";
  /** If true, a ramp's fractional change in VUs is truncated, as in k6, instead of being rounded. */
  readonly truncates?: boolean;
  readonly startVUs: number;
  readonly stages: readonly {
    readonly durationMs: number;
    readonly target: number;
    /** If set, the VU count changes by `vus` at the start of the stage and then every `everyMs`, instead of linearly. */
    readonly steps?: { readonly vus: number; readonly everyMs: number };
  }[];
  readonly gracefulRampDownMs: number;
}

export interface IterationsExecutor {
  readonly kind: "shared-iterations" | "per-vu-iterations";
  readonly vus: number;
  readonly iterations: number;
  readonly maxDurationMs: number;
}

export type Step = RequestStep | ThinkStep | ControlStep;

/** These steps decide which other steps run. Conditions and other expressions are kept as text. */
export type ControlStep = ChooseStep | LoopStep | IfStep | GroupStep | ParallelStep | SetStep | FailStep;

export interface ChooseStep {
  readonly kind: "choose";
  /** With "vu", a VU takes the same branch every time. */
  readonly per: "visit" | "vu";
  readonly branches: readonly { readonly weight: number; readonly flow: readonly Step[] }[];
}

/** A loop ends as soon as one of its bounds or conditions says so. */
export interface LoopStep {
  readonly kind: "loop";
  /** The number of rounds, or an expression that gives it. */
  readonly count?: number | string;
  /** The elements, whose strings are templates, or an expression that gives them. */
  readonly over?: readonly unknown[] | string;
  /** `while` is evaluated before each round, and `until` after it. */
  readonly while?: string;
  readonly until?: string;
  readonly max: number;
  /** `as` names the variable for the current element. `index` names the variable for the round number. */
  readonly as?: string;
  readonly index?: string;
  readonly flow: readonly Step[];
}

export interface IfStep {
  readonly kind: "if";
  readonly condition: string;
  readonly flow: readonly Step[];
  readonly otherwise: readonly Step[];
}

/** A named group of steps. The parser has already put the name into the `group` tag of its requests. */
export interface GroupStep {
  readonly kind: "group";
  readonly name: string;
  readonly flow: readonly Step[];
}

export interface ParallelStep {
  readonly kind: "parallel";
  readonly steps: readonly Step[];
}

/** The variables are set in order. Each value is JSON whose strings are templates. */
export interface SetStep {
  readonly kind: "set";
  readonly values: readonly (readonly [variable: string, value: unknown])[];
}

/** This step ends the iteration as failed. */
export interface FailStep {
  readonly kind: "fail";
  readonly reason: string;
}

/** The ways in which a request can fail: an error, an unexpected status, a failed check, or a missed capture. */
export type Failure = "error" | "status" | "check" | "capture";

/** A body that is not text. A `file` is a key of `Plan.files`, and `text` is a template that gives the encoded bytes. */
export type Bytes =
  | { readonly kind: "file"; readonly file: string }
  | { readonly kind: "hex" | "base64"; readonly text: string };

export type Payload = Bytes | { readonly kind: "multipart"; readonly parts: readonly Part[] };

/** One part of a `multipart/form-data` body. The file name, and content that is a string, are templates. */
export interface Part {
  readonly name: string;
  readonly content: string | Bytes;
  readonly filename?: string;
  readonly type?: string;
}

/** A step that sends something. Code that depends on the protocol switches on `protocol`, so that none is missed. */
export type RequestStep =
  | HttpStep
  | GrpcStep
  | SocketStep
  | MqttStep
  | { [P in MessageProtocol]: MessageStep<P> }[MessageProtocol];
/** The protocols whose steps keep all their protocol-specific settings in `message`. */
export type MessageProtocol = "ws" | "sse" | "nats" | "amqp" | "kafka" | "redis";
export type Protocol = RequestStep["protocol"];

export interface HttpStep extends Request {
  readonly protocol: "http";
  /** This replaces the scenario's `http.redirects`. */
  readonly redirects?: number;
  readonly bodyOptions?: BodyOptions;
}

export type Coding = "gzip" | "deflate" | "br" | "zstd";

export type AwsSigning = Readonly<
  Record<"region" | "service" | "accessKey" | "secretKey", string> & { sessionToken?: string }
>;

/** Options to generate or compress the body and to sign the request. `hmac.key`, `aws` and `digest` hold templates. */
export interface BodyOptions {
  readonly sizeBytes?: number;
  readonly coding?: Coding;
  readonly hmac?: Readonly<Record<"algorithm" | "key" | "header" | "prefix", string> & { encoding: "hex" | "base64" }>;
  readonly aws?: AwsSigning;
  readonly digest?: Readonly<Record<"user" | "password", string>>;
}

/** The request and response bodies of a gRPC call are ProtoJSON. */
export interface GrpcStep extends Request {
  readonly protocol: "grpc";
  /** This is the method as `package.Service/Method`. */
  readonly grpc: string;
  readonly message?: MessageSettings;
}

/** This step sends a message over TCP, TLS or UDP. Its `url` is the origin of the target. */
export interface SocketStep extends Request {
  readonly protocol: "socket";
  readonly message: MessageSettings;
}

/** This step publishes a message to the MQTT broker whose origin is its `url`. */
export interface MqttStep extends Request {
  readonly protocol: "mqtt";
  readonly message: MessageSettings & { readonly mqtt: MqttSettings };
}

export interface MessageStep<P extends string = MessageProtocol> extends Request {
  readonly protocol: P;
  readonly message: MessageSettings;
}

/** These fields are common to the steps of all protocols. */
interface Request {
  readonly kind: "request";
  /** The name of the step in summaries and metrics. It is unique within the plan. */
  readonly name: string;
  /** These templates are the tags of the step and of its scenario, by name. The field is absent if there are none. */
  readonly tags?: Readonly<Record<string, string>>;
  readonly method: string;
  /** The URL template, either absolute or relative to the first target. Variable values are percent-encoded. */
  readonly url: string;
  /** Maps header names to templates. A request is not sent if a header value contains a control character. */
  readonly headers: Readonly<Record<string, string>>;
  /** The template of the request body, or null if there is no body. */
  readonly body: string | null;
  /** Decides how variable values are escaped in the body. The default is "text". */
  readonly bodyFormat?: BodyFormat;
  /** `hasFields` is true for a `form` body, in which a list value repeats its field. `charset` is null for UTF-8. */
  readonly textBody?: { readonly hasFields: boolean; readonly charset: string | null };
  /** These bytes are sent if `body` is null. */
  readonly payload?: Payload;
  /** The template of the encoded parameters that are added to the URL's own query. */
  readonly query?: string;
  /** These cookies are put into the VU's jar before the request. The values are templates. */
  readonly cookies?: readonly { readonly name: string; readonly value: string; readonly path: string }[];
  /** These failures of the step end the iteration as failed. */
  readonly failOn?: readonly Failure[];
  readonly timeoutMs: number;
  readonly checks: readonly Check[];
  readonly captures: readonly Capture[];
  /** A step that waits for a message skips every message that fails one of these checks. */
  readonly awaited?: readonly Check[];
  /** The metrics that this step records in addition to those of every request. */
  readonly records?: Readonly<Record<string, CustomMetricType>>;
}

export interface MessageSettings {
  /**
   * If true, the step ends when the reply arrives: a line over TCP, a datagram over UDP, or an MQTT acknowledgement.
   * Otherwise the step ends when the message is sent.
   */
  readonly awaitsReply: boolean;
  readonly mqtt?: MqttSettings;
  /** Protocol-specific settings, as plain data. All requests of a step share this object. */
  readonly settings?: Readonly<Record<string, unknown>>;
  /** Protocol-specific strings, such as the topic. They are templates in a plan, and are rendered in a request. */
  readonly values?: Readonly<Record<string, string>>;
  /** The step has no body, and sends this many generated bytes instead. */
  readonly sizeBytes?: number;
  /** Where to put the header (stamp) that lets subscribers track a message: at the payload's start, or at `$STAMP`. */
  readonly stamp?: "start" | "marker";
  /** Set if the VU's flow has no pause. The request then waits out a reconnect backoff, to avoid a busy loop. */
  readonly waitsForBackoff?: boolean;
  /** This is set if the step subscribes to `values.topic` instead of publishing to it. */
  readonly subscription?: SubscriptionSettings;
}

export interface SubscriptionSettings {
  /** If true, the step's subscribers divide the messages among them. Otherwise each of them gets every message. */
  readonly isShared: boolean;
  /** True if all of the scenario's steps only subscribe. The step must then pause, or the VU would run a busy loop. */
  readonly pauses: boolean;
}

/** The settings of an MQTT publish step. All strings are templates. */
export interface MqttSettings {
  readonly topic: string;
  /** QoS 0 delivers at most once, 1 at least once and 2 exactly once. 1 and 2 wait for the broker's acknowledgement. */
  readonly qos: 0 | 1 | 2;
  readonly retain: boolean;
  /** If the client id is absent, one is generated. */
  readonly clientId?: string;
  readonly username?: string;
  readonly password?: string;
}

/** Variable values are JSON-escaped inside the strings of `json`, percent-encoded for `form`, and otherwise unchanged. */
export type BodyFormat = "json" | "form" | "text";

export interface ThinkStep {
  readonly kind: "think";
  readonly minMs: number;
  readonly maxMs: number;
  /** The template of a pause that comes from a variable. `minMs` and `maxMs` are then 0. */
  readonly template?: string;
}

/**
 * A check on a response. A failed `status` check also fails the request, like k6's expected statuses. `isStrict`
 * overrides the step's `failOn`.
 */
export type Check = { readonly name: string; readonly isStrict?: boolean } &
  /** `grpc` lists the accepted gRPC codes, which is needed because several codes map to the same HTTP status. */
  (
    | { readonly kind: "status"; readonly anyOf: readonly number[]; readonly grpc?: readonly number[] }
    | { readonly kind: "json"; readonly path: string; readonly equals: Scalar | null }
    | { readonly kind: "body"; readonly contains: string }
    | { readonly kind: "header"; readonly header: string; readonly equals: string }
    | { readonly kind: "maxDuration"; readonly maxMs: number }
    /** `expected` describes the matcher in words, such as "is 2". */
    | { readonly kind: "match"; readonly source: Source; readonly matcher: Matcher; readonly expected: string }
    /** The condition is evaluated after the step's captures. */
    | { readonly kind: "condition"; readonly condition: string }
  );

export type Scalar = string | number | boolean;

/** A value matches if it passes all of these tests. Strings are templates, except `regex` and `flags`. */
export interface Matcher {
  readonly eq?: Scalar | null;
  readonly ne?: Scalar | null;
  readonly gt?: number | string;
  readonly gte?: number | string;
  readonly lt?: number | string;
  readonly lte?: number | string;
  readonly in?: readonly (Scalar | null)[];
  readonly prefix?: string;
  readonly suffix?: string;
  readonly contains?: Scalar;
  readonly regex?: string;
  readonly flags?: string;
  readonly exists?: boolean;
  readonly type?: "string" | "number" | "boolean" | "null" | "array" | "object";
  readonly length?: number | Matcher;
  readonly not?: Scalar | null | Matcher;
}

/** Names a part of a response. */
export type Source =
  | { readonly kind: "json"; readonly path: string }
  | { readonly kind: "header"; readonly header: string }
  | {
      readonly kind: "regex";
      readonly pattern: string;
      readonly flags?: string;
      readonly group?: number | string;
      /** The pattern searches this header instead of the body. */
      readonly header?: string;
    }
  | { readonly kind: "cookie"; readonly cookie: string }
  | { readonly kind: "xpath"; readonly path: string }
  | { readonly kind: "css"; readonly selector: string; readonly attribute?: string }
  | { readonly kind: "status" | "body" | "bodySize" };

export interface Capture {
  readonly variable: string;
  readonly source: Source;
  /** Chooses among several matches, or among the elements of a JSON array. */
  readonly pick?: "first" | "last" | "random" | "all" | number;
  /** The variable gets this value if nothing is found, and the capture then has not failed. */
  readonly fallback?: Scalar;
  /** The value is also recorded in a metric of this type, which has the variable's name. */
  readonly metric?: CustomMetricType;
  /** This overrides the step's `failOn`. */
  readonly isStrict?: boolean;
}

/** A data table. An iteration uses one row, and the field names become template variables. */
export interface DataTable {
  readonly fields: readonly string[];
  /** The list is empty if the rows are in `file`, or if the table's own file has not been read yet. */
  readonly rows: readonly (readonly string[])[];
  /** How iterations pick their rows. Absent for the default, `sequence`. */
  readonly order?: "random" | "unique" | "per-vu";
  /** The rows of a large table are in this entry of `Plan.files`. */
  readonly file?: string;
  readonly rowCount?: number;
  /** Where the rows are in the user's file. Absent for a table that is written in the plan. */
  readonly source?: { readonly file: string; readonly lines: readonly number[] };
}

export type Aggregator = "avg" | "min" | "med" | "max" | "count" | "rate" | "value" | { readonly percentile: number };
export type Comparison = "<" | "<=" | ">" | ">=" | "==" | "!=";

export interface Threshold {
  readonly metric: string;
  /** The tags to select by, as in k6's `metric{scenario:x}`. An empty value also matches results without that tag. */
  readonly tags: Readonly<Record<string, string>>;
  /** Set if the selector's `zone` tag means the agents' zone. That is the case if no step has its own tag `zone`. */
  readonly selectsAgents?: true;
  /** Set if the metric is the gauge of a query. Its name cannot tell, since a script may have its own `target_` metrics. */
  readonly isQueried?: true;
  /** The expression as the user wrote it, such as `p(95)<200`. */
  readonly expression: string;
  readonly aggregator: Aggregator;
  readonly comparison: Comparison;
  readonly bound: number;
  readonly abortOnFail: boolean;
  readonly delayAbortEvalMs: number;
  /** If set, only the results of this long a time can abort the run. */
  readonly windowMs?: number;
  /** A threshold with the level "warn" is shown like any other, but it never fails the run. */
  readonly level?: "fail" | "warn";
}
