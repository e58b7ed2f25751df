// Compares the scanner with `JSON.parse` on random documents, whole and damaged, as plans and scripts use it.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { followPath, reachedText } from "../../../node/engine/session/json-scanner.ts";
import { jsonPathText } from "../../../node/plan/syntax/json-path.ts";
import type { Exchange } from "../../../node/protocols/contract/driver.ts";
import { compileSource, ParsedResponse } from "../../../node/tools/flow/runtime/checks/response.ts";
import { plainStepsOf, select } from "../../../node/tools/k6/runtime/http/gjson.ts";
import { IS_NIGHTLY } from "../../support/nightly.ts";
import { forSeeds, type Random } from "../../support/random.ts";

const NAMES = ["a", "ab", "length", "0", "é", "", "__proto__", "rawJSON", "\ufffd"];
const WRITTEN_NAMES = [...NAMES.map((name) => JSON.stringify(name)), '"\\u0061"', '"a\\u0062"', '"\\u00e9"'];
const SCALARS = [
  "0",
  "-0",
  "12",
  "-1.5",
  "1e30",
  "2E-3",
  "0.1e+2",
  "12345678901234567890",
  "true",
  "false",
  "null",
  '""',
  '"x"',
  '"Zoë 😀"',
  '"a \\" b"',
  '"\\\\"',
  '"\\/\\b\\f\\n\\r\\t"',
  '"\\ud83d"',
  '"!#[]{}:,\u007f and more"',
];
const DAMAGE = [...Buffer.from('{}[]",:\\ \n\t\f-+.eE019utfn/!#'), 0, 1, 0x1f, 0x7f, 0x80, 0xa2, 0xc3, 0xdc, 0xff];

function documentOf(random: Random, depth: number): string {
  const spaced = (text: string) => random.pick(["", "", "", " ", "\r\n\t"]) + text + random.pick(["", "", "", " "]);
  const kind = depth === 0 ? 0 : random.integer(0, 4);
  if (kind === 0) return spaced(random.pick(SCALARS));
  const values = Array.from({ length: random.integer(0, 4) }, () => documentOf(random, depth - 1));
  if (kind <= 2) return spaced(`[${values.join(",") || spaced("")}]`);
  return spaced(`{${values.map((value) => `${spaced(random.pick(WRITTEN_NAMES))}:${value}`).join(",") || spaced("")}}`);
}

function damaged(random: Random, whole: Buffer): Buffer {
  const bytes = [...whole];
  const at = random.integer(0, bytes.length - 1);
  if (random.integer(0, 9) === 0) bytes.length = at;
  else bytes.splice(at, random.integer(0, 1), ...(random.integer(0, 2) === 0 ? [] : [random.pick(DAMAGE)]));
  return Buffer.from(bytes);
}

/** Most steps follow the document, because a random path would seldom find anything. */
function pathInto(random: Random, document: unknown): (string | number)[] {
  const path: (string | number)[] = [];
  for (let value: any = document; random.integer(0, 4) > 0; value = value?.[path.at(-1)!]) {
    const keys = Array.isArray(value) ? [...value.keys()] : typeof value === "object" ? Object.keys(value ?? {}) : [];
    path.push(random.pick(keys.length > 0 && random.integer(0, 5) > 0 ? keys : [...NAMES, 0, 1]));
  }
  return path;
}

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
      const steps = plainStepsOf(selector)!;
      const document = parsed(bytes);
      const reached = followPath(bytes, steps);
      assert.equal(reached === null, document === undefined, bytes.toString());
      const value = reached?.steps === steps.length ? JSON.parse(reachedText()) : undefined;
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
      assert.notEqual(followPath(Buffer.from(text), []), null);
      for (let length = 0; length < text.length; length++)
        assert.equal(followPath(Buffer.from(text.slice(0, length)), []), null);
    }
  });
});
