// Turns a run's `tls`, `proxy` and `hosts` settings into the object that its requests carry to the drivers.

import { createRequire } from "node:module";
import type { SecureContext } from "node:tls";
import { identityTemplates } from "../../plan/syntax/identity.ts";
import type { Plan } from "../../plan/types.ts";
import type { ConnectionOptions, ConnectionRules } from "./connection-rules.ts";
import { matchesHost } from "./host-pattern.ts";
import { type Address, addressOf, mapped } from "./hosts.ts";
import { RequestError } from "./outcome.ts";
import type { RunInputs } from "./resources.ts";

const require = createRequire(import.meta.url);
const SECRET = /\{\{\s*secret\.([\w.-]+)\s*\}\}/g;
const CONNECTION_OPTIONS = ["blacklistIPs", "blockHostnames", "dns", "localIPs", "tlsVersion", "tlsCipherSuites"];

export interface HttpProxy extends Address {
  /** The value of the `proxy-authorization` header, or null if the proxy's URL has no credentials. */
  readonly authorization: string | null;
}

export interface Network {
  /** Requests share connections and TLS sessions only if their keys are equal. */
  readonly key: string;
  /** Says why the settings cannot be used. No request is sent then. */
  readonly flaw: RequestError | null;
  readonly isInsecure: boolean;
  readonly resumesSessions: boolean;
  /** If true, each handshake asks the server to staple an OCSP response. */
  readonly asksForOcsp?: boolean;
  readonly serverName: string | null;
  /** The context has the run's CA and client certificate. It is null if the run has neither. */
  readonly context: SecureContext | null;
  readonly proxy: HttpProxy | null;
  readonly hosts: Plan["hosts"];
  /** These come from the options of a script, or from a scenario's source addresses. */
  readonly rules?: ConnectionRules | undefined;
  /** True if the client certificate comes from a variable, so that the requests of a scenario differ in it. */
  readonly isOwnIdentity?: boolean;
  /** Returns the context with a script's client certificate for a host, if the script has several. */
  readonly contextFor?: (host: string) => SecureContext | undefined;
}

type Settings = Pick<Plan, "tls" | "proxy" | "hosts" | "script">;
type HostCertificate = { readonly domains: readonly string[]; readonly cert: string; readonly key: string };
type Inputs = Pick<RunInputs, "files" | "secrets">;

/** Returns undefined for a plan without such settings. Settings that cannot be used give a network with a `flaw`. */
export function networkOf(
  { tls, proxy, hosts, script }: Settings,
  inputs: Inputs,
  localAddresses?: readonly string[],
): Network | undefined {
  const options = Object.entries(script?.options ?? {}).filter(([name]) => CONNECTION_OPTIONS.includes(name));
  if (localAddresses !== undefined) {
    // A host name must resolve to an address of the same family as the source address.
    const policy = localAddresses.every((range) => range.includes(":")) ? "preferIPv6" : "preferIPv4";
    options.push(["localIPs", localAddresses.join(",")], ["dns", { policy }]);
  }
  if (tls === undefined && proxy === undefined && hosts === undefined && options.length === 0) return undefined;
  const { insecure = false, resume = true, serverName = null } = tls ?? {};
  const plain = { isInsecure: insecure, resumesSessions: resume, serverName, hosts };
  try {
    // A client certificate that comes from variables is added for each iteration.
    const fixed = identityTemplates(tls).length === 0 ? tls : { ca: tls!.ca, cert: undefined, key: undefined };
    const [ca, cert, key] = (["ca", "cert", "key"] as const).map((name) => pemOf(name, fixed?.[name], inputs));
    const httpProxy = proxy === undefined ? null : proxyOf(withSecrets(proxy, "proxy", inputs, encodeURIComponent));
    const certificates = ((script?.options["certificatesByHost"] ?? []) as HostCertificate[]).map((each) => ({
      domains: each.domains,
      pair: { cert: pemOf("cert", each.cert, inputs), key: pemOf("key", each.key, inputs) },
    }));
    const hash = process
      .getBuiltinModule("node:crypto")
      .hash("sha256", JSON.stringify([plain, ca, cert, key, httpProxy, options, certificates]));
    const rules = options.length === 0 ? undefined : rulesOf(Object.fromEntries(options), script);
    const pems =
      (ca ?? cert ?? key ?? rules?.tls ?? undefined) === undefined
        ? null
        : (require("./pem.ts") as typeof import("./pem.ts"));
    // The first connection would otherwise load this, and make the arrivals behind it late.
    if (httpProxy !== null) require("./proxy-socket.ts");
    const context = pems?.contextOf({ ca, cert, key }, rules?.tls) ?? null;
    const byHost = certificates.map(({ domains, pair }) => ({ domains, context: pems!.contextOf(pair, rules?.tls) }));
    const contextFor = (host: string): SecureContext | undefined =>
      byHost.find(({ domains }) => domains.some((pattern) => matchesHost(pattern, host)))?.context;
    return { ...plain, key: hash, flaw: null, context, proxy: httpProxy, rules, contextFor };
  } catch (error) {
    const { message } = error as Error;
    const flaw = new RequestError("other", `not sent: ${message}`, undefined, message);
    return { ...plain, key: flaw.reason, flaw, context: null, proxy: null };
  }
}

/** No session is resumed in this network, because a server staples its OCSP response only to a full handshake. */
export function networkWithOcspOf(settings: Settings, inputs: Inputs): Network {
  const network = networkOf({ ...settings, tls: { ...settings.tls, resume: false } }, inputs)!;
  return { ...network, key: `${network.key} ocsp`, asksForOcsp: true };
}

/** Returns the hosts that an agent must allow for a plan: those of its targets after `hosts`, and that of its proxy. */
export function dialledHostsOf({ targets, proxy, hosts }: Settings & Pick<Plan, "targets">): string[] {
  const dialled = targets.map((target) => mapped(hosts, addressOf(new URL(target))).host);
  return proxy === undefined ? dialled : [...dialled, addressOf(new URL(proxy.replace(SECRET, "secret"))).host];
}

/** The clients of a script each have a network, but must take the source addresses in one turn, as in k6. */
const rulesOfScripts = new WeakMap<object, ConnectionRules>();

function rulesOf(options: ConnectionOptions, script: Plan["script"]): ConnectionRules {
  const { ConnectionRules: Rules } = require("./connection-rules.ts") as typeof import("./connection-rules.ts");
  return script === undefined
    ? new Rules(options)
    : rulesOfScripts.getOrInsertComputed(script, () => new Rules(options));
}

export function pemOf(name: string, value: string | undefined, inputs: Inputs): string | undefined {
  if (value === undefined) return undefined;
  if (Object.hasOwn(inputs.files, value)) return Buffer.from(inputs.files[value]!).toString();
  return withSecrets(value, `tls.${name}`, inputs, String);
}

function withSecrets(text: string, place: string, { secrets }: Inputs, escape: (secret: string) => string): string {
  return text.replace(SECRET, (_, name: string) => {
    if (!Object.hasOwn(secrets, name)) throw new Error(`${place} needs the secret ${name}, which this agent lacks`);
    return escape(secrets[name]!);
  });
}

function proxyOf(text: string): HttpProxy {
  // The parser's own error would show the password.
  const url = URL.parse(text);
  if (url === null) throw new Error("proxy is not a valid URL");
  const { unescape } = process.getBuiltinModule("node:querystring");
  const credentials = `${unescape(url.username)}:${unescape(url.password)}`;
  const authorization = credentials === ":" ? null : `Basic ${Buffer.from(credentials).toString("base64")}`;
  return { ...addressOf(url), authorization };
}
