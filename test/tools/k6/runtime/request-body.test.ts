// Checks that a large multipart form is sent without a copy of its file, unless the script could change it meanwhile.

import assert from "node:assert/strict";
import { it } from "node:test";
import { gunzipSync } from "node:zlib";
import { piecesOf, sizeOf, startOf } from "../../../../node/protocols/contract/request-body.ts";
import { compressed, encodeBody, FileData } from "../../../../node/tools/k6/runtime/http/body.ts";

it("a file of 1 GiB is not copied into its form", () => {
  const file = new ArrayBuffer(2 ** 30);
  const { body } = encodeBody({ file: new FileData(file, "a.bin") }, false, assert.fail);
  assert.ok(piecesOf(body).some(({ buffer }) => buffer === file));
  assert.ok(sizeOf(body) > 2 ** 30);
});

it("a large form has its fields and its file, and that of an async request does not change with the file", async () => {
  for (const mayChange of [false, true]) {
    const file = new Uint8Array(100_000).fill(0x61);
    const fields = { note: "é", empty: "", file: new FileData(file.buffer, "a.bin") };
    const { body, contentType } = encodeBody(fields, mayChange, assert.fail);
    if (mayChange) file.fill(0);
    const form = await new Response(startOf(body), { headers: { "content-type": contentType } }).formData();
    assert.deepEqual([form.get("note"), form.get("empty")], ["é", ""]);
    assert.ok((await form.get("file").text()) === "a".repeat(100_000));
    assert.deepEqual(gunzipSync(compressed(body, ["gzip"])), startOf(body));
  }
});
