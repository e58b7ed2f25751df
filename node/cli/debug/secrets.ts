// Masks credentials in the output of `debug`. Once a value is recognised as a credential, it is masked everywhere.

import { maskCredentials, type RunMask } from "../../engine/session/masking.ts";
import { credentialVariablesOf } from "../../plan/credentials/sources.ts";
import { isCredentialName, MASK } from "../../plan/syntax/secrets.ts";
import type { Plan } from "../../plan/types.ts";
import type { PreparedRequest } from "../../protocols/contract/driver.ts";

export interface Masking {
  /** Records the credentials in a request. Call this before masking the request or its response. */
  learnRequest(request: PreparedRequest): void;
  /** Records the credentials in a response's headers, which are given as alternating names and values. */
  learnHeaders(headers: readonly string[]): void;
  learnCapture(variable: string, value: string): void;
  text(text: string): string;
  /** Masks `value`, which belongs to the header, JSON member or setting called `name`. */
  value(name: string, value: string): string;
  capture(variable: string, value: string): string;
}

export const NO_MASKING: Masking = {
  learnRequest() {},
  learnHeaders() {},
  learnCapture() {},
  text: (text) => text,
  value: (_, value) => value,
  capture: (_, value) => value,
};

/** Only this many of the latest credentials are remembered, because every text is searched for each of them. */
const MAX_REMEMBERED = 100;

const NO_REQUEST: PreparedRequest = {
  method: "",
  origin: "",
  path: "",
  headers: [],
  body: null,
  timeoutMs: 0,
  keepBody: false,
};

export class Secrets implements Masking {
  readonly #variables: ReadonlySet<string>;
  /** Maps each credential seen so far to a header name, so that `maskCredentials` can treat it as a header's value. */
  readonly #seen = new Map<string, string>();
  readonly #mask: RunMask;
  #request = NO_REQUEST;

  constructor(plan: Plan, mask: RunMask) {
    this.#mask = mask;
    this.#variables = new Set(credentialVariablesOf(plan));
  }

  learnRequest(request: PreparedRequest): void {
    this.#request = request;
    this.learnHeaders(request.headers);
  }

  learnHeaders(headers: readonly string[]): void {
    for (let i = 0; i < headers.length; i += 2) {
      const [name, value] = [headers[i]!.toLowerCase(), headers[i + 1]!];
      if (name === "set-cookie") this.#remember("cookie", value.split(";", 1)[0]!);
      else if (isCredentialName(name)) this.#remember(name, value);
    }
  }

  learnCapture(variable: string, value: string): void {
    if (this.#variables.has(variable)) this.#remember("secret", value);
  }

  text(text: string): string {
    const headers = [...this.#request.headers, ...[...this.#seen].flatMap(([value, name]) => [name, value])];
    return maskCredentials(text, { ...this.#request, headers }, this.#mask);
  }

  /** Cookie names and the `authorization` scheme are not masked, because they are often the cause of a problem. */
  value(name: string, value: string): string {
    const key = name.toLowerCase();
    if (key === "cookie") return value.replace(/(^|;\s*)([^=;]*=)?[^;]+/g, `$1$2${MASK}`);
    if (key === "set-cookie") return value.replace(/^([^=;]*=)?[^;]*/, `$1${MASK}`);
    if (!isCredentialName(name) || value === "") return this.text(value);
    return `${/^(?:Basic|Bearer|Digest|Token) /i.exec(value)?.[0] ?? ""}${MASK}`;
  }

  capture(variable: string, value: string): string {
    return this.#variables.has(variable) ? MASK : this.text(value);
  }

  #remember(name: string, value: string): void {
    this.#seen.delete(value);
    this.#seen.set(value, name);
    if (this.#seen.size > MAX_REMEMBERED) this.#seen.delete(this.#seen.keys().next().value!);
  }
}
