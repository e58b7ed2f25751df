// The load thread's side of one iteration's work in the browser. It sends the script's calls and the agent's permits, and
// records what comes back.

import { randomUUID } from "node:crypto";
import { posix } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { BroadcastChannel } from "node:worker_threads";
import { MAX_TAG_VALUE_LENGTH } from "../../../../budget/limits.ts";
import type { Row } from "../../../../engine/browser/api.ts";
import { type Address, type FileToSave, FROM_BROWSER, type FromBrowser } from "../../../../engine/browser/messages.ts";
import { mapObjects, marked, type Sample, TO_BROWSER, type ToBrowser } from "../../../../engine/browser/messages.ts";
import { describeRefusal } from "../../../../net/guard.ts";
import { monotonicMs } from "../../../../timing/clock.ts";
import { BROWSER_METRICS } from "../../plan/browser.ts";
import { type Callable, SOURCE_MARK } from "../contract.ts";
import type { Outcome, Vu } from "../vu/vu.ts";
import { INSIDES, type Link, type Remote, remoteOf } from "./remote.ts";
import { CpuWaits, recordCourse } from "./vitals.ts";

/** A permit is renewed at this interval, and ends with the lease. It lasts for at most this long, in case the thread hangs. */
const PERMIT_MS = 100;
const MAX_PERMIT_MS = 5000;
/** A thread keeps this many pictures of failures, and a visit takes this many. Each costs a tenth of a second of CPU. */
const MAX_PICTURES = 10;
const MAX_PICTURES_PER_VISIT = 3;
const PICTURES_FOLDER = "loadswarm-screenshots";

const visits = new Map<string, Visit>();
const [toBrowser, fromBrowser] = [new BroadcastChannel(TO_BROWSER), new BroadcastChannel(FROM_BROWSER)];
// oxlint-disable-next-line unicorn/require-post-message-target-origin -- A channel is no window.
const post = (message: ToBrowser | FileToSave): void => toBrowser.postMessage(message);
fromBrowser.addEventListener("message", (event) => {
  const message = (event as { data: FromBrowser }).data;
  for (const visit of message.visit === null ? visits.values() : [visits.get(message.visit)]) visit?.take(message);
});
let keptPictures = 0;

type MetricMatch = { readonly url: RegExp | string; readonly method?: string };

export class Visit implements Link {
  readonly browser: Remote;
  readonly #id = randomUUID();
  readonly #vu: Vu;
  readonly #objects = new Map<number, Remote>();
  readonly #pending = new Map<number, { resolve(value: unknown): void; reject(error: Error): void; error: Error }>();
  readonly #callbacks: Callable[] = [];
  readonly #metricHandlers: Callable[] = [];
  readonly #timer = setInterval(() => this.#permit(), PERMIT_MS);
  readonly #pictures: Uint8Array[] = [];
  readonly #cpu = new CpuWaits();
  #calls = 0;

  constructor(vu: Vu) {
    this.#vu = vu;
    this.browser = remoteOf("Browser", this, { id: 0, steps: [] });
    INSIDES.get(this.browser)!.state = { context: null };
    this.#objects.set(0, this.browser);
    visits.set(this.#id, this);
    this.#permit();
  }

  encode(args: unknown[]): unknown[] {
    return mapObjects(args, (other): unknown => {
      if (INSIDES.has(other)) return marked("object", INSIDES.get(other)!.address);
      if (typeof other === "function") return marked("callback", this.#callbacks.push(other as Callable) - 1);
      if (other instanceof ArrayBuffer) return new Uint8Array(other);
      return other instanceof RegExp || other instanceof Date || ArrayBuffer.isView(other)
        ? other
        : this.encode([{ ...other }])[0];
    }) as unknown[];
  }

  call(target: Address, method: string, [first, ...rest]: unknown[], row: Row): unknown {
    if (!visits.has(this.#id))
      throw new Error(`${method} was called on an object of an earlier iteration, whose browser is closed.`);
    row.check?.([first, ...rest]);
    if (method === "on" && first === "metric") return void this.#metricHandlers.push(rest[0] as Callable);
    if (row.warning !== undefined) this.#vu.script.logOnce("warn", row.warning);
    const path = method === "screenshot" ? fileNameOf(Object(first).path) : null;
    const isCode = row.hasCode && typeof first === "function";
    const text = isCode ? this.#sourceOf(first) : first;
    let result = this.#ask(target, method, [isCode && method === "addInitScript" ? `(${text})()` : text, ...rest]);
    if (path !== null)
      result = result.then((bytes) => {
        post({ kind: "file", name: path, bytes: new Uint8Array(bytes as ArrayBuffer) });
        return bytes;
      });
    const tracked = this.#vu.loop.track(result);
    return row.mode === "setting" ? undefined : tracked;
  }

  take(message: FromBrowser): void {
    const vu = this.#vu;
    const { states = [] } = message;
    for (const [id, kind] of states)
      this.#objects.getOrInsertComputed(id, () => remoteOf(kind, this, { id, steps: [] }));
    for (const [id, , state] of states) INSIDES.get(this.#objects.get(id)!)!.state = this.#decode(state) as never;
    switch (message.kind) {
      case "result":
      case "error":
        return this.#settle(message);
      case "callback":
        return this.#callBack(message);
      case "samples":
        return message.samples.forEach((sample) => this.#record(sample));
      case "refused":
        return this.#noteRefusal(message);
      case "failed":
        this.close();
        // If the script has ended already, `finish` waits for an answer.
        if (vu.loop.failWith(new Error(message.text))) return;
        for (const { resolve } of this.#pending.values()) resolve(undefined);
        return;
      case "cpu":
        return this.#cpu.add(message);
      case "held":
        return vu.giveUp();
      default:
    }
  }

  /** Closes the pages that the script has left open, and resolves when their last samples are recorded. */
  async finish(outcome: Outcome): Promise<void> {
    const picture = this.#pictures.at(-1);
    const { actor } = this.#vu.session!;
    if (outcome.kind === "threw" && picture !== undefined && actor !== undefined && keptPictures++ < MAX_PICTURES) {
      actor.screenshot = `${PICTURES_FOLDER}/vu${actor.vu}-iteration${actor.iteration}-${this.#id.slice(0, 8)}.jpg`;
      post({ kind: "file", name: actor.screenshot, bytes: picture });
    }
    const context = this.browser["context"]!() as Remote | null;
    const hasPages = context !== null && (context["pages"]!() as unknown[]).length > 0;
    if (hasPages && visits.has(this.#id)) await this.#ask({ id: 0, steps: [] }, "closeContext", []).catch(() => {});
  }

  close(): void {
    clearInterval(this.#timer);
    if (!visits.delete(this.#id)) return;
    post({ kind: "end", visit: this.#id });
    this.#cpu.record(this.#vu.scope!.context.arena.series);
  }

  #ask(target: Address, method: string, given: unknown[]): Promise<unknown> {
    const [id, args] = [this.#calls++, this.encode(given)];
    while (args.length > 0 && args.at(-1) === undefined) args.pop();
    const wantsPicture = keptPictures < MAX_PICTURES && this.#pictures.length < MAX_PICTURES_PER_VISIT;
    post({ kind: "call", visit: this.#id, id, target, method, args, wantsPicture });
    // The error is made now, while the script's line is on the stack.
    const error = new Error();
    return new Promise((resolve, reject) => this.#pending.set(id, { resolve, reject, error }));
  }

  #settle(message: FromBrowser & { kind: "result" | "error" }): void {
    const { resolve, reject, error } = this.#pending.get(message.id)!;
    this.#pending.delete(message.id);
    if (message.kind === "result") return resolve(this.#decode(message.value));
    if (message.picture !== undefined) this.#pictures.push(message.picture);
    // Playwright's log of its attempts differs each time, and so would split one failure into many.
    const [headline, ...log] = stripVTControlCharacters(message.text).split(/\n(?:Call log:\n|=+ logs =+\n| {4}at )/);
    const awaited = /^\s*- (waiting for .*)/m.exec(log.join("\n"))?.[1];
    error.message = headline!.trim() + (awaited === undefined ? "" : ` It was ${awaited}.`);
    reject(error);
  }

  #decode(value: unknown): unknown {
    return mapObjects(value, (other) => {
      if (other instanceof Uint8Array) return new Uint8Array(other).buffer;
      return other instanceof Map ? this.#objects.get(other.get("object")) : other;
    });
  }

  #callBack({ id, callback, args }: FromBrowser & { kind: "callback" }): void {
    const { loop } = this.#vu;
    loop
      .callBack(() => this.#callbacks[callback]!(...(this.#decode(args) as unknown[])))
      .then(
        (value) => post({ kind: "returned", visit: this.#id, id, value: Boolean(value) }),
        (error) => visits.has(this.#id) && loop.failWith(error),
      );
  }

  /** Returns a function's text as it was before the compiler made it fit for a VU. */
  #sourceOf(fn: unknown): string {
    const text = Function.prototype.toString.call(fn);
    const [, start, end] = SOURCE_MARK.exec(text) ?? [];
    return start === undefined ? text : this.#vu.script.source.bundle.uncompiled!.slice(Number(start), Number(end));
  }

  /** Finds by bisection how long the agent may send from now on. */
  #permit(): void {
    const { gate } = this.#vu.scope!.context;
    const nowMs = monotonicMs();
    let untilMs = gate.isOpen(nowMs) ? nowMs : Number.NEGATIVE_INFINITY;
    for (let stepMs = MAX_PERMIT_MS / 2; stepMs > 1 && untilMs >= nowMs; stepMs /= 2)
      if (gate.isOpen(untilMs + stepMs)) untilMs += stepMs;
    post({ kind: "permit", visit: this.#id, untilMs });
  }

  #noteRefusal({ origin, isPage, code, reason }: FromBrowser & { kind: "refused" }): void {
    const vu = this.#vu;
    const refusal = { errorCode: code, reason: () => reason };
    if (!isPage)
      return vu.script.logOnce(
        "warn",
        `A page got nothing from ${describeRefusal(origin, refusal, vu.scope!.plan).text}`,
      );
    vu.refuse(origin, refusal);
  }

  #record(sample: Sample): void {
    const { metric, value, url, tags: own } = sample;
    const name = this.#nameOf(url, own["method"] ?? "GET");
    if ((name ?? url).length > MAX_TAG_VALUE_LENGTH)
      this.#vu.script.logOnce("warn", `A URL is cut to ${MAX_TAG_VALUE_LENGTH} characters in the tags url and name.`);
    const current = this.#vu.tagsToRecord("A browser");
    const named = name === null ? current.table.ofUrl(current, url) : current.with("name", name);
    const tags = named.with("url", named.get("name") ?? "").withAll(own);
    const { type } = BROWSER_METRICS.get(metric)!;
    const [{ recorder }, slot] = [tags.table, tags.slotOf(metric, type)];
    if (type === "trend") recorder.observe(slot, value);
    else if (type === "counter") recorder.add(slot, value);
    else recorder.hit(slot, value !== 0);
    recordCourse(sample, named, this.#vu.scope!.context);
  }

  /** Returns the name that the handlers of the event `metric` give a URL, or null. */
  #nameOf(url: string, method: string): string | null {
    let found: string | null = null;
    const isMatch = (match: MetricMatch): boolean =>
      url.search(match.url) >= 0 && (match.method?.trim().toUpperCase() || method) === method;
    const tag = ({ name, matches }: { name: string; matches: MetricMatch[] }): void => {
      if (matches.some(isMatch)) found = name.trim();
    };
    try {
      for (const handler of this.#metricHandlers) handler({ tag });
    } catch (error) {
      this.#vu.script.logOnce("error", this.#vu.script.describe(error));
    }
    return found;
  }
}

/** Returns the name under which the command saves a screenshot in its folder, or null if it is not to be saved. */
function fileNameOf(path: unknown): string | null {
  if (typeof path !== "string" || path === "") return null;
  const name = posix.normalize(path.replaceAll("\\", "/"));
  // The command replaces a file of that name, so that must be a picture.
  if (!/\.(?:png|jpe?g)$/i.test(name) || /^(?:\.\.?(?:\/|$)|\/|\w:)|\/$|\0/.test(name))
    throw new Error(
      `The screenshot ${JSON.stringify(path)} needs the path of a .png or .jpg file inside the current folder.`,
    );
  return name;
}
