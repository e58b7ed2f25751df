// Makes TLS connections trust the authorities of the operating system, besides those that Node brings.
//
// On Linux this reads the files itself, which every script waits for. In a new process on Debian that takes 6 ms of CPU
// time, and `tls.getCACertificates("system")` 46 ms. That call also ignores a list of folders in SSL_CERT_DIR, unlike k6.

import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { delimiter, join } from "node:path";
import { orElse } from "../common/or-else.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** Linux distributions and the BSDs keep their authorities in the first of these files that exists. */
const BUNDLES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/tls/cacert.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
/** An administrator puts a company's authorities here, on Debian and on Red Hat. */
const ANCHORS = ["/usr/local/share/ca-certificates", "/etc/pki/ca-trust/source/anchors"];
const CA_VARIABLES = ["SSL_CERT_FILE", "SSL_CERT_DIR", "NODE_EXTRA_CA_CERTS", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"];
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;
/** The prefix of the variables that pass certificates to a sandbox. Each holds one, as Linux limits a variable's size. */
const VARIABLE = "TRUSTED_CERTIFICATE_";

/** True if the system keeps its authorities in a store of its own, which can take many seconds to read. */
export const HAS_KEYCHAIN = ["darwin", "win32"].includes(process.platform);

let isTrusted = false;

/** Adds the system's certificate authorities for the calling thread. Call this before creating a TLS context. */
export function trustSystem(): void {
  if (isTrusted) return;
  isTrusted = true;
  const tls = process.getBuiltinModule("node:tls");
  const ofKeychain = HAS_KEYCHAIN ? tls.getCACertificates("system") : [];
  trust([...ownCertificates(), ...ofKeychain]);
}

const trustedLists = new WeakSet<readonly string[]>();

/** Adds authorities to those that every later TLS context of the calling thread trusts, unless it has a `ca`. */
export function trust(found: readonly string[]): void {
  if (found.length === 0 || trustedLists.has(found)) return;
  trustedLists.add(found);
  const tls = process.getBuiltinModule("node:tls");
  const known = tls.getCACertificates("default");
  const added = without(found, known).filter(isReadable);
  if (added.length > 0) tls.setDefaultCACertificates([...known, ...added]);
}

function ownCertificates(): string[] {
  if (process.permission === undefined) return certificatesInFiles(process.env);
  return Object.entries(process.env).flatMap(([name, pem]) => (name.startsWith(VARIABLE) ? [pem!] : []));
}

/** Returns the text of this machine's file of authorities. It parses none of them, which would hold up an agent. */
export function systemBundle(env: Environment): string {
  return textOf(env["SSL_CERT_FILE"] || (BUNDLES.find((path) => existsSync(path)) ?? ""), new Set());
}

/** Returns the system's certificates as environment variables, for a sandbox, which may not read the system's files. */
export function trustVariables(env: Environment): Record<string, string> {
  return Object.fromEntries(certificatesInFiles(env).map((pem, i) => [VARIABLE + i, pem]));
}

/** Returns the authorities that the user has added by a variable or to the system, and the variables that are set. */
export function addedAuthorities(env: Environment): { variables: string[]; pems: string[] } {
  const variables = CA_VARIABLES.filter((name) => env[name]);
  const named = [...variables.flatMap((name) => env[name]!.split(delimiter)), ...ANCHORS];
  return { variables, pems: certificatesAt(named.flatMap((path) => [path, ...filesIn(path)])).filter(isReadable) };
}

/** Returns those of the certificates in `text` that the system lacks. */
export function untrusted(text: string): string[] {
  return without(text.match(CERTIFICATE) ?? [], ownCertificates()).filter(isReadable);
}

/** Returns the system's certificates that Node lacks. As in Go and OpenSSL, unreadable files are skipped. */
function certificatesInFiles(env: Environment): string[] {
  const file = env["SSL_CERT_FILE"] || BUNDLES.find((path) => existsSync(path));
  const folders = (env["SSL_CERT_DIR"] ?? "").split(delimiter).filter((folder) => folder !== "");
  return certificatesAt([...(file === undefined ? [] : [file]), ...folders.flatMap(filesIn)]);
}

function certificatesAt(paths: readonly string[]): string[] {
  const seen = new Set<string>();
  const all = new Set(paths.flatMap((path) => textOf(path, seen).match(CERTIFICATE) ?? []));
  return without([...all], process.getBuiltinModule("node:tls").rootCertificates);
}

/** Returns `all` without `known` and without duplicates. Whitespace is ignored, because PEM line lengths vary. */
function without(all: readonly string[], known: readonly string[]): string[] {
  const keyOf = (pem: string): string => pem.replace(/\s/g, "");
  const byKey = new Map(all.map((pem) => [keyOf(pem), pem]));
  for (const pem of known) byKey.delete(keyOf(pem));
  return [...byKey.values()];
}

function filesIn(folder: string): string[] {
  return orElse(() => readdirSync(folder).map((name) => join(folder, name)), []);
}

/** Returns the text of a file, or "" if it is in `seen`. Certificate folders have several links to each file. */
function textOf(path: string, seen: Set<string>): string {
  try {
    const stats = statSync(path, { bigint: true });
    const id = stats.ino === 0n ? path : `${stats.dev}:${stats.ino}`;
    if (seen.has(id)) return "";
    seen.add(id);
    // Reading a pipe or a device might never end.
    return stats.isFile() ? readFileSync(path, "utf8") : "";
  } catch {
    return "";
  }
}

/** One damaged certificate would make Node refuse the whole list. */
function isReadable(pem: string): boolean {
  return orElse(() => new (process.getBuiltinModule("node:crypto").X509Certificate)(pem).raw.length > 0, false);
}
