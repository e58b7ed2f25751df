// Holds the TLS settings that a script loads for MySQL, which a data source name selects with `tls=custom`.

import type { SslOptions } from "mysql2";

declare const open: (path: string) => string;

export const TLS_1_0 = "tls1.0";
export const TLS_1_1 = "tls1.1";
export const TLS_1_2 = "tls1.2";
export const TLS_1_3 = "tls1.3";

const VERSIONS = { [TLS_1_0]: "TLSv1", [TLS_1_1]: "TLSv1.1", [TLS_1_2]: "TLSv1.2", [TLS_1_3]: "TLSv1.3" };

interface TlsSettings {
  readonly enableTLS?: boolean;
  readonly insecureSkipTLSverify?: boolean;
  readonly minVersion: keyof typeof VERSIONS;
  readonly caCertFile?: string;
  readonly clientCertFile?: string;
  readonly clientKeyFile?: string;
}

let custom: SslOptions | null = null;

export function loadTLS(settings: TlsSettings): void {
  const { enableTLS, insecureSkipTLSverify = false, minVersion, caCertFile, clientCertFile, clientKeyFile } = settings;
  if (!Object.hasOwn(VERSIONS, minVersion))
    throw new Error(`minVersion must be one of ${Object.keys(VERSIONS).join(", ")}.`);
  if (!enableTLS) return void (custom = null);
  custom = {
    minVersion: VERSIONS[minVersion],
    rejectUnauthorized: !insecureSkipTLSverify,
    verifyIdentity: !insecureSkipTLSverify,
    ...(caCertFile && { ca: open(caCertFile) }),
    ...(clientCertFile && { cert: open(clientCertFile) }),
    ...(clientKeyFile && { key: open(clientKeyFile) }),
  };
}

export function addTLS(dataSourceName: string): string {
  if (custom === null || dataSourceName.includes("tls=custom")) return dataSourceName;
  return `${dataSourceName}${/\?[^/]*$/.test(dataSourceName) ? "&" : "?"}tls=custom`;
}

/** Returns the settings for the parameter `tls` in the order in which they are tried. Null stands for no TLS. */
export function tlsOf(mode = "false"): (SslOptions | null)[] {
  const unverified = { rejectUnauthorized: false };
  if (/^(false|0)$/i.test(mode)) return [null];
  if (/^(true|1)$/i.test(mode)) return [{ verifyIdentity: true }];
  if (mode === "skip-verify") return [unverified];
  if (mode === "preferred") return [unverified, null];
  if (mode === "custom" && custom !== null) return [custom];
  throw new Error("tls must be true, false, skip-verify or preferred, or custom after a call of loadTLS().");
}
