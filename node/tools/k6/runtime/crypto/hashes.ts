// Implements `k6/crypto`: hashes, HMACs and random bytes.

import { createHmac, hash, randomFillSync } from "node:crypto";
import { arrayBufferOf, bytesOf } from "./bytes.ts";
import { hmacMd4, md4 } from "./md4.ts";

const ALGORITHMS = ["md4", "md5", "sha1", "sha256", "sha384", "sha512", "sha512_224", "sha512_256", "ripemd160"];

/** Node reads and writes text itself, which is much cheaper than a buffer for each. */
type Digest = (message: string | Buffer, form: "hex" | "base64") => string;

const FORMS: Readonly<Record<string, (base64: string) => string | ArrayBuffer>> = {
  base64: (text) => text,
  base64url: (text) => text.replaceAll("+", "-").replaceAll("/", "_"),
  base64rawurl: (text) => text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", ""),
  binary: (text) => arrayBufferOf(Buffer.from(text, "base64")),
};

const messageOf = (input: unknown): string | Buffer => (typeof input === "string" ? input : bytesOf(input));

function digestFor(algorithm: string, key?: Buffer): Digest {
  if (!ALGORITHMS.includes(algorithm)) throw new Error(`invalid algorithm: ${algorithm}`);
  if (algorithm === "md4")
    return (message, form) =>
      (key === undefined ? md4(bytesOf(message)) : hmacMd4(key, bytesOf(message))).toString(form);
  const name = algorithm.replace("_", "-");
  if (key === undefined) return (message, form) => hash(name, message, form);
  return (message, form) => createHmac(name, key).update(message).digest(form);
}

function encoded(digest: Digest, input: unknown, encoding: string): string | ArrayBuffer {
  const message = messageOf(input);
  if (encoding === "hex") return digest(message, "hex");
  if (!Object.hasOwn(FORMS, encoding)) throw new Error(`invalid output encoding: ${encoding ?? ""}`);
  return FORMS[encoding]!(digest(message, "base64"));
}

/** Buffers all input, because k6 allows `update` after `digest` and Node's HMAC does not. */
function hasher(digest: Digest) {
  const parts: Buffer[] = [];
  return {
    update: (input: unknown): void => void parts.push(Buffer.from(bytesOf(input))),
    digest: (encoding: string) => encoded(digest, Buffer.concat(parts), encoding),
  };
}

function randomBytes(size: number): ArrayBuffer {
  if (!(size >= 1)) throw new Error("invalid size");
  return randomFillSync(new Uint8Array(size)).buffer;
}

export const CRYPTO_MODULE = {
  ...Object.fromEntries(
    ALGORITHMS.map((algorithm) => {
      const digest = digestFor(algorithm);
      return [algorithm, (input: unknown, encoding: string) => encoded(digest, input, encoding)];
    }),
  ),
  createHash: (algorithm: string) => hasher(digestFor(algorithm)),
  createHMAC: (algorithm: string, key: unknown) => hasher(digestFor(algorithm, Buffer.from(bytesOf(key)))),
  hmac: (algorithm: string, key: unknown, input: unknown, encoding: string) =>
    encoded(digestFor(algorithm, bytesOf(key)), input, encoding),
  hexEncode: (input: unknown) => bytesOf(input).toString("hex"),
  randomBytes,
};
