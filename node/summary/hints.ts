// Suggests what to do about the common causes of a failure.

import type { Failure } from "../core/summary-type.ts";

type Cause = Pick<Failure, "kind" | "status" | "reason">;

/** These hints go by the text of the reason, and the first match wins. Each names the error kinds that it is for. */
const BY_REASON: readonly (readonly [kinds: RegExp, reason: RegExp, hint: string])[] = [
  [
    /^tls$/,
    /ALTNAME|altnames|HOSTNAME_MISMATCH/i,
    "The certificate is for another host. Use a name that it lists in the URL.",
  ],
  [
    /^tls$/,
    /CERT_HAS_EXPIRED|CERT_NOT_YET_VALID|has expired|not yet valid/i,
    "The certificate is not valid at this time. Renew it, or correct the agents' clocks.",
  ],
  [
    /^tls$/,
    /SELF.SIGNED|UNABLE.TO.(VERIFY|GET)|CERT_UNTRUSTED|INVALID_CA/i,
    "The certificate is not trusted. Start every agent, or `loadswarm run`, with NODE_EXTRA_CA_CERTS=FILE, where " +
      "FILE holds the certificate of its issuer.",
  ],
  [
    /^tls$/,
    /WRONG.VERSION.NUMBER|PACKET.LENGTH.TOO.LONG|EPROTO\b/i,
    "The port does not seem to speak TLS. Use http:// instead of https://, or the target's TLS port.",
  ],
  [/^tls$/, /CERTIFICATE.REQUIRED/i, "The target requires a client certificate, which loadswarm cannot send."],
  [/./, /\bE[MN]FILE\b/, "The agent has run out of file descriptors. Raise its limit (ulimit -n), or add agents."],
  [
    /./,
    /\bEADDR(NOTAVAIL|INUSE)\b/,
    "The agent has run out of local ports. Reuse connections, widen net.ipv4.ip_local_port_range, or add agents.",
  ],
  [/./, /\bE(HOST|NET)UNREACH\b/, "The agent has no route to the target. Check the address and the agents' network."],
  [
    /^(other|generator|capture|protocol)$/,
    /header.*(character|line break)|(character|line break).*header|ERR_INVALID_CHAR/i,
    "A header may not contain line breaks, control characters or characters beyond Latin-1. Check the data or the " +
      "capture that fills it in.",
  ],
  [
    /^(protocol|reset)$/,
    /\bTLS\b/,
    "The port seems to speak TLS. Use https:// instead of http://, or the target's plain port.",
  ],
];

const BY_KIND: Readonly<Record<string, string>> = {
  refused: "Nothing listens at this address. Check the port, and that the target runs and the agents can reach it.",
  dns: "The host name does not resolve. Check its spelling, and that the agents' name server knows it.",
  timeout: "No complete response arrived in time. The target is overloaded or unreachable, or `timeout` is too short.",
  reset:
    "The target closed the connection. It may be overloaded or restarting, or the port may speak TLS and need https://.",
  capture: "The request was not sent, because an earlier step did not capture a variable. Fix that step first.",
  missing_capture: "The response lacks the value to capture. Look at the whole response with `loadswarm debug`.",
};

const PROXY = "This status often comes from a proxy or load balancer whose backend is down, overloaded or too slow.";

const BY_STATUS: Readonly<Record<number, string>> = {
  401: "The target wants credentials. Check the authorization header or cookie, and that the token has not expired.",
  403: "The target denies access. Check the user's rights, and whether a firewall blocks the agents.",
  404: "The target does not know this path. Check the URL and the values filled into it with `loadswarm debug`.",
  415: "The target rejects the type of the body. Set the content-type header, or send the body with `json` or `form`.",
  429: "The target limits the rate. Raise its limit for the agents' addresses, or lower the load.",
  502: PROXY,
  503: PROXY,
  504: PROXY,
};

/** nginx, Apache and Go's server explain in the body of a 400 that plain HTTP was sent to a TLS port. */
const PLAIN_TO_TLS = /HTTP request (was sent )?to (an )?HTTPS|plain HTTP to an SSL/i;

/** Returns what to do about a failure, or null if its cause is not a common one. */
export function hintFor({ kind, status, reason, sample = "" }: Cause & Pick<Failure, "sample">): string | null {
  if (kind === "check") return null;
  if (kind === "status") {
    if (status === 400 && PLAIN_TO_TLS.test(sample)) return "The port speaks TLS. Use https:// instead of http://.";
    return BY_STATUS[status] ?? null;
  }
  const match = kind === "missing_capture" ? undefined : BY_REASON.find(([a, b]) => a.test(kind) && b.test(reason));
  return match?.[2] ?? (Object.hasOwn(BY_KIND, kind) ? BY_KIND[kind]! : null);
}
