// Observes the iterations of `debug`, and prints a line for each step that passed and the whole of one that failed.

import { printable } from "../../common/printable.ts";
import type { LogLine } from "../../engine/resources.ts";
import type { ObservedStep, Observer } from "../../engine/session/observer.ts";
import type { ErrorKind } from "../../metrics/results.ts";
import { placeOf } from "../../plan/protocols/checks.ts";
import { allRequestsOf } from "../../plan/requests.ts";
import { formatDuration } from "../../plan/syntax/units.ts";
import type { Check, Plan, RequestStep, Step } from "../../plan/types.ts";
import type { Exchange, PreparedRequest } from "../../protocols/contract/driver.ts";
import { counted } from "../../summary/format.ts";
import { hintFor } from "../../summary/judging/hints.ts";
import type { TestKind } from "../../summary/judging/test-kind.ts";
import type { Style } from "./body-lines.ts";
import { checkLine, shortened } from "./check-line.ts";
import { passedLine, requestLines, responseLines, statusLine, timingsOf } from "./exchange-lines.ts";

interface Tally {
  total: number;
  failed: number;
}

/** A step that has started, and the events observed for it so far. */
interface Begun {
  readonly step: ObservedStep;
  readonly title: string;
  request: PreparedRequest | null;
  /** The latest response in a chain of redirects. Only the next event shows whether it was the final response. */
  hop: Exchange | null;
  /** The step's checks that have been reported so far. */
  readonly checks: Check[];
  isAnswered: boolean;
  /** The lines that are printed only if the step fails. It is null once they are printed as they come. */
  held: string[] | null;
  /** The first lines of the step's requests, of which there are several after a redirect. */
  readonly sent: string[];
  readonly captured: string[];
}

export class Transcript implements Observer {
  readonly #write: (text: string) => void;
  readonly #style: Style;
  readonly #tallies = { request: newTally(), check: newTally(), capture: newTally() };
  readonly #test: TestKind;
  readonly #isVerbose: boolean;
  /** The plan's request steps, by name. Empty for a script. */
  readonly #planned: ReadonlyMap<string, RequestStep>;
  /** The steps of the current scenario, setup or teardown. Null unless every step runs exactly once and in order. */
  #flow: readonly Step[] | null = null;
  /** The number of steps that have begun in the current section. */
  #steps = 0;
  /** Requests that are waiting for a response. `parallel` and `http.batch` can have several at once. */
  #open: Begun[] = [];
  /** The latest requests that were sent together. If the test fails outside a step, they are the likely cause. */
  #latest: Begun[] = [];
  /** The step of each response, since a script may check a response after it has sent further requests. */
  readonly #answered = new WeakMap<Exchange, Begun>();
  /** The step that the most recently printed lines belong to. */
  #current: Begun | null = null;
  /** The titles of the sections that have failed. */
  readonly #failed = new Set<string>();
  #title = "";
  /** Lines that are not printed yet. A response waits for its captures, because captured secrets must be masked. */
  #pending: (() => readonly string[])[] = [];

  constructor(write: (text: string) => void, style: Style, plan: Plan, isVerbose: boolean) {
    this.#isVerbose = isVerbose;
    this.#write = write;
    this.#style = style;
    this.#test = plan.hasCode ? "script" : "plan";
    this.#planned = new Map(allRequestsOf(plan).map(({ step }) => [step.name, step]));
  }

  get hasFailures(): boolean {
    return this.#failed.size > 0 || Object.values(this.#tallies).some(({ failed }) => failed > 0);
  }

  /** Starts a section, which is a scenario, setup or teardown. `flow` is empty for a script. */
  beginSection(title: string, flow: readonly Step[]): void {
    const isFlat = flow.length > 0 && flow.every(({ kind }) => kind === "request" || kind === "think");
    this.#flow = isFlat ? flow : null;
    this.#title = title;
    this.#steps = 0;
    this.#open = [];
    this.#latest = [];
    this.#print([title]);
  }

  endSection(): void {
    for (const unanswered of this.#open) this.#reveal(unanswered);
    const left = (this.#flow ?? []).slice(this.#steps).filter(({ kind }) => kind === "request").length;
    this.#print(left === 0 ? [""] : ["", `The iteration ended here, with ${counted(left, "request")} left.`, ""]);
  }

  /** Prints a line of a script's console. */
  log({ level, text }: LogLine): void {
    const [first, ...rest] = this.#style.masking.text(text).split("\n");
    this.#print([`  ${level}: ${first}`, ...rest.map((line) => `  ${line}`)]);
  }

  /** Prints why the section has failed. */
  fail(why: string): void {
    this.#failed.add(this.#title);
    this.#revealLatest();
    const [first, ...rest] = this.#style.masking.text(why).split("\n");
    this.#print(["", `✗ ${first}`, ...rest]);
  }

  end(): void {
    const parts = Object.entries(this.#tallies)
      .filter(([, { total }]) => total > 0)
      .map(([noun, { total, failed }]) =>
        failed > 0 ? `${failed} of ${counted(total, noun)} failed` : `${counted(total, noun)} passed`,
      );
    parts.push(...[...this.#failed].map((title) => `${title[0]!.toLowerCase()}${title.slice(1)} failed`));
    this.#print([`${this.hasFailures ? "✗" : "✓"} ${parts.join(", ") || "nothing was sent"}`]);
  }

  onRequest(step: ObservedStep, request: PreparedRequest): void {
    const begun = this.#begin(step);
    if (this.#open.length === 0) this.#latest = [];
    this.#latest.push(begun);
    this.#open.push(begun);
    this.#printRequest(begun, request);
  }

  onHop(request: PreparedRequest, exchange: Exchange): void {
    const begun = this.#senderOf(request);
    if (begun === undefined) return;
    const redirect = begun.hop;
    begun.hop = exchange;
    if (redirect === null) return;
    this.#resume(begun);
    this.#style.masking.learnHeaders(redirect.headers?.() ?? []);
    const cause = redirect.status === 401 ? "  sent again with credentials:" : "  redirected:";
    this.#detail(begun, () => [...this.#responseLines(begun, redirect), `  time ${timingsOf(redirect)}`, cause]);
    this.#print([]);
    this.#printRequest(begun, request);
  }

  onUnsent(step: ObservedStep, kind: ErrorKind, reason: string): void {
    count(this.#tallies.request, false);
    const begun = this.#begin(step);
    this.#latest = [begun];
    this.#reveal(begun);
    this.#print(this.#failureLines(begun, kind, 0, reason));
  }

  onResponse(step: ObservedStep, exchange: Exchange, isFailed: boolean): void {
    const { error, status } = exchange;
    const begun =
      this.#open.find(({ hop }) => hop === exchange) ??
      this.#open.find((one) => one.step.name === step.name) ??
      this.#begin(step);
    this.#open = this.#open.filter((one) => one !== begun);
    this.#answered.set(exchange, begun);
    this.#resume(begun);
    count(this.#tallies.request, !isFailed);
    begun.isAnswered = error === null;
    this.#style.masking.learnHeaders(exchange.headers?.() ?? []);
    if (isFailed) this.#reveal(begun);
    this.#brief(begun, () => this.#factsOf(begun, exchange));
    this.#detail(begun, () => [
      ...this.#responseLines(begun, exchange),
      ...noteLines(begun.request, exchange),
      `  time ${timingsOf(exchange)}`,
      ...(isFailed ? this.#failureLines(begun, error ?? "status", status, exchange.reason()) : []),
    ]);
  }

  onCheck(given: string, passed: boolean, actual: string | null, checked: Exchange | null = null): void {
    count(this.#tallies.check, passed);
    const step = this.#step;
    // A script's check belongs to no step, so print only its name and result.
    if (step === undefined) {
      if (!passed) this.#revealChecked(checked);
      if (!passed || this.#isVerbose) this.#print([`  ${passed ? "✓" : "✗"} check ${this.#style.masking.text(given)}`]);
      return;
    }
    if (!passed) this.#reveal(this.#current!);
    const reported = this.#current!.checks;
    const check = step.checks.find((one) => one.name === given && !reported.includes(one))!;
    reported.push(check);
    // A check's default name starts with the step's name, so strip that prefix.
    const name = check.name.startsWith(`${step.name}: `) ? check.name.slice(step.name.length + 2) : check.name;
    this.#detail(this.#current!, () => [`  ${checkLine({ ...check, name }, passed, actual, this.#style)}`]);
  }

  onCapture(variable: string, value: string | null, problem?: string | null, nearest = ""): void {
    const { masking } = this.#style;
    count(this.#tallies.capture, value !== null);
    if (value === null) {
      const { source } = this.#step!.captures.find((capture) => capture.variable === variable)!;
      const place = placeOf(source);
      const why = this.#current!.isAnswered ? (problem ?? `${source.kind} ${place} found nothing`) : "no response";
      this.#reveal(this.#current!);
      this.#pending.push(() => [`  ✗ capture ${variable}: ${why}${nearest && ` (${nearest})`}`]);
      return;
    }
    masking.learnCapture(variable, value);
    const mask = (text: string): string => masking.capture(variable, text);
    this.#current!.captured.push(variable);
    this.#detail(this.#current!, () => [`  ✓ capture ${variable} = ${shortened(value, mask, this.#style)}`]);
  }

  onCall(name: string, durationMs: number, error: string | null): void {
    count(this.#tallies.request, error === null);
    const begun = this.#begin({ name, protocol: "http" });
    const took = formatDuration(Math.round(durationMs));
    this.#latest = [begun];
    if (error !== null) this.#reveal(begun);
    const outcome = error === null ? "✓ the call took" : `✗ ${this.#style.masking.text(error)}, after`;
    this.#brief(begun, () => ["", `the call took ${took}`]);
    this.#detail(begun, () => [`  ${outcome} ${took}`]);
    this.#print([]);
  }

  onThink(durationMs: number): void {
    this.#begin({ name: `think ${formatDuration(Math.round(durationMs))} (skipped)`, protocol: "http" });
  }

  onFailed(step: string, reason: string): void {
    this.fail(`The iteration failed at ${step}: ${reason}`);
  }

  get #step(): RequestStep | undefined {
    return this.#current === null ? undefined : this.#planned.get(this.#current.step.name);
  }

  #begin(step: ObservedStep): Begun {
    const total = this.#flow === null ? "" : `/${this.#flow.length}`;
    const title = `[${++this.#steps}${total}] ${step.name}`;
    const held = this.#isVerbose ? null : [];
    const begun = {
      step,
      title,
      request: null,
      hop: null,
      checks: [],
      isAnswered: false,
      held,
      sent: [],
      captured: [],
    };
    this.#detail(begun, () => ["", this.#masked(begun, title)]);
    this.#print([]);
    return (this.#current = begun);
  }

  #resume(begun: Begun): void {
    if (begun !== this.#current) this.#print(begun.held ? [] : ["", `${this.#masked(begun, begun.title)} (continued)`]);
    this.#current = begun;
  }

  /** Adds lines that are printed only as a part of the whole step. */
  #detail(begun: Begun, render: () => readonly string[]): void {
    this.#pending.push(() => {
      if (begun.held === null) return render();
      begun.held.push(...render());
      return [];
    });
  }

  /** Adds the line of a step that passes. Its checks and captures come later, and may still make it fail. */
  #brief(begun: Begun, facts: () => string[]): void {
    this.#pending.push(() => (begun.held ? [passedLine(this.#masked(begun, begun.step.name), facts())] : []));
  }

  #factsOf({ step, sent, captured }: Begun, exchange: Exchange): string[] {
    const hasStatus = step.protocol === "http" || step.protocol === "sse";
    return [
      sent[0] ?? "",
      sent.at(-1) === sent[0] ? "" : `redirected to ${sent.at(-1)}`,
      hasStatus ? statusLine(exchange.status) : "",
      `${(exchange.endMs - exchange.startMs).toFixed(1)} ms`,
      captured.length === 0 ? "" : `captured ${captured.join(" and ")}`,
    ];
  }

  /** Prints the whole of a step. Pending lines belong to the current step, so they follow its held ones. */
  #reveal(begun: Begun): void {
    const { held } = begun;
    if (held === null) return;
    if (begun !== this.#current) this.#print([]);
    begun.held = null;
    this.#pending.unshift(() => held);
    this.#current = begun;
  }

  #revealChecked(exchange: Exchange | null): void {
    const begun = exchange === null ? undefined : this.#answered.get(exchange);
    if (begun === undefined) return this.#revealLatest();
    this.#reveal(begun);
    this.#resume(begun);
  }

  /** If one of the latest requests has failed itself, it explains the failure. */
  #revealLatest(): void {
    if (this.#latest.every(({ held }) => held !== null)) for (const begun of this.#latest) this.#reveal(begun);
  }

  /** Masks a text with a step's name. That of a script's request is a URL, which may have credentials. */
  #masked({ step }: Begun, text: string): string {
    return this.#planned.has(step.name) ? text : this.#style.masking.text(text);
  }

  /** Finds the step that sent a request, either as its first request or by following a redirect. */
  #senderOf({ origin, path }: PreparedRequest): Begun | undefined {
    if (this.#open.length === 1) return this.#open[0];
    return this.#open.find(({ request, hop }) => {
      if (hop === null) return request!.origin === origin && request!.path === path;
      const headers = hop.headers?.() ?? [];
      const location = headers[headers.findIndex((name, i) => i % 2 === 0 && name.toLowerCase() === "location") + 1];
      const url = URL.parse(location ?? "", request!.origin + request!.path);
      return url !== null && url.pathname + url.search === path;
    });
  }

  #printRequest(begun: Begun, request: PreparedRequest): void {
    begun.request = request;
    this.#style.masking.learnRequest(request);
    const lines = requestLines(begun.step.protocol, request, this.#style);
    begun.sent.push(lines[0]!);
    this.#detail(begun, () => lines.map((line) => `  > ${line}`));
    this.#print([]);
  }

  #responseLines({ step }: Begun, exchange: Exchange): string[] {
    return responseLines(step.protocol, exchange, this.#style).map((line) => `  < ${line}`);
  }

  #failureLines({ step }: Begun, kind: string, status: number, reason: string): string[] {
    const hint = hintFor({ kind, status, reason }, undefined, this.#test);
    // For gRPC, omit the equivalent HTTP status, because `reason` starts with the more precise gRPC code.
    const unexpected = step.protocol === "grpc" ? "unexpected code" : `unexpected status ${status}`;
    const what = kind === "status" ? unexpected : `error ${kind}`;
    return [`  ✗ ${what}: ${this.#style.masking.text(reason)}`, ...(hint === null ? [] : [`    ${hint}`])];
  }

  /** Prints the pending lines and then `lines`. Line feeds within a line are escaped, so a target cannot forge lines. */
  #print(lines: readonly string[]): void {
    const all = [...this.#pending.splice(0).flatMap((render) => render()), ...lines];
    if (all.length > 0) this.#write(all.map((line) => `${printable(line).trimEnd()}\n`).join(""));
  }
}

/** Returns notes that explain a missing or unusual response. */
function noteLines(request: PreparedRequest | null, { error, errorCode }: Exchange): string[] {
  const message = request?.message;
  if (request?.isObserved === true)
    return ["  a package sent this, so its bodies and the headers that it adds last are not shown"];
  if (error === "too_large" || errorCode === "OVER_BUDGET")
    return ["  debug keeps every body, whereas a run keeps only those that it checks or captures"];
  if (message === undefined || error !== null) return [];
  if (["CONNECT", "CLOSE", "GET"].includes(request!.method)) return [];
  if (!message.awaitsReply) return ["  sent; the step awaits no reply"];
  return message.mqtt === undefined ? [] : ["  acknowledged by the broker"];
}

function newTally(): Tally {
  return { total: 0, failed: 0 };
}

function count(tally: Tally, passed: boolean): void {
  tally.total++;
  if (!passed) tally.failed++;
}
