// Implements `k6/crypto/x509`, which reads the fields of a PEM certificate (RFC 5280, 4.1).
//
// Node's `X509Certificate` takes five times as long as k6, because OpenSSL also checks the key and prepares it for use.

import { hash } from "node:crypto";
import { SocketAddress } from "node:net";
import { bytesOf } from "./bytes.ts";
import * as der from "./der.ts";

const PEM = /-----BEGIN [^\n]*-----([^-]*)-----END /;
const EXTENSIONS = 0xa3;
const SUBJECT_ALT_NAME = "2.5.29.17";
const IP_ADDRESS = 0x87;
/** k6 lists the alternative names in this order: DNS names, email addresses, IP addresses and URIs. */
const ALT_NAME_TAGS = [0x82, 0x81, IP_ADDRESS, 0x86];
const TELETEX_STRING = 0x14;
const BMP_STRING = 0x1e;
const RSA_PSS = "1.2.840.113549.1.1.10";

/** Has k6's names for the identifiers of keys, curves, hashes and signatures. */
const NAMES: Readonly<Record<string, string>> = {
  "1.2.840.113549.1.1.1": "RSA",
  "1.2.840.10040.4.1": "DSA",
  "1.2.840.10045.2.1": "ECDSA",
  "1.3.132.0.33": "P-224",
  "1.2.840.10045.3.1.7": "P-256",
  "1.3.132.0.34": "P-384",
  "1.3.132.0.35": "P-521",
  "2.16.840.1.101.3.4.2.1": "SHA256",
  "2.16.840.1.101.3.4.2.2": "SHA384",
  "2.16.840.1.101.3.4.2.3": "SHA512",
  "1.2.840.113549.1.1.4": "MD5-RSA",
  "1.2.840.113549.1.1.5": "SHA1-RSA",
  "1.2.840.113549.1.1.11": "SHA256-RSA",
  "1.2.840.113549.1.1.12": "SHA384-RSA",
  "1.2.840.113549.1.1.13": "SHA512-RSA",
  "1.2.840.10040.4.3": "DSA-SHA1",
  "2.16.840.1.101.3.4.3.2": "DSA-SHA256",
  "1.2.840.10045.4.1": "ECDSA-SHA1",
  "1.2.840.10045.4.3.2": "ECDSA-SHA256",
  "1.2.840.10045.4.3.3": "ECDSA-SHA384",
  "1.2.840.10045.4.3.4": "ECDSA-SHA512",
  "1.3.101.112": "Ed25519",
};

type Part = der.Value | undefined;

interface Certificate {
  readonly bytes: Buffer;
  readonly signature: Part;
  readonly issuer: Part;
  readonly validity: Part;
  readonly subject: Part;
  readonly key: Part;
  readonly extensions: Part;
}

const sequenceOf = (part: Part): der.Value[] => der.inside(part, der.SEQUENCE);
const nameOf = (part: Part): string | undefined => NAMES[der.identifierOf(part)];

/** Makes a function of the module from one that reads a certificate. */
function reading<T>(read: (certificate: Certificate) => T): (pem: unknown) => T {
  return (pem) => {
    const base64 = PEM.exec(typeof pem === "string" ? pem : bytesOf(pem).toString("latin1"))?.[1];
    if (base64 === undefined) throw new Error("failed to decode certificate PEM file");
    const bytes = Buffer.from(base64, "base64");
    try {
      const all = sequenceOf(sequenceOf(der.only(der.valuesOf(bytes)))[0]);
      // Skip the optional version and the serial number.
      const [signature, issuer, validity, subject, key] = all.slice(all[0]?.tag === der.EXPLICIT_0 ? 2 : 1);
      const extensions = all.find(({ tag }) => tag === EXTENSIONS);
      if (key === undefined) throw new RangeError();
      return read({ bytes, signature, issuer, validity, subject, key, extensions });
    } catch (cause) {
      throw cause instanceof RangeError ? new Error("failed to parse certificate: it is malformed", { cause }) : cause;
    }
  };
}

function textOf(part: Part): string {
  if (part === undefined) throw new RangeError();
  if (part.tag === BMP_STRING) return Buffer.from(part.content).swap16().toString("utf16le");
  return part.content.toString(part.tag === TELETEX_STRING ? "latin1" : "utf8");
}

function nameFields(name: Part, isSubject: boolean): object {
  const names: { type: string; value: string }[] = [];
  for (const set of sequenceOf(name))
    for (const [type, value] of der.inside(set, der.SET).map(sequenceOf))
      names.push({ type: der.identifierOf(type), value: textOf(value) });
  const first = (type: string): string => names.find((each) => each.type === type)?.value ?? "";
  const fields = {
    commonName: names.findLast(({ type }) => type === "2.5.4.3")?.value ?? "",
    country: first("2.5.4.6"),
    stateOrProvinceName: first("2.5.4.8"),
    localityName: first("2.5.4.7"),
    organizationName: first("2.5.4.10"),
    names,
  };
  if (!isSubject) return fields;
  const organizationalUnitName = names.filter(({ type }) => type === "2.5.4.11").map(({ value }) => value);
  return Object.assign(fields, {
    postalCode: first("2.5.4.17"),
    streetAddress: first("2.5.4.9"),
    organizationalUnitName,
  });
}

function addressOf(bytes: Buffer): string {
  if (bytes.length === 4) return bytes.join(".");
  if (bytes.length !== 16) throw new RangeError();
  const address = bytes.toString("hex").match(/.{4}/g)!.join(":");
  return new SocketAddress({ address, family: "ipv6" }).address;
}

function altNames({ extensions }: Certificate): string[] {
  const all = extensions === undefined ? [] : sequenceOf(der.only(der.valuesOf(extensions.content))).map(sequenceOf);
  const found = all.find(([type]) => der.identifierOf(type) === SUBJECT_ALT_NAME);
  if (found === undefined) return [];
  const names = sequenceOf(der.only(der.valuesOf(der.contentOf(found.at(-1), der.OCTET_STRING))));
  return ALT_NAME_TAGS.flatMap((wanted) => names.filter(({ tag }) => tag === wanted)).map(({ tag, content }) =>
    tag === IP_ADDRESS ? addressOf(content) : content.toString(),
  );
}

function signatureAlgorithm(signature: Part): string {
  const [type, parameters] = sequenceOf(signature);
  if (der.identifierOf(type) !== RSA_PSS) return nameOf(type) ?? "UnknownSignatureAlgorithm";
  const [digest] = sequenceOf(parameters);
  const name = digest?.tag === der.EXPLICIT_0 && nameOf(sequenceOf(der.only(der.valuesOf(digest.content)))[0]);
  return name ? `${name}-RSAPSS` : "UnknownSignatureAlgorithm";
}

function publicKey(key: Part): object {
  const [description, bits] = sequenceOf(key);
  const [type, parameters] = sequenceOf(description);
  const algorithm = nameOf(type);
  const bytes = der.contentOf(bits, der.BIT_STRING).subarray(1);
  const integer = (digits: Buffer): bigint => BigInt(`0x0${digits.toString("hex")}`);
  if (algorithm === "DSA") return { algorithm, key: {} };
  if (algorithm === "RSA") {
    const [n, e] = sequenceOf(der.only(der.valuesOf(bytes))).map((each) => integer(der.contentOf(each, der.INTEGER)));
    return { algorithm, key: { n, e: Number(e) } };
  }
  if (algorithm !== "ECDSA") throw new Error("unsupported public key algorithm");
  if (nameOf(parameters) === undefined) throw new Error("failed to parse certificate: unsupported elliptic curve");
  // A point is one byte for its form, and then both coordinates.
  const middle = (bytes.length + 1) >> 1;
  const [x, y] = [integer(bytes.subarray(1, middle)), integer(bytes.subarray(middle))];
  return { algorithm, key: { curve: { name: nameOf(parameters) }, x, y } };
}

function parse(certificate: Certificate): object {
  const [notBefore, notAfter] = sequenceOf(certificate.validity);
  return {
    subject: nameFields(certificate.subject, true),
    issuer: nameFields(certificate.issuer, false),
    notBefore: der.timeOf(notBefore),
    notAfter: der.timeOf(notAfter),
    altNames: altNames(certificate),
    signatureAlgorithm: signatureAlgorithm(certificate.signature),
    fingerPrint: [...hash("sha1", certificate.bytes, "buffer")],
    publicKey: publicKey(certificate.key),
  };
}

export const X509_MODULE = {
  parse: reading(parse),
  getAltNames: reading(altNames),
  getIssuer: reading(({ issuer }) => nameFields(issuer, false)),
  getSubject: reading(({ subject }) => nameFields(subject, true)),
};
