// Defines the address, credentials and TLS settings of a remote write receiver.

/** The clouds grant pushes and queries separately, and different options ask for them. */
export type IdentityUse = "push" | "query";

export const AUTH_OPTIONS: Readonly<Record<IdentityUse, string>> = {
  push: "--remote-write-auth",
  query: "observe.auth",
};

/** A cloud identity (AWS or Azure) that authorizes each request, instead of a fixed credential. */
export interface CloudIdentity {
  /** A GET has no `body`. `url` is needed if the request does not go to the configured one, as after a redirect. */
  headers(body: Uint8Array | null, url?: URL): Promise<Record<string, string>>;
  /** Discards the credentials, so that the next request fetches new ones. */
  forget(): void;
  /** Advice for the user when the server refuses the identity. */
  readonly remedy: string;
}

/** These settings have already been validated by agent/config/remote-write-config.ts. */
export interface ReceiverSettings {
  readonly url: string;
  readonly userAgent: string;
  /** Custom request headers by name. They must not include any of OWN_HEADERS. */
  readonly headers: Readonly<Record<string, string>>;
  /**
   * Returns the Authorization header and is called before every push, because tokens rotate. It is null if no
   * authorization is configured.
   */
  readonly authorization: (() => Promise<string>) | null;
  readonly identity?: CloudIdentity;
  /** The URL of the proxy through which the receiver is reached. */
  readonly proxy?: string | null;
  readonly minTlsVersion?: "TLSv1.2" | "TLSv1.3";
  /** The CA certificates in PEM format, or null to use Node's default trust store. */
  readonly ca: string | null;
  readonly cert: string | null;
  readonly key: string | null;
  /** If true, the receiver's TLS certificate is not verified. */
  readonly insecure: boolean;
}

/** The sender sets these headers itself, so custom headers may not use their names. */
export const OWN_HEADERS: readonly string[] = [
  "authorization",
  "connection",
  "content-encoding",
  "content-length",
  "content-type",
  "host",
  "transfer-encoding",
  "user-agent",
  "x-prometheus-remote-write-version",
];

/** k6 signs pushes with these three variables. They take precedence over the AWS_* variables. */
export const K6_SIGV4_VARIABLES = ["REGION", "ACCESS_KEY", "SECRET_KEY"].map(
  (name) => `K6_PROMETHEUS_RW_SIGV4_${name}`,
);
