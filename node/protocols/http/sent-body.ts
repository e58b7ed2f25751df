// Generates, compresses and signs the body of an HTTP request, in that order, so that a signature covers the bytes sent.

import { createHash, createHmac, type Hash, type Hmac, randomBytes } from "node:crypto";
import { createRequire } from "node:module";
import { brotliCompressSync, constants, deflateSync, gzipSync, zstdCompressSync } from "node:zlib";
import type { AwsSigning, BodyOptions, Coding } from "../../plan/types.ts";
import type { PreparedRequest, Signer } from "../contract/driver.ts";
import { type Body, piecesOf, startOf } from "../contract/request-body.ts";
import { answerDigest } from "./digest.ts";

const require = createRequire(import.meta.url);

/** A generated body repeats one random block of this size. A lower value would split a body into more pieces. */
const BLOCK_BYTES = 4 * 2 ** 20;

const ENCODERS: Readonly<Record<Coding, (bytes: Buffer) => Buffer>> = {
  gzip: gzipSync,
  deflate: deflateSync,
  // Brotli's default quality is meant for static files, and would stall the thread.
  br: (bytes) => brotliCompressSync(bytes, { params: { [constants.BROTLI_PARAM_QUALITY]: 4 } }),
  zstd: zstdCompressSync,
};

let block: Buffer | undefined;

/** Applies a step's body options and signer to a request. Returns null if a credential uses an unset variable. */
export type Finish<V> = (request: PreparedRequest, variables: V) => PreparedRequest | null;

type Compile<V> = (text: string) => { render(variables: V): string | null };

export function compileSentBody<V>(options: BodyOptions, compile: Compile<V>): Finish<V> {
  const { sizeBytes, coding } = options;
  const generated = sizeBytes === undefined ? null : generate(sizeBytes);
  const signerOf = compileSigner(options, compile);
  return (request, variables) => {
    let { headers, body } = request;
    body = generated ?? body;
    if (coding !== undefined) {
      body = ENCODERS[coding](startOf(body));
      headers = [...headers, "content-encoding", coding];
    }
    const signer = signerOf?.(body, variables);
    return signer === null ? null : { ...request, headers, body, signer };
  };
}

function compileSigner<V>(
  { sizeBytes, hmac, aws, digest }: BodyOptions,
  compile: Compile<V>,
): ((body: Body | null, variables: V) => Signer | null) | null {
  if ((hmac ?? aws ?? digest) === undefined) return null;
  const templates = Object.entries({ ...aws, ...digest, ...(hmac && { key: hmac.key }) }).map(
    ([name, text]) => [name, compile(text)] as const,
  );
  const { signedForAws } =
    aws === undefined ? {} : (require("./aws-signature.ts") as typeof import("./aws-signature.ts"));
  const hmacOf = bodyHasher((key) => createHmac(hmac!.algorithm, key), hmac?.encoding);
  const sha256Of = bodyHasher(() => createHash("sha256"));
  return (firstBody, variables) => {
    const rendered = templates.map(([name, template]) => [name, template.render(variables)]);
    if (rendered.some(([, text]) => text === null)) return null;
    const values = Object.fromEntries(rendered) as AwsSigning & Record<"key" | "user" | "password", string>;
    // Skip hashing a generated body for S3, which accepts unsigned payloads. A large body would take seconds.
    const hashOf = (body: Body | null): string =>
      sizeBytes !== undefined && values.service === "s3" ? "UNSIGNED-PAYLOAD" : sha256Of(body, "");
    // Hash the body now to cache the result. For a constant request, this happens before the run starts.
    if (hmac !== undefined) hmacOf(firstBody, values.key);
    if (aws !== undefined) hashOf(firstBody);
    return {
      sign(request) {
        const added = hmac === undefined ? [] : [hmac.header, hmac.prefix + hmacOf(request.body, values.key)];
        const signed = { ...request, headers: [...request.headers, ...added] };
        return signedForAws?.(signed, values, () => hashOf(request.body)) ?? signed;
      },
      answer: (request, challenges) => (digest === undefined ? null : answerDigest(challenges, values, request)),
    };
  };
}

/** Returns a hash function that caches its last result, because a step often sends the same large body every time. */
function bodyHasher(
  start: (key: string) => Hash | Hmac,
  encoding: "hex" | "base64" = "hex",
): (body: Body | null, key: string) => string {
  let latest: { body: Body | null; key: string; text: string } | undefined;
  return (body, key) => {
    if (latest?.body === body && latest.key === key) return latest.text;
    const hash = start(key);
    for (const piece of piecesOf(body)) hash.update(piece);
    const text = hash.digest(encoding);
    // Do not cache the hash of a missing body, or a redirect that drops the body would evict the useful result.
    if (body !== null) latest = { body, key, text };
    return text;
  };
}

function generate(sizeBytes: number): Uint8Array[] {
  const bytes = (block ??= randomBytes(BLOCK_BYTES));
  return Array.from({ length: Math.ceil(sizeBytes / BLOCK_BYTES) }, (_, i) =>
    bytes.subarray(0, sizeBytes - i * BLOCK_BYTES),
  );
}
