// Turns the DevTools events of one visit into the samples of k6's browser metrics. It reads the events that Playwright
// gets anyway, because Playwright's own API leaves out the protocol, the cache and the bytes.

import { monotonicMs } from "../../../timing/clock.ts";
import { headerBytes } from "../api.ts";
import type { Sample } from "../messages.ts";

// oxlint-disable-next-line typescript/no-explicit-any -- Playwright does not export the types of the protocol.
export type Params = any;

/** A page reports its Web Vitals by calling the function of this name. */
export const BINDING = "__loadswarmVital";

/** A page can call that function too, so a document keeps no more than this many values. */
const MAX_VITALS = 500;
/** A request gets this error only if the script has taken its context offline. */
const OFFLINE = "net::ERR_INTERNET_DISCONNECTED";
const VITALS = ["ttfb", "fcp", "lcp", "inp", "cls"];
const RATINGS = ["good", "needs-improvement", "poor"];

interface Open {
  readonly sent: Params;
  readonly session: string;
  response?: Params;
  respondedAt?: number;
  hasFailed?: true;
}

export class Traffic {
  readonly writtenNames = { request: new Map<string, string>(), response: new Map<string, string>() };
  /** For each URL, the headers that its latest request was really sent with. */
  readonly headersByUrl = new Map<string, object>();
  /** The ids of the frames that are whole pages. */
  readonly mainFrames = new Set<string>();
  readonly #record: (samples: Sample[]) => void;
  readonly #isRefused: (url: string) => boolean;
  readonly #open = new Map<string, Open>();
  /** The headers as they were really sent. They may be reported before their request. */
  readonly #sentHeaders = new Map<string, object>();
  /** For each session, the latest value of each vital and URL. A document gives one sample of each when it ends. */
  readonly #vitals = new Map<string, Map<string, Sample>>();

  constructor(record: (samples: Sample[]) => void, isRefused: (url: string) => boolean) {
    this.#record = record;
    this.#isRefused = isRefused;
  }

  get isNavigating(): boolean {
    return this.#open.values().some(({ sent, response }) => sent.type === "Document" && response === undefined);
  }

  take(session: string, method: string, params: Params): void {
    const open = this.#open.get(params.requestId);
    switch (method) {
      case "Network.requestWillBeSent":
        if (open !== undefined && params.redirectResponse) {
          this.#noteResponse(open, params.redirectResponse, params.timestamp);
          this.#finish(open, params.redirectResponse.encodedDataLength);
        }
        if (!/^(?:data|blob):/.test(params.request.url)) this.#open.set(params.requestId, { sent: params, session });
        return this.#noteNames("request", params.request.headers);
      case "Network.requestWillBeSentExtraInfo":
        return void this.#sentHeaders.set(params.requestId, params.headers);
      case "Network.responseReceived":
        return open && this.#noteResponse(open, params.response, params.timestamp);
      case "Network.loadingFinished":
        return open && this.#finish(open, params.encodedDataLength);
      case "Network.loadingFailed":
        if (open !== undefined && !params.canceled && params.errorText !== OFFLINE) this.#failIfPage(open);
        return open && this.#finish(open, null);
      case "Runtime.bindingCalled":
        return params.name === BINDING ? this.#noteVital(session, params.payload) : undefined;
      case "Page.frameNavigated":
        return params.frame.parentId === undefined ? this.#flush(session) : undefined;
      default:
    }
  }

  /** Call this when the script has waited in vain. */
  failUnansweredPages(): void {
    for (const open of this.#open.values()) if (open.response === undefined) this.#failIfPage(open);
  }

  /** k6 counts nothing for a page that does not arrive, so a site that is down would have no failures. */
  #failIfPage(open: Open): void {
    const { type, frameId, request } = open.sent;
    if (type !== "Document" || !this.mainFrames.has(frameId) || open.hasFailed || this.#isRefused(request.url)) return;
    open.hasFailed = true;
    const tags = { method: request.method, resource_type: type, status: String(open.response?.status ?? 0) };
    this.#record([{ metric: "browser_http_req_failed", value: 1, url: request.url, tags }]);
  }

  /** Records what is left of a page or a frame that has gone. */
  endSession(session: string): void {
    this.#flush(session);
    for (const open of this.#open.values()) if (open.session === session) this.#finish(open, null);
  }

  #flush(session: string): void {
    const vitals = this.#vitals.get(session);
    if (this.#vitals.delete(session)) this.#record([...vitals!.values()]);
  }

  #noteVital(session: string, payload: string): void {
    const [name = "", value, rating = "", id = "", url = ""] = payload.toString().split(" ");
    const vitals = this.#vitals.getOrInsertComputed(session, () => new Map());
    const isValid = VITALS.includes(name) && RATINGS.includes(rating) && Number.isFinite(Number(value));
    // What a script has put into an empty page says nothing about the target, and neither does Chromium's error page.
    if (isValid && url !== "about:blank" && !url.startsWith("chrome-error:") && vitals.size < MAX_VITALS)
      vitals.set(name + id + url, {
        metric: `browser_web_vital_${name}`,
        value: Number(value),
        url,
        tags: { rating },
        atMs: monotonicMs(),
      });
  }

  #noteNames(side: "request" | "response", headers: object): void {
    for (const name of Object.keys(headers)) this.writtenNames[side].set(name.toLowerCase(), name);
  }

  #noteResponse(open: Open, response: Params, timestamp: number): void {
    const sent = this.#sentHeaders.get(open.sent.requestId);
    if (sent !== undefined) this.headersByUrl.set(response.url, sent);
    open.response = response;
    open.respondedAt = timestamp;
    this.#noteNames("response", response.headers);
  }

  /** As in k6, a request that has not finished counts only for the bytes sent, and a duration ends with the headers. */
  #finish({ sent, response, respondedAt, hasFailed }: Open, receivedBytes: number | null): void {
    const { method, url, urlFragment = "", headers, postData = "" } = sent.request;
    const line = `${method} ${URL.parse(url)?.pathname} HTTP/1.1`;
    const value = headerBytes(this.#sentHeaders.get(sent.requestId) ?? headers, line) + Buffer.byteLength(postData);
    const ofRequest = { method, resource_type: sent.type };
    const samples: Sample[] = [{ metric: "browser_data_sent", value, url: url + urlFragment, tags: ofRequest }];
    this.#open.delete(sent.requestId);
    this.#sentHeaders.delete(sent.requestId);
    if (receivedBytes === null || response === undefined) return this.#record(samples);
    const tags = {
      ...ofRequest,
      status: String(response.status),
      proto: response.protocol ?? "",
      from_cache: String(response.fromDiskCache === true),
      from_prefetch_cache: String(response.fromPrefetchCache === true),
      from_service_worker: String(response.fromServiceWorker === true),
    };
    const add = (metric: string, amount: number) => samples.push({ metric, value: amount, url: response.url, tags });
    add("browser_http_req_duration", Math.max(0, 1000 * (respondedAt! - sent.timestamp)));
    add("browser_data_received", Math.max(0, receivedBytes));
    if (response.timing && !hasFailed)
      add("browser_http_req_failed", Number(response.status < 200 || response.status > 399));
    this.#record(samples);
  }
}
