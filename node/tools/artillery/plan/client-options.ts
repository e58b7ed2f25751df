// Lists the options that Artillery hands on to its HTTP client, got, and to its WebSocket client, ws.

/** Maps each option for TLS to its key in the `tls` of a plan. The two clients have different names for some. */
export const TLS_KEYS: ReadonlyMap<string, string> = new Map([
  ["pfx", "pfx"],
  ["passphrase", "passphrase"],
  ["key", "key"],
  ["cert", "cert"],
  ["certificate", "cert"],
  ["ca", "ca"],
  ["certificateAuthority", "ca"],
  ["serverName", "serverName"],
  ["servername", "serverName"],
]);

export const TLS_OPTIONS = ["rejectUnauthorized", ...TLS_KEYS.keys()];

/** A script obeys these options of a request and of a WebSocket, and a plan cannot. */
export const REQUEST_OPTIONS = ["searchParams", "username", "password", "https", "http2"];
export const SOCKET_OPTIONS = ["origin", "auth", "proxy", "handshakeTimeout", "perMessageDeflate", ...TLS_OPTIONS];

/** These options of a WebSocket would change what the target receives. Each has the value that applies here, if any. */
const FIXED_SOCKET_OPTIONS: Readonly<Record<string, unknown>> = {
  ...Object.fromEntries(
    "agent localAddress family ciphers minVersion maxVersion secureProtocol".split(" ").map((key) => [key, null]),
  ),
  followRedirects: false,
  protocolVersion: 13,
  autoPong: true,
};

export function unsupportedSocketOptions(options: Readonly<Record<string, unknown>>): string[] {
  return Object.entries(FIXED_SOCKET_OPTIONS).flatMap(([key, value]) => ((options[key] ?? value) === value ? [] : key));
}
