// Answers the authentication challenges of a target with the credentials in a request's URL (RFC 7616 and RFC 7617).

import { randomBytes } from "node:crypto";
import { createRequire } from "node:module";
import { answerDigest } from "../../../../protocols/http/digest.ts";
import type { Hop } from "./client.ts";
import type { Credentials } from "./url.ts";

const require = createRequire(import.meta.url);

/** Called with the `www-authenticate` values of each 401. Returns the next `authorization`, or null to give up. */
export type Authenticator = (challenges: readonly string[], hop: Hop) => string | null;

export function basicOf({ user, password }: Credentials): string {
  return `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`;
}

/** Returns null for a scheme that needs no challenge, such as basic authentication. */
export function authenticatorOf(scheme: string, credentials: Credentials | null): Authenticator | null {
  if (scheme === "digest") return digestAuthenticator(credentials ?? { user: "", password: "" });
  if (scheme !== "ntlm" || credentials === null) return null;
  return ntlmAuthenticator(credentials);
}

function digestAuthenticator(credentials: Credentials): Authenticator {
  let hasAnswered = false;
  return (challenges, { method, target, body }) => {
    if (hasAnswered) return null;
    hasAnswered = true;
    return answerDigest(challenges, credentials, { method, path: target.url.path, body });
  };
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
    if (scheme === undefined) {
      sent = "basic";
      return basicOf(credentials);
    }
    if (sent !== "negotiate") {
      sent = "negotiate";
      return `${scheme} ${ntlm.negotiateMessage().toString("base64")}`;
    }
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
