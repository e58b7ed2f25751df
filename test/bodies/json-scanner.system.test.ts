// Compares the scanner with `JSON.parse` on random documents, whole and damaged, as plans and scripts use it.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { builtAt, deepestOf, scanned } from "../../node/bodies/json-scanner.ts";
import { jsonPathText } from "../../node/plan/syntax/json-path.ts";
import type { Exchange } from "../../node/protocols/contract/driver.ts";
import { compileSource, ParsedResponse } from "../../node/tools/flow/runtime/checks/response.ts";
import { plainPathOf, select } from "../../node/tools/k6/runtime/http/gjson.ts";
import { damaged, documentOf, pathInto } from "../support/json-documents.ts";
import { IS_NIGHTLY } from "../support/nightly.ts";
import { forSeeds } from "../support/random.ts";

function responseOf(body: Buffer): ParsedResponse {
  return new ParsedResponse({ body, header: () => null } as unknown as Exchange);
}

function parsed(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString());
  } catch {
    return undefined;
  }
}

function forDocuments(property: (bytes: Buffer, path: (string | number)[]) => void): void {
  forSeeds(IS_NIGHTLY ? 20_000 : 2000, (random) => {
    const whole = Buffer.from(documentOf(random, 4));
    for (let i = 0; i < 8; i++) property(i < 2 ? whole : damaged(random, whole), pathInto(random, parsed(whole)));
  });
}

describe("the JSON scanner", () => {
  it("accepts exactly the documents that JSON.parse accepts, and finds what a script's selector finds", () => {
    const seen = { found: 0, absent: 0, invalid: 0 };
    forDocuments((bytes, path) => {
      const selector = path.join(".");
      const { query, steps } = plainPathOf(selector)!;
      const document = parsed(bytes);
      const all = scanned(bytes, query);
      const reached = all && deepestOf(all, steps.length);
      assert.equal(reached === null, document === undefined, bytes.toString());
      const value = reached?.steps === steps.length ? builtAt(bytes, reached.found) : undefined;
      assert.deepEqual(value, select(document, selector), `${selector} in ${bytes}`);
      seen[reached === null ? "invalid" : value === undefined ? "absent" : "found"]++;
    });
    for (const [outcome, count] of Object.entries(seen)) assert.ok(count > 1000, `${count} ${outcome}`);
  });

  it("gives a plan's check the value that the parsed document has", () =>
    forDocuments((bytes, path) => {
      const { find } = compileSource({ kind: "json", path: jsonPathText(path) });
      const alreadyParsed = responseOf(bytes);
      void alreadyParsed.json;
      assert.deepEqual(find(responseOf(bytes)), find(alreadyParsed), `${jsonPathText(path)} in ${bytes}`);
    }));

  it("leaves documents that are very deep, very large or have a byte order mark to the parser", () => {
    const { find } = compileSource({ kind: "json", path: "$.id" });
    const bodies = [
      Buffer.from(`{"deep":${"[".repeat(5000)}${"]".repeat(5000)},"id":7}`),
      Buffer.from(`{"large":"${"x".repeat(5_000_000)}","id":7}`),
      Buffer.from('\ufeff{"id":7}'),
      Buffer.from('\ufeff{"id":7}', "utf16le"),
    ];
    for (const body of bodies) assert.equal(find(responseOf(body)), 7);
  });

  it("is not misled by what an earlier, longer document has left in its buffer", () => {
    for (const text of ['"abc"', "true", "false", "[12]", '"\\u0061"']) {
      assert.notEqual(scanned(Buffer.from(text), []), null);
      for (let length = 0; length < text.length; length++)
        assert.equal(scanned(Buffer.from(text.slice(0, length)), []), null);
    }
  });
});
