// Tests how an agent serves the console's files, which needs no browser.

import assert from "node:assert/strict";
import { it } from "node:test";
import { startAgent } from "../../node/api/start.ts";
import "../../node/tools/table.ts";
import { configOf } from "../agent/support.ts";

it("serves a page without inline code, whose files are compressed, small and cacheable", async (t) => {
  const { apiUrl, leave } = await startAgent(configOf());
  t.after(() => leave());
  const page = await (await fetch(apiUrl!, { headers: { accept: "text/html" } })).text();
  assert.doesNotMatch(page, /<style|<script(?![^>]* src=)/);
  const paths = Array.from(page.matchAll(/(?:src|href)="(?!data:)([^"]+)"/g), ([, path]) => path);
  assert.deepEqual(paths, ["console/main.css", "console/main.js"]);
  let sizeBytes = page.length;
  for (const path of paths) {
    const { status, headers } = await fetch(`${apiUrl}/${path}`);
    assert.deepEqual([status, headers.get("content-encoding")], [200, "gzip"]);
    sizeBytes += Number(headers.get("content-length"));
    const again = await fetch(`${apiUrl}/${path}`, { headers: { "if-none-match": headers.get("etag")! } });
    assert.equal(again.status, 304);
  }
  assert.ok(sizeBytes <= 200_000, `${sizeBytes} bytes`);
});
