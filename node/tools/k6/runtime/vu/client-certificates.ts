// Chooses among a script's client certificates as Go does: a server gets the first one of an authority that it names in its
// CertificateRequest (RFC 8446, 4.3.2), the first of all if it names none, and otherwise none.
//
// Node must have the certificate before a handshake begins, and does not show that message. So an extra connection, which
// sends no request, records the server's side of a handshake first.

import { createDecipheriv, createHmac, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { Duplex } from "node:stream";
import { connect } from "node:tls";
import { type CompletingNetwork, type Endpoint, openSocket } from "../../../../net/socket.ts";

/** A server that takes longer, or sends more, is asked again by the next connection. */
const TIMEOUT_MS = 10_000;
const MAX_BYTES = 2 ** 20;
const RECORD = { handshake: 22, encrypted: 23 };
const CERTIFICATE_REQUEST = 13;
const CERTIFICATE_AUTHORITIES = 47;
/** The cipher suites of TLS 1.3. Only the one in use can decrypt a record. */
const SUITES = [
  ["aes-128-gcm", "sha256", 16],
  ["aes-256-gcm", "sha384", 32],
  ["chacha20-poly1305", "sha256", 32],
] as const;

/** For each network and server, the index of its identity, or the attempt to find that out. */
const chosen = new Map<string, number | Promise<void>>();

export function withChosenCertificate(network: CompletingNetwork): CompletingNetwork {
  const identities = network.identities!;
  const identify = (endpoint: Endpoint): Promise<void> | undefined => {
    const key = `${network.key} ${endpoint.serverName} ${endpoint.target.host} ${endpoint.target.port}`;
    const apply = (): undefined => {
      const index = chosen.get(key);
      if (typeof index === "number") endpoint.context = identities[index]!.context;
    };
    const known = chosen.getOrInsertComputed(key, () =>
      authoritiesOf(endpoint).then(
        (names) => {
          const isNamed = (cert: string): boolean =>
            names.length === 0 || issuersOf(cert).some((one) => names.includes(one));
          chosen.set(
            key,
            identities.findIndex(({ cert }) => cert === undefined || isNamed(cert)),
          );
        },
        // The connection that follows meets the same failure, and reports it.
        () => void chosen.delete(key),
      ),
    );
    return typeof known === "number" ? apply() : known.then(apply);
  };
  return { ...network, identify };
}

/** Returns the bytes of the names that the server sends. The list is empty if it does not ask for a certificate. */
async function authoritiesOf(endpoint: Endpoint): Promise<Buffer> {
  const { serverName } = endpoint;
  const socket = openSocket({ ...endpoint, isTls: false, forwardingProxy: null }, null);
  const chunks: Buffer[] = [];
  let [secret, sizeBytes] = [null as Buffer | null, 0];
  const ended = Promise.withResolvers<void>();
  const timer = setTimeout(() => ended.reject(new Error("it timed out")), TIMEOUT_MS);
  const tap = new Duplex({ read() {}, write: (bytes, _, done) => void socket.write(bytes, () => done()) });
  socket
    .on("error", () => {})
    .on("close", () => (chunks.length > 0 ? tap.push(null) : ended.reject(new Error("it closed"))));
  socket.on("data", (bytes: Buffer) => {
    if ((sizeBytes += bytes.length) > MAX_BYTES) return ended.reject(new Error("it sent too much"));
    chunks.push(bytes);
    tap.push(bytes);
  });
  socket.once("connect", () => {
    const tls = connect({
      socket: tap,
      servername: isIP(serverName) === 0 ? serverName : "",
      rejectUnauthorized: false,
    });
    tls.on("keylog", (line) => {
      const [label, , hex] = line.toString().trim().split(" ");
      if (label === "SERVER_HANDSHAKE_TRAFFIC_SECRET") secret = Buffer.from(hex!, "hex");
    });
    for (const event of ["secureConnect", "error", "close"]) tls.on(event, () => ended.resolve());
  });
  try {
    await ended.promise;
    return namesIn(Buffer.concat(chunks), secret);
  } finally {
    clearTimeout(timer);
    tap.destroy();
    socket.destroy();
  }
}

/** Yields the type and the content of each item, whose head ends with a length of `lengthBytes`. */
function* itemsIn(bytes: Buffer, headBytes: number, lengthBytes: number): Generator<[head: Buffer, content: Buffer]> {
  for (let at = 0, end; at + headBytes <= bytes.length; at = end) {
    end = at + headBytes + bytes.readUIntBE(at + headBytes - lengthBytes, lengthBytes);
    yield [bytes.subarray(at, at + headBytes), bytes.subarray(at + headBytes, end)];
  }
}

/** Finds the names in what a server has sent. `secret` is null before TLS 1.3, which does not encrypt the request. */
export function namesIn(sent: Buffer, secret: Buffer | null): Buffer {
  const records = [...itemsIn(sent, 5, 2)].filter(([head]) => head[0] === RECORD[secret ? "encrypted" : "handshake"]);
  const plain = records.map(([head, content], i) => (secret === null ? content : decrypted(head, content, secret, i)));
  const request = itemsIn(Buffer.concat(plain), 4, 3).find(([head]) => head[0] === CERTIFICATE_REQUEST)?.[1];
  // Both versions begin with a short list. In TLS 1.2 the algorithms and the names follow, and in 1.3 the extensions.
  const [first, second] = itemsIn(request?.subarray(1 + request[0]!) ?? Buffer.of(), 2, 2);
  if (secret === null || first === undefined) return second?.[1] ?? Buffer.of();
  return itemsIn(first[1], 4, 2).find(([head]) => head.readUInt16BE() === CERTIFICATE_AUTHORITIES)?.[1] ?? Buffer.of();
}

/** Decrypts a record of the handshake (RFC 8446, 5.2 and 7.3). Returns nothing for a later record, which has another key. */
function decrypted(head: Buffer, content: Buffer, secret: Buffer, sequence: number): Buffer {
  for (const [cipher, digest, keyBytes] of SUITES) {
    const derived = (name: string, size: number): Buffer => {
      const label = Buffer.from(`tls13 ${name}`);
      const info = Buffer.of(0, size, label.length, ...label, 0, 1);
      return createHmac(digest, secret).update(info).digest().subarray(0, size);
    };
    const nonce = derived("iv", 12);
    nonce.writeInt32BE(nonce.readInt32BE(8) ^ sequence, 8);
    try {
      const decipher = createDecipheriv(cipher as "aes-128-gcm", derived("key", keyBytes), nonce, {
        authTagLength: 16,
      });
      decipher.setAAD(head).setAuthTag(content.subarray(-16));
      const padded = Buffer.concat([decipher.update(content.subarray(0, -16)), decipher.final()]);
      return padded.subarray(
        0,
        padded.findLastIndex((byte) => byte !== 0),
      );
    } catch {
      // The next suite may be the right one.
    }
  }
  return Buffer.of();
}

/** Returns the encoded name of the issuer of each certificate of a chain. */
function issuersOf(chain: string): Buffer[] {
  return (chain.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? []).map((pem) => {
    const { raw } = new X509Certificate(pem);
    const sizeBytes = (at: number): number => (raw[at + 1]! < 128 ? 0 : raw[at + 1]! - 128);
    const into = (at: number): number => at + 2 + sizeBytes(at);
    const after = (at: number): number =>
      into(at) + (sizeBytes(at) ? raw.readUIntBE(at + 2, sizeBytes(at)) : raw[at + 1]!);
    // The issuer follows the optional version, the serial number and the algorithm (RFC 5280, 4.1).
    const start = into(into(0));
    const issuer = after(after(raw[start] === 0xa0 ? after(start) : start));
    return raw.subarray(issuer, after(issuer));
  });
}
