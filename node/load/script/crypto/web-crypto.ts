// Gives scripts the global `crypto`. It is Node's WebCrypto, and also accepts what k6 accepts beyond the standard.

import { webcrypto } from "node:crypto";

type Method = (...args: unknown[]) => Promise<unknown>;

const METHODS =
  "decrypt deriveBits deriveKey digest encrypt exportKey generateKey importKey sign unwrapKey verify wrapKey".split(
    " ",
  );

export function createWebCrypto(track: <T>(promise: Promise<T>) => Promise<T> = (promise) => promise) {
  const native = webcrypto.subtle as unknown as Record<string, Method>;
  const subtle = Object.fromEntries(
    METHODS.map((name) => [name, (...args: unknown[]) => track(native[name]!(...args))]),
  );
  return {
    subtle,
    getRandomValues: (array: Uint8Array<ArrayBuffer>) => webcrypto.getRandomValues(array),
    randomUUID: () => webcrypto.randomUUID(),
  };
}
