// Tests with real agents and commands of release 0.7 that a script which is published again during an upgrade
// has one run. The target counts the setups.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, afterEach, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { newOperator } from "../../node/wire/permit.ts";
import { temporaryFolder } from "../support/cli.ts";
import { IS_NIGHTLY, itNightly } from "../support/nightly.ts";
import { MAIN } from "../support/program.ts";
import { checkOutRelease, COMMIT_OF_0_7, hasReleasedCommit } from "../support/released-version.ts";
import { until } from "../support/until.ts";

const skip = process.env["CI"] === undefined && !hasReleasedCommit() && "the last release is not in this clone";

describe("a script that is published again during an upgrade", { skip }, () => {
  const folder = temporaryFolder();
  const { operator, pem } = newOperator();
  const [children, mains] = [[], { today: MAIN }];
  let received = [];
  const target = createServer((request, response) => {
    received.push(request.url);
    response.end();
  });

  before(async () => {
    await once(target.listen(0, "127.0.0.1"), "listening");
    mains.last = checkOutRelease(join(folder, "last"), COMMIT_OF_0_7);
    writeFileSync(join(folder, "operator.key"), pem, { mode: 0o600 });
  });
  afterEach(async () => {
    await Promise.all(children.splice(0).map((child) => child.kill("SIGKILL") && once(child, "exit")));
    received = [];
  });
  after(() => {
    target.close();
    rmSync(folder, { recursive: true, maxRetries: 5 });
  });

  /** In `agent --publish` of the last release, the loop takes the first value of the comma expression. */
  function scriptOf(version, name = "shop") {
    const file = join(folder, version, `${name}.js`);
    mkdirSync(join(folder, version), { recursive: true });
    writeFileSync(
      file,
      `import http from "k6/http"; import { sleep } from "k6";
      export const options = { vus: 8, duration: "5m" };
      const get = (path) => http.get("http://127.0.0.1:${target.address().port}/" + path);
      export function setup() { get("setup"); }
      function* paths() { sleep(0.2); yield "${version}"; }
      export default () => { for (const path of (["faulty"], paths())) get(path); sleep(0.2); };`,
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

  const publishing = (release, version, peer, signed = ["--operators", operator]) =>
    start(
      release,
      "--publish",
      scriptOf(version),
      "--min-agents",
      "2",
      ...signed,
      ...(peer ? ["--join", peer.listen] : []),
    );

  it("goes on in the run that agents of the last release have begun, until it is edited", async () => {
    const first = await publishing("last", "v1");
    const old = [first, await publishing("last", "v1", first)];
    await untilReceived("/faulty");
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
    await untilReceived("/faulty");
    await fetch(`${first.api}/api/v1/stop`, { method: "POST" });
    const fresh = await Promise.all([1, 2].map(() => publishing("today", "v1", first)));
    await untilMembers(fresh[0], 4);
    for (const agent of old) await leave(agent);
    await untilMembers(fresh[0], 2);
    await sleep(5000);
    assert.deepEqual([await statesAt(fresh[0]), setups()], [["stopped"], 1]);
  });

  for (const signed of [[], ["--operators", operator]])
    itNightly(
      `is stopped before its setup if an agent of the last release repeats it (${signed[0] ?? "no operators"})`,
      async () => {
        const first = await publishing("today", "v1", null, signed);
        const pair = [first, await publishing("today", "v1", first, signed)];
        await untilReceived("/v1");
        // Only the member with the lowest id publishes.
        const [lower, fresh] = pair.toSorted((a, b) => (a.member < b.member ? -1 : 1));
        await leave(lower);
        for (;;) {
          const last = await publishing("last", "v1", fresh, signed);
          await untilMembers(fresh, 2);
          if (last.member < fresh.member) break;
          await leave(last);
          await untilMembers(fresh, 1);
        }
        await until("the stop of the second run", async () => (await statesAt(fresh)).includes("stopped"));
        await sleep(3000);
        assert.deepEqual(
          [await statesAt(fresh), setups(), received.includes("/faulty")],
          [["running", "stopped"], 1, false],
        );
      },
    );

  /** Each row has the releases of the first command, its agent, the second command and its agent. */
  const ROWS = Array.from({ length: 16 }, (_, i) => [8, 4, 2, 1].map((bit) => (i & bit ? "today" : "last")));

  for (const isSigned of [false, true])
    itNightly(`is joined by a command of either release outside UTC, ${isSigned ? "signed" : "unsigned"}`, async () => {
      const flags = isSigned ? ["--operators", operator] : [];
      const today = await start("today", ...flags);
      const agents = { today, last: await start("last", "--join", today.listen, ...flags) };
      for (const agent of Object.values(agents)) await untilMembers(agent, 2);
      const publish = async (release, agent, name) => {
        const key = isSigned ? ["--operator-key", join(folder, "operator.key")] : [];
        const args = [mains[release], "publish", scriptOf("v1", name), "--to", agents[agent].api, "--detach", ...key];
        await promisify(execFile)(process.execPath, args, { env: { ...process.env, TZ: "Asia/Tokyo" } });
      };
      const runsOf = async (name) => (await get(today, "runs")).runs.filter(({ plan }) => plan === name);
      const check = async (name, first, second) => {
        received = [];
        await first();
        await untilReceived("/setup");
        await second();
        assert.equal((await runsOf(name)).length, 1, name);
        await fetch(`${today.api}/api/v1/stop`, { method: "POST" });
        assert.equal(setups(), 1, name);
      };
      const mixed = ROWS.filter(([first, , second]) => first !== second);
      for (const row of mixed) {
        const name = row.join("-");
        await check(
          name,
          () => publish(row[0], row[1], name),
          () => publish(row[2], row[3], name),
        );
      }
      const upgradeAndPublish = async () => {
        await leave(agents.last);
        await untilMembers(today, 1);
        await publish("today", "today", "across");
      };
      await check("across", () => publish("last", "last", "across"), upgradeAndPublish);
      await check(
        "after",
        () => publish("today", "today", "after"),
        () => publish("last", "today", "after"),
      );
    });
});
