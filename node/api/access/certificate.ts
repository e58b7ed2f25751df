// Reads the API's certificate and key, and gives the server a renewed pair without a restart.

import { readFile } from "node:fs/promises";
import { createSecureContext, type Server } from "node:tls";
import type { ApiAccess } from "../../agent/config/api-access.ts";
import type { Logger } from "../../agent/log.ts";
import { invalidConfig } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import { decodeText } from "../../common/text-encoding.ts";

/** How often the certificate files are reread. Certificates are renewed days before they expire, so this is enough. */
const RENEW_MS = 60_000;
const HINT = "give the certificate chain and its unencrypted private key, each in PEM";

type Files = NonNullable<ApiAccess["tls"]>;

export interface Certificate {
  readonly cert: string;
  readonly key: string;
}

/** Reads the certificate and its key, and checks that they match. Throws CONFIG_INVALID. */
export async function readCertificate({ certFile, keyFile }: Files): Promise<Certificate> {
  const pair = { cert: await readPem(certFile, "--api-cert"), key: await readPem(keyFile, "--api-key") };
  try {
    createSecureContext(pair);
    return pair;
  } catch (cause) {
    const reason = (cause as { reason?: string }).reason ?? String(cause);
    throw invalidConfig(`--api-cert and --api-key cannot be used: ${reason}`, HINT, cause);
  }
}

/** Rereads the certificate and key until the server closes. If the new pair is unusable, the old pair stays in use. */
export function keepRenewing(server: Server, files: Files, first: Certificate, log: Logger, everyMs = RENEW_MS): void {
  let current = first;
  const renew = async () => {
    const read = await readCertificate(files);
    if (read.cert === current.cert) return;
    server.setSecureContext((current = read));
    log.info("the API's certificate was renewed");
  };
  const warn = (error: Error) => log.warn(`the API keeps its certificate: ${error.message}`);
  const timer = setInterval(() => void renew().catch(warn), everyMs).unref();
  server.once("close", () => clearInterval(timer));
}

async function readPem(path: string, flag: string): Promise<string> {
  try {
    const text = decodeText(await readFile(path));
    if (!text.includes("-----BEGIN ")) throw new Error("it is not in PEM");
    return text;
  } catch (cause) {
    const message = `${flag} ${path} cannot be read: ${fileReason(cause, "read")}`;
    throw invalidConfig(message, HINT, cause);
  }
}
