// Tests with real agents of the last release that a script which is published again during an upgrade
// has one run. The target counts the setups.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, afterEach, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { newOperator } from "../../node/wire/permit.ts";
import { temporaryFolder } from "../support/cli.ts";
import { IS_NIGHTLY, itNightly } from "../support/nightly.ts";
import { MAIN } from "../support/program.ts";
import { checkOutRelease, hasReleasedCommit } from "../support/released-version.ts";
import { until } from "../support/until.ts";

const skip = process.env["CI"] === undefined && !hasReleasedCommit() && "the last release is not in this clone";

describe("a script that is published again during an upgrade", { skip }, () => {
  const folder = temporaryFolder();
  const { operator } = newOperator();
  const [children, mains] = [[], { today: MAIN }];
  let received = [];
  const target = createServer((request, response) => {
    received.push(request.url);
    response.end();
  });

  before(async () => {
    await once(target.listen(0, "127.0.0.1"), "listening");
    mains.last = checkOutRelease(join(folder, "last"));
  });
  afterEach(async () => {
    await Promise.all(children.splice(0).map((child) => child.kill("SIGKILL") && once(child, "exit")));
    received = [];
  });
  after(() => {
    target.close();
    rmSync(folder, { recursive: true, maxRetries: 5 });
  });

  function scriptOf(version) {
    const file = join(folder, version, "shop.js");
    mkdirSync(join(folder, version), { recursive: true });
    writeFileSync(
      file,
      `import http from "k6/http"; import { sleep } from "k6";
      export const options = { vus: 8, duration: "5m" };
      const get = (path) => http.get("http://127.0.0.1:${target.address().port}/" + path);
      export function setup() { get("setup"); }
      export default () => { get("${version}"); sleep(0.2); };`,
    );
    return file;
  }

  async function start(release, ...flags) {
    const fixed = "--listen 127.0.0.1:0 --api 127.0.0.1:0 --workers 1 --history-runs 0 --allow-scripts --json";
    // With an IPC channel, the agent leaves if the test dies.
    const child = spawn(process.execPath, [mains[release], "agent", ...fixed.split(" "), ...flags], {
      stdio: ["ignore", "pipe", "pipe", "ipc"],
    });
    children.push(child);
    const agent = { child, log: "" };
    child.stderr.on("data", (chunk) => (agent.log += chunk));
    return Object.assign(agent, JSON.parse((await once(child.stdout, "data"))[0]));
  }

  const get = async ({ api }, path) => (await fetch(`${api}/api/v1/${path}`)).json();
  const statesAt = async (agent) => (await get(agent, "runs")).runs.map(({ state }) => state).sort();
  const untilMembers = (agent, count) =>
    until(`${count} members`, async () => (await get(agent, "members")).members?.length === count);
  const untilReceived = (path) => until(path, () => received.includes(path));
  const setups = () => received.filter((path) => path === "/setup").length;
  const leave = ({ child }) => child.kill() && once(child, "exit");

  const publishing = (release, version, peer) =>
    start(
      release,
      "--publish",
      scriptOf(version),
      "--min-agents",
      "2",
      "--operators",
      operator,
      ...(peer ? ["--join", peer.listen] : []),
    );

  it("goes on in the run that agents of the last release have begun, until it is edited", async () => {
    const first = await publishing("last", "v1");
    const old = [first, await publishing("last", "v1", first)];
    await untilReceived("/v1");
    const fresh = await Promise.all([1, 2].map(() => publishing("today", "v1", first)));
    await untilMembers(fresh[0], 4);
    for (const agent of old) await leave(agent);
    await untilMembers(fresh[0], 2);
    received.push("upgraded");
    await until("further requests", () => received.length > received.indexOf("upgraded") + 40);
    assert.deepEqual(new Set(received.slice(-20)), new Set(["/v1"]));
    assert.deepEqual([await statesAt(fresh[0]), setups()], [["running"], 1]);
    assert.doesNotMatch(fresh[0].log + fresh[1].log, /rejected|carries no share/);
    if (!IS_NIGHTLY) return;
    const edited = await Promise.all([1, 2].map(() => publishing("today", "v2", fresh[0])));
    await untilMembers(edited[0], 4);
    for (const agent of fresh) await leave(agent);
    await until("the setup of a new run", () => setups() === 2);
    await untilReceived("/v2");
  });

  itNightly("is not published again if its run was stopped before the upgrade", async () => {
    const first = await publishing("last", "v1");
    const old = [first, await publishing("last", "v1", first)];
    await untilReceived("/v1");
    await fetch(`${first.api}/api/v1/stop`, { method: "POST" });
    const fresh = await Promise.all([1, 2].map(() => publishing("today", "v1", first)));
    await untilMembers(fresh[0], 4);
    for (const agent of old) await leave(agent);
    await untilMembers(fresh[0], 2);
    await sleep(5000);
    assert.deepEqual([await statesAt(fresh[0]), setups()], [["stopped"], 1]);
  });
});
