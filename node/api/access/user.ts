// Names the user who has sent a request. Only the name of a token is proved. A client may state any user.

import { unescape } from "node:querystring";
import type { FastifyRequest } from "fastify";
import { tokenNameOf } from "./authentication.ts";

const MAX_NAME_LENGTH = 100;

/** The name has no spaces, so that it cannot pass for the name of a token. */
export function statedUserOf({ headers }: FastifyRequest): string | undefined {
  const stated = unescape(String(headers["loadswarm-user"] ?? "")).slice(0, MAX_NAME_LENGTH);
  return stated.replace(/[^\p{L}\p{N}@./+-]/gu, "_") || undefined;
}

export function userOf(request: FastifyRequest): string | undefined {
  const stated = statedUserOf(request);
  const token = tokenNameOf(request)?.slice(0, MAX_NAME_LENGTH);
  return [stated && `${stated} (name not verified)`, token && `token ${token}`].filter(Boolean).join(", ") || undefined;
}
