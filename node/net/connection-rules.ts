// Applies k6's options for connections: the hosts that are blocked, the use of DNS, local addresses and TLS versions.

import type { LookupAddress } from "node:dns";
import { type BlockList, isIP } from "node:net";
import type { SecureVersion } from "node:tls";
import { RequestError } from "../metrics/errors/outcome.ts";
import { type AddressRange, addressText, parseAddressRanges } from "../plan/syntax/address-ranges.ts";
import { readDuration } from "../plan/syntax/units.ts";
import { blockListOf, isIn } from "./guard.ts";
import { matchesHost } from "./hosts.ts";
import type { TlsLimits } from "./tls-offer.ts";

/** These are k6's options, under k6's names. They were validated when the plan was published. */
export interface ConnectionOptions {
  readonly blacklistIPs?: readonly string[];
  readonly blockHostnames?: readonly string[];
  readonly dns?: { readonly ttl?: string; readonly select?: string; readonly policy?: string };
  readonly localIPs?: string;
  readonly tlsVersion?: { readonly min?: string; readonly max?: string };
  readonly tlsCipherSuites?: readonly string[];
}

const K6_TTL_MS = 5 * 60_000;

export class ConnectionRules {
  /** How long a DNS answer is cached. If null, the agent's default DNS behaviour applies. */
  readonly ttlMs: number | null;
  /** If true, a connection takes a random address, and otherwise the next one. */
  readonly isRandom: boolean;
  /** If true, IPv4 and IPv6 addresses take turns alike. */
  readonly mixesFamilies: boolean;
  readonly tls: TlsLimits | null;
  readonly #options: ConnectionOptions;
  readonly #blacklist: readonly (readonly [block: string, list: BlockList])[];
  readonly #ranges: readonly AddressRange[];
  /** Each thread starts at a different local address. Otherwise threads with one connection would share an address. */
  #nextAddress = BigInt(process.getBuiltinModule("node:worker_threads").threadId);

  constructor(options: ConnectionOptions) {
    const { blacklistIPs = [], dns, localIPs } = options;
    const ttl = readDuration(dns?.ttl);
    this.#options = options;
    // A resolver may rotate its answer, so the first address stays the same only for as long as the answer is kept.
    const usualMs = dns?.select === "first" ? K6_TTL_MS : null;
    this.ttlMs = dns?.ttl === "inf" ? Number.POSITIVE_INFINITY : ttl.ok ? ttl.value : usualMs;
    this.isRandom = dns?.select === "random";
    this.mixesFamilies = dns?.policy === "any";
    this.tls = tlsOf(options);
    this.#ranges = localIPs === undefined ? [] : (parseAddressRanges(localIPs) ?? []);
    this.#blacklist = blacklistIPs.map((block) => [block, blockListOf([block])]);
  }

  /** Returns the error for a blocked name or address. */
  refusalOf(host: string): RequestError | null {
    if (isIP(host) !== 0) {
      const [block] = this.#blacklist.find(([, list]) => isIn(list, host)) ?? [];
      return block === undefined
        ? null
        : new RequestError("other", `IP (${host}) is in a blacklisted range (${block})`, "BLACKLISTED_IP");
    }
    const pattern = this.#options.blockHostnames?.find((each) => matchesHost(each, host));
    return pattern === undefined
      ? null
      : new RequestError("other", `hostname (${host}) is in a blocked pattern (${pattern})`, "BLOCKED_HOSTNAME");
  }

  /** Returns the addresses that connections may go to. */
  usableOf(found: readonly LookupAddress[]): LookupAddress[] | Error {
    const { select, policy = "preferIPv4" } = this.#options.dns ?? {};
    const ofFamily = found.filter(({ family }) => policy === "any" || policy.endsWith(String(family)));
    const usable = ofFamily.length > 0 || policy.startsWith("only") ? ofFamily : [...found];
    if (usable.length === 0)
      return new RequestError("dns", `ENODATA: the host name has no ${policy.slice(4)} address`, "ENODATA");
    const refusal = usable.map(({ address }) => this.refusalOf(address)).find((each) => each !== null);
    if (refusal !== undefined) return refusal;
    return select === "first" ? usable.slice(0, 1) : usable;
  }

  /** Returns the address that the next connection is made from, or undefined if the system chooses it. */
  nextLocalAddress(): string | undefined {
    if (this.#ranges.length === 0) return undefined;
    let index = this.#nextAddress++ % this.#ranges.reduce((sum, { count }) => sum + count, 0n);
    for (const { family, first, count } of this.#ranges) {
      if (index < count) return addressText(first + index, family);
      index -= count;
    }
    return undefined;
  }
}

function tlsOf({ tlsVersion, tlsCipherSuites = [] }: ConnectionOptions): TlsLimits | null {
  if (tlsVersion === undefined && tlsCipherSuites.length === 0) return null;
  const [minVersion, maxVersion] = [tlsVersion?.min, tlsVersion?.max].map((name) =>
    name ? (name.replace("tls", "TLSv").replace(".0", "") as SecureVersion) : undefined,
  );
  // As in Go, `tlsCipherSuites` does not restrict TLS 1.3, whose suites have no "_WITH_" in their names.
  const suites = tlsCipherSuites.filter((name) => name.includes("_WITH_")).map(opensslNameOf);
  const isOld = maxVersion === "TLSv1" || maxVersion === "TLSv1.1";
  return { minVersion: minVersion ?? (isOld ? maxVersion : undefined), maxVersion, suites };
}

/** Converts the IANA name of a cipher suite to its OpenSSL name. TLS 1.3 suites have the same name in both. */
export function opensslNameOf(name: string): string {
  if (!name.includes("_WITH_")) return name;
  return name
    .replace(/^TLS_(RSA_WITH_)?|WITH_|CBC_/g, "")
    .replace(/AES_(?=\d)/, "AES")
    .replace("POLY1305_SHA256", "POLY1305")
    .replaceAll("_", "-");
}
