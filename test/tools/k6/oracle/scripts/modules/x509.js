// The fields of a certificate can be read.

import x509 from "k6/crypto/x509";
import { attempt, report } from "../lib/report.js";

const pem = open("../data/certificate.txt");

export default function () {
  const { subject, issuer, notBefore, notAfter, altNames, signatureAlgorithm, fingerPrint, publicKey } =
    x509.parse(pem);
  report({
    subject,
    issuer,
    notBefore,
    notAfter,
    altNames,
    signatureAlgorithm,
    fingerPrint: Array.from(fingerPrint).join(" "),
    key: [publicKey.algorithm, publicKey.key.e, String(publicKey.key.n).slice(0, 20)],
    shortcuts: [x509.getAltNames(pem).length, x509.getIssuer(pem).country, x509.getSubject(pem).commonName],
    invalid: attempt(() => x509.parse("no certificate")),
  });
}
