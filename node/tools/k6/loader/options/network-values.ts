// Reads the values of k6's options for names, addresses and TLS.

import { isIP } from "node:net";
import { getCiphers } from "node:tls";
import { opensslNameOf } from "../../../../net/connection-rules.ts";
import { parseAddressRanges } from "../../../../plan/syntax/address-ranges.ts";
import { duration, type Entries, listOf, matching, objectOf, OptionError, type Reader, refuse } from "./values.ts";

export const cidrBlock: Reader = (value, path) => {
  const [, address = "", bits] = /^([^/%]+)\/(\d{1,3})$/.exec(typeof value === "string" ? value : "") ?? [];
  const isValid = isIP(address) !== 0 && Number(bits) <= (isIP(address) === 4 ? 32 : 128);
  return isValid ? value : refuse(value, path, "a CIDR block such as 10.0.0.0/8");
};

export const hostPattern = matching(/^(\*|\*?[\w.-]+)$/, "a host name, which may begin with *");

export const addressRanges: Reader = (value, path) =>
  typeof value === "string" && parseAddressRanges(value) !== null
    ? value
    : refuse(value, path, "addresses, ranges or CIDR blocks such as 10.0.0.1,10.0.0.5-10.0.0.9");

/** Like `objectOf`, but refuses unknown keys. */
function strictObjectOf(fields: Readonly<Record<string, Reader>>): Reader {
  const read = objectOf(fields);
  return (value, path) => {
    const entries = read(value, path) as Entries;
    const unknown = Object.keys(entries).find((key) => !Object.hasOwn(fields, key));
    if (unknown === undefined) return entries;
    throw new OptionError([...path, unknown], `is not one of ${Object.keys(fields).join(", ")}`);
  };
}

const dnsObject = strictObjectOf({
  ttl: (value, path) => (value === "inf" ? value : duration(value, path)),
  select: matching(/^(first|random|roundRobin)$/, "first, random or roundRobin"),
  policy: matching(/^((prefer|only)IPv[46]|any)$/, "preferIPv4, preferIPv6, onlyIPv4, onlyIPv6 or any"),
});

/** A flag or a variable has the form `ttl=5m,select=first`. */
export const dns: Reader = (value, path) => {
  if (typeof value !== "string") return dnsObject(value, path);
  const pairs = value.split(",").map((pair) => pair.split("="));
  if (pairs.some((pair) => pair.length !== 2)) refuse(value, path, "of the form ttl=5m,select=first,policy=any");
  return dnsObject(Object.fromEntries(pairs), path);
};

const tlsVersion = matching(/^(tls1\.[0-3]|)$/, "tls1.0, tls1.1, tls1.2 or tls1.3");
const tlsRange = strictObjectOf({ min: tlsVersion, max: tlsVersion });

export const tlsVersions: Reader = (value, path) =>
  typeof value === "string" ? { min: tlsVersion(value, path), max: value } : tlsRange(value, path);

const cipherSuite = matching(/^TLS_[A-Z\d_]+$/, "the name of a cipher suite, such as TLS_AES_128_GCM_SHA256");

/** Reads a list of cipher suites. It may include suites that OpenSSL lacks, such as RC4, if another one is usable. */
export const cipherSuites: Reader = (value, path) => {
  const names = listOf(cipherSuite)(value, path) as string[];
  const older = names.filter((name) => name.includes("_WITH_"));
  if (older.length === 0 || older.some((name) => getCiphers().includes(opensslNameOf(name).toLowerCase())))
    return names;
  throw new OptionError(path, `has only suites that OpenSSL lacks, such as ${older[0]}`);
};
