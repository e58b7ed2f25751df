// Answers the authentication challenges of a target with the credentials in a request's URL (RFC 7616 and RFC 7617).

import { createHash, randomBytes } from "node:crypto";
import { createRequire } from "node:module";
import type { Hop } from "./client.ts";
import type { Credentials } from "./url.ts";

const require = createRequire(import.meta.url);

/** Takes the `www-authenticate` values of each 401 response. Gives the next `authorization`, or null to give up. */
export type Authenticator = (challenges: readonly string[], hop: Hop) => string | null;

export function basicOf({ user, password }: Credentials): string {
  return `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`;
}

/** Returns null for a scheme that sends its credentials without being asked. */
export function authenticatorOf(scheme: string, credentials: Credentials | null): Authenticator | null {
  if (scheme === "digest") return digestAuthenticator(credentials ?? { user: "", password: "" });
  if (scheme !== "ntlm" || credentials === null) return null;
  return ntlmAuthenticator(credentials);
}

const HASHES: Readonly<Record<string, string>> = { MD5: "md5", "SHA-256": "sha256", "SHA-512-256": "sha512-256" };

function digestAuthenticator(credentials: Credentials): Authenticator {
  let hasAnswered = false;
  return (challenges, hop) => {
    const challenge = challenges.find((each) => /^digest\s/i.test(each));
    if (hasAnswered || challenge === undefined) return null;
    hasAnswered = true;
    return digestOf(challenge, credentials, hop, randomBytes(16).toString("hex"));
  };
}

export function digestOf(challenge: string, { user, password }: Credentials, hop: Hop, cnonce: string): string | null {
  const fields = new Map<string, string>();
  for (const [, name, quoted, token] of challenge.matchAll(/([\w-]{1,50})\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,]*))/g))
    if (!fields.has(name!.toLowerCase())) fields.set(name!.toLowerCase(), quoted?.replace(/\\(.)/g, "$1") ?? token!);
  const { realm = "", nonce = "", algorithm, opaque, qop: offered = "" } = Object.fromEntries(fields);
  const [, family = "", session] = /^(.*?)(-SESS)?$/.exec((algorithm ?? "MD5").toUpperCase())!;
  if (!Object.hasOwn(HASHES, family)) return null;
  const hash = (data: string | Buffer): string => createHash(HASHES[family]!).update(data).digest("hex");
  const qop = ["auth", "auth-int"].find((each) => offered.split(/\s*,\s*/).includes(each));
  const uri = hop.target.url.path;
  const secret = hash(`${user}:${realm}:${password}`);
  const key = session === undefined ? secret : hash(`${secret}:${nonce}:${cnonce}`);
  const request = hash(`${hop.method}:${uri}${qop === "auth-int" ? `:${hash(hop.body ?? "")}` : ""}`);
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

/** As in k6, a target that does not offer NTLM gets basic authentication instead. */
function ntlmAuthenticator(credentials: Credentials): Authenticator {
  const ntlm = require("./ntlm.ts") as typeof import("./ntlm.ts");
  let sent: "nothing" | "basic" | "negotiate" | "authenticate" = "nothing";
  return (challenges) => {
    const offers = challenges.flatMap((each) => each.split(",")).map((each) => each.trim().split(/\s+/));
    const named = (name: string): string[] | undefined => offers.find(([scheme]) => scheme!.toLowerCase() === name);
    const [scheme, token] = named("ntlm") ?? named("negotiate") ?? [];
    if (sent === "authenticate" || (scheme === undefined && sent !== "nothing")) return null;
    if (scheme === undefined) return ((sent = "basic"), basicOf(credentials));
    if (sent !== "negotiate") return ((sent = "negotiate"), `${scheme} ${ntlm.negotiateMessage().toString("base64")}`);
    sent = "authenticate";
    const answer = ntlm.authenticateMessage(
      Buffer.from(token ?? "", "base64"),
      credentials,
      randomBytes(8),
      Date.now(),
    );
    return answer === null ? null : `${scheme} ${answer.toString("base64")}`;
  };
}
