// Defines the address, credentials and TLS settings of a remote write receiver.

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
