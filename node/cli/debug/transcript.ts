// Observes the iterations of `debug`, and prints each step with its request, its response and its results.

import { printable } from "../../common/printable.ts";
import type { Exchange, PreparedRequest } from "../../load/base/driver.ts";
import type { ObservedStep, Observer } from "../../load/session/observer.ts";
import type { ErrorKind } from "../../metrics/results.ts";
import { placeOf } from "../../plan/protocols/checks.ts";
import { formatDuration } from "../../plan/syntax/units.ts";
import type { RequestStep, Scenario, Step } from "../../plan/types.ts";
import { hintFor } from "../../summary/hints.ts";
import type { Style } from "./body-lines.ts";
import { checkLine, shortened } from "./check-line.ts";
import { requestLines, responseLines, timingsOf } from "./exchange-lines.ts";

interface Tally {
  total: number;
  failed: number;
}

export class Transcript implements Observer {
  readonly #write: (text: string) => void;
  readonly #style: Style;
  readonly #tallies = { request: newTally(), check: newTally(), capture: newTally() };
  #flow: readonly Step[] = [];
  /** This counts the steps of the flow that have begun, and `#checks` counts the checks of the latest. */
  #steps = 0;
  #checks = 0;
  #request: PreparedRequest | null = null;
  /** This is the latest response of a chain of redirects. Only the next event shows whether it was the last. */
  #hop: Exchange | null = null;
  #isAnswered = false;
  /** A response is printed only after its captures, because they tell which of its values are credentials. */
  #pending: (() => readonly string[])[] = [];

  constructor(write: (text: string) => void, style: Style) {
    this.#write = write;
    this.#style = style;
  }

  get hasFailures(): boolean {
    return Object.values(this.#tallies).some(({ failed }) => failed > 0);
  }

  beginScenario({ name, flow }: Scenario): void {
    this.#flow = flow;
    this.#steps = 0;
    this.#print([`Scenario ${name}`]);
  }

  endScenario(): void {
    const left = this.#flow.slice(this.#steps).filter(({ kind }) => kind === "request").length;
    this.#print(left === 0 ? [""] : ["", `The iteration ended here, with ${counted(left, "request")} left.`, ""]);
  }

  end(): void {
    const parts = Object.entries(this.#tallies)
      .filter(([, { total }]) => total > 0)
      .map(([noun, { total, failed }]) =>
        failed > 0 ? `${failed} of ${counted(total, noun)} failed` : `${counted(total, noun)} passed`,
      );
    this.#print([`${this.hasFailures ? "✗" : "✓"} ${parts.join(", ") || "nothing was sent"}`]);
  }

  onRequest({ name }: ObservedStep, request: PreparedRequest): void {
    this.#beginStep(name);
    this.#printRequest(request);
  }

  onHop(request: PreparedRequest, exchange: Exchange): void {
    const redirect = this.#hop;
    this.#hop = exchange;
    if (redirect === null) return;
    this.#style.masking.learnHeaders(redirect.headers?.() ?? []);
    this.#print([...this.#responseLines(redirect), `  time ${timingsOf(redirect)}`, "  redirected:"]);
    this.#printRequest(request);
  }

  onUnsent({ name }: ObservedStep, kind: ErrorKind, reason: string): void {
    this.#beginStep(name);
    count(this.#tallies.request, false);
    this.#print(this.#failureLines(kind, 0, reason));
  }

  onResponse(_: ObservedStep, exchange: Exchange, isFailed: boolean): void {
    const { error, status } = exchange;
    count(this.#tallies.request, !isFailed);
    this.#isAnswered = error === null;
    this.#style.masking.learnHeaders(exchange.headers?.() ?? []);
    this.#pending.push(() => [
      ...this.#responseLines(exchange),
      ...this.#noteLines(exchange),
      `  time ${timingsOf(exchange)}`,
      ...(isFailed ? this.#failureLines(error ?? "status", status, exchange.reason()) : []),
    ]);
  }

  onCheck(_: string, passed: boolean, actual: string | null): void {
    const step = this.#step;
    const check = step.checks[this.#checks++]!;
    // The default name of a check repeats the name of its step.
    const name = check.name.startsWith(`${step.name}: `) ? check.name.slice(step.name.length + 2) : check.name;
    count(this.#tallies.check, passed);
    this.#pending.push(() => [`  ${checkLine({ ...check, name }, passed, actual, this.#style)}`]);
  }

  onCapture(variable: string, value: string | null): void {
    const { masking } = this.#style;
    count(this.#tallies.capture, value !== null);
    if (value === null) {
      const { source } = this.#step.captures.find((capture) => capture.variable === variable)!;
      const place = placeOf(source);
      const why = this.#isAnswered ? `${source.kind} ${place} found nothing` : "no response";
      this.#pending.push(() => [`  ✗ capture ${variable}: ${why}`]);
      return;
    }
    masking.learnCapture(variable, value);
    const mask = (text: string): string => masking.capture(variable, text);
    this.#pending.push(() => [`  ✓ capture ${variable} = ${shortened(value, mask, this.#style)}`]);
  }

  onThink(durationMs: number): void {
    this.#beginStep(`think ${formatDuration(Math.round(durationMs))} (skipped)`);
  }

  get #step(): RequestStep {
    return this.#flow[this.#steps - 1] as RequestStep;
  }

  #beginStep(name: string): void {
    this.#print(["", `[${this.#steps + 1}/${this.#flow.length}] ${name}`]);
    this.#steps++;
    this.#checks = 0;
    this.#hop = null;
    this.#isAnswered = false;
  }

  #printRequest(request: PreparedRequest): void {
    this.#request = request;
    this.#style.masking.learnRequest(request);
    this.#print(requestLines(this.#step.protocol, request, this.#style).map((line) => `  > ${line}`));
  }

  #responseLines(exchange: Exchange): string[] {
    return responseLines(this.#step.protocol, exchange, this.#style).map((line) => `  < ${line}`);
  }

  /** Explains what the response does not show by itself. */
  #noteLines({ error }: Exchange): string[] {
    const { message } = this.#request!;
    if (error === "too_large")
      return ["  debug keeps every body, whereas a run keeps only those that it checks or captures"];
    if (message === undefined || error !== null) return [];
    if (!message.awaitsReply) return ["  sent; the step awaits no reply"];
    return message.mqtt === undefined ? [] : ["  acknowledged by the broker"];
  }

  #failureLines(kind: string, status: number, reason: string): string[] {
    const hint = hintFor({ kind, status, reason });
    // The reason of a gRPC call begins with its code, which says more than the HTTP status that it counts as.
    const unexpected = this.#step.protocol === "grpc" ? "unexpected code" : `unexpected status ${status}`;
    const what = kind === "status" ? unexpected : `error ${kind}`;
    return [`  ✗ ${what}: ${this.#style.masking.text(reason)}`, ...(hint === null ? [] : [`    ${hint}`])];
  }

  /** Prints the pending lines and then these. A line feed in a line is escaped, so a target cannot forge lines. */
  #print(lines: readonly string[]): void {
    const all = [...this.#pending.splice(0).flatMap((render) => render()), ...lines];
    this.#write(all.map((line) => `${printable(line).trimEnd()}\n`).join(""));
  }
}

function newTally(): Tally {
  return { total: 0, failed: 0 };
}

function count(tally: Tally, passed: boolean): void {
  tally.total++;
  if (!passed) tally.failed++;
}

function counted(total: number, noun: string): string {
  return `${total} ${noun}${total === 1 ? "" : "s"}`;
}
