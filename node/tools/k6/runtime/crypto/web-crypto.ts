// Implements the global `crypto` with Node's WebCrypto. It also accepts the non-standard input that k6 accepts.

import crypto from "node:crypto";

type Method = (...args: unknown[]) => Promise<unknown>;
type Track = <T>(promise: Promise<T>) => Promise<T>;

const METHODS =
  "decrypt deriveBits deriveKey digest encrypt exportKey generateKey importKey sign unwrapKey verify wrapKey".split(
    " ",
  );

/** k6 does not compare these members of a JSON Web Key with the arguments of `importKey`. */
const UNCHECKED_JWK_MEMBERS = ["alg", "ext", "key_ops", "use"];

const isObject = (value: unknown): value is Record<string, unknown> => typeof value === "object" && value !== null;

/** Relaxes the arguments of `importKey`. Like k6, it ignores a JWK's metadata and takes the curve from the key. */
function lenientImport([format, key, algorithm, ...rest]: unknown[]): unknown[] {
  if (format !== "jwk" || !isObject(key)) return [format, key, algorithm, ...rest];
  const material = Object.fromEntries(Object.entries(key).filter(([name]) => !UNCHECKED_JWK_MEMBERS.includes(name)));
  const withCurve = key["kty"] === "EC" && isObject(algorithm) ? { ...algorithm, namedCurve: key["crv"] } : algorithm;
  return [format, material, withCurve, ...rest];
}

/** Makes a key's properties enumerable own properties, as in k6, so that `JSON.stringify` prints them. */
function withOwnProperties(result: unknown): unknown {
  if (!isObject(result)) return result;
  for (const key of [result, result["publicKey"], result["privateKey"]]) {
    if (!(key instanceof CryptoKey)) continue;
    for (const name of ["type", "extractable", "algorithm", "usages"] as const)
      Object.defineProperty(key, name, { value: key[name], enumerable: true });
  }
  return result;
}

/** Creates `crypto`. Each promise of `crypto.subtle` is passed to `track`, so that the iteration can wait for it. */
export function createWebCrypto(track: Track) {
  const { webcrypto } = crypto;
  const native = webcrypto.subtle as unknown as Record<string, Method>;
  const call = (name: string, args: unknown[]) =>
    track(native[name]!(...(name === "importKey" ? lenientImport(args) : args)).then(withOwnProperties));
  return {
    getRandomValues: (array: Uint8Array<ArrayBuffer>) => webcrypto.getRandomValues(array),
    randomUUID: () => webcrypto.randomUUID(),
    subtle: Object.fromEntries(METHODS.map((name) => [name, (...args: unknown[]) => call(name, args)])),
    CryptoKey,
  };
}
