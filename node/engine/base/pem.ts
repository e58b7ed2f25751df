// Builds a TLS context from PEM texts, and says which of them is unusable. OpenSSL ignores a CA that it cannot read.

import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";

const CERTIFICATE = /-----BEGIN ((?:TRUSTED |X509 )?CERTIFICATE)-----[^-]*-----END \1-----/g;

export interface Pems {
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/** @throws Error with a message that names the setting and shows nothing of its value */
export function contextOf({ ca, cert, key }: Pems, protocol?: SecureContextOptions | null): SecureContext {
  if (ca !== undefined) certificatesIn(ca, "tls.ca");
  const [own] = cert === undefined ? [] : certificatesIn(cert, "tls.cert");
  const privateKey = key === undefined ? undefined : privateKeyIn(key);
  if (privateKey !== undefined && own?.checkPrivateKey(privateKey) === false)
    throw new Error("tls.key does not belong to the first certificate in tls.cert");
  try {
    return createSecureContext({ ...protocol, ca, cert, key });
  } catch (cause) {
    throw new Error(`tls.cert cannot be used: ${(cause as { reason?: string }).reason ?? "it is invalid"}`, { cause });
  }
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

function privateKeyIn(text: string): KeyObject {
  if (/^(?:-----BEGIN |Proc-Type: 4,)ENCRYPTED/m.test(text)) throw new Error("tls.key is protected by a passphrase");
  try {
    return createPrivateKey(text);
  } catch (cause) {
    throw new Error("tls.key has no private key in PEM format", { cause });
  }
}
