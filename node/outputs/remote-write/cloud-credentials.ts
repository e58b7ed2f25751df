// Fetches and caches the short-lived credentials of a cloud identity. Amazon's and Azure's share this.

import { readFile } from "node:fs/promises";

/** A longer wait for a token service would hold up the pushes behind this one. */
const TIMEOUT_MS = 10_000;
/** This much of a refusal is quoted in the log. */
const MAX_REASON_LENGTH = 400;

export interface Renewable<T> {
  readonly value: T;
  readonly renewAtMs: number;
}

export class CachedCredentials<T> {
  readonly #obtain: () => Promise<Renewable<T>>;
  #held: Renewable<T> | null = null;

  constructor(obtain: () => Promise<Renewable<T>>) {
    this.#obtain = obtain;
  }

  async get(): Promise<T> {
    if (this.#held === null || !(Date.now() < this.#held.renewAtMs)) this.#held = await this.#obtain();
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

/** Returns the body of a token service's reply. The error of a refusal names the service's reason and the remedy. */
export async function askTokenService(url: string, request: RequestInit, remedy: string): Promise<string> {
  const { origin } = new URL(url);
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const response = await fetch(url, { ...request, signal, redirect: "error" }).catch((error: Error) => {
    const reason = error.cause instanceof Error ? error.cause.message : error.message;
    throw new Error(`${origin} cannot be reached for credentials (${reason}); check the network policy`);
  });
  const text = await response.text();
  if (response.ok) return text;
  throw new Error(`${origin} gave no credentials (${response.status} ${text.slice(0, MAX_REASON_LENGTH)}); ${remedy}`);
}

/** After undici has rejected an invalid header, later requests on its pool never settle, so values are checked first. */
export function credential(value: unknown, name: string): string {
  if (typeof value === "string" && /^[\x21-\x7e]+$/.test(value)) return value;
  throw new Error(`the cloud's credentials have no valid ${name}`);
}
