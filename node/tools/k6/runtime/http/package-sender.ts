// Records the requests of `fetch` and of packages with the metrics and the tags of `k6/http`.

import type { RequestSender } from "../../../../engine/javascript/owners.ts";
import { CallSeries } from "../../../../engine/session/measured-call.ts";
import type { Session } from "../../../../engine/session/session.ts";
import type { Scope } from "../vu/scope.ts";
import type { TagSet } from "../vu/tags.ts";
import type { Vu } from "../vu/vu.ts";
import { clientOf } from "./client.ts";
import { DEFAULT_STATUSES, type ExpectedStatuses } from "./expected.ts";
import { sampleRequest } from "./samples.ts";

/** As in Node. With k6's 60 s, a package's long poll would fail, and a script has no way to change that. */
const TIMEOUT_MS = 300_000;
/** Node's `fetch` offers these only over TLS. */
const CODINGS_OF_TLS = { "accept-encoding": "br, gzip, deflate, zstd" };

/** What a VU has passed to `http.setResponseCallback`. */
export const RESPONSE_CALLBACKS = new WeakMap<Vu, ExpectedStatuses | null>();

const callsByTags = new WeakMap<TagSet, CallSeries>();

/** `vu` is null for what a package sends on behalf of no VU. */
export function packageSenderOf(scope: Scope, session: Session, vu: Vu | null): RequestSender {
  const client = clientOf(scope);
  const userAgent = { "user-agent": scope.script.options.userAgent ?? "node" };
  return {
    session,
    fetchSettings: {
      http: vu === null ? { ...client.http, pool: "shared" } : client.http,
      network: client.network,
      timeoutMs: TIMEOUT_MS,
      headersFor: (url) => (url.protocol === "https:" ? { ...userAgent, ...CODINGS_OF_TLS } : userAgent),
    },
    endpointOf(method, url) {
      const tags = vu?.tags ? vu.withCall(vu.tags) : scope.tags;
      // k6 refuses a lone percent sign, which other clients send as it is.
      const text = url.origin + url.pathname.replace(/%(?![\da-f]{2})/gi, "%25") + url.search;
      const hop = { method, target: client.targetOf(text), body: null };
      const expected = vu !== null && RESPONSE_CALLBACKS.has(vu) ? RESPONSE_CALLBACKS.get(vu)! : DEFAULT_STATUSES;
      const operation = client.operationOf(hop, tags, expected);
      const { sampler } = tags.table.recorder;
      if (sampler === null) return { operation };
      const request = { tags, sender: { vu } };
      return {
        operation,
        onRecorded: (exchange) =>
          sampleRequest(sampler, { request, hop, operation, exchange, failure: operation.failure }),
      };
    },
    callsOf(name) {
      const tags = (vu?.tags ?? scope.tags).with("name", name);
      return callsByTags.getOrInsertComputed(tags, () => new CallSeries(scope.context, tags.tags));
    },
    hold(onReturned) {
      if (vu?.isRunning !== true || vu.isInit) return () => {};
      const { promise, resolve } = Promise.withResolvers<void>();
      void vu.loop.track(promise);
      if (onReturned === undefined) return resolve;
      const forget = vu.loop.afterReturn(onReturned);
      return () => {
        forget();
        resolve();
      };
    },
  };
}
