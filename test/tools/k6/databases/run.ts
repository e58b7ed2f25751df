// Runs a script that uses the extensions for databases, and returns what it has reported.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { CERTIFICATE } from "../../../engine/certificate.ts";
import { scriptFile } from "../../../engine/sandbox/support.ts";
import { loadswarmWith } from "../../../support/cli.ts";
import { LOGIN } from "../../../support/servers/broker-process.ts";

/** A script imports only the modules that it names, because each driver takes a second to compile. */
const MODULES = {
  sql: "k6/x/sql",
  redis: "k6/x/redis",
  postgres: "k6/x/sql/driver/postgres",
  mysql: "k6/x/sql/driver/mysql",
};
const HEAD = `import exec from "k6/execution"; import { sleep } from "k6";
  const errorOf = (call) => { try { call(); } catch (error) { return error.message; } };`;

/** A log line of the script may be `result JSON`. The time zone is one whose offset is not in whole hours. */
export async function run(source, flags = [], expectedCode = 0) {
  const named = Object.entries(MODULES).filter(([name]) => source.includes(name));
  const imports = named.map(([name, path]) => `import ${name} from "${path}"; `).join("");
  const file = scriptFile(imports + HEAD + source, { "ca.pem": CERTIFICATE });
  const env = { PATH: process.env["PATH"], TZ: "America/St_Johns" };
  // Many of these scripts provoke errors, and their tests look at the counts.
  const own = ["--json", `${file}.json`, "--threshold", "call_failed=rate<=1"];
  const { code, stdout, stderr } = await loadswarmWith(env, "run", file, ...own, ...flags);
  const output = stdout + stderr;
  assert.equal(code, expectedCode, output);
  const text = readFileSync(`${file}.json`, "utf8");
  assert.ok(!(output + text).includes(LOGIN.password), output);
  return { output, summary: JSON.parse(text), result: JSON.parse(/result (.*)/.exec(stderr)?.[1] ?? "null") };
}
