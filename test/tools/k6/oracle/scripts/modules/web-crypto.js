// WebCrypto signs, encrypts and derives, and the iteration waits for it.

import { bytes, report } from "../lib/report.js";

const data = new Uint8Array([1, 2, 3]);
const secret = new Uint8Array(16).fill(7);

export default async function () {
  const { subtle } = crypto;
  const mac = await subtle.importKey("raw", secret, { name: "HMAC", hash: "SHA-256" }, true, ["sign", "verify"]);
  const jwk = { kty: "oct", k: "BwcHBwcHBwcHBwcHBwcHBw", alg: "A256GCM", key_ops: ["decrypt"] };
  const aes = await subtle.importKey("jwk", jwk, "AES-CBC", true, ["encrypt", "decrypt"]);
  const sealed = await subtle.encrypt({ name: "AES-CBC", iv: secret }, aes, data);
  const pair = await subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, true, ["sign", "verify"]);
  const ecdsa = { name: "ECDSA", hash: "SHA-256" };
  report({
    signature: bytes(await subtle.sign("HMAC", mac, data)),
    exported: await subtle.exportKey("jwk", mac),
    key: [JSON.parse(JSON.stringify(mac)).type, mac.algorithm.hash.name, mac.usages],
    sealed: bytes(sealed),
    opened: bytes(await subtle.decrypt({ name: "AES-CBC", iv: secret }, aes, sealed)),
    verified: await subtle.verify(ecdsa, pair.publicKey, await subtle.sign(ecdsa, pair.privateKey, data), data),
    refused: await subtle.digest("MD5", data).catch((error) => error.name),
    random: [crypto.randomUUID().length, crypto.getRandomValues(new Uint32Array(3)).length],
  });
  subtle.digest("SHA-1", data).then((digest) => report({ late: bytes(digest) }));
}
