// Follows "Adding a tool" of the architecture page in a copy of the program: one folder and one row, and nothing else.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { cpSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, it } from "node:test";
import { promisify } from "node:util";
import { EXIT } from "../../node/common/errors.ts";
import { PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { measure } from "../support/measure.ts";

const ROOT = join(import.meta.dirname, "../..");
const USERS = 30;

const copy = temporaryFolder();
after(() => rmSync(copy, { recursive: true }));
for (const name of ["node", "proto", "package.json"]) cpSync(join(ROOT, name), join(copy, name), { recursive: true });
symlinkSync(join(ROOT, "node_modules"), join(copy, "node_modules"));
cpSync(join(import.meta.dirname, "ping"), join(copy, "node/tools/ping"), { recursive: true });
const table = join(copy, "node/tools/table.ts");
const withRow = readFileSync(table, "utf8").replace(/(?<=TOOLS\b.*)\];/, ", ping];");
writeFileSync(table, `import { ping } from "./ping/row.ts";\n${withRow}`);

for (const agents of [1, 3]) {
  it(`runs a new kind of test on ${agents} agent(s), and each user sends once`, () =>
    measure(async (timed) => {
      const received = [];
      await using server = createServer((request, response) => {
        received.push(new URL(request.url, "http://target"));
        response.end();
      });
      await once(server.listen(0, "127.0.0.1"), "listening");
      writeFileSync(join(copy, "test.ping"), `${USERS} http://127.0.0.1:${server.address().port}`);
      const env = { ...process.env, ...PRIVATE_FOLDERS, NODE_COMPILE_CACHE: join(copy, "cache") };
      const args = ["node/main.ts", "run", "test.ping", "--agents", String(agents), "--workers", "1", "--json", "-"];
      const run = promisify(execFile)(process.execPath, args, { cwd: copy, env, timeout: 180_000 });
      const { code = EXIT.pass, stdout, stderr } = await run.catch((error) => error);
      timed(() => assert.equal(code, EXIT.pass, stderr));
      const users = received.map(({ pathname }) => Number(pathname.slice(1))).sort((a, b) => a - b);
      assert.deepEqual(users, [...Array(USERS).keys()]);
      assert.equal(new Set(received.map(({ search }) => search)).size, agents);
      assert.equal(JSON.parse(stdout).requests.total, USERS);
    }));
}
