// Builds a TLS context from PEM texts or a PKCS#12 file. Each input is checked first, so that an error can name the bad
// input. OpenSSL itself silently ignores a CA that it cannot read.

import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";
import { trustSystem } from "./system-trust.ts";
import { tlsOfferOf } from "./tls-offer.ts";

const CERTIFICATE = /-----BEGIN ((?:TRUSTED |X509 )?CERTIFICATE)-----[^-]*-----END \1-----/g;

export interface Pems {
  readonly ca?: string | undefined;
  /** These are trusted besides the usual authorities. They have no effect with `ca`, which replaces those. */
  readonly authorities?: readonly string[] | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly pfx?: Buffer | undefined;
  /** The passphrase that decrypts `pfx` or `key`. */
  readonly passphrase?: string | undefined;
}

/** Builds a TLS context. Throws an error that names the invalid setting, but never shows the setting's value. */
export function contextOf(
  { ca, authorities = [], cert, key, pfx, passphrase }: Pems,
  offer: SecureContextOptions = tlsOfferOf(),
): SecureContext {
  if (ca === undefined) trustSystem();
  else certificatesIn(ca, "tls.ca");
  const [own] = cert === undefined ? [] : certificatesIn(cert, "tls.cert");
  const privateKey = key === undefined ? undefined : privateKeyIn(key, passphrase);
  if (privateKey !== undefined && own?.checkPrivateKey(privateKey) === false)
    throw new Error("tls.key does not belong to the first certificate in tls.cert");
  try {
    const context = createSecureContext({ ...offer, ca, cert, key, pfx, passphrase });
    // This adds to a copy of the usual authorities. The option `ca` would have to parse all of them again.
    if (ca === undefined && authorities.length > 0) context.context.addCACert(authorities.join("\n"));
    return context;
  } catch (cause) {
    if (pfx !== undefined) throw new Error(`tls.pfx ${flawOfPfx(cause)}`, { cause });
    throw new Error(`tls.cert cannot be used: ${(cause as { reason?: string }).reason ?? "it is invalid"}`, { cause });
  }
}

function flawOfPfx(error: unknown): string {
  return (error as { code?: string }).code === "ERR_CRYPTO_UNSUPPORTED_OPERATION"
    ? "is encrypted with an outdated cipher; read it with `openssl pkcs12 -legacy` and export it again"
    : "is not a PKCS#12 file with a certificate and its key, or tls.passphrase does not open it";
}

function certificatesIn(text: string, setting: string): X509Certificate[] {
  const blocks = text.match(CERTIFICATE);
  if (blocks === null) throw new Error(`${setting} has no certificate in PEM format`);
  try {
    return blocks.map((block) => new X509Certificate(block));
  } catch (cause) {
    throw new Error(`${setting} has a damaged certificate`, { cause });
  }
}

function privateKeyIn(text: string, passphrase: string | undefined): KeyObject {
  const isEncrypted = /^(?:-----BEGIN |Proc-Type: 4,)ENCRYPTED/m.test(text);
  if (isEncrypted && passphrase === undefined) throw new Error("tls.key is protected by a passphrase");
  try {
    return createPrivateKey({ key: text, passphrase });
  } catch (cause) {
    const flaw = isEncrypted ? "tls.passphrase does not open tls.key" : "tls.key has no private key in PEM format";
    throw new Error(flaw, { cause });
  }
}
