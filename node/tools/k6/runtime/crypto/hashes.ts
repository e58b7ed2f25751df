// Implements `k6/crypto`: hashes, HMACs and random bytes.

import { createHmac, hash, randomFillSync } from "node:crypto";
import { arrayBufferOf, bytesOf } from "./bytes.ts";
import { hmacMd4, md4 } from "./md4.ts";

const ALGORITHMS = ["md4", "md5", "sha1", "sha256", "sha384", "sha512", "sha512_224", "sha512_256", "ripemd160"];

type Digest = (message: Buffer) => Buffer;

function digestFor(algorithm: string, key?: Buffer): Digest {
  if (!ALGORITHMS.includes(algorithm)) throw new Error(`invalid algorithm: ${algorithm}`);
  if (algorithm === "md4") return key === undefined ? md4 : (message) => hmacMd4(key, message);
  const name = algorithm.replace("_", "-");
  if (key === undefined) return (message) => hash(name, message, "buffer");
  return (message) => createHmac(name, key).update(message).digest();
}

function encoded(digest: Buffer, encoding: string): string | ArrayBuffer {
  switch (encoding) {
    case "hex":
    case "base64":
      return digest.toString(encoding);
    case "base64url":
      return digest.toString("base64").replaceAll("+", "-").replaceAll("/", "_");
    case "base64rawurl":
      return digest.toString("base64url");
    case "binary":
      return arrayBufferOf(digest);
    default:
      throw new Error(`invalid output encoding: ${encoding ?? ""}`);
  }
}

/** Buffers all input, because k6 allows `update` after `digest` and Node's HMAC does not. */
function hasher(digest: Digest) {
  const parts: Buffer[] = [];
  return {
    update: (input: unknown): void => void parts.push(Buffer.from(bytesOf(input))),
    digest: (encoding: string) => encoded(digest(Buffer.concat(parts)), encoding),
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
      return [algorithm, (input: unknown, encoding: string) => encoded(digest(bytesOf(input)), encoding)];
    }),
  ),
  createHash: (algorithm: string) => hasher(digestFor(algorithm)),
  createHMAC: (algorithm: string, key: unknown) => hasher(digestFor(algorithm, Buffer.from(bytesOf(key)))),
  hmac: (algorithm: string, key: unknown, input: unknown, encoding: string) =>
    encoded(digestFor(algorithm, bytesOf(key))(bytesOf(input)), encoding),
  hexEncode: (input: unknown) => bytesOf(input).toString("hex"),
  randomBytes,
};
