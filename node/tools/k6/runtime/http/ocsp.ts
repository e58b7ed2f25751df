// Reads the OCSP response that a server has stapled to its TLS handshake (RFC 6960, 4.2.1), as k6 shows it.
//
// Loading the package `pkijs` instead takes about 80 ms of CPU time, which would stall a load thread.

import type { Peer } from "../../../../net/socket.ts";
import {
  contentOf,
  ENUMERATED,
  EXPLICIT_0,
  inside,
  OCTET_STRING,
  only,
  SEQUENCE,
  timeOf,
  type Value,
  valuesOf,
} from "../crypto/der.ts";

/** The times are seconds since 1970. */
export interface Ocsp {
  readonly produced_at: number;
  readonly this_update: number;
  readonly next_update: number;
  readonly revoked_at: number;
  readonly revocation_reason: string;
  readonly status: string;
}

const WITHOUT_TLS: Ocsp = {
  produced_at: 0,
  this_update: 0,
  next_update: 0,
  revoked_at: 0,
  revocation_reason: "",
  status: "",
};
const NOT_STAPLED: Ocsp = { ...WITHOUT_TLS, status: "unknown" };
/** k6 shows an absent time as Go's zero time, which is the start of the year 1. */
const ABSENT_SECONDS = -62_135_596_800;

/** The index is the code of RFC 5280, 5.3.1, which leaves 7 unused. */
const REASONS = [
  "unspecified",
  "key_compromise",
  "ca_compromise",
  "affiliation_changed",
  "superseded",
  "cessation_of_operation",
  "certificate_hold",
  "",
  "remove_from_crl",
  "privilege_withdrawn",
  "aa_compromise",
];

const STATUS_BY_TAG: Readonly<Record<number, string>> = { 0x80: "good", 0xa1: "revoked", 0x82: "unknown" };
/** The DER encoding of OID 1.3.6.1.5.5.7.48.1.1, which marks a basic OCSP response. */
const BASIC_RESPONSE = "2b0601050507300101";

const known = new WeakMap<Buffer, Ocsp>();

/** Returns the peer's OCSP status. As in k6, an unparsable response counts as absent, and no signature is checked. */
export function ocspOf(peer: Peer | null | undefined): Ocsp {
  if (!peer?.tlsVersion) return WITHOUT_TLS;
  if (peer.ocspResponse === undefined) return NOT_STAPLED;
  return known.getOrInsertComputed(peer.ocspResponse, (bytes) => {
    try {
      return parse(bytes);
    } catch (error) {
      if (error instanceof RangeError) return NOT_STAPLED;
      throw error;
    }
  });
}

/** Throws a RangeError unless the bytes are a successful response about one certificate. */
function parse(bytes: Buffer): Ocsp {
  const [outcome, wrapped] = inside(only(valuesOf(bytes)), SEQUENCE);
  const [type, encoded] = inside(only(inside(wrapped, EXPLICIT_0)), SEQUENCE);
  if (contentOf(outcome, ENUMERATED)[0] !== 0 || type?.content.toString("hex") !== BASIC_RESPONSE)
    throw new RangeError();
  const [signed] = inside(only(valuesOf(contentOf(encoded, OCTET_STRING))), SEQUENCE);
  const data = inside(signed, SEQUENCE);
  // Skip the optional version and the responder's name.
  const [producedAt, responses] = data.slice(data[0]?.tag === EXPLICIT_0 ? 2 : 1);
  const [, state, thisUpdate, next] = inside(only(inside(responses, SEQUENCE)), SEQUENCE);
  const status = STATUS_BY_TAG[state?.tag ?? 0];
  if (status === undefined) throw new RangeError();
  const [revokedAt, reason] = status === "revoked" ? valuesOf(state!.content) : [];
  const code = reason === undefined ? 0 : contentOf(only(inside(reason, EXPLICIT_0)), ENUMERATED).readUInt8();
  return {
    produced_at: secondsOf(producedAt),
    this_update: secondsOf(thisUpdate),
    next_update: next?.tag === EXPLICIT_0 ? secondsOf(only(valuesOf(next.content))) : ABSENT_SECONDS,
    revoked_at: status === "revoked" ? secondsOf(revokedAt) : ABSENT_SECONDS,
    revocation_reason: REASONS[code] ?? "",
    status,
  };
}

function secondsOf(value: Value | undefined): number {
  return Date.parse(timeOf(value)) / 1000;
}
