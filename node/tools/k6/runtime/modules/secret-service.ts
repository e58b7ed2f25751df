// Asks an HTTP service for the secrets of a source of the type `url`. Its requests obey the allow-list, and are no
// part of the load.

import { setTimeout as delay } from "node:timers/promises";
import { orElse } from "../../../../common/or-else.ts";
import { Credentials } from "../../../../engine/recording/credentials.ts";
import { networkOf } from "../../../../net/network.ts";
import type { PreparedRequest } from "../../../../protocols/contract/driver.ts";
import { monotonicMs } from "../../../../timing/clock.ts";
import { HEADER_PREFIX, isValidHeader, type UrlSource } from "../../plan/url-sources.ts";
import { select } from "../http/gjson.ts";
import type { Script } from "../vu/script.ts";
import { fileNameOfSecret } from "./secret-names.ts";

/** k6 has this limit. */
const MAX_SECRET_BYTES = 24 * 1024;
/** As in Go's client. The allow-list alone decides where a redirect may lead. */
const REDIRECTS = { max: 10, origins: { has: (origin: string) => origin.startsWith("http") } };

type Answer = { readonly body: Buffer } | { readonly problem: string; readonly mayPass: boolean };

/** The VUs of a thread share one for each source. */
export class SecretService {
  readonly #script: Script;
  readonly #source: UrlSource;
  readonly #asked = new Map<string, Promise<string>>();
  /** When the requests so far would have been sent at the steady rate. */
  #dueMs = 0;

  constructor(script: Script, source: UrlSource) {
    this.#script = script;
    this.#source = source;
  }

  /** A key is asked for once, and again only after a failure. */
  get(key: string): Promise<string> {
    return this.#asked.getOrInsertComputed(key, () =>
      this.#fetch(key).catch((error: Error) => {
        this.#asked.delete(key);
        throw new Error(`The source ${this.#source.name} did not give the secret "${key}": ${error.message}`);
      }),
    );
  }

  async #fetch(key: string): Promise<string> {
    const { maxRetries, retryBackoffMs } = this.#source;
    await this.#turn();
    let answer = await this.#send(key);
    for (let retry = 1; "problem" in answer; retry++) {
      if (!answer.mayPass || retry > maxRetries) throw new Error(answer.problem);
      // As in k6, the wait is a power of the seconds, and up to a second more.
      await delay(1000 * (Math.floor((retryBackoffMs / 1000) ** retry) + Math.random()), null, { ref: false });
      answer = await this.#send(key);
    }
    const secret = this.#secretIn(answer.body);
    Credentials.of(this.#script.source.resources).addSecret(secret);
    return secret;
  }

  async #turn(): Promise<void> {
    const gapMs = 60_000 / this.#source.requestsPerMinute;
    const nowMs = monotonicMs();
    this.#dueMs = Math.max(this.#dueMs, nowMs) + gapMs;
    const waitMs = this.#dueMs - this.#source.burst * gapMs - nowMs;
    if (waitMs > 0) await delay(waitMs, null, { ref: false });
  }

  #send(key: string): Promise<Answer> {
    const host = this.#script.host!;
    const { plan, context } = host;
    const { urlTemplate, method, timeoutMs } = this.#source;
    const { origin, pathname, search } = new URL(urlTemplate.replaceAll("{key}", () => key));
    const request: PreparedRequest = {
      method,
      origin,
      path: pathname + search,
      headers: this.#headers(),
      body: null,
      timeoutMs,
      keepBody: true,
      http: { redirects: REDIRECTS, close: "close" },
      // The script's options for TLS and DNS are for its target.
      network: networkOf({ proxies: plan.proxies }, this.#script.source.resources),
    };
    return new Promise((resolve) => {
      context.protocols.driverOf("http").send(request, {
        mayBegin: () => true,
        onDeferred() {},
        onSettled(exchange) {
          const { error, status } = exchange;
          if (error === "blocked") resolve({ problem: host.recordRefusal(origin, exchange), mayPass: false });
          else if (error !== null) resolve({ problem: exchange.reason(), mayPass: true });
          else if (status !== 200) resolve({ problem: `status ${status}`, mayPass: status >= 500 || status === 429 });
          else resolve({ body: Buffer.from(exchange.body) });
        },
      });
    });
  }

  #headers(): string[] {
    const prefix = fileNameOfSecret(HEADER_PREFIX, this.#source.name);
    return Object.entries(this.#script.source.resources.secrets).flatMap(([file, value]) => {
      if (!file.startsWith(prefix)) return [];
      const name = decodeURIComponent(file.slice(prefix.length)).toLowerCase();
      // An agent's own files have not been checked by the command.
      if (!isValidHeader(name, value)) throw new Error(`the file ${file} is not a valid header`);
      return [name, value];
    });
  }

  #secretIn(body: Buffer): string {
    const { responsePath } = this.#source;
    if (body.length > MAX_SECRET_BYTES) throw new Error(`the response has more than ${MAX_SECRET_BYTES} bytes`);
    if (responsePath === "") return body.toString();
    // The error of the parser would quote the body.
    const found = select(
      orElse(() => JSON.parse(body.toString()), null),
      responsePath,
    );
    if (typeof found !== "string") throw new Error(`the response has no text at ${responsePath}`);
    return found;
  }
}
