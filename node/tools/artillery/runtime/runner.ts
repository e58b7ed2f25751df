// Starts the users of an Artillery file, and runs its `before` and `after`.

import { randomUUID } from "node:crypto";
import { createRequire } from "node:module";
import { Actor, type RowSource } from "../../../common/actor.ts";
import { Dealer } from "../../../engine/data/dealer.ts";
import { rowSourceOf } from "../../../engine/data/row-source.ts";
import { type Phase, type PhaseResult, agentVariables } from "../../../engine/resources.ts";
import { type SessionContext, scenarioKeyOf } from "../../../engine/session/context.ts";
import { reservedTags, seriesKey } from "../../../engine/session/keys.ts";
import { whyNotRenewed } from "../../../engine/session/renewed-value.ts";
import type { Iteration, OnEnded, Runner } from "../../../engine/session/runner.ts";
import { Session } from "../../../engine/session/session.ts";
import { FLOW_ITERATIONS } from "../../../metrics/series/series.ts";
import { CIRCLE } from "../../../plan/schedule/stripe.ts";
import type { Plan } from "../../../plan/types.ts";
import { monotonicMs } from "../../../timing/clock.ts";
import type { Loose, Payload } from "./bundle.ts";
import { cookieJarOf } from "./cookie-jar.ts";
import { httpFlowOf } from "./http.ts";
import { withLacking } from "./lacking.ts";
import { fakeFunctions } from "./plugins.ts";
import { fill, FUNCTIONS } from "./templates.ts";
import { loadTest, Scope, type Test } from "./test.ts";
import { Failure, type Task, User } from "./user.ts";

const require = createRequire(import.meta.url);

const CONTEXT = withLacking({}, "context.", ["_httpAgent", "_httpsAgent"]);

/** The variables and the `process.env` that `before` passes on to the users. */
interface Inherited {
  readonly vars?: Loose;
  readonly env?: Readonly<Record<string, string>>;
}

/** Caches the loaded test per run (keyed by `resources`), so that a thread's scenarios share one processor. */
const loaded = new WeakMap<object, Test>();

function testOf(plan: Plan, { resources, run, thread }: SessionContext): Test {
  return loaded.getOrInsertComputed(resources!, () => loadTest(plan, resources!, run, thread));
}

export class ArtilleryRunner implements Runner {
  readonly #scope: Scope;
  readonly #flows: readonly Task[];
  readonly #dealer: Dealer;
  readonly #contexts: Contexts;
  readonly #sessions = new Map<number, Session>();
  #users = 0;

  constructor(plan: Plan, context: SessionContext, skipsThinking = false) {
    const scope = (this.#scope = new Scope(testOf(plan, context), plan, context, null, skipsThinking));
    const { scenarios } = scope.test.bundle;
    this.#flows = scenarios.map((scenario) => {
      const name = String(scenario["name"] || scenario["index"]);
      const flow = scenarios.length === 1 ? flowOf(scenario, scope, {}) : namedFlowOf(scenario, scope, name);
      const counter = `vusers.created_by_name.${name}`;
      return (user) => {
        scope.metrics.count("vusers.created");
        scope.metrics.count(counter);
        return flow(user);
      };
    });
    this.#dealer = new Dealer(
      scenarios.map(({ weight }) => weight),
      0,
    );
    this.#contexts = new Contexts(scope);
  }

  iterationOf(k: number, vu: number, _row: number, onEnd: OnEnded): Iteration {
    const scope = this.#scope;
    const session = this.#sessions.getOrInsertComputed(vu, () => new Session(scope.context, vu));
    const branch = this.#dealer.branchOf(k);
    // Each of Artillery's users is one iteration.
    const actor = new Actor(vu, k);
    const context = this.#contexts.of(scope.test.bundle.scenarios[branch]!, k, actor);
    // The variables are compared ever more seldom, before and after the users 1, 2, 4, 8 and so on.
    const isCompared = Number.isInteger(Math.log2(++this.#users));
    if (isCompared) this.#compareOwnState();
    return new User(
      scope,
      session,
      actor,
      context,
      this.#flows[branch]!,
      isCompared ? this.#namingOwnState(onEnd) : onEnd,
    );
  }

  #compareOwnState(): void {
    const { context, test } = this.#scope;
    if (!test.processor.isReady) return;
    test.processor.ownState.look();
    const isDivided = (context.timing?.stripe?.().width ?? CIRCLE) < CIRCLE;
    const warning = isDivided ? test.processor.ownState.warning() : null;
    if (warning !== null) this.#scope.logOnce(warning);
  }

  #namingOwnState(onEnd: OnEnded): OnEnded {
    return (iteration, endMs) => {
      this.#compareOwnState();
      onEnd(iteration, endMs);
    };
  }

  /** Drops the sessions of these VUs. No state is lost, because Artillery users share nothing between iterations. */
  release(vus: readonly number[]): void {
    const { context } = this.#scope;
    for (const vu of vus) {
      this.#sessions.get(vu)?.abortCalls();
      this.#sessions.delete(vu);
    }
    context.protocols.forget(scenarioKeyOf(context), vus);
  }

  close(): void {
    // The requests of packages, and the bodies of `fetch`, may outlast their users.
    for (const session of this.#sessions.values()) session.abortCalls();
    this.#scope.test.processor.packages?.close();
  }
}

/** Runs `before` as setup or renewal, and `after` as teardown. The caller enforces the timeout. */
export async function runArtilleryPhase(
  phase: Phase,
  plan: Plan,
  context: SessionContext,
  skipsThinking = false,
): Promise<Omit<PhaseResult, "series">> {
  const scope = new Scope(testOf(plan, context), plan, context, phase === "renew" ? "setup" : phase, skipsThinking);
  const scenario = scope.test.bundle[phase === "teardown" ? "after" : "before"]!;
  const session = new Session(scope.context, 0);
  const { promise, resolve } = Promise.withResolvers<unknown>();
  // A `before` that runs again begins without variables, as it did the first time.
  const contexts = new Contexts(scope, phase === "teardown");
  const actor = new Actor();
  const user = new User(scope, session, actor, contexts.of(scenario, 0, actor), flowOf(scenario, scope, {}), resolve);
  user.begin(null, monotonicMs());
  await promise;
  session.abortCalls();
  scope.test.processor.packages?.close();
  if (user.error !== null) return { outcome: "failed", data: null, error: user.error };
  const { $env: _, $processEnvironment: __, ...vars } = user.context.vars;
  for (const { name, order } of scope.test.bundle.payloads) if (order === "all") delete vars[name!];
  if (phase === "teardown") return { outcome: "passed", data: null, error: "" };
  let data: string;
  try {
    data = JSON.stringify({ vars, env: scope.test.env } satisfies Inherited);
  } catch (error) {
    return { outcome: "failed", data: null, error: `the variables of before must be plain data: ${String(error)}` };
  }
  const lost =
    phase === "renew" ? whyNotRenewed(inheritedIn(scope.resources.setupData).vars, inheritedIn(data).vars) : null;
  if (lost !== null) return { outcome: "failed", data: null, error: lost };
  return { outcome: "passed", data, error: "" };
}

function inheritedIn(setupData: string | null): Inherited {
  return JSON.parse(setupData ?? "{}") as Inherited;
}

function flowOf(scenario: Loose, scope: Scope, tags: Readonly<Record<string, string>>): Task {
  if (scenario["engine"] !== "ws") return httpFlowOf(scenario, scope, tags);
  return (require("./websocket.ts") as typeof import("./websocket.ts")).webSocketFlowOf(scenario, scope, tags);
}

/** Returns one of a file's several flows. It counts how it ends, so that the verdict can name one that always throws. */
function namedFlowOf(scenario: Loose, scope: Scope, name: string): Task {
  const flow = flowOf(scenario, scope, { group: name });
  const { series } = scope.context.arena;
  const slots: number[] = [];
  const count = (hasThrown: boolean): void => {
    const slot = (slots[Number(hasThrown)] ??= series.intern(
      seriesKey(FLOW_ITERATIONS, reservedTags({ flow: name, thrown: String(hasThrown) })),
      "counter",
    ));
    series.add(slot, 1);
  };
  return async (user) => {
    try {
      await flow(user);
      count(false);
    } catch (error) {
      if (!user.isOver) count(!(error instanceof Failure) || error.stack !== null);
      throw error;
    }
  };
}

/** Makes the `context` with which a user starts. */
class Contexts {
  readonly #scope: Scope;
  readonly #functions: Loose;
  readonly #variables: readonly [string, unknown][];
  readonly #lists = new Map<Payload, unknown>();
  readonly #sources = new Map<Payload, RowSource>();
  readonly #inherits: boolean;
  /** The variables that all users get, and the result of `before` from which they were made. */
  #common: { readonly setupData: string | null; readonly vars: Loose } | null = null;

  constructor(scope: Scope, inherits = true) {
    this.#inherits = inherits;
    const { config, plugins } = scope;
    const fakes = "fake-data" in plugins ? fakeFunctions(config["fake-data"] || plugins["fake-data"] || {}) : {};
    for (const [i, payload] of scope.test.bundle.payloads.entries())
      this.#sources.set(payload, rowSourceOf(i === 0 ? "payload" : `payload${i + 1}`, payload));
    this.#scope = scope;
    this.#functions = { ...fakes, ...FUNCTIONS };
    this.#variables = Object.entries(config["variables"] ?? {});
  }

  /** `k` is the virtual user's sequence number, counted across all agents. `actor` gets its rows. */
  of(scenario: Loose, k: number, actor: Actor): User["context"] {
    const { config, test } = this.#scope;
    const vars: Loose = { ...this.#commonVariables() };
    for (const payload of test.bundle.payloads) this.#read(payload, k, vars, actor);
    for (const [name, value] of this.#variables) vars[name] = Array.isArray(value) ? sampleOf(value) : value;
    const uid = (vars["$uuid"] = randomUUID());
    const funcs: Loose = Object.create(this.#functions);
    funcs["$template"] = (text: unknown): unknown => fill(text, { vars, funcs });
    const cookie: unknown = config["http"]?.defaults?.cookie || config["defaults"]?.cookie || undefined;
    return {
      __proto__: CONTEXT,
      vars,
      funcs,
      scenario,
      _uid: uid,
      _successCount: 0,
      _defaultCookie: cookie,
      _defaultStrictCapture:
        config["http"]?.defaults?.strictCapture !== false && config["defaults"]?.strictCapture !== false,
      _jar: cookieJarOf(config["http"]?.cookieJarOptions),
      _enableCookieJar: cookie !== undefined,
    };
  }

  /** This is not done in the constructor, because the variables of `before` do not exist yet when the test is loaded. */
  #commonVariables(): Loose {
    const { test, resources } = this.#scope;
    const setupData = this.#inherits ? resources.setupData : null;
    if (this.#common?.setupData === setupData) return this.#common.vars;
    const inherited = inheritedIn(setupData);
    Object.assign(test.env, inherited.env, agentVariables(resources));
    const vars = { ...test.bundle.variables, $env: test.env, $processEnvironment: test.env, ...inherited.vars };
    this.#common = { setupData, vars };
    return vars;
  }

  #read(payload: Payload, k: number, vars: Loose, actor: Actor): void {
    const { rows, fields, order, name } = payload;
    if (order === "all") {
      const named = (row: readonly unknown[]): Loose => Object.fromEntries(fields.map((field, i) => [field, row[i]]));
      vars[name!] = this.#lists.getOrInsertComputed(payload, () => (fields.length === 0 ? rows : rows.map(named)));
      return;
    }
    const index = order === "sequence" ? k % rows.length : Math.floor(Math.random() * rows.length);
    const row = rows[index]!;
    actor.use(this.#sources.get(payload)!, index);
    if (name !== undefined) vars[name] = row;
    else for (let i = 0; i < fields.length; i++) vars[fields[i]!] = row[i];
  }
}

function sampleOf<T>(list: readonly T[]): T {
  return list[Math.floor(Math.random() * list.length)]!;
}
