// Implements `k6/crypto/x509`, which reads the fields of a PEM certificate.

import { hash, X509Certificate } from "node:crypto";
import { bytesOf } from "./bytes.ts";

const OBJECT_IDS: Readonly<Record<string, string>> = {
  CN: "2.5.4.3",
  serialNumber: "2.5.4.5",
  C: "2.5.4.6",
  L: "2.5.4.7",
  ST: "2.5.4.8",
  street: "2.5.4.9",
  O: "2.5.4.10",
  OU: "2.5.4.11",
  postalCode: "2.5.4.17",
  emailAddress: "1.2.840.113549.1.9.1",
};

const KEY_ALGORITHMS: Readonly<Record<string, string>> = { rsa: "RSA", dsa: "DSA", ec: "ECDSA" };

function read(pem: unknown): X509Certificate {
  try {
    return new X509Certificate(bytesOf(pem));
  } catch {
    throw new Error("failed to decode certificate PEM file");
  }
}

/** Splits a distinguished name. Node parts its `KEY=value` by a line break or ` + `, and escapes with `\`. */
function partsOf(name = ""): { key: string; value: string }[] {
  return [...name.matchAll(/(?:^| \+ )([^=\n]+)=((?:\\.|(?! \+ ).)*)/gm)].map(([, key, value]) => ({
    key: key!,
    value: value!.replace(/\\(.)/g, "$1"),
  }));
}

const valuesOf = (name: string, key: string): string[] =>
  partsOf(name).flatMap((part) => (part.key === key ? [part.value] : []));

function issuerFields(name: string) {
  const first = (key: string) => valuesOf(name, key)[0] ?? "";
  return {
    commonName: first("CN"),
    country: first("C"),
    stateOrProvinceName: first("ST"),
    localityName: first("L"),
    organizationName: first("O"),
    names: partsOf(name).map(({ key, value }) => ({ type: OBJECT_IDS[key] ?? key, value })),
  };
}

function subjectFields(name: string) {
  return {
    ...issuerFields(name),
    postalCode: valuesOf(name, "postalCode")[0] ?? "",
    streetAddress: valuesOf(name, "street")[0] ?? "",
    organizationalUnitName: valuesOf(name, "OU"),
  };
}

function altNames({ subjectAltName = "" }: X509Certificate): string[] {
  const entries = subjectAltName.split(", ");
  return ["DNS:", "email:", "IP Address:", "URI:"].flatMap((kind) =>
    entries
      .filter((entry) => entry.startsWith(kind))
      .map((entry) => entry.slice(kind.length))
      .map((value) => (value.startsWith('"') ? (JSON.parse(value) as string) : value)),
  );
}

/** Turns OpenSSL's `sha256WithRSAEncryption` and `ecdsa-with-SHA256` into k6's `SHA256-RSA` and `ECDSA-SHA256`. */
function signatureAlgorithm({ signatureAlgorithm: name }: X509Certificate): string {
  if (name === undefined) return "UnknownSignatureAlgorithm";
  if (name === "ED25519") return "Ed25519";
  return name
    .replace(/^(\w+)WithRSAEncryption$/, "$1-RSA")
    .replace(/[-_]with[-_]/, "-")
    .toUpperCase();
}

function publicKey({ publicKey: key }: X509Certificate) {
  const algorithm = KEY_ALGORITHMS[key.asymmetricKeyType ?? ""];
  if (algorithm === undefined) throw new Error("unsupported public key algorithm");
  if (algorithm === "DSA") return { algorithm, key: {} };
  const { n, e, x, y, crv } = key.export({ format: "jwk" });
  const integer = (text = "") => BigInt(`0x${Buffer.from(text, "base64url").toString("hex")}`);
  const numbers =
    algorithm === "RSA"
      ? { n: integer(n), e: Number(integer(e)) }
      : { curve: { name: crv }, x: integer(x), y: integer(y) };
  return { algorithm, key: numbers };
}

function parse(pem: unknown) {
  const certificate = read(pem);
  const time = (date: Date) => date.toISOString().replace(".000", "");
  return {
    subject: subjectFields(certificate.subject),
    issuer: issuerFields(certificate.issuer),
    notBefore: time(certificate.validFromDate),
    notAfter: time(certificate.validToDate),
    altNames: altNames(certificate),
    signatureAlgorithm: signatureAlgorithm(certificate),
    fingerPrint: [...hash("sha1", certificate.raw, "buffer")],
    publicKey: publicKey(certificate),
  };
}

export const X509_MODULE = {
  parse,
  getAltNames: (pem: unknown) => altNames(read(pem)),
  getIssuer: (pem: unknown) => issuerFields(read(pem).issuer),
  getSubject: (pem: unknown) => subjectFields(read(pem).subject),
};
