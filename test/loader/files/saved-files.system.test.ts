// Tests the commands with files as spreadsheets and Windows save them, by the bytes that a target receives.

import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, test } from "node:test";
import { runCli } from "../../cli/fake-io.ts";
import { shell, temporaryFolder } from "../../support/cli.ts";
import { ENCODINGS } from "../../support/encodings.ts";
import { loadPlan } from "../support.ts";

const folder = temporaryFolder();
after(() => rmSync(folder, { recursive: true }));

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

/** Returns a plan that posts `body` and has a table `t0`, `t1` and so on for each CSV text. */
function planWith(body: string, ...tables: (string | Buffer)[]): string {
  const data = tables.map((content, i) => `t${i}: { csv: ${file(`t${i}.csv`, content)} }`);
  const flow = `[{ post: /, body: "${body}", capture: { token: { header: x } } }]`;
  return `name: p\ntarget: http://x\ndata: { ${data} }\nscenarios:
  s: { executor: constant-vus, vus: 1, duration: 1s, flow: ${flow} }\n`;
}

const load = (plan: string | Buffer) => loadPlan(file("plan.yaml", plan));

test("a plan in UTF-16 on stdin sends the rows of a spreadsheet's file, and its summary reads in UTF-16", async (t) => {
  const received: Buffer[] = [];
  const server = createServer(async (request, response) => {
    received.push(await buffer(request));
    response.end();
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close());
  const rows = [
    "Customers, May;;;;",
    "name; city; Last Login; uuid;",
    'José; "Köln; Süd"; 5 €; 1;',
    ";;;;",
    "",
    "ann; Oslo; ; 2;",
  ];
  const csv = file("customers.csv", ENCODINGS.windows1252(["sep=;", ...rows, ""].join("\r\n")));
  const plan = `name: p
target: http://127.0.0.1:${server.address().port}
data: { d: { csv: ${csv} } }
scenarios:
  s:
    <<: { executor: shared-iterations, vus: 1, iterations: 9 }
    iterations: 2
    flow: [{ post: /, body: "ß|{{ name }}|{{ city }}|{{ Last_Login }}|{{ d_uuid }}" }]
`;
  const saved = file("saved.yaml", ENCODINGS.utf16leWithBom(plan.replaceAll("\n", "\r")));
  const run = await shell(`node/loadswarm.sh run - --workers 1 --json - < ${saved}`);
  assert.deepEqual(received, [Buffer.from("ß|José|Köln; Süd|5 €|1"), Buffer.from("ß|ann|Oslo||2")], run.stderr);
  const redirected = file("redirected.json", ENCODINGS.utf16leWithBom(run.stdout.replaceAll("\n", "\r\n")));
  const { out, err } = await runCli(["report", redirected, "--json", "-"]);
  assert.equal(JSON.parse(out).requests.total, 2, err);
});

test("a name that is defined twice gets its table's prefix, and a use of the bare name is an error", () => {
  const tables = ["id,vu,token,a,a\n1,2,3,4,5\n", "id,name\n6,7\n"];
  const { data } = load(planWith("{{ t1_id }}{{ name }}", ...tables)).plan;
  assert.deepEqual(data.t0.fields, ["t0_id", "t0_vu", "t0_token", "t0_a", "t0_a_2"]);
  assert.deepEqual(data.t1.fields, ["t1_id", "name"]);
  for (const name of ["id", "vu", "token", "a"])
    assert.throws(
      () => load(planWith(`{{ ${name} }}`, ...tables)),
      ({ faults }) => faults.length === 1 && /is the name of|is already a field/.test(faults[0].message),
    );
});

test("a template with the name of a column is told its variable", () => {
  assert.throws(
    () => load(planWith("{{ Last Login }}", "Last Login\nnever\n")),
    ({ faults }) => faults[0].message.endsWith("{{ Last_Login }}"),
  );
});

test("a file with more columns than a table may have keeps those that are used", () => {
  const names = Array.from({ length: 150 }, (_, i) => `c${i}`);
  const { data } = load(planWith("{{ c149 }}", `${names}\n${[...names.keys()]}\n`)).plan;
  assert.deepEqual(data.t0, {
    fields: ["c0", "c149"],
    rows: [["0", "149"]],
    source: { file: "t0.csv", lines: [0, 2, 1] },
  });
});

test("the variables of one file do not move the header of another", () => {
  const { data } = load(planWith("{{ name }}", "kind\n\nname\ncity\n", "All users\nname,city\nann,Oslo\n")).plan;
  assert.deepEqual(data.t0, {
    fields: ["kind"],
    rows: [["name"], ["city"]],
    source: { file: "t0.csv", lines: [0, 3, 1] },
  });
  assert.deepEqual(data.t1.rows, [["ann", "Oslo"]]);
});

test("bytes of an unknown encoding are refused with their line, except in comments", () => {
  const cyrillic = "\xcc\xee\xf1\xea\xe2\xe0";
  const bytes = (text: string) => Buffer.from(text, "latin1");
  assert.throws(() => load(planWith("x", bytes(`a\n${cyrillic}\n`))), /t0\.csv: line 2 is not valid UTF-8/);
  assert.throws(() => load(bytes(planWith(cyrillic, "a\n1\n"))), /plan\.yaml: line 5 is not valid UTF-8/);
  const plan = `${planWith("x", "a\n1\n")}protos: [${file("a.proto", bytes(`// ${cyrillic}\nmessage A {}\n`))}]\n`;
  assert.equal(load(bytes(`# ${cyrillic}\n${plan}`)).document, load(plan).document);
});
