// Admits only requests with a valid token. A request that changes something needs a token that is not read-only.

import type { ServerResponse } from "node:http";
import type { FastifyReply, FastifyRequest } from "fastify";
import { TokenBucket } from "../../mesh/token-bucket.ts";
import type { Token, TokenFile } from "./tokens.ts";

/** Rate limit for wrong tokens. All clients share it, because behind an ingress a client can claim any address. */
const WRONG_TOKENS = { perSecond: 1, burst: 50 };
/** Open responses, such as the event stream, recheck their token at this interval and end if it was revoked. */
const RECHECK_MS = 5000;

/** The `Basic` challenge makes a browser show a login prompt, where the user enters the token as the password. */
const CHALLENGES = ['Bearer realm="loadswarm"', 'Basic realm="loadswarm", charset="UTF-8"'];
const HINT =
  "give the token with --token-file FILE or LOADSWARM_TOKEN, as `Authorization: Bearer TOKEN`, or as the password in a browser";

/** Pass this as a route's `config` to refuse read-only tokens, if the route returns sensitive data. */
export const NOT_FOR_READ_ONLY: object = { isRestricted: true };

const known = new WeakMap<FastifyRequest, Token>();

/** Returns the name of the request's token, or null if it had no valid one. */
export function tokenNameOf(request: FastifyRequest): string | null {
  return known.get(request)?.name ?? null;
}

export class Authentication {
  readonly #tokens: TokenFile;
  readonly #wrong = new TokenBucket(WRONG_TOKENS.perSecond, WRONG_TOKENS.burst, performance.now());

  constructor(tokens: TokenFile) {
    this.#tokens = tokens;
  }

  isReadOnly(request: FastifyRequest): boolean {
    return known.get(request)?.isReadOnly ?? false;
  }

  /** Resolves to true if the request may proceed. Otherwise it sends an error response and resolves to false. */
  async admits(request: FastifyRequest, reply: FastifyReply): Promise<boolean> {
    const presented = tokenIn(request.headers.authorization);
    if (presented === null) return refuse(reply, 401, "this API needs a token", HINT);
    const token = await this.#tokens.find(presented);
    // Once the rate limit is reached, refuse even a correct token if it is short, or guessing could go on at full
    // speed. A long token cannot be guessed and is still accepted, so an attacker cannot keep users from stopping a
    // run.
    const nowMs = performance.now();
    const mayBeGuess = token === null || token.isShort;
    if (mayBeGuess && !this.#wrong.takeIfAny(1, nowMs))
      return refuse(reply.header("retry-after", "1"), 429, "too many requests had a wrong token", "try again later");
    if (token === null) return refuse(reply, 401, "the token is not valid", HINT);
    if (mayBeGuess) this.#wrong.take(-1, nowMs);
    known.set(request, token);
    if (token.isReadOnly && (isChange(request) || "isRestricted" in request.routeOptions.config))
      return refuse(reply, 403, `the token "${token.name}" is read-only`, "use a token that is not marked read-only");
    this.#endWhenRevoked(reply.raw, presented);
    return true;
  }

  #endWhenRevoked(response: ServerResponse, presented: string): void {
    if (response.closed) return;
    const recheck = async () => {
      if ((await this.#tokens.find(presented)) === null) response.destroy();
    };
    const timer = setInterval(() => void recheck(), RECHECK_MS).unref();
    response.once("close", () => clearInterval(timer));
  }
}

export function isChange({ method }: FastifyRequest): boolean {
  return method !== "GET" && method !== "HEAD";
}

/** Reads a bearer token (RFC 6750) or a Basic password (RFC 7617). If the password is empty, uses the user name. */
function tokenIn(authorization = ""): string | null {
  const [, scheme, value] = /^(bearer|basic) +(\S+)$/i.exec(authorization) ?? [];
  if (value === undefined) return null;
  if (scheme!.toLowerCase() === "bearer") return value;
  const [user, ...password] = Buffer.from(value, "base64").toString().split(":");
  return password.join(":") || user || null;
}

async function refuse(reply: FastifyReply, status: number, error: string, hint: string): Promise<false> {
  if (status === 401) void reply.header("www-authenticate", CHALLENGES);
  await reply.code(status).send({ error, code: "UNAUTHORIZED", hint });
  return false;
}
