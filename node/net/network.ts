// Turns a run's `tls`, `proxy`, `proxies` and `hosts` settings into the object that its requests carry to the drivers.

import { createRequire } from "node:module";
import type { SecureContext } from "node:tls";
import { RequestError } from "../metrics/errors/outcome.ts";
import { AUTHORITIES } from "../plan/own-files.ts";
import { k6OptionsOf } from "../plan/script-settings.ts";
import { identityTemplates } from "../plan/syntax/identity.ts";
import { SECRET_REFERENCE } from "../plan/syntax/secrets.ts";
import type { Plan, ProxiedScheme, Proxies } from "../plan/types.ts";
import type { ConnectionOptions, ConnectionRules } from "./connection-rules.ts";
import { addressOf, mapped } from "./hosts.ts";
import { addressOfProxy, type Login, type ProxyServer, proxiedSchemeOf, proxyAddressFor } from "./proxy-choice.ts";
import { untrusted } from "./system-trust.ts";
import { tlsOfferOf } from "./tls-offer.ts";

const require = createRequire(import.meta.url);
const CONNECTION_OPTIONS = ["blacklistIPs", "blockHostnames", "dns", "localIPs", "tlsVersion", "tlsCipherSuites"];

export interface Network {
  /** Requests share connections and TLS sessions only if their keys are equal. */
  readonly key: string;
  /** The reason why the settings cannot be used, or null. If there is a reason, no request is sent. */
  readonly flaw: RequestError | null;
  readonly isInsecure: boolean;
  /** If true, the common name of a certificate does not count as a host name (RFC 9525, 2). */
  readonly ignoresCommonName?: boolean;
  readonly resumesSessions: boolean;
  /** If true, each handshake asks the server to staple an OCSP response. */
  readonly asksForOcsp?: boolean;
  readonly serverName: string | null;
  /** The context has the run's CA and client certificate. It is null if the run has neither. */
  readonly context: SecureContext | null;
  /** This proxy carries all connections. */
  readonly proxy: ProxyServer | null;
  /** Returns the proxy from the plan's `proxies` that applies to a URL. */
  readonly proxyFor?: ((url: URL) => ProxyServer | null) | undefined;
  readonly hosts: Plan["hosts"];
  /** HTTP and gRPC connections are renewed before they reach this age. */
  readonly maxAgeMs?: number | undefined;
  /** Connection rules from a script's options or from a scenario's source addresses. */
  readonly rules?: ConnectionRules | undefined;
  /** True if the client certificate comes from a variable, and so can differ between the requests of a scenario. */
  readonly isOwnIdentity?: boolean;
  /** Each client certificate of a script that has several, and then a context without one. */
  readonly identities?: readonly { readonly cert: string | undefined; readonly context: SecureContext }[];
}

type Settings = Pick<Plan, "tls" | "proxy" | "proxies" | "hosts" | "script" | "maxConnectionAgeMs">;
type ClientCertificate = { readonly cert: string; readonly key: string };
/** The files and the secrets of a run, by their names. */
interface Inputs {
  readonly files: Readonly<Record<string, SharedArrayBuffer>>;
  readonly secrets: Readonly<Record<string, string>>;
}

/** Returns undefined for a plan without such settings. Settings that cannot be used give a network with a `flaw`. */
export function networkOf(settings: Settings, inputs: Inputs, localAddresses?: readonly string[]): Network | undefined {
  const { tls, proxy, proxies, hosts, maxConnectionAgeMs: maxAgeMs } = settings;
  const options = Object.entries(k6OptionsOf(settings)).filter(([name]) => CONNECTION_OPTIONS.includes(name));
  if (localAddresses !== undefined) {
    // A host name must resolve to an address of the same family as the source address.
    const policy = localAddresses.every((range) => range.includes(":")) ? "preferIPv6" : "preferIPv4";
    options.push(["localIPs", localAddresses.join(",")], ["dns", { policy }]);
  }
  const authorities = authoritiesOf(inputs);
  if ((tls ?? proxy ?? proxies ?? hosts ?? maxAgeMs ?? authorities) === undefined && options.length === 0)
    return undefined;
  const { insecure = false, resume = true, serverName = null } = tls ?? {};
  const plain = { isInsecure: insecure, resumesSessions: resume, serverName, hosts, maxAgeMs };
  try {
    // A client certificate that comes from variables is left out here, because each iteration adds its own later.
    const fixed = identityTemplates(tls).length === 0 ? tls : { ca: tls!.ca, cert: undefined, key: undefined };
    const [ca, cert, key] = (["ca", "cert", "key"] as const).map((name) => pemOf(name, fixed?.[name], inputs));
    const pfx = tls?.pfx === undefined ? undefined : pfxOf(tls.pfx, inputs);
    const passphrase =
      tls?.passphrase === undefined ? undefined : withSecrets(String(tls.passphrase), "tls.passphrase", inputs, String);
    const httpProxy = proxy === undefined ? null : proxyOf(proxy, inputs);
    const byScheme = proxies === undefined || proxy !== undefined ? null : serversOf(proxies, inputs);
    const certificates = ((k6OptionsOf(settings)["certificatesByHost"] ?? []) as ClientCertificate[]).map((each) => ({
      cert: pemOf("cert", each.cert, inputs),
      key: pemOf("key", each.key, inputs),
    }));
    const hash = process
      .getBuiltinModule("node:crypto")
      .hash(
        "sha256",
        JSON.stringify([plain, ca, cert, key, pfx, httpProxy, proxies, byScheme, options, certificates, authorities]),
      );
    const rules = options.length === 0 ? undefined : rulesOf(Object.fromEntries(options), k6OptionsOf(settings));
    const pems =
      (ca ?? authorities ?? cert ?? key ?? pfx ?? rules?.tls ?? undefined) === undefined
        ? null
        : (require("./pem.ts") as typeof import("./pem.ts"));
    // Load the module now. Loading it at the first connection would delay the first iterations.
    if ((httpProxy ?? byScheme) !== null) require("./proxy-socket.ts");
    const offer = tlsOfferOf(resume, rules?.tls ?? undefined);
    const context = pems?.contextOf({ ca, authorities, cert, key, pfx, passphrase }, offer) ?? null;
    const identities = (certificates.length === 0 ? [] : [...certificates, { cert: undefined }]).map((pair) => ({
      cert: pair.cert,
      context: pems!.contextOf({ ...pair, ca, authorities }, offer),
    }));
    const proxyFor = (url: URL): ProxyServer | null => {
      const scheme = byScheme && proxiedSchemeOf(proxies!, url);
      return scheme && byScheme![scheme]!;
    };
    return { ...plain, key: hash, flaw: null, context, proxy: httpProxy, proxyFor, rules, identities };
  } catch (error) {
    const { message } = error as Error;
    const flaw = new RequestError("other", `not sent: ${message}`, undefined, message);
    return { ...plain, key: flaw.reason, flaw, context: null, proxy: null };
  }
}

/** Returns the settings that say where any socket of a test may lead, also one that brings its own TLS and proxies. */
export function destinationRulesOf(settings: Settings): Pick<Network, "hosts" | "rules"> {
  const { blacklistIPs, blockHostnames } = k6OptionsOf(settings) as ConnectionOptions;
  const blocked = { ...(blacklistIPs && { blacklistIPs }), ...(blockHostnames && { blockHostnames }) };
  return { hosts: settings.hosts, rules: (blacklistIPs ?? blockHostnames) && rulesOf(blocked, {}) };
}

/** Returns the network for the tunnels of a client that does its own TLS, but takes the run's proxies. */
export function tunnelNetworkOf(settings: Settings, inputs: Inputs): Network {
  const { proxies } = settings;
  return { ...networkOf({ ...(proxies && { proxies }), hosts: {} }, inputs)!, ...destinationRulesOf(settings) };
}

const knownAuthorities = new WeakMap<SharedArrayBuffer, readonly string[]>();

/** Returns the authorities of the run's publisher that this agent does not trust anyway, if there are any. */
export function authoritiesOf({ files }: Inputs): readonly string[] | undefined {
  const file = files[AUTHORITIES];
  const added = file && knownAuthorities.getOrInsertComputed(file, () => untrusted(Buffer.from(file).toString()));
  return added?.length ? added : undefined;
}

/** Returns the hosts that an agent must allow for a plan: its targets and proxies, with the `hosts` mapping applied. */
export function dialledHostsOf({ targets, proxy, proxies, hosts }: Settings & Pick<Plan, "targets">): string[] {
  const dialled = targets.flatMap((target) => {
    const addresses = [addressOf(new URL(target)), proxyAddressFor({ proxies }, new URL(target))];
    return addresses.flatMap((address) => (address === null ? [] : [mapped(hosts, address).host]));
  });
  return proxy === undefined
    ? dialled
    : [...dialled, addressOf(new URL(proxy.replace(SECRET_REFERENCE, "secret"))).host];
}

/** A script's clients each have their own `Network`. As in k6, they share one round-robin over the source addresses. */
const rulesOfScripts = new WeakMap<object, ConnectionRules>();

function rulesOf(options: ConnectionOptions, ofScript: object): ConnectionRules {
  const { ConnectionRules: Rules } = require("./connection-rules.ts") as typeof import("./connection-rules.ts");
  // Only scripts share their rules. In a plan without a script, each scenario has its own source addresses.
  if (Object.keys(ofScript).length === 0) return new Rules(options);
  return rulesOfScripts.getOrInsertComputed(ofScript, () => new Rules(options));
}

export function pemOf(name: string, value: string | undefined, inputs: Inputs): string | undefined {
  if (value === undefined) return undefined;
  if (Object.hasOwn(inputs.files, value)) return Buffer.from(inputs.files[value]!).toString();
  return withSecrets(value, `tls.${name}`, inputs, String);
}

function withSecrets(text: string, place: string, { secrets }: Inputs, escape: (secret: string) => string): string {
  return text.replace(SECRET_REFERENCE, (_, name: string) => {
    if (!Object.hasOwn(secrets, name)) throw new Error(`${place} needs the secret ${name}, which this agent lacks`);
    return escape(secrets[name]!);
  });
}

/** Returns the PKCS#12 file from the run's files or from a secret. Secrets are text, so they hold it in Base64. */
function pfxOf(value: string, inputs: Inputs): Buffer {
  if (Object.hasOwn(inputs.files, value)) return Buffer.from(inputs.files[value]!);
  return Buffer.from(withSecrets(value, "tls.pfx", inputs, String), "base64");
}

function serversOf(proxies: Proxies, inputs: Inputs): Partial<Record<ProxiedScheme, ProxyServer>> {
  const { except: _except, loopback: _loopback, tunnel = false, ...urls } = proxies;
  const servers = Object.entries(urls as Record<string, string>).map(([scheme, url]) => {
    const file = inputs.files[loginFileOf(scheme)];
    const whole = file === undefined ? url : url.replace("//", () => `//${Buffer.from(file).toString()}@`);
    return [scheme, proxyOf(whole, inputs, tunnel)];
  });
  return Object.fromEntries(servers);
}

/** Names the run's file that holds a proxy's `user:password`. Unlike the plan, files are never shown or stored. */
export function loginFileOf(scheme: string): string {
  return `(login for the proxy of ${scheme})`;
}

function proxyOf(text: string, inputs: Inputs, tunnels = false): ProxyServer {
  // `URL.parse` is used because the error that `new URL` throws would show the password.
  const url = URL.parse(withSecrets(text, "proxy", inputs, encodeURIComponent));
  if (url === null) throw new Error("proxy is not a valid URL");
  const { unescape } = process.getBuiltinModule("node:querystring");
  const login: Login | null = url.username || url.password ? [unescape(url.username), unescape(url.password)] : null;
  const authorization = login && `Basic ${Buffer.from(login.join(":")).toString("base64")}`;
  const scheme = url.protocol.replace(/h?:$/, "") as ProxyServer["scheme"];
  return { ...addressOfProxy(url), scheme, alwaysTunnels: tunnels || scheme === "socks5", login, authorization };
}
