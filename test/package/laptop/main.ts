// Implements `npm run laptop`, which installs the package and runs a tester's first commands on any operating system.
// With `--wine`, the commands run on Node for Windows, while the target and the agents of `--to` stay on Linux.

import assert from "node:assert/strict";
import { execFile, execFileSync, execSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, describe, it } from "node:test";
import { parseArgs, promisify } from "node:util";
import { AgentProcesses, untilMembers } from "../../../node/cli/local/spawn-agents.ts";
import { PRIVATE_FOLDERS } from "../../support/cli.ts";
import { ARTILLERY_REQUESTS, K6_REQUESTS, writeFiles } from "./files.ts";

const WINE = join(import.meta.dirname, "wine.sh");
const LAUNCHER = "../node_modules/loadswarm/node/package/launcher.mjs";
/** The first command makes the bundles, which takes minutes under Wine on a busy machine. */
const TIMEOUT_MS = 900_000;

const { wine } = parseArgs({ options: { wine: { type: "boolean" } } }).values;
const loud = { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] } as const;
const drive = wine ? execFileSync(WINE, loud).trim() : tmpdir();
const home = mkdtempSync(join(drive, "loadswarm laptop "));
const folder = join(home, "my tests ü");
const env = { ...process.env, ...PRIVATE_FOLDERS, XDG_CACHE_HOME: join(home, "cache") };

// These go through a shell, because npm is a batch file on Windows.
const tarball = execSync(`npm pack --silent --pack-destination "${home}"`, loud).trim();
const flags = `--ignore-scripts --no-audit --prefer-offline --loglevel=error ${wine ? "--os=win32" : ""}`;
execSync(`npm install --prefix "${home}" ${flags} "${join(home, tarball)}"`, loud);

let received: string[] = [];
const target = createServer(async (request, response) => {
  // The boundaries of a form are random.
  const body = (await text(request)).replace(/^--.*/gm, "");
  received.push(`${request.method} ${request.url} ${body}`.replace(/\s+/g, " ").trim());
  response.end();
});
await once(target.listen(0, "127.0.0.1"), "listening");
const url = `http://127.0.0.1:${target.address().port}`;
writeFiles(folder, url);
after(() => {
  target.close().closeAllConnections();
  rmSync(home, { recursive: true, maxRetries: 10 });
});

/** Rejects unless the command exits with 0. */
async function loadswarm(...args: string[]) {
  received = [];
  const [program, ...first] = wine ? [WINE, relative(drive, folder)] : [process.execPath];
  const options = { cwd: folder, env, timeout: TIMEOUT_MS };
  const { stdout } = await promisify(execFile)(program, [...first, LAUNCHER, ...args], options);
  return { stdout, requests: received.toSorted() };
}

function sendsEachTest(flagsOf: () => string[], command = "run"): void {
  const tests = {
    "a URL": [[command, url, "--rate", "5", "--duration", "4s"], Array(20).fill("GET /")],
    "a k6 script with its imports and data": [["k6", "run", "script.js"], K6_REQUESTS],
    "an Artillery file with its processor and data": [["artillery", "run", "test.yml"], ARTILLERY_REQUESTS],
  };
  for (const [name, [args, expected]] of Object.entries(tests))
    it(`sends ${name}`, async () => assert.deepEqual((await loadswarm(...args, ...flagsOf())).requests, expected));
}

describe("one process", () => sendsEachTest(() => []));

describe("--agents 3", () => sendsEachTest(() => ["--agents", "3"]));

describe("--to", () => {
  const agents = new AgentProcesses();
  const options = { env, flags: ["--allow-scripts", "--workers", "1"] };
  let first;
  before(async () => {
    first = await agents.start({ ...options, name: "first", join: [] });
    await agents.start({ ...options, name: "second", join: [first.listen] });
    await untilMembers(first.apiUrl, 2, TIMEOUT_MS);
  });
  after(() => agents.end());
  sendsEachTest(() => ["--to", first.apiUrl], "publish");
});

// The demo judges itself by what its own target received.
it("passes the demo", async () => assert.match((await loadswarm("demo")).stdout, /^demo passed/m));
