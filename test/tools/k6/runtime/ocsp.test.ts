import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:https";
import { test } from "node:test";
import { ocspOf } from "../../../../node/tools/k6/runtime/http/ocsp.ts";
import { CERTIFICATE, KEY } from "../../../engine/certificate.ts";
import { STAPLES } from "../oracle/staples.ts";
import { load } from "./support.ts";

const read = (ocspResponse) => ocspOf({ tlsVersion: "TLSv1.3", ocspResponse });

test("a response that is cut short counts as none, and one with a wrong byte still has fields of the right types", () => {
  for (const staple of [STAPLES.good, STAPLES.revoked]) {
    for (let at = 0; at < staple.length; at++) {
      assert.deepEqual(read(staple.subarray(0, at)), read(undefined));
      for (const byte of [0, 0x7f, 0x80, 0x84, 0xa0, 0xff]) {
        const { status, revocation_reason: reason, ...times } = read(Buffer.from(staple).fill(byte, at, at + 1));
        assert.match(`${status} ${reason}`, /^(good|revoked|unknown) [a-z_]*$/);
        assert.ok(Object.values(times).every(Number.isInteger));
      }
    }
  }
});

test("only a script that reads ocsp asks the server for it", async () => {
  let asked = 0;
  await using server = createServer({ key: KEY, cert: CERTIFICATE }, (_, response) => response.end());
  server.on("OCSPRequest", (_certificate, _issuer, done) => {
    asked++;
    done(null, STAPLES.revoked);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const logOf = async (field) => {
    const source = `export default () => console.log(http.get("https://127.0.0.1:${server.address().port}").${field});`;
    using script = await load(source, { planned: { tls: { insecure: true } } });
    await script.iterate();
    return script.logs;
  };
  assert.deepEqual([await logOf("status"), asked], [["200"], 0]);
  assert.deepEqual(await logOf("ocsp.revocation_reason"), ["key_compromise"]);
});
