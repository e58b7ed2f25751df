// Defines what the load's TLS handshakes offer. The target's cost of a handshake depends on it, so it is what k6
// offers. Node's own order makes nginx choose secp384r1 and AES-256, which is several times the work for both sides.

import type { SecureContextOptions } from "node:tls";

const TLS_1_3_SUITES = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"];
const TLS_1_2_SUITES = [
  "AES128-GCM-SHA256",
  "AES256-GCM-SHA384",
  "CHACHA20-POLY1305",
  "AES128-SHA",
  "AES256-SHA",
].flatMap((cipher) => [`ECDHE-ECDSA-${cipher}`, `ECDHE-RSA-${cipher}`]);
/** These follow k6's suites, for servers that have none of those. */
const OTHER_SUITES = "HIGH:!aNULL:!eNULL:!PSK:!SRP:!CAMELLIA";
/** These are the groups of Go 1.24. A star sends a key share, which saves the server asking for one. */
const GROUPS = "*X25519MLKEM768:*X25519:P-256:P-384:P-521";

/** A script's `tlsVersion`, and its `tlsCipherSuites` for TLS 1.2 and older by their OpenSSL names. */
export interface TlsLimits extends Pick<SecureContextOptions, "minVersion" | "maxVersion"> {
  readonly suites?: readonly string[];
}

export function tlsOfferOf(resumesSessions = true, { suites = [], ...versions }: TlsLimits = {}): SecureContextOptions {
  const { constants } = process.getBuiltinModule("node:crypto");
  // Level 1 accepts RSA keys of 1,024 bits, as Go does. OpenSSL allows the versions before 1.2 only at level 0.
  const level = versions.minVersion === "TLSv1" || versions.minVersion === "TLSv1.1" ? 0 : 1;
  const older = suites.length > 0 ? suites : [...TLS_1_2_SUITES, OTHER_SUITES];
  return {
    ...versions,
    ciphers: [...TLS_1_3_SUITES, ...older, `@SECLEVEL=${level}`].join(":"),
    ecdhCurve: GROUPS,
    // Like Go, accept a server without `renegotiation_info` (RFC 5746), and ask for no ticket that would not be used.
    secureOptions: constants.SSL_OP_LEGACY_SERVER_CONNECT | (resumesSessions ? 0 : constants.SSL_OP_NO_TICKET),
  };
}
