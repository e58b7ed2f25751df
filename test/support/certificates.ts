// Makes certificates without OpenSSL's command, so that quick tests can have any chain.

import { generateKeyPairSync, sign, X509Certificate } from "node:crypto";

const hex = (text) => Buffer.from(text, "hex");
function der(tag, ...parts) {
  const body = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const { length } = body;
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255];
  return Buffer.concat([Buffer.from([tag, ...size]), body]);
}
const sequence = (...parts) => der(0x30, ...parts);
const extension = (id, ...parts) => sequence(der(6, hex(id)), der(4, sequence(...parts)));
const nameOf = (name) => sequence(der(0x31, sequence(der(6, hex("550403")), der(12, name))));
const ED25519 = hex("300506032b6570");

const DAY_MS = 86_400_000;
const timeOf = (ms) => der(0x18, `${new Date(ms).toISOString().replace(/\D/g, "").slice(0, 14)}Z`);

/**
 * A server's certificate is for 127.0.0.1 and `host`, and any other is an authority's. Without `by` it is self-signed.
 * `url` says where its issuer can be fetched.
 */
export function issued(
  name,
  { by, url, isServer = false, host = "localhost", fromMs = Date.now() - DAY_MS, untilMs = Date.now() + DAY_MS } = {},
) {
  const { publicKey, privateKey: key } = generateKeyPairSync("ed25519");
  const extensions = [
    isServer ? extension("551d11", der(0x87, [127, 0, 0, 1]), der(0x82, host)) : extension("551d13", hex("0101ff")),
    ...(url ? [extension("2b06010505070101", sequence(der(6, hex("2b06010505073002")), der(0x86, url)))] : []),
  ];
  const body = sequence(
    hex("a003020102020101"),
    ED25519,
    nameOf(by?.name ?? name),
    sequence(timeOf(fromMs), timeOf(untilMs)),
    nameOf(name),
    publicKey.export({ type: "spki", format: "der" }),
    der(0xa3, sequence(...extensions)),
  );
  const raw = sequence(body, ED25519, der(3, [0], sign(null, body, by?.key ?? key)));
  return { name, key, raw, pem: new X509Certificate(raw).toString() };
}
