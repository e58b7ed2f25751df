// Masks credentials in the output of `debug`. Once a value is recognised as a credential, it is masked everywhere.

import { credentialsIn } from "../../engine/recording/concealed.ts";
import { type Mask, maskOf } from "../../engine/recording/secret-mask.ts";
import { maskCredentials } from "../../engine/session/masking.ts";
import { allRequestsOf } from "../../plan/requests.ts";
import { isCredentialName, MASK } from "../../plan/syntax/secrets.ts";
import type { Capture, Plan } from "../../plan/types.ts";
import type { PreparedRequest } from "../../protocols/contract/driver.ts";

export interface Masking {
  /** Records the credentials in a request. Call this before masking the request or its response. */
  learnRequest(request: PreparedRequest): void;
  /** Records the credentials in a response's headers, which are given as alternating names and values. */
  learnHeaders(headers: readonly string[]): void;
  learnCapture(variable: string, value: string): void;
  /** Records the credentials in the JSON that the setup returned. */
  learnSetup(data: string): void;
  text(text: string): string;
  /** Masks `value`, which belongs to the header, JSON member or setting called `name`. */
  value(name: string, value: string): string;
  capture(variable: string, value: string): string;
}

export const NO_MASKING: Masking = {
  learnRequest() {},
  learnHeaders() {},
  learnCapture() {},
  learnSetup() {},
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

/** Matches a variable that a template assigns to a query parameter, a form field or a JSON member. */
const ASSIGNMENT = /([\w.-]{1,100})(?:=|"\s*:\s*"?)\{\{\s*(\w+)\s*\}\}/g;
const VARIABLE = /\{\{\s*(\w+)\s*\}\}/g;

export class Secrets implements Masking {
  readonly #variables: ReadonlySet<string>;
  /** Maps each credential seen so far to a header name, so that `maskCredentials` can treat it as a header's value. */
  readonly #seen = new Map<string, string>();
  readonly #maskValues: Mask;
  #request = NO_REQUEST;

  /** `values` are the agent's secrets, which are masked whatever they look like. */
  constructor(plan: Plan, values: readonly string[] = []) {
    this.#maskValues = maskOf(values);
    this.#variables = new Set(secretVariablesOf(plan));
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

  learnSetup(data: string): void {
    for (const value of credentialsIn(data)) this.#remember("secret", value);
  }

  text(text: string): string {
    const headers = [...this.#seen].flatMap(([value, name]) => [name, value]);
    return maskCredentials(this.#maskValues(text), { ...this.#request, headers });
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

/** Yields the variables that hold credentials, as judged by their name or the fields they come from or are sent in. */
function* secretVariablesOf(plan: Plan): Generator<string> {
  for (const { step } of allRequestsOf(plan)) {
    for (const capture of step.captures) if (isSecret(capture)) yield capture.variable;
    for (const [name, template] of Object.entries(step.headers)) {
      if (isCredentialName(name)) for (const [, variable] of template.matchAll(VARIABLE)) yield variable!;
    }
    for (const [, name, variable] of `${step.url} ${step.body ?? ""}`.matchAll(ASSIGNMENT)) {
      if (isCredentialName(name!)) yield variable!;
    }
  }
}

function isSecret({ variable, source }: Capture): boolean {
  const field = source.kind === "json" ? source.path : source.kind === "header" ? source.header : "";
  return isCredentialName(variable) || isCredentialName(field);
}
