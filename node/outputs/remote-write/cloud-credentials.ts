// Fetches and caches the short-lived credentials of a cloud identity, for both AWS and Azure.

import { readFile } from "node:fs/promises";
import { invalidConfig } from "../../common/errors.ts";
import { dispatcherFor, proxyFor, throughText, type TlsOptions } from "../../common/push-proxy.ts";

/** The timeout of a request to a token service. A longer wait would delay the queued pushes. */
const TIMEOUT_MS = 10_000;
/** The log quotes at most this many characters of a token service's error response. */
const MAX_REASON_LENGTH = 400;
/** The size limit of a token service's reply. Real credentials are only a few kilobytes. */
const MAX_REPLY_BYTES = 2 ** 20;

export interface Renewable<T> {
  readonly value: T;
  readonly renewAtMs: number;
}

export class CachedCredentials<T> {
  readonly #obtain: () => Promise<Renewable<T>>;
  #held: Renewable<T> | null = null;
  /** A run's queries are sent together, and share one request to the token service. */
  #obtaining: Promise<Renewable<T>> | null = null;

  constructor(obtain: () => Promise<Renewable<T>>) {
    this.#obtain = obtain;
  }

  async get(): Promise<T> {
    if (this.#held !== null && Date.now() < this.#held.renewAtMs) return this.#held.value;
    this.#held = await (this.#obtaining ??= this.#obtain().finally(() => (this.#obtaining = null)));
    return this.#held.value;
  }

  forget(): void {
    this.#held = null;
  }
}

/** The file is read for every request, because the kubelet replaces the token in it. */
export async function serviceAccountToken(file: string): Promise<string> {
  return (await readFile(file, "utf8")).trim();
}

/** Sends a POST if there is a `body`, which is a form by default, or else a GET. Resolves to the body of the reply. */
export type TokenService = (headers: Record<string, string>, body?: URLSearchParams | string) => Promise<string>;

/**
 * If the service refuses a request, the error includes the service's reason and `remedy`. `tls` is called for each
 * request, because a certificate file may be replaced. @throws LoadswarmError CONFIG_INVALID
 */
export function tokenService(
  address: string,
  env: NodeJS.ProcessEnv,
  remedy: string,
  tls = async (): Promise<TlsOptions> => ({}),
): TokenService {
  const url = URL.parse(address);
  if (url === null || !/^https?:$/.test(url.protocol))
    throw invalidConfig(`the token service ${address} is not an HTTP URL`, "correct the variable that names it");
  const { origin, pathname, search } = url;
  const proxy = proxyFor(url, env);
  return async (headers, sent) => {
    const dispatcher = dispatcherFor(origin, proxy, await tls(), { maxResponseSize: MAX_REPLY_BYTES });
    const content = sent && { "content-type": "application/x-www-form-urlencoded" };
    let status: number, text: string;
    try {
      const { statusCode, body } = await dispatcher.request({
        origin,
        path: pathname + search,
        method: sent ? "POST" : "GET",
        headers: { ...content, ...headers },
        body: sent ? String(sent) : null,
        signal: AbortSignal.timeout(TIMEOUT_MS),
      });
      status = statusCode;
      text = await body.text();
    } catch (error) {
      const check = proxy === null ? "the network policy" : "the proxy and NO_PROXY";
      const problem = `cannot be reached for credentials${throughText(proxy)} (${(error as Error).message})`;
      throw new Error(`${origin} ${problem}; check ${check}`, { cause: error });
    } finally {
      void dispatcher.destroy();
    }
    if (status >= 200 && status < 300) return text;
    // Mask the session token, because AWS echoes the request's headers when the signature is wrong.
    const reason = text.replace(/(x-amz-security-token:)\S+/gi, "$1***").slice(0, MAX_REASON_LENGTH);
    throw new Error(`${origin} gave no credentials (${status} ${reason}); ${remedy}`);
  };
}

export function parsedReply(text: string): Record<string, unknown> {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    // The parser's own message would quote the reply, which may hold a token.
    throw new Error("the token service did not reply with JSON");
  }
}

/** Validates a credential for use in a header. Once undici rejects a header, later requests on that pool hang. */
export function credential(value: unknown, name: string): string {
  if (typeof value === "string" && /^[\x21-\x7e]+$/.test(value)) return value;
  throw new Error(`the cloud's credentials have no valid ${name}`);
}
