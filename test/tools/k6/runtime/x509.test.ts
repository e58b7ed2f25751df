// Compares the fields that `k6/crypto/x509` reads with those of OpenSSL, and gives it damaged certificates.

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { describe, it } from "node:test";
import { rootCertificates } from "node:tls";
import { X509_MODULE } from "../../../../node/tools/k6/runtime/crypto/x509.ts";
import { Random } from "../../../support/random.ts";

const integerOf = (text) => text && BigInt(`0x${Buffer.from(text, "base64url").toString("hex")}`);

describe("k6/crypto/x509", () => {
  it("reads each of Node's root certificates as OpenSSL does", () => {
    for (const pem of rootCertificates) {
      const { subject, notBefore, notAfter, signatureAlgorithm, publicKey } = X509_MODULE.parse(pem);
      const theirs = new X509Certificate(pem);
      const { n, x, y, crv } = theirs.publicKey.export({ format: "jwk" });
      const { key } = publicKey;
      assert.deepEqual(
        [subject.commonName, new Date(notBefore), new Date(notAfter), key.n, key.x, key.y, key.curve?.name],
        [
          theirs.toLegacyObject().subject.CN ?? "",
          theirs.validFromDate,
          theirs.validToDate,
          ...[n, x, y].map(integerOf),
          crv,
        ],
      );
      assert.equal(/SHA\d+/.exec(signatureAlgorithm)[0], /SHA\d+/.exec(theirs.signatureAlgorithm.toUpperCase())[0]);
    }
  });

  it("reads a damaged certificate, or says that it cannot", () => {
    const random = new Random(1);
    let refused = 0;
    for (let i = 0; i < 2000; i++) {
      const bytes = Buffer.from(random.pick(rootCertificates).split("-----")[2], "base64");
      for (let k = 0; k < 4; k++) bytes[random.integer(0, 400)] = random.integer(0, 255);
      try {
        X509_MODULE.parse(`-----BEGIN CERTIFICATE-----\n${bytes.toString("base64")}\n-----END CERTIFICATE-----`);
      } catch (error) {
        assert.match(error.message, /^(failed to parse certificate|unsupported public key)/);
        refused++;
      }
    }
    assert.ok(refused > 1000, String(refused));
  });
});
