// Answers a challenge of digest authentication (RFC 7616), for plans and scripts.

import { createHash, randomBytes } from "node:crypto";
import type { PreparedRequest } from "../contract/driver.ts";
import { type Body, piecesOf } from "../contract/request-body.ts";

type Credentials = Readonly<Record<"user" | "password", string>>;
type Asked = Pick<PreparedRequest, "method" | "path" | "body">;

const HASHES: Readonly<Record<string, string>> = { MD5: "md5", "SHA-256": "sha256", "SHA-512-256": "sha512-256" };

/** Returns the `authorization` header that answers the first supported `www-authenticate` challenge, or null. */
export function answerDigest(challenges: readonly string[], credentials: Credentials, request: Asked): string | null {
  for (const challenge of challenges) {
    // One header may offer several schemes.
    const start = challenge.search(/(?<=^|,)\s*digest\s/i);
    const answer =
      start < 0 ? null : digestOf(challenge.slice(start), credentials, request, randomBytes(16).toString("hex"));
    if (answer !== null) return answer;
  }
  return null;
}

export function digestOf(
  challenge: string,
  { user, password }: Credentials,
  { method, path: uri, body }: Asked,
  cnonce: string,
): string | null {
  const fields = new Map<string, string>();
  for (const [, name, quoted, token] of challenge.matchAll(/([\w-]{1,50})\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,]*))/g))
    if (!fields.has(name!.toLowerCase())) fields.set(name!.toLowerCase(), quoted?.replace(/\\(.)/g, "$1") ?? token!);
  const { realm = "", nonce = "", algorithm, opaque, qop: offered = "" } = Object.fromEntries(fields);
  const [, family = "", session] = /^(.*?)(-SESS)?$/.exec((algorithm ?? "MD5").toUpperCase())!;
  if (!Object.hasOwn(HASHES, family)) return null;
  const hash = (data: Body | null): string =>
    piecesOf(data)
      .reduce((sum, piece) => sum.update(piece), createHash(HASHES[family]!))
      .digest("hex");
  const qop = ["auth", "auth-int"].find((each) => offered.split(/\s*,\s*/).includes(each));
  const secret = hash(`${user}:${realm}:${password}`);
  const key = session === undefined ? secret : hash(`${secret}:${nonce}:${cnonce}`);
  const request = hash(`${method}:${uri}${qop === "auth-int" ? `:${hash(body)}` : ""}`);
  const response = hash([key, nonce, ...(qop === undefined ? [] : ["00000001", cnonce, qop]), request].join(":"));
  const texts = { username: user, realm, nonce, uri, response, opaque, cnonce: qop && cnonce };
  const tokens = { algorithm, qop, nc: qop && "00000001" };
  const written = [
    ...Object.entries(texts).flatMap(([name, text]) =>
      text === undefined ? [] : `${name}="${text.replace(/["\\]/g, "\\$&")}"`,
    ),
    ...Object.entries(tokens).flatMap(([name, token]) => (token === undefined ? [] : `${name}=${token}`)),
  ];
  return `Digest ${written.join(", ")}`;
}
