// Translates the TLS options of a script into the `tls` of its plan.

import { createPrivateKey } from "node:crypto";
import type { Warn } from "./combine.ts";
import { type Entries, OptionError } from "./values.ts";

interface ClientCertificate {
  readonly cert?: string;
  readonly key?: string;
  readonly password?: string;
  readonly domains?: readonly string[];
}

/** Adds a file to the plan, and returns its key. */
export type AddFile = (name: string, content: string) => string;

/** The certificate and its key become files, because the API shows the text of a plan. @throws OptionError */
export function tlsOf(options: Readonly<Entries>, addFile: AddFile, warn: Warn): Entries | undefined {
  const insecure = options.insecureSkipTLSVerify === true ? { insecure: true } : undefined;
  const [first, ...others] = (options.tlsAuth ?? []) as readonly ClientCertificate[];
  if (first === undefined) return insecure;
  const path = ["options", "tlsAuth"];
  if (others.length > 0)
    throw new OptionError(path, "must have only one entry, because a run has one client certificate");
  const { cert, key, password, domains = [] } = first;
  if (cert === undefined || key === undefined) throw new OptionError([...path, 0], "must have both cert and key");
  if (domains.length > 0) warn("options.tlsAuth[0].domains has no effect: every host that asks gets the certificate");
  return {
    ...insecure,
    cert: addFile("(tlsAuth cert)", cert),
    key: addFile("(tlsAuth key)", decrypted(key, password)),
  };
}

function decrypted(key: string, passphrase: string | undefined): string {
  try {
    const read = createPrivateKey(passphrase === undefined ? key : { key, passphrase });
    return read.export({ type: "pkcs8", format: "pem" }) as string;
  } catch {
    throw new OptionError(["options", "tlsAuth", 0, "key"], "is not a private key in PEM, or its password is wrong");
  }
}
