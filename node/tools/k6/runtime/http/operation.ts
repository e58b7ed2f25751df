// Records k6's HTTP metrics for a script's requests. Requests with the same tags share one `ScriptOperation`.

import { type CompactBody, lentBytesOf } from "../../../../bodies/compact-body.ts";
import { compactlyDecoded } from "../../../../bodies/decoding.ts";
import { reservedTags, seriesKey } from "../../../../engine/session/keys.ts";
import { Operation } from "../../../../engine/session/operation.ts";
import type { Session } from "../../../../engine/session/session.ts";
import { PHASES } from "../../../../metrics/results.ts";
import { ENDPOINT } from "../../../../metrics/series/endpoints.ts";
import { INTERNAL_PREFIX, OTHER, REQUESTS, UNTIMED } from "../../../../metrics/series/series.ts";
import type { Driver, Exchange, PreparedRequest, Setup } from "../../../../protocols/contract/driver.ts";
import { receivingMsOf } from "../../../../timing/receive-times.ts";
import type { Scope } from "../vu/scope.ts";
import type { TagSet, TagTable } from "../vu/tags.ts";
import { DECOMPRESSION, errorCodeOf, type Failure, failureOf, SWITCHED } from "./errors.ts";
import { ExpectedStatuses } from "./expected.ts";
import { headerOf } from "./headers.ts";
import { ocspOf } from "./ocsp.ts";

/** k6's tags for a request's outcome. A tag is recorded only if a threshold uses it, as it adds many metric series. */
export const OUTCOME_TAGS: Readonly<Record<string, (exchange: Exchange | null, failure: Failure | null) => string>> = {
  error: (_, failure) => failure?.message ?? "",
  error_code: (exchange, failure) => String(errorCodeOf(exchange?.status ?? 0, failure) || ""),
  ip: (exchange) => exchange?.peer?.address ?? "",
  ocsp_status: (exchange, failure) => (failure === null ? ocspOf(exchange!.peer).status : ""),
  proto: (exchange, failure) => (failure === null ? protoOf(exchange!) : ""),
  tls_version: (exchange, failure) => (failure === null ? tlsVersionOf(exchange!) : ""),
};
const SYSTEM_TAGS = new Set(["method", "status", "expected_response", "url"]);
const STANDARD_METHODS = new Set(["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"]);
/** Go, and so k6, repeats a request with one of these methods or headers if the target closes a kept connection. */
const IDEMPOTENCY_KEYS = ["Idempotency-Key", "X-Idempotency-Key"];
const RESENT_METHODS = new Set(["GET", "HEAD", "OPTIONS", "TRACE"]);

/** This stands for the status 0 of a request that gets the tag `UNTIMED`, so that its series is cached apart. */
const NOT_TIMED = -1;

export function protoOf(exchange: Exchange): string {
  return exchange.statusLine?.().split(" ", 1)[0] ?? "";
}

export function tlsVersionOf({ peer }: Exchange): string {
  return (peer?.tlsVersion ?? "").replace("TLSv", "tls").replace(/^tls1$/, "tls1.0");
}

/** Returns k6's `http_req_duration`, which leaves out the time until the connection was ready. */
export function durationOf({ startMs, endMs, writtenMs, setup }: Exchange): number {
  if (writtenMs === 0) return 0;
  if (setup === null || setup === undefined) return endMs - startMs;
  return Math.max(0, endMs - startMs - setup.blockedMs - setup.connectingMs - setup.tlsMs);
}

/** Returns k6's `http_req_blocked`, which includes the time for connecting and for the TLS handshake. */
function blockedMsOf({ blockedMs, connectingMs, tlsMs }: Setup): number {
  return blockedMs + connectingMs + tlsMs;
}

/** The request phases (such as `connecting`) and the `OUTCOME_TAGS` that the script's thresholds refer to. */
interface Selection {
  readonly phases: readonly { readonly phase: (typeof PHASES)[number]; readonly metric: string }[];
  readonly outcomeTags: readonly string[];
}

/** Caches the `Selection` per scenario, because URLs that contain ids create a `ScriptOperation` per request. */
const selections = new WeakMap<TagTable, Selection>();

function selectionOf(table: TagTable): Selection {
  const phases = PHASES.filter((phase) => table.needsAllTags(`http_req_${phase}`));
  return {
    phases: phases.map((phase) => ({ phase, metric: `${INTERNAL_PREFIX}http_req_${phase}` })),
    outcomeTags: Object.keys(OUTCOME_TAGS).filter((tag) => table.isSelectedBy(tag)),
  };
}

export class ScriptOperation extends Operation {
  override readonly ifUnread: "resend" | "fail";
  /** True if the requests have different URLs, although the script has not given them a name. */
  readonly hasManyUrls: boolean;
  readonly method: string;
  /** The statuses that count as success. If null, no status counts as a failure. */
  readonly expected: ExpectedStatuses | null;
  /** `record` sets `failure` and `decodedBody` for each request, and the caller reads them immediately afterwards. */
  failure: Failure | null = null;
  decodedBody: CompactBody | null = null;
  readonly #table: TagTable;
  readonly #outcomeTags: readonly string[];
  /** The timings, such as `connecting`, that a threshold filters by tag. Other timings are kept only per scenario. */
  readonly #selectedPhases: Selection["phases"];
  /** Caches the storage index (slot) of each status's metrics, as a flat list: status, slot, status, slot, … */
  readonly #slots: number[] = [];
  /** Caches the tag set of each status. It is only used if there are `#outcomeTags` or `#selectedPhases`. */
  #sets: Map<number, TagSet> | null = null;

  constructor(scope: Scope, driver: Driver, set: TagSet, method: string, expected: ExpectedStatuses | null) {
    const { table } = set;
    const base = scope.baseOf(set, "http", driver);
    const endpoint = set.get(ENDPOINT);
    super(base, [
      ...set.tags.filter((tag) => !SYSTEM_TAGS.has(tag.name)),
      ...(set.get("protocol") === undefined ? reservedTags({ protocol: "http" }) : []),
      // A tag with the URL would keep the URLs of an endpoint apart, so they get one only if a threshold names them.
      ...(table.isSelectedBy("url") && (endpoint === undefined || table.isReserved("url", base.name))
        ? [table.tagOf("url", base.name)]
        : []),
      STANDARD_METHODS.has(method)
        ? { name: "method", value: method, isReserved: true }
        : table.tagOf("method", method),
    ]);
    this.ifUnread = RESENT_METHODS.has(method) ? "resend" : "fail";
    this.hasManyUrls = base.name === OTHER || base.name === endpoint;
    this.method = method;
    this.expected = expected;
    this.#table = table;
    const selected = selections.getOrInsertComputed(table, selectionOf);
    this.#selectedPhases = selected.phases;
    this.#outcomeTags = selected.outcomeTags;
  }

  override durationOf(exchange: Exchange): number {
    return durationOf(exchange);
  }

  override repeats({ headers }: PreparedRequest, { peer, setup, firstByteMs }: Exchange): boolean {
    const wasKept = peer?.protocol === "HTTP/1.1" && (setup?.connectingMs ?? 0) === 0;
    if (!wasKept || firstByteMs > 0) return false;
    return this.ifUnread === "resend" || IDEMPOTENCY_KEYS.some((name) => headerOf(headers, name) !== undefined);
  }

  /** Returns true if a request that `http_req_failed` does not judge belongs in the list of failures all the same. */
  protected isListed(exchange: Exchange): boolean {
    return exchange.error !== null;
  }

  /** Records a request. As in k6, one that ends with an error gets status 0, and even a duration of 0 is recorded. */
  override record(request: PreparedRequest, exchange: Exchange, intendedMs: number): boolean {
    const { arena, intervalOf } = this.context;
    const { startMs, writtenMs, firstByteMs, endMs, setup } = exchange;
    const failure = (this.failure = exchange.error === null ? this.#decode(request, exchange) : failureOf(exchange));
    if (failure === SWITCHED) {
      this.recordUnanswered(exchange.bytesSent, exchange.bytesReceived);
      return false;
    }
    if (exchange.error === "generator") return super.record(request, exchange, intendedMs);
    // k6 gives a timeout while connecting the duration 0.
    const isTimed = exchange.error === null || (exchange.error === "timeout" && writtenMs > 0);
    const status = failure === null ? exchange.status : isTimed ? 0 : NOT_TIMED;
    const isFailed = this.#isUnexpected(Math.max(0, status));
    const slot = this.#slotOf(status, isFailed, exchange, failure);
    arena.series.request(slot, exchange.bytesSent, exchange.bytesReceived);
    arena.requestEnded(intervalOf(endMs), isFailed);
    if (isFailed && failure?.code === DECOMPRESSION)
      this.failures.ofExchange("protocol", failure.message, request, exchange);
    else if (isFailed || (this.expected === null && this.isListed(exchange))) this.failures.request(request, exchange);
    const durationMs = durationOf(exchange);
    const waitingMs = writtenMs === 0 ? 0 : (firstByteMs > 0 ? firstByteMs : endMs) - writtenMs;
    const sendingMs = writtenMs === 0 ? 0 : durationMs - (endMs - writtenMs);
    const receivingMs = firstByteMs > 0 ? receivingMsOf(exchange) : -1;
    if (writtenMs > 0 && setup !== undefined)
      arena.phases(this.context.scenario, setup && { ...setup, blockedMs: blockedMsOf(setup) }, sendingMs, receivingMs);
    if (this.#selectedPhases.length > 0)
      this.#recordSelectedPhases(this.#setOf(status, isFailed, exchange, failure), setup, sendingMs, receivingMs);
    arena.series.timings(
      slot,
      durationMs,
      endMs - (Number.isNaN(intendedMs) ? startMs : intendedMs),
      waitingMs,
      isTimed,
    );
    return isFailed;
  }

  /** Records a request that k6 counts although it cannot be sent, such as one to a URL without a scheme. */
  recordUnsendable(failure: Failure, nowMs: number, { actor }: Session): void {
    const { arena, intervalOf, observer } = this.context;
    const isFailed = this.#isUnexpected(0);
    const slot = this.#slotOf(NOT_TIMED, isFailed, null, failure);
    arena.series.request(slot, 0, 0);
    arena.series.timings(slot, 0, 0, 0, false);
    if (this.#selectedPhases.length > 0)
      this.#recordSelectedPhases(this.#setOf(NOT_TIMED, isFailed, null, failure), null, 0, 0);
    arena.requestEnded(intervalOf(nowMs), isFailed);
    if (isFailed) this.failures.unsent("other", `not sent: ${failure.message}`, actor);
    observer?.onUnsent(this, "other", failure.message);
  }

  /** Records the timings in `#selectedPhases`. As in k6, a phase that the request never reached counts as 0 ms. */
  #recordSelectedPhases(set: TagSet, setup: Setup | null | undefined, sending: number, receiving: number): void {
    const blocked = setup ? blockedMsOf(setup) : 0;
    const all = {
      blocked,
      connecting: setup?.connectingMs ?? 0,
      tls_handshaking: setup?.tlsMs ?? 0,
      sending,
      receiving,
    };
    for (const { phase, metric } of this.#selectedPhases)
      this.#table.recorder.observe(set.slotOf(metric, "trend"), Math.max(0, all[phase]));
  }

  #decode({ keepBody }: PreparedRequest, exchange: Exchange): Failure | null {
    const coding = keepBody ? exchange.header("content-encoding") : null;
    this.decodedBody = null;
    if (coding === null) return null;
    try {
      this.decodedBody = compactlyDecoded(lentBytesOf(exchange.bodyText ?? exchange.body), coding);
      return null;
    } catch (error) {
      return { code: DECOMPRESSION, message: `error decompressing response body (${(error as Error).message})` };
    }
  }

  #isUnexpected(status: number): boolean {
    return this.expected !== null && !ExpectedStatuses.has(this.expected, status);
  }

  #slotOf(status: number, isFailed: boolean, exchange: Exchange | null, failure: Failure | null): number {
    if (this.#outcomeTags.length > 0)
      return this.#setOf(status, isFailed, exchange, failure).slotOf(REQUESTS, "requests");
    const slots = this.#slots;
    for (let i = 0; i < slots.length; i += 2) if (slots[i] === status) return slots[i + 1]!;
    const slot = this.context.arena.series.intern(seriesKey(REQUESTS, this.#tagsOf(status, isFailed)), "requests");
    slots.push(status, slot);
    return slot;
  }

  #setOf(status: number, isFailed: boolean, exchange: Exchange | null, failure: Failure | null): TagSet {
    const start =
      (this.#sets ??= new Map<number, TagSet>()).get(status) ?? this.#table.setOf(this.#tagsOf(status, isFailed));
    this.#sets.set(status, start);
    return this.#outcomeTags.reduce((all, tag) => all.with(tag, OUTCOME_TAGS[tag]!(exchange, failure)), start);
  }

  #tagsOf(status: number, isFailed: boolean): TagSet["tags"] {
    const verdict = this.expected === null ? {} : { expected_response: String(!isFailed) };
    const tags = [...this.tags, ...reservedTags({ status: String(Math.max(0, status)), ...verdict })];
    return status === NOT_TIMED ? [...tags, UNTIMED] : tags;
  }
}
