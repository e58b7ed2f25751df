// Implements the option `tlsAIAFetch`: fetches the intermediate certificates that a server omits, from the URL in the
// extension Authority Information Access (RFC 5280, 4.2.2.1).
//
// Node cannot pause a handshake, so an extra connection, which sends no request, reads the server's chain first.
// OpenSSL verifies all other connections as usual. It only accepts a chain that ends in a trusted self-signed
// certificate, and this module never adds a self-signed one.

import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { isIP, type LookupFunction, type Socket } from "node:net";
import type { PeerCertificate, SecureContext, TLSSocket } from "node:tls";
import { boundedBody } from "../../../../common/bounded-body.ts";
import { owners } from "../../../../engine/javascript/owners.ts";
import {
  type CompletingNetwork,
  defaultContext,
  type Endpoint,
  endpointOf,
  openSocket,
} from "../../../../net/socket.ts";

/** k6's limits: the number of requests per certificate chain, and the duration and size of each request. */
const MAX_REQUESTS = 5;
const TIMEOUT_MS = 10_000;
const MAX_BYTES = 64 * 1024;
/** A chain that still fails is fetched again after this time. A shorter time would put load on the CA's server. */
const RETRY_AFTER_MS = 10_000;
const NO_ISSUER = /^UNABLE_TO_(VERIFY_LEAF_SIGNATURE|GET_ISSUER_CERT)/;

interface Attempt {
  readonly done: Promise<void>;
  endedAtMs: number;
  failure?: string;
}

interface Cache {
  readonly byServer: Map<string, Attempt>;
  /** The result of fetching each URL: a certificate, or the URL of a redirect. */
  readonly byUrl: Map<string, Promise<X509Certificate | string>>;
}

const caches = new WeakMap<SecureContext, Cache>();
const cacheOf = ({ context }: Endpoint): Cache =>
  caches.getOrInsertComputed(context!, () => ({ byServer: new Map(), byUrl: new Map() }));
const serverOf = ({ serverName, target }: Endpoint): string => `${serverName} ${target.host} ${target.port}`;

/** Returns a copy of `network` that fetches missing certificates. It has its own TLS context, to isolate this run. */
export function withFetchedIssuers(network: CompletingNetwork, warn: (text: string) => void): CompletingNetwork {
  const context = network.context ?? defaultContext(network);
  const chains = { delay, onError: (endpoint: Endpoint, error: Error) => onError(endpoint, error, warn) };
  return { ...network, key: `${network.key} aia`, context, chains };
}

function delay(endpoint: Endpoint): { host?: string; lookup?: LookupFunction } {
  const { done, endedAtMs } = cacheOf(endpoint).byServer.getOrInsertComputed(serverOf(endpoint), () => {
    const finished = complete(endpoint).catch((error: Error) => void (attempt.failure = error.message));
    const attempt: Attempt = {
      done: finished.then(() => void (attempt.endedAtMs = performance.now())),
      endedAtMs: Infinity,
    };
    return attempt;
  });
  if (endedAtMs < Infinity) return {};
  const { host, addresses } = endpoint;
  const family = isIP(host);
  const lookup: LookupFunction = (_, options, callback) =>
    void done.then(() => {
      if (family === 0) addresses.lookup(host, options, callback);
      else callback(null, options.all ? [{ address: host, family }] : host, family);
    });
  // Node skips `lookup` for an IP address, so pass a dummy name. The endpoint has already checked the address.
  return { host: family === 0 ? host : "delayed.invalid", lookup };
}

function onError(endpoint: Endpoint, error: Error & { code?: string }, warn: (text: string) => void): void {
  const { byServer } = cacheOf(endpoint);
  const attempt = byServer.get(serverOf(endpoint));
  if (attempt === undefined || !NO_ISSUER.test(error.code ?? "")) return;
  const why = attempt.failure ?? "it leads to no trusted authority";
  warn(`tlsAIAFetch has not completed the certificate chain of ${endpoint.serverName} (${why})`);
  if (performance.now() - attempt.endedAtMs > RETRY_AFTER_MS) byServer.delete(serverOf(endpoint));
}

async function complete(endpoint: Endpoint): Promise<void> {
  const { byServer, byUrl } = cacheOf(endpoint);
  let url = await missingUrlOf(endpoint).catch((error: Error) => {
    // Forget the attempt, so that the chain is read again if the server was only down temporarily.
    byServer.delete(serverOf(endpoint));
    throw error;
  });
  for (let requests = 0; url !== undefined; requests++) {
    if (requests === MAX_REQUESTS) throw new Error(`it needs more than ${MAX_REQUESTS} requests`);
    const from: string = url;
    const fetched = await byUrl
      .getOrInsertComputed(from, () => fetchIssuer(new URL(from), endpoint))
      .catch((error: Error) => {
        byUrl.delete(from);
        throw new Error(`${URL.parse(from)?.hostname ?? "its URL"}: ${error.message}`);
      });
    url = typeof fetched === "string" ? fetched : issuerUrlOf(fetched.toLegacyObject());
  }
}

function issuerUrlOf({ infoAccess }: PeerCertificate): string | undefined {
  return infoAccess?.["CA Issuers - URI"]?.find((url) => url.startsWith("http:"));
}

/** Returns the URL of the first certificate that the server's chain lacks, or undefined if the chain is complete. */
async function missingUrlOf(endpoint: Endpoint): Promise<string | undefined> {
  const network = { ...endpoint.network!, isInsecure: true, chains: undefined };
  return withSocket({ ...endpoint, network }, (socket) => {
    const tls = ((socket as { inner?: Socket }).inner ?? socket) as TLSSocket;
    if (!NO_ISSUER.test(String(tls.authorizationError))) return undefined;
    let last = tls.getPeerCertificate(true);
    while (last.issuerCertificate && last.issuerCertificate !== last) last = last.issuerCertificate;
    const url = issuerUrlOf(last);
    if (url === undefined) throw new Error("the certificate names no http: URL of its issuer");
    return url;
  });
}

/** Fetches a certificate or a redirect. Only an intermediate CA is added to the TLS context, never a root. */
async function fetchIssuer(url: URL, { guard, network, context }: Endpoint): Promise<X509Certificate | string> {
  if (url.protocol !== "http:") throw new Error("only http: is fetched");
  const endpoint = endpointOf(url, guard, () => [], { network });
  const body = await withSocket(endpoint, async (socket) => {
    const proxy = endpoint.forwardingProxy;
    const headers = { host: url.host, ...(proxy?.authorization && { "proxy-authorization": proxy.authorization }) };
    const path = (proxy === null ? "" : url.origin) + url.pathname + url.search;
    // Outside any VU, it is not taken for the request of a package.
    const request = owners.exit(() =>
      process.getBuiltinModule("node:http").get({ path, headers, createConnection: () => socket }),
    );
    const [response] = (await once(
      request.on("error", () => {}),
      "response",
    )) as [IncomingMessage];
    const {
      statusCode = 0,
      headers: { location },
    } = response;
    if (statusCode >= 300 && statusCode < 400 && location !== undefined) return new URL(location, url).href;
    if (statusCode !== 200) throw new Error(`the status is ${statusCode}`);
    return boundedBody(response, MAX_BYTES, `the response has more than ${MAX_BYTES / 1024} KiB`);
  });
  if (typeof body === "string") return body;
  let issuer: X509Certificate;
  try {
    // Parse the raw DER bytes again, to drop any trust settings that a PEM file may carry.
    issuer = new X509Certificate(new X509Certificate(body).raw);
  } catch {
    throw new Error("the response is no certificate in DER or PEM");
  }
  // Also use `checkIssued` to detect a self-signed certificate, as OpenSSL matches names more loosely than `!==`.
  if (issuer.ca && issuer.subject !== issuer.issuer && !issuer.checkIssued(issuer))
    context!.context.addCACert(issuer.toString());
  return issuer;
}

async function withSocket<T>(endpoint: Endpoint, use: (socket: Socket) => T | Promise<T>): Promise<T> {
  if (endpoint.refusal !== null) throw endpoint.refusal;
  // A server may refuse a handshake that offers none of its protocols.
  const socket = openSocket(endpoint, null, endpoint.isTls ? ["h2", "http/1.1"] : undefined).on("error", () => {});
  const { promise: late, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(() => reject(new Error(`no response within ${TIMEOUT_MS / 1000} s`)), TIMEOUT_MS).unref();
  try {
    return await Promise.race([
      late,
      once(socket, endpoint.isTls ? "secureConnect" : "connect").then(() => use(socket)),
    ]);
  } finally {
    clearTimeout(timer);
    socket.destroy();
  }
}
