// Runs the requests of Artillery's HTTP engine with their hooks and plugins, in Artillery's order.

import { randomUUID } from "node:crypto";
import { utf8Of } from "../../../bodies/known-bodies.ts";
import { isStreamed } from "../../../engine/javascript/streamed-body.ts";
import type { Exchange } from "../../../protocols/contract/driver.ts";
import { DEFAULT_REDIRECTS } from "../plan/client-options.ts";
import { apdexThresholdMs, endpointName, endpointOptions, endpointPrefix, FAILED_CAPTURE } from "../plan/names.ts";
import { listOf } from "../plan/values.ts";
import type { Loose } from "./bundle.ts";
import { applyCaptures } from "./captures.ts";
import { compileExpression } from "./expression.ts";
import { sequenceOf } from "./flow.ts";
import { hookErrorOf, HookResponse } from "./hook-response.ts";
import { withLacking } from "./lacking.ts";
import { countApdex, expectedErrorsOf, readsBody, verdictsOf } from "./plugins.ts";
import { fillParams, requestOf, withReadBody, withTarget } from "./request.ts";
import { fill, isPlain } from "./templates.ts";
import { endpointTagOf, type Scope, Step } from "./test.ts";
import { contentOf, firstByteMsOf, type Result, transfer } from "./transfer.ts";
import { type Convention, Failure, type Task, type User } from "./user.ts";

const BEFORE: Convention = { failsWithResult: true };
const AFTER: Convention = { failsWithResult: true, isUnguarded: true };

export function httpFlowOf(scenario: Loose, scope: Scope, tags: Readonly<Record<string, string>>): Task {
  const calls = (hook: string): Loose[] => listOf(scenario[hook]).map((name) => ({ function: name }));
  return sequenceOf([...calls("beforeScenario"), ...scenario["flow"], ...calls("afterScenario")], scope, (written) => {
    const request = new RequestStep(written, scenario, scope, tags);
    return (user) => request.run(user);
  });
}

/** The hooks of the scenario and of the request. Plugins run between these two lists, in the file's order. */
interface Hooks {
  readonly ofScenario: readonly string[];
  readonly own: readonly string[];
}

class RequestStep {
  readonly #scope: Scope;
  readonly #method: string;
  /** The step as written. As in Artillery, users share its `json` and `headers`, so a hook's changes persist. */
  readonly #written: Loose;
  readonly #step: Step;
  /** Returns the step for a request that expects these error statuses. A variable or a hook may choose them. */
  readonly #stepExpecting: (statuses: readonly number[]) => Step;
  readonly #hooks: { readonly before: Hooks; readonly after: Hooks; readonly onError: readonly string[] };
  readonly #plugins: readonly string[];
  readonly #isWanted: (user: User) => unknown;
  readonly #byEndpoint: Loose;
  readonly #prefix: string;
  /** Caches the last metrics-by-endpoint name, because the next request usually has the same URL and name. */
  #latest = { url: "", name: undefined as unknown, endpoint: "" };

  constructor(step: Loose, scenario: Loose, scope: Scope, tags: Readonly<Record<string, string>>) {
    const [key] = Object.keys(step) as [string];
    const written: Loose = (this.#written = isPlain(step[key]) ? step[key] : { url: step[key] });
    const url = String(written["url"] ?? written["uri"]);
    const hooks = (name: string): Hooks => ({ ofScenario: listOf(scenario[name]), own: listOf(written[name]) });
    this.#scope = scope;
    this.#method = key.toUpperCase();
    this.#hooks = {
      before: hooks("beforeRequest"),
      after: hooks("afterResponse"),
      onError: listOf(scenario["onError"]),
    };
    this.#plugins = [...new Set([...Object.keys(scope.plugins), "metrics-by-endpoint"])];
    this.#isWanted = conditionOf(written, scope);
    this.#byEndpoint = endpointOptions(scope.plugins);
    this.#prefix = endpointPrefix(scope.plugins);
    const names = [
      this.#endpointOf(withTarget(url, scope.config), written["name"]),
      written["name"],
      url.split("?")[0],
    ];
    const selected = scope.plan.thresholds.map((threshold) => threshold.tags["endpoint"]);
    const endpoint = names.map((name) => String(name).replace(/[{}]/g, "")).find((name) => selected.includes(name));
    const name = String(written["name"] ?? `${this.#method} ${url.split("?")[0]}`).slice(0, 200);
    const grouped = written["name"] === undefined ? endpointTagOf(this.#method, url.split("?")[0]!) : {};
    const own = { ...tags, ...grouped, method: this.#method, ...(endpoint && { endpoint }) };
    const [base, allTags] = scope.baseOf(name, "http", own);
    this.#step = new Step(base, allTags);
    const steps = new Map([["", this.#step]]);
    this.#stepExpecting = (statuses) =>
      steps.getOrInsertComputed(statuses.join(), () => {
        const isExpected = ({ status }: Exchange): boolean => status < 400 || statuses.includes(status);
        return new Step({ ...base, evaluation: { ...base.evaluation, isExpected } }, allTags);
      });
  }

  async run(user: User): Promise<void> {
    if (!this.#isWanted(user)) return;
    const { config, timeoutSeconds } = this.#scope;
    const written = this.#written;
    const url = withTarget(written["url"] || written["uri"], config);
    const params: Loose = { ...written, url, method: this.#method, timeout: timeoutSeconds, uuid: randomUUID() };
    if (user.context["_enableCookieJar"]) params["cookieJar"] = user.context["_jar"];
    params["https"] = { ...written["https"], ...config["tls"] };
    const { before, after } = this.#hooks;
    if (before.ofScenario.length > 0) await this.#callAll(before.ofScenario, [params], BEFORE, user);
    const isGrouped = this.#byEndpoint["groupDynamicURLs"] ?? true;
    if (isGrouped) params["defaultName"] = this.#endpointOf(params["url"], params["name"]);
    if (before.own.length > 0) await this.#callAll(before.own, [params], BEFORE, user);
    fillParams(params, written, user);
    const endpoint = isGrouped ? String(params["defaultName"]) : this.#endpointOf(params["url"], params["name"]);
    const isCaptured = written["capture"] !== undefined || written["match"] !== undefined;
    const hasHooks = after.ofScenario.length + after.own.length > 0;
    if (hasHooks || this.#hooks.onError.length > 0) withLacking(params, "requestParams.", ["agent"]);
    const isSeen = isCaptured || hasHooks || Boolean(this.#scope.context.observer);
    let result: Result;
    try {
      const sent = isStreamed(params["body"]) ? await withReadBody(params, this.#step.name, user) : params;
      // Keep the body only if something reads it. A discarded body has no size limit.
      result = await this.#send(sent, isSeen || readsBody(params["expect"]), user);
    } catch (error) {
      if (error instanceof Failure) await this.#onError(error, params, endpoint, user);
      throw error;
    }
    const isRead = isSeen || this.#plugins.includes("expect");
    const content = isRead ? this.#contentOf(result, params) : null;
    // Captures read the bytes, so the text is decoded only for others.
    const text = content !== null && (hasHooks || readsBody(params["expect"])) ? utf8Of(content) : "";
    const response: Loose = isRead ? new HookResponse(result, params, text) : {};
    const missed = isCaptured ? applyCaptures(written, content, response["headers"], user) : null;
    if (after.ofScenario.length > 0) await this.#callAll(after.ofScenario, [params, response], AFTER, user);
    for (const plugin of this.#plugins) {
      if (plugin === "expect") this.#expect(params, response, result, user);
      else if (plugin === "apdex") countApdex(result.exchange, apdexThresholdMs(config), this.#scope.metrics);
      else if (plugin === "metrics-by-endpoint" && endpoint !== "") this.#count(endpoint, result);
    }
    if (after.own.length > 0) await this.#callAll(after.own, [params, response], AFTER, user);
    if (missed !== null) throw new Failure(this.#step.name, FAILED_CAPTURE, missed).after(result);
  }

  async #callAll(hooks: readonly string[], args: readonly unknown[], how: Convention, user: User): Promise<void> {
    const all = [...args, user.context, this.#scope.metrics.emitter];
    for (const hook of hooks) await user.call(fill(hook, user.context), all, how);
  }

  #send(params: Loose, keepBody: boolean, user: User): Promise<Result> {
    const request = requestOf(params, this.#step.name, user);
    const maxRedirects = params["followRedirect"] ? (params["maxRedirects"] ?? DEFAULT_REDIRECTS) : 0;
    const hasExpectations = params["expect"] !== undefined && this.#plugins.includes("expect");
    const step = hasExpectations ? this.#stepExpecting(expectedErrorsOf(params["expect"], user.context)) : this.#step;
    return transfer({ ...request, keepBody }, { step, maxRedirects, jar: params["cookieJar"] }, user);
  }

  async #onError({ code, reason }: Failure, params: Loose, endpoint: string, user: User): Promise<void> {
    // Artillery does not call `onError` hooks for an invalid URL.
    if (code.startsWith("Invalid URL")) return;
    const { metrics } = this.#scope;
    const error = hookErrorOf(code, reason, params);
    for (const hook of this.#hooks.onError)
      await user.call(hook, [error, params, user.context, metrics.emitter], { givesValue: true });
    if (endpoint !== "") metrics.count(`${this.#prefix}.${endpoint}.errors.${code}`);
  }

  #contentOf({ request, exchange }: Result, params: Loose): Buffer {
    return request.keepBody && params["gzip"] !== false ? contentOf(exchange, this.#step.name) : exchange.body;
  }

  #expect(params: Loose, response: Loose, { request, exchange }: Result, user: User): void {
    const { metrics, plugins, context } = this.#scope;
    const options: Loose = plugins["expect"] ?? {};
    const verdicts = verdictsOf(params["expect"], response, options, user.context);
    for (const { type, check, passed } of verdicts) {
      const counter = passed ? "plugins.expect.ok" : "plugins.expect.failed";
      metrics.count(counter);
      metrics.count(`${counter}.${type}`);
      this.#step.check(`${this.#step.name}: ${check}`, passed, request, exchange);
      context.observer?.onCheck(check, passed, null);
    }
    if (!options["reportFailuresAsErrors"] || verdicts.every(({ passed }) => passed)) return;
    const name = (options["useOnlyRequestNames"] && params["name"]) || params["url"];
    throw new Failure(this.#step.name, `Failed expectations for request ${name}`, "an expectation failed").after({
      request,
      exchange,
    });
  }

  #count(endpoint: string, { exchange }: Result): void {
    const { metrics } = this.#scope;
    const timing = exchange.header("server-timing");
    if (timing !== null)
      metrics.observe(
        `${this.#prefix}.server-timing.${endpoint}`,
        Number(/total;dur=([\d.]+)/i.exec(timing)?.[1] ?? -1),
      );
    metrics.count(`${this.#prefix}.${endpoint}.codes.${exchange.status}`);
    metrics.observe(`${this.#prefix}.response_time.${endpoint}`, firstByteMsOf(exchange));
  }

  #endpointOf(url: unknown, name: unknown): string {
    if (url !== this.#latest.url || name !== this.#latest.name) {
      const endpoint = endpointName(String(url), name, this.#scope.config["target"], this.#byEndpoint);
      this.#latest = { url: String(url), name, endpoint };
    }
    return this.#latest.endpoint;
  }
}

/** `ifTrue` is an expression or a function's name. As in Artillery, the request is sent if `ifTrue` throws. */
function conditionOf({ probability, ifTrue }: Loose, { test }: Scope): (user: User) => unknown {
  let expression: ReturnType<typeof compileExpression> | undefined;
  return ({ context: { vars } }) => {
    if (probability !== undefined && Math.random() * 100 >= (Number(probability) || 0)) return false;
    if (ifTrue === undefined) return true;
    try {
      const { exports } = test.processor;
      if (ifTrue in exports) return exports[ifTrue](vars);
      return (expression ??= compileExpression(String(ifTrue)))((name) => vars[name]);
    } catch {
      return true;
    }
  };
}
