// What one iteration has in the browser: a context, its proxy, and the objects that the script knows.

import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { Browser, BrowserContext, CDPSession, Frame, Page } from "playwright-core";
import type { ErrorDetail } from "../../../metrics/errors/error-details.ts";
import type { TargetGuard } from "../../../net/guard.ts";
import type { Network } from "../../../net/network.ts";
import { type Helpers, only } from "../api.ts";
import type { FromBrowser, ToBrowser, VisitEvent } from "../messages.ts";
import type { DevTools } from "./devtools.ts";
import { Objects } from "./objects.ts";
import { VisitProxy } from "./proxy.ts";
import { BINDING, Traffic } from "./traffic.ts";

/** Each page is a process of about 50 MB, so a page that opens popups in a loop must be stopped early. */
const MAX_PAGES = 20;
/** A page hangs if it has run no script for this many of the checks, which come once a second. It is k6's usual timeout. */
const MAX_SILENT_CHECKS = 30;
/** A visit whose thread has sent nothing for this many checks has lost that thread. */
const MAX_UNHEARD_CHECKS = 90;
/** A page gets this long for its last vitals, or for the picture of a failure. */
const LAST_WORDS_MS = 3000;
const CLOSE_AGAIN_MS = 1000;

const CONTEXT_OPTIONS = `bypassCSP colorScheme deviceScaleFactor extraHTTPHeaders geolocation httpCredentials isMobile
  ignoreHTTPSErrors javaScriptEnabled locale offline permissions reducedMotion screen viewport`;

const LIBRARY = readFileSync(
  fileURLToPath(import.meta.resolve("web-vitals")).replace(/(\.umd)?\.c?js$/, ".iife.js"),
  "utf8",
);
/** Sites tell a test from a user by `window.k6`. */
const INIT_SCRIPT = `window.k6 = { testRunId: "" }; (() => { ${LIBRARY}
  const report = ({ name, value, rating, id }) =>
    ${BINDING}([name.toLowerCase(), value, rating, id, location.href].join(" "));
  for (const name of ["TTFB", "FCP", "LCP", "INP", "CLS"]) webVitals["on" + name](report, { reportAllChanges: true });
})()`;

/**
 * Chromium reports a paint or an interaction only when its frame has been shown, which may be after the event `load`.
 * Text that is never painted, such as that of a frame out of view, costs half a second.
 */
const PAINTED_SCRIPT = `(async () => {
  const untilMs = location.href !== "about:blank" && document.body?.innerText.trim() ? performance.now() + 500 : 0;
  const isDue = () => performance.now() < untilMs && !performance.getEntriesByName("first-contentful-paint").length;
  const frame = () => new Promise((done) => { requestAnimationFrame(done); setTimeout(done, 200); });
  while (isDue() && !document.hidden) await frame();
  for (let i = 0; i < 3 && !document.hidden; i++) await frame();
})()`;

/** The library reports some values only when its page is hidden. */
const HIDE_SCRIPT = `(async () => {
  await ${PAINTED_SCRIPT};
  Object.defineProperties(document, { visibilityState: { value: "hidden" }, hidden: { value: true } });
  document.dispatchEvent(new Event("visibilitychange", { bubbles: true }));
})()`;

/** Chromium's names for the errors that the proxy has met in its place. */
const NET_ERRORS: Readonly<Record<string, string>> = {
  dns: "NAME_NOT_RESOLVED",
  refused: "CONNECTION_REFUSED",
  timeout: "CONNECTION_TIMED_OUT",
  blocked: "BLOCKED_BY_CLIENT",
};

export interface Host {
  readonly browser: Browser;
  readonly devTools: DevTools;
  readonly userAgent: string;
  readonly guard: TargetGuard;
  readonly network: Network | undefined;
  send(message: FromBrowser): void;
}

export class Visit implements Helpers {
  context: BrowserContext | null = null;
  hasTouch = false;
  readonly traffic = new Traffic(
    (samples) => this.#host.send({ kind: "samples", visit: this.#id, samples }),
    (url) => this.#refusalOf(url) !== null,
  );
  readonly #id: string;
  readonly #host: Host;
  readonly #proxy: VisitProxy;
  readonly #objects: Objects;
  readonly #answers = new Map<number, (value: unknown) => void>();
  readonly #sessions = new WeakMap<Page, Promise<CDPSession>>();
  /** How many checks each page has left unanswered. */
  readonly #silences = new WeakMap<Page, number>();
  #opening: Promise<BrowserContext> | null = null;
  #callbacks = 0;
  #unheardChecks = 0;
  #hasEnded = false;
  #hasScripts = true;

  constructor(id: string, host: Host) {
    this.#id = id;
    this.#host = host;
    this.#proxy = new VisitProxy(host.guard, host.network, () => this.#send({ kind: "held" }));
    this.#objects = new Objects(host.browser, this, (callback) => this.#callBack.bind(this, callback));
  }

  get userAgent(): string {
    return this.#host.userAgent;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  take(message: ToBrowser): void {
    this.#unheardChecks = 0;
    if (message.kind === "call") void this.#call(message);
    else if (message.kind === "permit") this.#proxy.permit(message.untilMs);
    else if (message.kind === "end") this.#end();
    else this.#answers.get(message.id)?.(message.value);
  }

  /** Call this once a second. A page cannot answer while it waits for its next document. */
  check(): void {
    if (++this.#unheardChecks > MAX_UNHEARD_CHECKS) return this.#end();
    for (const page of this.traffic.isNavigating ? [] : (this.context?.pages() ?? [])) {
      const silence = this.#silences.get(page) ?? 0;
      if (silence > MAX_SILENT_CHECKS)
        return this.#fail(`The page ${page.url()} hangs: it has not answered for ${MAX_SILENT_CHECKS} s.`);
      this.#silences.set(page, silence + 1);
      if (silence === 2) void Promise.allSettled([page.evaluate("0")]).then(() => this.#silences.delete(page));
    }
  }

  async newContext(options: Record<string, unknown>): Promise<BrowserContext> {
    if (this.#opening !== null) throw new Error("an iteration has one browser context at a time; close the first one");
    for (const name of ["proxy", "acceptDownloads", "downloadsPath"].filter((each) => options[each]))
      throw new Error(`the option ${name} is not supported, because a page may neither choose its way nor write files`);
    this.#opening = this.#open(options);
    return this.#opening.catch((error) => {
      this.#opening = null;
      throw error;
    });
  }

  async closePages(pages: readonly Page[]): Promise<void> {
    await this.#runLast(pages, HIDE_SCRIPT);
    const closed = Promise.all(pages.map((page) => page.close()));
    // Chromium forgets the order to close a page that is just changing its document.
    const repeat = setInterval(() => {
      for (const page of pages) this.command(page, "Page.close", {}).catch(() => {});
    }, CLOSE_AGAIN_MS);
    await closed.finally(() => clearInterval(repeat));
  }

  readonly untilPainted = async (document: Page | Frame): Promise<void> => {
    if (document.url() !== "about:blank" && !this.traffic.isNavigating) await this.#runLast([document], PAINTED_SCRIPT);
  };

  readonly command = async (page: Page, method: string, params: object): Promise<void> => {
    const session = await this.#sessions.getOrInsertComputed(page, () => page.context().newCDPSession(page));
    if (method.startsWith("Network.")) await session.send("Network.enable");
    await session.send(method as never, params as never);
  };

  readonly asWritten: Helpers["asWritten"] = (headers, side) => {
    const names = this.traffic.writtenNames[side];
    return Object.fromEntries(Object.entries(headers).map(([name, value]) => [names.get(name) ?? name, value]));
  };

  readonly addressOf: Helpers["addressOf"] = (url) => {
    const dialled = this.#proxy.dialledFor(url);
    return dialled !== undefined && "port" in dialled ? dialled : null;
  };

  readonly explain = (text: string, url = / at (\S+)/.exec(text)?.[1] ?? ""): string => {
    const dialled = this.#proxy.dialledFor(url);
    if (dialled === undefined || !("error" in dialled)) return text;
    const { kind, reason } = dialled.error;
    return text.replace("SOCKS_CONNECTION_FAILED", NET_ERRORS[kind] ?? `CONNECTION_FAILED (${reason})`);
  };

  /** A document without scripts measures nothing, and would never call back. */
  async #runLast(documents: readonly (Page | Frame)[], script: string): Promise<void> {
    const runs = this.#hasScripts ? documents.map((document) => document.evaluate(script)) : [];
    await Promise.race([Promise.allSettled(runs), sleep(LAST_WORDS_MS)]);
  }

  async #open(options: Record<string, unknown>): Promise<BrowserContext> {
    const { browser, devTools, userAgent } = this.#host;
    const server = `socks5://127.0.0.1:${await this.#proxy.port}`;
    this.hasTouch = options["hasTouch"] === true;
    this.#hasScripts = options["javaScriptEnabled"] !== false;
    devTools.byProxy.set(server, this);
    const context = await browser
      .newContext({
        locale: "en-US",
        ...only(options, CONTEXT_OPTIONS),
        ...only({ timezoneId: options["timezoneID"] || null }, "timezoneId"),
        userAgent: String(options["userAgent"] || userAgent),
        hasTouch: true,
        acceptDownloads: false,
        proxy: { server, bypass: "<-loopback>" },
      })
      .finally(() => devTools.byProxy.delete(server));
    this.context = context;
    context.on("close", () => (this.context = this.#opening = null));
    context.on("page", (page) => this.#watch(page));
    context.on("requestfailed", (request) => {
      const isPage = request.isNavigationRequest() && this.#isOfFirstPage(request.frame.bind(request));
      this.#noteRefusal(request.url(), isPage);
    });
    await context.addInitScript(INIT_SCRIPT);
    return context;
  }

  /** A popup's first request has no frame yet. */
  #isOfFirstPage(frameOf: () => ReturnType<Page["mainFrame"]>): boolean {
    try {
      return frameOf().parentFrame() === null;
    } catch {
      return false;
    }
  }

  #watch(page: Page): void {
    const changed = (): void => this.#send({ kind: "changed" });
    page.on("framenavigated", changed).on("framedetached", changed).on("close", changed).on("worker", changed);
    changed();
    page.on("crash", () => this.#fail(`The page ${page.url()} has crashed, perhaps because it used too much memory.`));
    page.on("websocket", (socket) => socket.on("socketerror", () => this.#noteRefusal(socket.url(), false)));
    if (page.context().pages().length > MAX_PAGES) this.#fail(`More than ${MAX_PAGES} pages or popups are open.`);
  }

  #refusalOf(url: string): ErrorDetail | null {
    const dialled = this.#proxy.dialledFor(url);
    return dialled !== undefined && "error" in dialled && dialled.error.kind === "blocked" ? dialled.error : null;
  }

  #noteRefusal(url: string, isPage: boolean): void {
    const refusal = this.#refusalOf(url);
    if (refusal === null) return;
    const { errorCode = "", reason } = refusal;
    this.#send({ kind: "refused", origin: new URL(url).origin, isPage, code: errorCode, reason });
  }

  async #call({ id, target, method, args, wantsPicture }: ToBrowser & { kind: "call" }): Promise<void> {
    try {
      this.#send({ kind: "result", id, value: this.#objects.encode(await this.#objects.call(target, method, args)) });
    } catch (error) {
      if ((error as Error).name === "TimeoutError") this.traffic.failUnansweredPages();
      const page = wantsPicture ? this.context?.pages().findLast((each) => each.url() !== "about:blank") : undefined;
      const picture = await page
        ?.screenshot({ type: "jpeg", quality: 60, timeout: LAST_WORDS_MS })
        .catch(() => undefined);
      this.#send({ kind: "error", id, text: this.explain(String((error as Error).message)), picture });
    }
  }

  #callBack(callback: number, ...args: unknown[]): Promise<unknown> {
    const id = this.#callbacks++;
    this.#send({ kind: "callback", id, callback, args: this.#objects.encode(args) as unknown[] });
    return new Promise((answer) => this.#answers.set(id, answer)).finally(() => this.#answers.delete(id));
  }

  #send(event: VisitEvent): void {
    if (!this.#hasEnded) this.#host.send({ ...event, visit: this.#id, states: this.#objects.takeStates() });
  }

  #fail(text: string): void {
    this.#send({ kind: "failed", text });
    this.#end();
  }

  /** The proxy closes first, so that nothing is sent however long the pages take. */
  #end(): void {
    this.#hasEnded = true;
    this.#proxy.close();
    this.#opening?.then((context) => context.close()).catch(() => {});
  }
}
