// Defines `Test`, the state that a thread's virtual users share, and `Scope`, the state of one scenario or phase.

import type { RequestSender } from "../../../engine/javascript/owners.ts";
import { preloadFor } from "../../../engine/javascript/preloads.ts";
import { Credentials } from "../../../engine/recording/credentials.ts";
import { LISTS_VARIABLES, Misses, watchUnset } from "../../../engine/recording/misses.ts";
import { listingWatcher, missWatcher, UNSENT } from "../../../engine/recording/unsent.ts";
import { type RunResources, agentVariables } from "../../../engine/resources.ts";
import type { SessionContext } from "../../../engine/session/context.ts";
import { NO_EVALUATION } from "../../../engine/session/evaluation.ts";
import { StepFailures } from "../../../engine/session/failures.ts";
import { reservedTags, seriesKey } from "../../../engine/session/keys.ts";
import { CallSeries, nameOfCall } from "../../../engine/session/measured-call.ts";
import { Operation } from "../../../engine/session/operation.ts";
import { AnyTarget } from "../../../engine/session/targets.ts";
import { ENDPOINT, endpointOf } from "../../../metrics/series/endpoints.ts";
import { CHECKS, OTHER, REFUSED_HOSTS, type Tag } from "../../../metrics/series/series.ts";
import { describeRefusal, type Refusal } from "../../../net/guard.ts";
import { networkOf } from "../../../net/network.ts";
import { ITERATION_FAILED } from "../../../plan/syntax/thresholds.ts";
import type { Plan } from "../../../plan/types.ts";
import type { Exchange, PreparedRequest } from "../../../protocols/contract/driver.ts";
import { ARTILLERY_BUNDLE } from "../plan/bundle.ts";
import { timeoutSecondsOf } from "../plan/client-options.ts";
import { type Bundle, type Loose, TEST_ID_MARK } from "./bundle.ts";
import { Metrics } from "./events.ts";
import type { Files } from "./files.ts";
import { lackingText } from "./lacking.ts";
import { Networks } from "./networks.ts";
import { PRELOADS } from "./preloads.ts";
import { Processor } from "./processor.ts";
import { SocketLimit } from "./socket-limit.ts";
import { ALL_VARIABLES, readerFinder } from "./variable-reader.ts";

/** Limits the step names for `fetch` and the logged warnings, because a processor can create any number of URLs. */
const MAX_NAMES = 1000;
const BELOW_400 = { ...NO_EVALUATION, isExpected: ({ status }: Exchange) => status < 400 };

export interface Test {
  readonly bundle: Bundle;
  readonly processor: Processor;
  readonly env: Record<string, string>;
  readonly misses: Misses;
  readonly files: Files;
}

export function loadTest(plan: Plan, resources: RunResources, run: string, thread?: number): Test {
  const read = (path: string): Uint8Array | null =>
    Object.hasOwn(resources.files, path) ? new Uint8Array(resources.files[path]!) : null;
  const bundle = JSON.parse(Buffer.from(read(ARTILLERY_BUNDLE)!).toString().replaceAll(TEST_ID_MARK, run)) as Bundle;
  const { config, payloads, scenarios, before, after, variables } = bundle;
  Credentials.of(resources, plan).add("Artillery", [config, variables, before, scenarios, after, payloads]);
  const list = (): string[] => Object.keys(resources.files);
  const misses = new Misses((pattern) => {
    const [, folder = "", ending = ""] = /^(.*)\*(.*)$/s.exec(pattern) ?? [];
    const names = list().flatMap((path) =>
      path.startsWith(folder) ? path.slice(folder.length).split(/[/\\]/, 1) : [],
    );
    return new Set(names.filter((name) => name.endsWith(ending))).size;
  });
  const files = { read, list, misses, onRefusedWrite: (reason: string) => resources.abort(reason, "exception") };
  const readerOf = readerFinder(bundle.processor);
  // Artillery runs `before` and `after` outside its workers, which it numbers from 1 on each machine.
  const ofWorker: Test["env"] = thread === undefined ? {} : { LOCAL_WORKER_ID: String(thread + 1) };
  const { [UNSENT]: unsent = "", ...sent } = plan.script!.env;
  const onMiss = missWatcher(unsent, misses, resources);
  const env = watchUnset({ ...sent, ...agentVariables(resources), ...ofWorker }, (name) => {
    const reader = readerOf(name);
    if (reader !== null) onMiss(name, reader);
  });
  const stop = listingWatcher(unsent, misses, resources);
  const onListing = (): void => {
    if (stop !== null && readerOf(ALL_VARIABLES) === "test") stop();
  };
  const warned = new Set<string>();
  const processor = new Processor(bundle.processor, {
    env: watchListing(env, onListing, resources),
    envOfPackages: env,
    files,
    log: resources.log,
    isOnAgent: true,
    testRunId: run,
    onLacking(name) {
      // Packages test for globals to find out where they run, and have a way without them.
      if (warned.has(name) || readerOf(name) !== "test") return;
      warned.add(name);
      resources.log({ level: "warn", text: lackingText(name) });
    },
  });
  preloadFor([bundle.processor.code, JSON.stringify([bundle.config, bundle.scenarios, plan.script!.env])], PRELOADS);
  return { bundle, env, misses, files, processor };
}

/** A copy such as `{ ...process.env }` hides which variables the code wants. */
function watchListing(env: Test["env"], onListing: () => void, { log }: RunResources): Test["env"] {
  let hasWarned = false;
  return new Proxy(env, {
    ownKeys(target) {
      onListing();
      if (!hasWarned) log({ level: "warn", text: LISTS_VARIABLES });
      hasWarned = true;
      return Reflect.ownKeys(target);
    },
  });
}

/** Returns the tag that groups a request without a name into its endpoint, if its URL has ids. */
export function endpointTagOf(method: string, url: string): Record<string, string> {
  const endpoint = endpointOf(url);
  return endpoint === url ? {} : { [ENDPOINT]: `${method} ${endpoint}` };
}

/** Records the metrics of one step's requests, and the results of the step's expectations. */
export class Step extends Operation {
  readonly #checkSlots = new Map<string, number>();

  check(name: string, passed: boolean, request: PreparedRequest, exchange: Exchange): void {
    const { series } = this.context.arena;
    const slot = this.#checkSlots.getOrInsertComputed(name, () =>
      series.intern(seriesKey(CHECKS, [...this.tags, ...reservedTags({ check: name })]), "rate"),
    );
    series.hit(slot, passed);
    if (!passed) this.failures.scriptCheck(name, request, exchange);
  }
}

/** Such a request may outlast its user, so it cannot interrupt that user if the target has not read it. */
class CodeStep extends Operation {
  override readonly ifUnread = "resend";
}

export class Scope {
  readonly test: Test;
  readonly plan: Plan;
  readonly config: Loose;
  readonly context: SessionContext;
  readonly resources: RunResources;
  readonly metrics: Metrics;
  readonly networks: Networks;
  /** Enforces the connection limit `config.http.pool`. It is per thread here, just as it is per worker in Artillery. */
  readonly pool: SocketLimit | null;
  readonly timeoutSeconds: number;
  /** The file's `config.plugins`. Empty for `before` and `after`, to which Artillery applies no plugin. */
  readonly plugins: Loose;
  /** The scenario's name, or "setup" or "teardown". */
  readonly name: string;
  /** As in Node's own `fetch`, proxy environment variables are ignored. */
  readonly fetchSettings: RequestSender["fetchSettings"];
  readonly skipsThinking: boolean;
  readonly #failures = new Map<string, StepFailures>();
  readonly #madeUp = new Map<string, CodeStep>();
  readonly #calls = new Map<string, CallSeries>();
  readonly #failedSlot: number;
  readonly #warnings = new Set<string>();

  constructor(test: Test, plan: Plan, context: SessionContext, phase: string | null, skipsThinking: boolean) {
    const resources = (this.resources = context.resources!);
    this.test = test;
    test.misses.recordIn(context.arena.series);
    const config = (this.config = this.test.bundle.config);
    this.plan = plan;
    this.context = { ...context, targets: new AnyTarget(context.arena.series) };
    this.name = phase ?? plan.scenarios[context.scenario]!.name;
    this.metrics = new Metrics(context.arena.series, phase === null ? this.name : null);
    this.networks = new Networks(plan, config, resources);
    const pool: unknown = config["http"]?.pool;
    this.pool = pool === undefined ? null : new SocketLimit(Math.max(0, Number(pool)) || Number.POSITIVE_INFINITY);
    this.timeoutSeconds = timeoutSecondsOf(config);
    this.fetchSettings = {
      http: { pool: "shared", passesHeaders: true },
      network: networkOf({ ...plan, proxies: undefined }, resources),
      timeoutMs: 1000 * this.timeoutSeconds,
    };
    this.plugins = phase === null ? (config["plugins"] ?? {}) : {};
    this.skipsThinking = skipsThinking;
    const failed = seriesKey(ITERATION_FAILED, reservedTags({ scenario: this.name }));
    const isJudged = phase === null && ITERATION_FAILED in plan.script!.metrics;
    this.#failedSlot = isJudged ? context.arena.series.intern(failed, "rate") : -1;
  }

  /** Returns the arguments for a step's `Operation`. Pass `isReserved: false` if the processor's code chose `name`. */
  baseOf(name: string, protocol: "http" | "ws", own: Readonly<Record<string, string>>, isReserved = true) {
    const { context } = this;
    // A user that a step ends is compared with the instances that have served the step, so both have one recorder.
    const failures = isReserved
      ? this.failuresOf(name)
      : new StepFailures(context.arena.series, this.name, name, NO_EVALUATION, false);
    const driver = context.protocols.driverOf(protocol);
    const ofScenario = this.plan.scenarios.find((each) => each.name === this.name)?.tags;
    const tags: Tag[] = reservedTags({ ...ofScenario, ...own, scenario: this.name, protocol });
    const base = { name, protocol, driver, evaluation: BELOW_400, context, failures };
    return [base, [...tags, { name: "name", value: name, isReserved }]] as const;
  }

  /** Returns the step for a request of `fetch` or of a package. Artillery's own metrics do not count those. */
  endpointOf(method: string, url: URL): { operation: Operation } {
    const own = `${method} ${endpointOf(url.origin + url.pathname)}`;
    const call = nameOfCall();
    const key = call === undefined ? own : `${own} ${call}`;
    const isKept = this.#madeUp.has(key) || this.#madeUp.size < MAX_NAMES;
    const stepOf = (): CodeStep => {
      const [base, tags] = this.baseOf(isKept ? own : "fetch", "http", {}, false);
      const ofCall = isKept && call !== undefined ? [{ name: "call", value: call, isReserved: false }] : [];
      return new CodeStep(base, [...tags, ...ofCall]);
    };
    return { operation: this.#madeUp.getOrInsertComputed(isKept ? key : "fetch", stepOf) };
  }

  /** Returns the series of the calls that the processor measures under this name. */
  callsOf(given: string): CallSeries {
    const name = this.#calls.has(given) || this.#calls.size < MAX_NAMES ? given : OTHER;
    return this.#calls.getOrInsertComputed(name, () => {
      const ofScenario = this.plan.scenarios.find((each) => each.name === this.name)?.tags;
      const tags = reservedTags({ ...ofScenario, scenario: this.name });
      return new CallSeries(this.context, [...tags, { name: "name", value: name, isReserved: false }]);
    });
  }

  /** Returns the recorder of failures for the step or processor function called `name`. */
  failuresOf(name: string): StepFailures {
    const { series } = this.context.arena;
    return this.#failures.getOrInsertComputed(name, () => new StepFailures(series, this.name, name, NO_EVALUATION));
  }

  /** Records the `iteration_failed` rate. The plan declares that metric only if a threshold uses it. */
  recordOutcome(hasFailed: boolean): void {
    if (this.#failedSlot >= 0) this.context.arena.series.hit(this.#failedSlot, hasFailed);
  }

  /** Counts and logs a host that the agent's allow-list refused, and returns the logged message. */
  recordRefusal(origin: string, refusal: Refusal): string {
    const { host, text: rest } = describeRefusal(origin, refusal, this.plan);
    const { series } = this.context.arena;
    series.add(
      series.intern(seriesKey(REFUSED_HOSTS, [{ name: "host", value: host, isReserved: false }]), "counter"),
      1,
    );
    const text = `The test sends to ${rest}`;
    this.logOnce(text, "error");
    return text;
  }

  logOnce(text: string, level: "warn" | "error" = "warn"): void {
    if (this.#warnings.has(text) || this.#warnings.size >= MAX_NAMES) return;
    this.#warnings.add(text);
    this.resources.log({ level, text });
  }
}
