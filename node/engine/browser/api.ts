// The table of k6's browser API. A load thread builds a script's objects from it, and the browser process runs nothing
// that it does not list. A row without a function calls Playwright's method of the same name.
//
// A script must not reach the agent's disk, so a method with an option that names a file passes on only listed options.

import type { Browser, BrowserContext, ConsoleMessage, Frame, Locator, Page, Request, Response } from "playwright-core";
import type { Route } from "playwright-core";
import { mapValues } from "../../plan/syntax/is-map.ts";

/** What a row needs besides Playwright's object. */
export interface Helpers {
  readonly context: BrowserContext | null;
  readonly userAgent: string;
  newContext(options: Options): Promise<BrowserContext>;
  /** Closes pages after they have reported their Web Vitals. */
  closePages(pages: readonly Page[]): Promise<void>;
  /** Waits until a document has reported its first paint, which would be lost if it were left before. */
  untilPainted(document: Page | Frame): Promise<unknown>;
  command(page: Page, method: string, params: object): Promise<unknown>;
  /** Gives the names of headers the case in which they were sent, as k6 does. */
  asWritten(headers: Record<string, string>, side: "request" | "response"): Record<string, string>;
  readonly traffic: { readonly headersByUrl: ReadonlyMap<string, object> };
  /** The browser itself sees only the proxy. */
  addressOf(url: string): { ipAddress: string; port: number } | null;
  explain(error: string, url?: string): string;
}

// oxlint-disable-next-line typescript/no-explicit-any -- These come from a script, and Playwright validates them.
type Given = any;
type Options = Record<string, Given>;
type Run<T> = (target: T, args: Given[], helpers: Helpers) => unknown;

export interface Row {
  /**
   * A "call" returns a promise, and a "setting" nothing. A "state" returns what the browser process has last reported. A
   * "step" returns an object of the kind `gives` without asking the browser, and a "part" is a property that holds one.
   */
  readonly mode: "call" | "setting" | "state" | "step" | "part";
  readonly gives?: string;
  /** The first argument is a function that runs in the page, so its text is sent. */
  readonly hasCode?: true;
  readonly run?: Run<Given>;
  /** Checks the arguments in the load thread, so that a method that returns no promise can throw. */
  readonly check?: (args: Given[]) => void;
  /** How the method differs from k6's. The first call logs it. */
  readonly warning?: string;
}

const rows = (names: string, row: Row): Record<string, Row> =>
  Object.fromEntries(names.split(/\s+/).map((name) => [name, row]));
const calls = (names: string): Record<string, Row> => rows(names, { mode: "call" });
const states = (names: string): Record<string, Row> => rows(names, { mode: "state" });
const call = <T>(run: Run<T>): Row => ({ mode: "call", run });
const state = <T>(run: Run<T>): Row => ({ mode: "state", run });
const leaving = <T extends Page | Frame>(run: Run<T>): Row =>
  call<T>((target, args, helpers) => helpers.untilPainted(target).then(() => run(target, args, helpers)));
const code = (run: Run<Given>): Row => ({ mode: "call", hasCode: true, run });

export function only(options: Options | null | undefined, names: string): Options {
  return Object.fromEntries(
    names.split(/\s+/).flatMap((name) => (options?.[name] == null ? [] : [[name, options[name]]])),
  );
}

const TAKES_TEXT = /^(?:fill|type|press|pressSequentially|insertText)$/;
const TAKES_NUMBER = /^(?:nth|waitForTimeout|setDefault\w*Timeout)$/;

/** k6 converts an argument to the type that a method needs, which matters for data files and `__ENV`. Playwright does not. */
export function converted(method: string, args: Given[]): Given[] {
  return args.map((value) => {
    if (typeof value === "number" && TAKES_TEXT.test(method)) return String(value);
    if (typeof value === "string" && TAKES_NUMBER.test(method)) return Number(value);
    if (method === "setExtraHTTPHeaders") return mapValues(Object(value), String);
    const hasTimeout = typeof value?.timeout === "string" && !method.startsWith("evaluate");
    return hasTimeout ? { ...value, timeout: Number(value.timeout) || undefined } : value;
  });
}

function webUrl(url: unknown): string {
  if (/^(?:https?:|data:|about:blank(?:$|[?#]))/.test(URL.parse(String(url))?.href ?? "")) return String(url);
  throw new Error(`${JSON.stringify(url)} cannot be opened: a page needs a whole URL with http, https or data`);
}

/** Playwright sends a function's text to the page, so this process never evaluates it. k6 passes several arguments. */
function inPage(text: string, hasSelf = false): Given {
  const [head, args] = hasSelf ? ["$self, $args", "[$self, ...$args]"] : ["$args", "$args"];
  const source = `(${head}) => ((f, a) => typeof f === "function" ? f(...a) : f)((${text.replace(/[;\s]+$/, "")}\n), ${args})`;
  return Object.assign(() => {}, { toString: () => source });
}

const evaluation = (hasSelf: boolean): Record<string, Row> => ({
  evaluate: code((target, [text, ...args]) => target.evaluate(inPage(text, hasSelf), args)),
  evaluateHandle: code((target, [text, ...args]) => target.evaluateHandle(inPage(text, hasSelf), args)),
});

const filesOf = (given: unknown): Options[] =>
  [given ?? []].flat().map((file: Options) => {
    if (typeof file.buffer !== "string") throw new Error("a file needs a name, a mimeType and a buffer in Base64");
    return {
      name: file.name,
      mimeType: file.mimeType ?? file.mimetype ?? "",
      buffer: Buffer.from(file.buffer, "base64"),
    };
  });

const screenshot = call<Page>((target, [options]) => {
  const isJpeg = /jpe?g$/i.test(options?.type ?? options?.format ?? options?.path ?? "");
  const kept = only(options, `fullPage clip omitBackground timeout${isJpeg ? " quality" : ""}`);
  return target.screenshot({ ...kept, type: isJpeg ? "jpeg" : "png", caret: "initial" });
});

const eventIn = (names: string, name: string): Given => {
  if (names.split(" ").includes(name)) return name;
  throw new Error(`the event ${JSON.stringify(name)} is none of ${names.replaceAll(" ", ", ")}`);
};
const PAGE_EVENTS = "console request response requestfinished requestfailed";

/** k6 compares a string with the whole URL, where Playwright would read it as a glob. */
const matcherOf = (url: unknown): Given =>
  typeof url === "string" ? new RegExp(url === "" ? "" : `^${RegExp.escape(url)}$`) : url;

/** The mouse events of two such calls at once would mix, so each waits for the visit's previous one. */
const lastChecks = new WeakMap<Helpers, Promise<unknown>>();
const checking = (method: string): Row =>
  call<Given>((target, args, helpers) => {
    const run = () => target[method](...args.map((each) => each ?? undefined));
    return lastChecks.set(helpers, Promise.resolve(lastChecks.get(helpers)).then(run, run)).get(helpers);
  });

const ELEMENT = {
  ...Object.fromEntries(["check", "setChecked", "uncheck"].map((method) => [method, checking(method)])),
  ...calls(`click dblclick dispatchEvent fill focus getAttribute hover innerHTML innerText inputValue
  isChecked isDisabled isEnabled isHidden isVisible press selectOption tap textContent type`),
  // Playwright throws for an element that is no field, where k6 answers.
  isEditable: call<Given>(async (target, args) => {
    const selector = "goto" in target ? [args[0]] : [];
    return (await target.isEnabled(...args)) && (await target.getAttribute(...selector, "readonly")) === null;
  }),
};

const LOCATING = {
  ...rows("getByAltText getByLabel getByPlaceholder getByRole getByTestId getByText getByTitle locator", {
    mode: "step",
    gives: "Locator",
  }),
  frameLocator: { mode: "step", gives: "FrameLocator" },
} satisfies Record<string, Row>;

const ERROR_PAGE = { waitUntil: "commit", timeout: 500 } as const;

const DOCUMENT = {
  ...ELEMENT,
  ...LOCATING,
  ...evaluation(false),
  ...calls("$ $$ content setContent title waitForLoadState waitForSelector waitForTimeout"),
  ...states("url"),
  goto: leaving<Frame>((frame, [url, options]) =>
    frame.goto(webUrl(url), options).catch(async (error: Error) => {
      // Chromium then opens its error page, which would interrupt the script's next navigation.
      if (error.name !== "TimeoutError") await frame.waitForNavigation(ERROR_PAGE).catch(() => {});
      throw error;
    }),
  ),
  setInputFiles: call<Frame>((frame, [selector, files, options]) =>
    frame.setInputFiles(selector, filesOf(files) as Given, options),
  ),
  waitForFunction: code((frame, [text, options, ...args]) => {
    const polling = typeof options?.polling === "number" ? options.polling : "raf";
    return frame.waitForFunction(inPage(text), args, { ...only(options, "timeout"), polling });
  }),
  waitForNavigation: call<Frame>((frame, [options]) =>
    frame.waitForNavigation({ ...options, url: matcherOf(options?.url) }),
  ),
  waitForURL: call<Frame>((frame, [url, options]) => frame.waitForURL(matcherOf(url), options)),
};

/** Playwright would give only the kind of a node, and k6 gives its own properties. */
const TO_JSON = `(value) => JSON.stringify(value, (_, each) => (typeof each === "function" ? {} : each))`;

const HANDLE = {
  ...evaluation(true),
  ...calls("dispose"),
  // k6 gives the value as text.
  jsonValue: call<Given>(async (handle) => {
    const value = await handle.jsonValue();
    return Object(value) === value ? handle.evaluate(inPage(TO_JSON, true), []) : String(value);
  }),
  ...states("asElement"),
  getProperties: call<Given>(async (handle) => Object.fromEntries(await handle.getProperties())),
};
const TIMEOUTS = rows("setDefaultNavigationTimeout setDefaultTimeout", { mode: "setting" });
const MESSAGE = calls("allHeaders headersArray headerValue");

/** A request of a service worker has no frame, and one that opens a popup has none yet. */
const frame = state<Request>((message) => {
  try {
    return message.frame();
  } catch {
    return null;
  }
});

const RESOURCE_TYPES =
  "Document Stylesheet Image Media Font Script TextTrack XHR Fetch EventSource WebSocket Manifest Ping Other";
const bytesOf = (body: unknown): unknown => (body instanceof Uint8Array ? Buffer.from(body) : body);
export const headerBytes = (headers: object, firstLine: string): number =>
  Object.entries(headers).reduce((sum, [name, value]) => sum + name.length + value.length + 4, firstLine.length + 2);

const IS_IN_VIEWPORT = `(element, ratio) => new Promise((done) => new IntersectionObserver(([entry], observer) => {
  observer.disconnect();
  done(entry.intersectionRatio > 0 && entry.intersectionRatio > ratio - 1e-9);
}).observe(element))`;

export const API: Readonly<Record<string, Readonly<Record<string, Row>>>> = {
  Browser: {
    ...states("isConnected version"),
    context: state<Browser>((_, __, { context }) => context),
    userAgent: state<Browser>((_, __, { userAgent }) => userAgent),
    newContext: call<Browser>((_, [options], helpers) => helpers.newContext(options ?? {})),
    newPage: call<Browser>(async (_, [options], helpers) => (await helpers.newContext(options ?? {})).newPage()),
    closeContext: call<Browser>(async (_, __, helpers) => {
      const { context } = helpers;
      if (context === null) throw new Error("no browser context is open");
      await helpers.closePages(context.pages());
      await context.close();
    }),
  },
  BrowserContext: {
    ...calls("clearCookies clearPermissions grantPermissions newPage setGeolocation setHTTPCredentials setOffline"),
    ...states("browser pages"),
    ...TIMEOUTS,
    addCookies: call<BrowserContext>((context, [cookies]) => {
      const place = (cookie: Options): string => (cookie.url ? "url" : "domain path");
      const kept = (cookie: Options) => only(cookie, `name value expires httpOnly secure sameSite ${place(cookie)}`);
      const path = (cookie: Options) =>
        cookie.url && cookie.path ? { url: new URL(cookie.path, cookie.url).href } : {};
      return context.addCookies(
        cookies.map((one: Options) => ({ ...kept(one), ...path(one), expires: one.expires > 0 ? one.expires : -1 })),
      );
    }),
    addInitScript: code((context, [script]) =>
      context.addInitScript(typeof script === "string" ? script : String(script?.content ?? "")),
    ),
    close: call<BrowserContext>((context, _, helpers) =>
      helpers.closePages(context.pages()).then(() => context.close()),
    ),
    cookies: call<BrowserContext>(async (context, urls) =>
      (await context.cookies(urls.flat())).map((cookie) => ({
        ...cookie,
        url: "",
        expires: Math.trunc(cookie.expires),
      })),
    ),
    waitForEvent: call<BrowserContext>((context, [name, options]) =>
      context.waitForEvent(eventIn("page", name), options),
    ),
  },
  Page: {
    ...DOCUMENT,
    ...calls(`bringToFront emulateMedia opener setExtraHTTPHeaders setViewportSize unrouteAll`),
    ...rows("goBack goForward", {
      mode: "call",
      warning: "Unlike in k6, goBack and goForward load the page again, because there is no back/forward cache.",
    }),
    reload: leaving<Page>((page, [options]) => page.reload(options ?? undefined)),
    ...states("context frames isClosed mainFrame viewportSize workers"),
    ...TIMEOUTS,
    keyboard: { mode: "part", gives: "Keyboard" },
    mouse: { mode: "part", gives: "Mouse" },
    touchscreen: { mode: "part", gives: "Touchscreen" },
    close: call<Page>((page, _, helpers) => helpers.closePages([page])),
    emulateVisionDeficiency: call<Page>((page, [type], { command }) =>
      command(page, "Emulation.setEmulatedVisionDeficiency", { type }),
    ),
    on: {
      mode: "setting",
      check: ([name]) => eventIn(`${PAGE_EVENTS} metric`, name),
      run: (page: Page, [name, handler]) => void page.on(eventIn(`${PAGE_EVENTS} metric`, name), handler),
    },
    route: call<Page>(
      async (page, [url, handler]) => void (await page.route(matcherOf(url), (route) => handler(route))),
    ),
    screenshot,
    throttleCPU: call<Page>((page, [{ rate }], { command }) =>
      command(page, "Emulation.setCPUThrottlingRate", { rate }),
    ),
    throttleNetwork: call<Page>(async (page, [{ latency = 0, download = -1, upload = -1 }], { command }) => {
      const conditions = { offline: false, latency, downloadThroughput: download, uploadThroughput: upload };
      await command(page, "Network.emulateNetworkConditions", conditions);
    }),
    unroute: call<Page>((page, [url]) => page.unroute(matcherOf(url))),
    waitForEvent: call<Page>((page, [name, options]) => page.waitForEvent(eventIn(PAGE_EVENTS, name), options)),
    waitForRequest: call<Page>((page, [url, options]) => page.waitForRequest(matcherOf(url), options)),
    waitForResponse: call<Page>((page, [url, options]) => page.waitForResponse(matcherOf(url), options)),
  },
  Frame: { ...DOCUMENT, ...calls("frameElement"), ...states("childFrames isDetached name page parentFrame") },
  FrameLocator: LOCATING,
  Locator: {
    ...ELEMENT,
    ...LOCATING,
    ...evaluation(true),
    ...calls("all boundingBox clear count pressSequentially waitFor"),
    ...rows("filter first last nth", { mode: "step", gives: "Locator" }),
    contentFrame: { mode: "step", gives: "FrameLocator" },
    isInViewport: call<Locator>((locator, [options]) =>
      locator.evaluate(inPage(IS_IN_VIEWPORT, true), [options?.ratio ?? 0], only(options, "timeout")),
    ),
  },
  ElementHandle: {
    ...ELEMENT,
    ...HANDLE,
    ...calls(`$ $$ boundingBox contentFrame ownerFrame scrollIntoViewIfNeeded selectText waitForElementState
      waitForSelector`),
    screenshot,
    setInputFiles: call<Given>((element, [files, options]) => element.setInputFiles(filesOf(files), options)),
  },
  JSHandle: HANDLE,
  Keyboard: calls("down insertText press type up"),
  Mouse: { ...calls("click down move up"), dblClick: call<Given>((mouse, args) => mouse.dblclick(...args)) },
  Touchscreen: calls("tap"),
  Request: {
    ...MESSAGE,
    ...calls("response"),
    ...states("isNavigationRequest method postData postDataBuffer timing url"),
    frame,
    failure: state<Request>((request, _, { explain }) => {
      const failure = request.failure();
      return failure && { errorText: explain(failure.errorText, request.url()) };
    }),
    headers: state<Request>((request, _, { asWritten }) => asWritten(request.headers(), "request")),
    resourceType: state<Request>(
      (request) => RESOURCE_TYPES.split(" ").find((type) => type.toLowerCase() === request.resourceType()) ?? "Other",
    ),
    size: state<Request>((request, _, { traffic }) => ({
      headers: headerBytes(
        traffic.headersByUrl.get(request.url()) ?? request.headers(),
        `${request.method()} ${new URL(request.url()).pathname} HTTP/1.1`,
      ),
      body: request.postDataBuffer()?.length ?? 0,
    })),
  },
  Response: {
    ...MESSAGE,
    ...calls("body headerValues json text"),
    securityDetails: call<Response>((response) =>
      response.url().startsWith("https:") ? response.securityDetails() : null,
    ),
    ...states("ok request status statusText url"),
    frame,
    headers: state<Response>((response, _, { asWritten }) => asWritten(response.headers(), "response")),
    serverAddr: call<Response>((response, _, { addressOf }) => addressOf(response.url())),
    size: call<Response>(async (response) => ({
      headers: headerBytes(await response.allHeaders(), `HTTP/1.1 200 ${response.statusText()}\r\n`),
      body: (await response.body().catch(() => [])).length,
    })),
  },
  Route: {
    ...calls("abort"),
    ...states("request"),
    continue: call<Route>((route, [options]) => {
      const { url, postData, ...rest } = only(options, "url postData headers method");
      return route.continue({ ...rest, url: url && webUrl(url), postData: bytesOf(postData) });
    }),
    fulfill: call<Route>((route, [options]) => {
      const { body, contentType, headers, status, ...unknown } = options ?? {};
      for (const name of Object.keys(unknown)) throw new Error(`there is no option ${name}`);
      return route.fulfill({ body: bytesOf(body) as Given, contentType, headers, status });
    }),
  },
  ConsoleMessage: { ...states("args page type"), text: state<ConsoleMessage>((message) => message.text()) },
  Worker: states("url"),
};
