// The module `k6/http`.

import type { Vu } from "../vu/vu.ts";
import { batch } from "./batch.ts";
import { FileData } from "./body.ts";
import { jarOfVu, ScriptJar } from "./cookies.ts";
import { ExpectedStatuses, expectedStatuses } from "./expected.ts";
import { RESPONSE_CALLBACKS } from "./package-sender.ts";
import { Sender } from "./request.ts";
import { send, sendAsync } from "./send.ts";
import { NamedUrl } from "./url.ts";

export function httpModule(vu: Vu): object {
  const sender = new Sender(vu);
  // Use one object literal, so that V8 gives the module objects of all VUs the same compact hidden class.
  return {
    get(url: unknown, params?: unknown): unknown {
      if (arguments.length > 2) warnOfSurplus(vu, "get", arguments.length);
      return send(sender, "GET", url, null, params);
    },
    head(url: unknown, params?: unknown): unknown {
      if (arguments.length > 2) warnOfSurplus(vu, "head", arguments.length);
      return send(sender, "HEAD", url, null, params);
    },
    post: (url: unknown, body?: unknown, params?: unknown) => send(sender, "POST", url, body, params),
    put: (url: unknown, body?: unknown, params?: unknown) => send(sender, "PUT", url, body, params),
    patch: (url: unknown, body?: unknown, params?: unknown) => send(sender, "PATCH", url, body, params),
    query: (url: unknown, body?: unknown, params?: unknown) => send(sender, "QUERY", url, body, params),
    del: (url: unknown, body?: unknown, params?: unknown) => send(sender, "DELETE", url, body, params),
    options: (url: unknown, body?: unknown, params?: unknown) => send(sender, "OPTIONS", url, body, params),
    request: (method: unknown, url: unknown, body?: unknown, params?: unknown) =>
      send(sender, String(method), url, body, params),
    asyncRequest: (method: unknown, url: unknown, body?: unknown, params?: unknown) =>
      sendAsync(sender, String(method), url, body, params),
    batch: (...args: unknown[]) => batch(sender, args),
    cookieJar: () => jarOfVu(vu),
    setResponseCallback(callback: unknown = null): void {
      if (callback !== null && !(callback instanceof ExpectedStatuses))
        throw new TypeError("unsupported argument, expected http.expectedStatuses");
      sender.expected = callback;
      if (vu.connections !== null) RESPONSE_CALLBACKS.set(vu, callback);
    },
    CookieJar: ScriptJar,
    expectedStatuses,
    file,
    url: namedUrl,
    SSL_3_0: "ssl3.0",
    TLS_1_0: "tls1.0",
    TLS_1_1: "tls1.1",
    TLS_1_2: "tls1.2",
    TLS_1_3: "tls1.3",
    OCSP_STATUS_GOOD: "good",
    OCSP_STATUS_REVOKED: "revoked",
    OCSP_STATUS_SERVER_FAILED: "server_failed",
    OCSP_STATUS_UNKNOWN: "unknown",
    OCSP_REASON_AA_COMPROMISE: "aa_compromise",
    OCSP_REASON_AFFILIATION_CHANGED: "affiliation_changed",
    OCSP_REASON_CA_COMPROMISE: "ca_compromise",
    OCSP_REASON_CERTIFICATE_HOLD: "certificate_hold",
    OCSP_REASON_CESSATION_OF_OPERATION: "cessation_of_operation",
    OCSP_REASON_KEY_COMPROMISE: "key_compromise",
    OCSP_REASON_PRIVILEGE_WITHDRAWN: "privilege_withdrawn",
    OCSP_REASON_REMOVE_FROM_CRL: "remove_from_crl",
    OCSP_REASON_SUPERSEDED: "superseded",
    OCSP_REASON_UNSPECIFIED: "unspecified",
  };
}

/** Scripts pass a body before the params, as `http.post` takes them, and so lose their headers. */
function warnOfSurplus({ script }: Vu, name: string, count: number): void {
  script.logOnce("warn", `http.${name} takes only a URL and params, and ignores the rest of its ${count} arguments.`);
}

function file(data: unknown, filename?: unknown, contentType?: unknown): FileData {
  return new FileData(data, filename, contentType);
}

/** Implements the template tag `http.url`. The `name` tag is the template with `${}` in place of each value. */
function namedUrl(parts: readonly string[], ...values: unknown[]): NamedUrl {
  const url = parts.reduce((start, part, i) => start + String(values[i - 1]) + part);
  return new NamedUrl(url, parts.join("${}"));
}
