// Every hash and HMAC gives k6's digest in every encoding.

import crypto from "k6/crypto";
import { attempt, bytes, report } from "../lib/report.js";

const ALGORITHMS = ["md4", "md5", "sha1", "sha256", "sha384", "sha512", "sha512_224", "sha512_256", "ripemd160"];

export default function () {
  for (const name of ALGORITHMS) {
    const hasher = crypto.createHash(name);
    hasher.update("grü");
    const partial = hasher.digest("hex");
    hasher.update(new Uint8Array([1, 2]).buffer);
    const mac = crypto.createHMAC(name, "k".repeat(200));
    mac.update("text");
    report({
      name,
      partial,
      whole: hasher.digest("base64"),
      long: crypto[name]("x".repeat(120), "hex"),
      hmac: crypto.hmac(name, "key", "text", "hex"),
      longKey: mac.digest("hex"),
    });
  }
  report({
    encodings: ["base64", "base64url", "base64rawurl", "other"].map((encoding) =>
      attempt(() => crypto.sha256("b", encoding)),
    ),
    binary: bytes(crypto.md5("", "binary")),
    hex: crypto.hexEncode("hi"),
    random: [crypto.randomBytes(5).byteLength, attempt(() => crypto.randomBytes(0))],
    unknown: attempt(() => crypto.hmac("sha3", "k", "t", "hex")),
  });
}
