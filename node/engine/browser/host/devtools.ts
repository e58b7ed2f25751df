// Starts Chromium, and carries the DevTools protocol between it and Playwright. Each visit reads the events of its own
// pages on the way.

import { spawn } from "node:child_process";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";
import type { ConnectOverCDPTransport } from "playwright-core";
import { keepText } from "../../child/output.ts";
import type { BrowserSettings } from "../messages.ts";
import { BINDING, type Params, type Traffic } from "./traffic.ts";

/** Playwright counts its commands from 1, and never sees the answers to ours. */
const FIRST_OWN_ID = 2 ** 30;
const MAX_STDERR_LENGTH = 4096;

export interface Watcher {
  readonly traffic: Traffic;
  readonly hasTouch: boolean;
}

export class DevTools implements ConnectOverCDPTransport {
  onmessage?: (message: object) => void;
  /** A visit enters itself here, under the address of its proxy, before it asks for a context. */
  readonly byProxy = new Map<string, Watcher>();
  readonly #input: Writable;
  readonly #byCommand = new Map<number, Watcher | undefined>();
  readonly #byContext = new Map<string, Watcher | undefined>();
  readonly #sessions = new Map<string, { readonly watcher: Watcher; readonly targetId: string }>();
  readonly #pending = new Map<number, (message: Params) => void>();
  #nextId = FIRST_OWN_ID;

  constructor({ path, flags }: BrowserSettings, onEnded: (why: string) => void) {
    const profile = `--user-data-dir=${join(process.cwd(), "profile")}`;
    const child = spawn(path, [...flags, profile], { stdio: ["ignore", "ignore", "pipe", "pipe", "pipe"] });
    const stderr = keepText(child.stderr!, "last", MAX_STDERR_LENGTH);
    child.on("error", (error) => onEnded(error.message));
    child.on("exit", (code, signal) => {
      const cause =
        /^.*FATAL.*?\] (.*)/m.exec(stderr.text)?.[1] ?? (signal ? "" : stderr.text.trim().split("\n").at(-1));
      const advice = /sandbox|namespace/i.test(cause!)
        ? " To run it without its sandbox, set K6_BROWSER_ARGS=no-sandbox."
        : "";
      onEnded(`Chromium ended with ${signal ?? `exit code ${code}`}${cause && `: ${cause}`}${advice}`);
    });
    this.#input = (child.stdio[3] as Writable).on("error", () => {});
    let rest = "";
    (child.stdio[4] as Readable)
      .setEncoding("utf8")
      .on("error", () => {})
      .on("data", (text: string) => {
        const parts = text.split("\0");
        parts[0] = rest + parts[0];
        rest = parts.pop()!;
        for (const part of parts) this.#receive(JSON.parse(part));
      });
  }

  send(message: Params): void {
    const { id, method, params, sessionId } = message;
    if (method === "Target.createBrowserContext") this.#byCommand.set(id, this.byProxy.get(params.proxyServer));
    if (method === "Target.disposeBrowserContext") this.#byContext.delete(params.browserContextId);
    // k6 can tap in any context. Playwright is therefore told that each has a touch screen, but a page only if it has.
    if (method === "Emulation.setTouchEmulationEnabled")
      params.enabled = this.#sessions.get(sessionId)?.watcher.hasTouch ?? false;
    // k6 sends no client hints, and Playwright's would add 100 bytes to each request.
    if (method === "Emulation.setUserAgentOverride") delete params.userAgentMetadata;
    this.#input.write(`${JSON.stringify(message)}\0`);
  }

  close(): void {}

  ask(method: string, params: object = {}, sessionId?: string): Promise<Params> {
    const id = this.#nextId++;
    this.send({ id, method, params, sessionId });
    return new Promise((answer) => this.#pending.set(id, answer));
  }

  #receive(message: Params): void {
    const { id, method, params, sessionId, result } = message;
    if (id >= FIRST_OWN_ID) {
      this.#pending.get(id)?.(result);
      return void this.#pending.delete(id);
    }
    if (this.#byCommand.has(id)) this.#byContext.set(result?.browserContextId, this.#byCommand.get(id));
    this.#byCommand.delete(id);
    if (method === "Target.attachedToTarget") this.#attach(params);
    else if (method === "Target.detachedFromTarget") {
      this.#sessions.get(params.sessionId)?.watcher.traffic.endSession(params.sessionId);
      this.#sessions.delete(params.sessionId);
    } else if (method !== undefined) this.#sessions.get(sessionId)?.watcher.traffic.take(sessionId, method, params);
    // As in k6, the event `console` has only what the page has logged, and not Chromium's own remarks.
    if (params?.name === BINDING || method === "Log.entryAdded") return;
    // Playwright hides from events and routes what ends with this name. It drops the empty fragment afterwards.
    if (params?.request?.url.endsWith("/favicon.ico"))
      params.request = { ...params.request, url: `${params.request.url}#` };
    // Playwright expects the promises of one message to have run before the next arrives.
    setImmediate(() => this.onmessage?.(message));
  }

  #attach({ sessionId, targetInfo: { type, targetId, browserContextId } }: Params): void {
    const watcher = this.#byContext.get(browserContextId);
    // A further session of a page would report its requests again.
    if (watcher === undefined || this.#sessions.values().some((one) => one.targetId === targetId)) return;
    if (!["page", "iframe", "worker"].includes(type)) return;
    this.#sessions.set(sessionId, { watcher, targetId });
    if (type === "page") watcher.traffic.mainFrames.add(targetId);
    if (type !== "worker") void this.ask("Runtime.addBinding", { name: BINDING }, sessionId);
  }
}
