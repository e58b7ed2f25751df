// Defines the schema of the keys that decide how a plan connects to its targets: `tls`, `proxy`, `proxies`,
// `hosts` and `maxConnectionAge`.

import { isIP } from "node:net";
import { CONNECTION_AGE_MS, LIMITS } from "../defaults.ts";
import { identityTemplates } from "../syntax/identity.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import { type Schema, dictionary, flag, leaf, optional, readMatch, readText, struct } from "../syntax/schema-kit.ts";
import { readDuration } from "../syntax/units.ts";

const HOST = /^(?:[\w-]+\.)*[\w-]+\.?$/;
const SECRET = /\{\{\s*secret\.[\w.-]+\s*\}\}/g;
export const PROXY_SCHEME = /^(?:https?|socks5h?):$/;

function pem(what: string, more = ""): Schema {
  const description = `${what}: the path of a PEM file, relative to the plan, or \`{{ secret.NAME }}\`.${more}`;
  return optional(leaf(readText(LIMITS.textBytes), { type: "string", minLength: 1 }, description));
}

const FROM_ROW = " With the field of a data table, such as `{{ cert }}`, each row gives a path or the PEM text.";

function tlsConflicts(input: Record<string, unknown>): string[] {
  const has = (key: string): boolean => Object.hasOwn(input, key);
  if (has("cert") !== has("key")) return ["must have both cert and key, or neither"];
  if (has("pfx") && has("cert")) return ["has both pfx and cert, which each give a client certificate; remove one"];
  if (has("passphrase") && !has("pfx") && (!has("key") || identityTemplates(input).length > 0))
    return ["has a passphrase, which needs pfx, or a key that is not from a data table"];
  return input["insecure"] === true && has("ca") ? ["has ca, which is not used with insecure: true; remove one"] : [];
}

export const TLS = struct(
  "The settings of all TLS connections to the targets.",
  {
    insecure: optional(flag("If true, the target's certificate is not verified. Default: `false`.")),
    ca: pem("The certificates that are trusted instead of the system's"),
    cert: pem("The client certificate", FROM_ROW),
    key: pem("The private key of the client certificate", FROM_ROW),
    pfx: optional(
      leaf(
        readText(LIMITS.keyLength),
        { type: "string", minLength: 1 },
        "The client certificate with its key: the path of a PKCS#12 file, or `{{ secret.NAME }}` with it in Base64.",
      ),
    ),
    passphrase: optional(
      leaf(
        (input) => (typeof input === "string" || typeof input === "number" ? good(input) : bad("must be text")),
        { type: ["string", "number"] },
        "The passphrase of `pfx` or `key`. It may be `{{ secret.NAME }}`.",
      ),
    ),
    serverName: optional(
      leaf(
        readMatch(HOST, "a host name"),
        { type: "string" },
        "The name that is sent to the target and expected in its certificate. Default: the host of the request.",
      ),
    ),
    resume: optional(flag("If false, every connection makes a full handshake. Default: `true`.")),
  },
  tlsConflicts,
);

/** Validates a proxy URL. The error does not repeat the value, because it may contain a password. */
function readProxy(input: unknown): Read<unknown> {
  const url = typeof input === "string" ? URL.parse(input.replace(SECRET, "secret")) : null;
  const isOrigin = url?.protocol === "http:" && url.pathname === "/" && url.search === "" && url.hash === "";
  return isOrigin ? good(input) : bad("must be the URL of an HTTP proxy, such as http://user:password@proxy:3128");
}

export const PROXY = leaf(
  readProxy,
  { type: "string" },
  "The URL of an HTTP proxy for all requests. Its user and password may be `{{ secret.NAME }}`. Default: no proxy, " +
    "whatever the environment says.",
);

function readAnyProxy(input: unknown): Read<unknown> {
  const url = typeof input === "string" ? URL.parse(input.replace(SECRET, "secret")) : null;
  const isValid = url !== null && PROXY_SCHEME.test(url.protocol) && url.hostname !== "";
  return isValid ? good(input) : bad("must be the URL of a proxy, with the scheme http, https or socks5");
}

function proxyFor(scheme: string): Schema {
  return optional(leaf(readAnyProxy, { type: "string" }, `The URL of the proxy for \`${scheme}://\` targets.`));
}

export const PROXIES = struct("A proxy for each scheme of the targets. `proxy` overrides them.", {
  http: proxyFor("http"),
  https: proxyFor("https"),
  ws: proxyFor("ws"),
  wss: proxyFor("wss"),
  except: optional(
    leaf(readText(LIMITS.textBytes), { type: "string" }, "The hosts that are reached directly, as in `NO_PROXY`."),
  ),
  loopback: optional(flag("If false, `localhost` and loopback addresses are reached directly. Default: `true`.")),
  tunnel: optional(flag("If true, plain HTTP goes through a `CONNECT` tunnel too. Default: `false`.")),
});

function readHostPattern(input: unknown): Read<unknown> {
  const host = String(input).replace(/^\*\.?|:\d{1,5}$/g, "");
  if (HOST.test(host) || input === "*") return good(input);
  return bad(`must be a host such as shop.test, *.shop.test or shop.test:443, but is ${shown(input)}`);
}

function readAddress(input: unknown): Read<unknown> {
  const text = typeof input === "string" ? input : "";
  const [, inBrackets, plain, port = "1"] = /^(?:\[(.+)\]|([^:]+))(?::(\d{1,5}))?$/.exec(text) ?? [];
  const isValid = isIP(inBrackets ?? plain ?? text) !== 0 && Number(port) >= 1 && Number(port) <= 65_535;
  return isValid ? good(input) : bad(`must be an IP address with an optional port, but is ${shown(input)}`);
}

export const HOSTS = dictionary(
  "Maps a host, which may have a port and may begin with `*.`, to the address to connect to instead of asking DNS.",
  readHostPattern,
  leaf(readAddress, { type: "string" }, "An IP address, optionally with a port."),
  { max: LIMITS.hosts },
);

function readAge(input: unknown): Read<unknown> {
  const read = readDuration(input);
  const isInRange = !read.ok || (read.value >= CONNECTION_AGE_MS.min && read.value <= CONNECTION_AGE_MS.max);
  return isInRange ? read : bad(`must be from 1s to 24h, but is ${shown(input)}`);
}

export const MAX_CONNECTION_AGE = leaf(
  readAge,
  { type: "string" },
  "Each HTTP and gRPC connection is renewed between two requests, after a random time from half of this age to all of " +
    "it. Default: connections are kept.",
);
