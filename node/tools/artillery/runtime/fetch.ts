// Implements `fetch` for a processor. Requests go through the VU's session, so the usual limits on sending apply.

import { headerList, prepared, SHARED_CONNECTIONS } from "./request.ts";
import { typeOfForm } from "./streamed-body.ts";
import { contentOf, transfer } from "./transfer.ts";
import { Failure, type User } from "./user.ts";

/** The Fetch standard sets this limit. */
const MAX_REDIRECTS = 20;
const WITHOUT_BODY = [204, 205, 304];

/** The default headers of Node's own `fetch`. */
const DEFAULT_HEADERS = {
  accept: "*/*",
  "accept-encoding": "gzip, deflate",
  "accept-language": "*",
  "sec-fetch-mode": "cors",
};

export async function fetchFor(user: User, input: unknown, init: unknown): Promise<Response> {
  const asked = new Request(input as string, { duplex: "half", ...(init as RequestInit) });
  const formType = typeOfForm(Object((init as RequestInit | undefined)?.body));
  if (formType !== null && !asked.headers.has("content-type")) asked.headers.set("content-type", formType);
  const url = new URL(asked.url);
  const refuse = (reason: string): never => {
    throw new TypeError(`fetch failed: ${reason}`);
  };
  if (!/^https?:$/.test(url.protocol)) refuse("the URL is not an HTTP URL");
  const headers = headerList({ ...DEFAULT_HEADERS, ...Object.fromEntries(asked.headers) }, refuse);
  const body = asked.body === null ? null : new Uint8Array(await asked.arrayBuffer());
  const step = user.scope.stepOfFetch(asked.method, url);
  const first = prepared(asked.method, url, headers, body, {
    timeoutMs: user.scope.timeoutSeconds * 1000,
    http: SHARED_CONNECTIONS,
    network: user.scope.networkOfFetch,
  });
  const maxRedirects = asked.redirect === "follow" ? MAX_REDIRECTS : 0;
  try {
    const { request, exchange } = await transfer(
      first,
      { step, maxRedirects, isOfFlow: false, sendsCookies: false },
      user,
    );
    const { status } = exchange;
    const received = exchange.headers!();
    const response = new Response(
      WITHOUT_BODY.includes(status) ? null : new Uint8Array(contentOf(exchange, step.name)),
      {
        status,
        statusText: exchange.statusLine!().split(" ").slice(2).join(" "),
        headers: received.flatMap((name, i) => (i % 2 === 0 ? [[name, received[i + 1]!] as [string, string]] : [])),
      },
    );
    return Object.defineProperty(response, "url", { value: request.origin + request.path });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    throw new TypeError("fetch failed", { cause: error });
  }
}
