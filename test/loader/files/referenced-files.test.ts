// Tests how the tables, bodies and TLS files of a plan are read, and which of them travel beside the plan.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { openTables } from "../../../node/engine/data/tables.ts";
import { MAX_FILES_BYTES } from "../../../node/loader/files/blobs.ts";
import { parseCsv } from "../../../node/loader/files/csv.ts";
import { readJsonTable } from "../../../node/loader/files/json-table.ts";
import { loadPlanText } from "../../../node/loader/files/plan-file.ts";
import { unpacked } from "../../../node/loader/files/read-table.ts";
import { proxyNotice } from "../../../node/loader/proxy-notice.ts";
import "../../../node/tools/table.ts";
import { CERTIFICATE, KEY, PKCS12 } from "../../engine/certificate.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { forSeeds } from "../../support/random.ts";

const folder = temporaryFolder();
const TEXTS = ["a", "x y", " b ", "é€😀", '"', '}"{', "\\", "1,2;3", "l\r\nm", "\n", "[", "\u00a0"];

function load(files, more, step = { get: "/" }) {
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
  const scenarios = { one: { executor: "shared-iterations", vus: 1, iterations: 1, flow: [step] } };
  const text = JSON.stringify({ name: "p", target: "https://127.0.0.1:1", scenarios, ...more });
  const loaded = loadPlanText(text, { name: "plan.yaml", folder });
  const content = Object.entries(loaded.plan.files ?? {}).map(([name, { sha256 }]) => [
    name,
    loaded.blobs.get(sha256).buffer,
  ]);
  return { ...loaded, tables: openTables(loaded.plan, Object.fromEntries(content)) };
}

function linesOf(count, line) {
  return Array.from({ length: count }, (_, i) => `${line(i)}\n`).join("");
}

test("only a table that does not fit into the plan becomes a file, which is not much larger than its source", () => {
  const many = `id\n${linesOf(100_001, String)}`;
  const files = {
    "many.csv": many,
    "wide.csv": `w\n${linesOf(20, () => "x".repeat(60_000))}`,
    "few.json": '[{"n":"1"}]',
  };
  const data = { many: { csv: "many.csv", order: "random" }, wide: { csv: "wide.csv" }, few: { json: "few.json" } };
  const { plan, tables, files: paths } = load(files, { data }, { get: "/{{ id }}/{{ w }}/{{ n }}" });
  assert.deepEqual(plan.data.few, { fields: ["n"], rows: [["1"]], source: { file: "few.json", lines: [0, 1, 1] } });
  assert.deepEqual(Object.keys(plan.files), ["data:many", "data:wide"]);
  assert.deepEqual(
    [tables.many.order, tables.many.rowCount, tables.many.text(100_000, 0)],
    ["random", 100_001, "100000"],
  );
  assert.equal(tables.wide.text(19, 0).length, 60_000);
  assert.ok(plan.files["data:many"].sizeBytes < 1.3 * many.length);
  assert.deepEqual(
    paths.toSorted(),
    Object.keys(files)
      .map((name) => join(folder, name))
      .toSorted(),
  );
});

test("a JSON table keeps the types and the spelling of its values, and a missing field has none", () => {
  const text = '{"id":12345678901234567890,"e-mail":"7"}\r\n\r\n{"id":1.50,"more":{"a":[null, 1e3]}}';
  const { plan, tables } = load({ "t.jsonl": text }, { data: { t: { json: "t.jsonl" } } }, { get: "/{{ id }}" });
  assert.deepEqual(plan.data.t.fields, ["id", "e_mail", "more"]);
  const rowOf = (row) => [0, 1, 2].map((column) => [tables.t.text(row, column), tables.t.isJson(row, column)]);
  assert.deepEqual(rowOf(0), [
    ["12345678901234567890", true],
    ["7", false],
    [null, false],
  ]);
  assert.deepEqual(rowOf(1), [
    ["1.50", true],
    [null, false],
    ['{"a":[null,1e3]}', true],
  ]);
});

test("any table reads back from CSV, from a JSON array and from JSON Lines, and damage gives an error with a line", () => {
  forSeeds(150, (random) => {
    const fields = ["one", "two", "three"].slice(0, random.integer(1, 3));
    const rows = Array.from({ length: random.integer(1, 5) }, () =>
      fields.map(() => random.pick(TEXTS) + random.pick(TEXTS)),
    );
    const [separator, end] = [random.pick([",", ";", "\t"]), random.pick(["\n", "\r\n", "\r"])];
    const quoted = rows.map((row) => row.map((text) => `"${text.replaceAll('"', '""')}"`));
    const csv = [fields, ...quoted].map((row) => row.join(separator)).join(end);
    const objects = rows.map((row) => Object.fromEntries(fields.map((field, i) => [field, row[i]])));
    const json = random.pick([
      JSON.stringify(objects, null, random.integer(0, 2)),
      objects.map((each) => JSON.stringify(each)).join(end),
    ]);
    assert.deepEqual(parseCsv(csv, new Set(fields)).table, { fields, rows });
    assert.deepEqual(unpacked(readJsonTable(json)), { fields, rows });
    for (const [text, read] of [
      [csv, parseCsv],
      [json, readJsonTable],
    ]) {
      const result = read(text.slice(0, random.integer(0, text.length)) + random.pick(TEXTS));
      assert.ok(result.ok || result.line >= 1);
    }
  });
});

test("an error in a JSON table has its line, and shows none of the values", () => {
  for (const [text, expected] of [
    ["", /^1 has no rows/],
    ["[\n{},\n{}]", /^1 has no fields/],
    ['[{"a":1},\n"secret"]', /^2 has "\\"" where an object should begin; a table is an array of objects/],
    ['[{"a":1}\n{"a":2}]', /^2 has "{" where a comma or \] should follow/],
    ['[{"a":1},\n{"a":2}\n', /^2 ends before the \]/],
    ['[{"a":1}]\n[]', /^2 has "\[" after the \]/],
    ['{"a":1}\n{"a":1,\n"b" "secret"}', /^3 is not valid JSON: expected ':' after property name$/],
    ['{"a":1}\n{"a":secret}', /^2 has a value that JSON does not allow, such as NaN or text without double quotes$/],
    ['{"a":1}\n{"a":"secret}', /^2 has an object or a string that is never closed$/],
    ['{"users":[{"a":1},{"a":2}]}', /^1 is one object with the list "users"/],
    [`{"a":${"[".repeat(100_000)}${"]".repeat(100_000)}}`, /^1 .* nested too deeply/],
  ]) {
    const { line, message } = readJsonTable(text);
    assert.match(`${line} ${message}`, expected);
  }
});

test("bodies and TLS files travel unchanged under their hash, and an unusable key is refused at once", () => {
  const body = Buffer.of(0xff, 0xfe, 0, 1);
  const files = { "a.bin": body, "me.pem": CERTIFICATE, "me.key": KEY };
  const { plan, blobs } = load(
    files,
    { tls: { ca: "me.pem", cert: "me.pem", key: "me.key" } },
    { put: "/", bodyFile: "a.bin" },
  );
  assert.deepEqual(plan.files["a.bin"], { sha256: hash("sha256", body), sizeBytes: 4 });
  assert.deepEqual([...blobs.get(hash("sha256", body))], [...body]);
  assert.equal(blobs.size, 3);
  assert.throws(() => load({}, { tls: { cert: "me.pem", key: "me.pem" } }), /plan.yaml: tls.key has no private key/);
  assert.throws(() => load({}, { tls: { ca: "none.pem" } }), { code: "PLAN_UNREADABLE", hint: /tls\.ca refers to it/ });
});

test("a PKCS#12 file is refused at once unless its passphrase opens it, or is a secret", () => {
  const withPassphrase = (passphrase) => load({ "me.p12": PKCS12 }, { tls: { pfx: "me.p12", passphrase } });
  for (const passphrase of ["example", "{{ secret.p }}"]) assert.ok("me.p12" in withPassphrase(passphrase).plan.files);
  assert.throws(() => withPassphrase("wrong"), /tls.passphrase does not open it/);
});

test("a template finds a column in another letter case, if only one fits", () => {
  const tableOf = (csv) =>
    load({ "t.csv": csv }, { data: { t: { csv: "t.csv" } } }, { get: "/{{ name }}" }).plan.data.t;
  assert.deepEqual(tableOf("Name,Age\nann,7\n").fields, ["name", "Age"]);
  assert.deepEqual(tableOf("Our customers\nNAME\nann\n").rows, [["ann"]]);
  assert.deepEqual(tableOf("Name,name\nann,bob\n").fields, ["Name", "name"]);
  assert.throws(() => tableOf("Name,NAME\nann,bob\n"), { code: "PLAN_INVALID" });
});

test("files beyond the limit are refused by their size, before any of them is read", () => {
  // Reading this table would give another error, because it is empty.
  const files = { "empty.csv": "", "half.bin": "", "more.bin": "" };
  for (const name of Object.keys(files)) writeFileSync(join(folder, name), "");
  truncateSync(join(folder, "half.bin"), MAX_FILES_BYTES / 2);
  truncateSync(join(folder, "more.bin"), MAX_FILES_BYTES / 2 + 1);
  const step = { post: "/", multipart: { a: { file: "half.bin" }, b: { file: "more.bin" } } };
  assert.throws(() => load({}, { data: { t: { csv: "empty.csv" } } }, step), {
    code: "PLAN_TOO_LARGE",
    message: /more\.bin has 134217729 bytes, and .* limited to 256 MiB$/,
  });
});

test("a proxy in the environment is named, without its value, if other tools would use it", () => {
  const plan = { kind: "flow", targets: ["https://www.shop.test:443"] };
  const value = "http://ann:secret@proxy";
  assert.match(proxyNotice(plan, { https_proxy: value }), /^https_proxy is set but not used[^@]*$/);
  assert.match(proxyNotice(plan, { ALL_PROXY: value }), /^ALL_PROXY /);
  for (const env of [{ HTTP_PROXY: value }, { HTTPS_PROXY: "" }, { HTTPS_PROXY: value, NO_PROXY: "a, .shop.test" }])
    assert.equal(proxyNotice(plan, env), null);
  assert.equal(proxyNotice({ ...plan, proxy: value }, { HTTPS_PROXY: value }), null);
});

test("a first row that alone has text in columns of numbers is sent, with a warning that has its line", () => {
  const loadRows = (rows) =>
    load(
      { "units.csv": `item,weight,price\n\n${rows}\n` },
      { data: { t: { csv: "units.csv" } } },
      { get: "/{{ weight }}" },
    );
  const { warnings, plan } = loadRows("salt,some,free\ntea,0.5,3\nrice,,4\noil,-1e3,12");
  assert.deepEqual([warnings.length, plan.data.t.rows.length], [1, 4]);
  assert.match(warnings[0].message, /units\.csv:3 alone has text/);
  for (const rows of ["tea,1,3\nrice,2,4\noil,3,5", "tea,n/a,3\nrice,2,4\noil,3,5", "a,kg,x\nb,2,y\nc,g,z\nd,3,z"])
    assert.deepEqual(loadRows(rows).warnings, [], rows);
});
