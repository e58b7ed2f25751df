// Tests what becomes of Locust's users and processes when agents die, join and hang.

import assert from "node:assert/strict";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { untilMembers } from "../../../../node/cli/local/spawn-agents.ts";
import { untilFullPace } from "../../../chaos/full-pace.ts";
import { AgentProcesses } from "../../../support/agents.ts";
import { loadswarm, PRIVATE_FOLDERS, temporaryFolder } from "../../../support/cli.ts";
import { itNightly } from "../../../support/nightly.ts";
import { LOCUST_2 } from "../../../support/python.ts";
import { until } from "../../../support/until.ts";
import { countsOf, FILES, finalSummary, isRunning, parentOf, publish, startOwnAgent, startTarget } from "./support.ts";

const FLAGS = ["--workers", "1", "--allow-scripts", "--python", LOCUST_2.python];
/** Each user reports five times a second, so one that has been silent this long is gone. */
const SILENT_MS = 700;

/** Returns the latest request of each user that is running, by what the target has received. */
function usersAt({ requests }, atMs = performance.now()) {
  const recent = requests.filter((one) => one.atMs > atMs - SILENT_MS && one.atMs <= atMs);
  return [...new Map(recent.map((one) => [one.query.user, one])).values()].filter(({ path }) => path !== "/stop");
}

/** Returns the longest time since `fromMs` in which the target did not see that many users. */
function longestWithout(count, target, fromMs) {
  let [longestMs, currentMs] = [0, 0];
  for (let atMs = fromMs; atMs < performance.now(); atMs += 100) {
    currentMs = usersAt(target, atMs).length === count ? 0 : currentMs + 100;
    longestMs = Math.max(longestMs, currentMs);
  }
  return longestMs;
}

const pidsOf = (users) => [...new Set(users.map(({ query }) => query.pid))];

async function startSwarm(t, count) {
  const others = new AgentProcesses();
  const env = { ...process.env, ...PRIVATE_FOLDERS };
  const own = await startOwnAgent({ name: "own", listen: "127.0.0.1:0" });
  t.after(() => Promise.all([others.killAll(), own.leave()]));
  const add = (name, flags = FLAGS) => others.start({ env, name, join: [own.listen], flags });
  const agents = await Promise.all(Array.from({ length: count - 1 }, (_, i) => add(`other-${i}`)));
  await untilMembers(agents[0].apiUrl, count, 60_000);
  return { own, agents, add };
}

itNightly("keeps 60 users and their classes while agents die, join and hang", LOCUST_2, async (t) => {
  using target = await startTarget();
  const { own, agents, add } = await startSwarm(t, 3);
  const run = await publish(own, { file: "present.py", host: target.url, users: 60, spawnRate: 60 });
  const settled = async (count, processes) => {
    const users = await until(`${count} users in ${processes} processes`, () => {
      const now = usersAt(target);
      return now.length === count && pidsOf(now).length === processes && now;
    });
    if (count === 60)
      assert.deepEqual(countsOf(users.map(({ query }) => [query.kind, 1])), { Admin: 4, Reader: 42, Writer: 14 });
    return pidsOf(users);
  };
  await settled(60, 3);
  await untilFullPace(async () => (await fetch(`${agents[1].apiUrl}/api/v1/members`)).json());
  const pids = await settled(60, 3);
  const fromMs = performance.now();

  agents[0].kill();
  await settled(60, 2);
  assert.equal(pids.filter(isRunning).length, 2);
  t.diagnostic(`the takeover took ${longestWithout(60, target, fromMs) + SILENT_MS} ms`);

  await add("newcomer");
  const afterJoin = await settled(60, 3);
  const wrongMs = longestWithout(60, target, fromMs) + SILENT_MS;
  t.diagnostic(`the target saw other than 60 users for at most ${wrongMs} ms at a time`);
  assert.ok(wrongMs < 5000, `${wrongMs} ms`);

  // The newcomer hangs, so its Python must stop the users by itself.
  const orphan = afterJoin.find((pid) => !pids.includes(pid));
  process.kill(parentOf(orphan), "SIGSTOP");
  await settled(60, 2);
  assert.ok(isRunning(orphan));

  await fetch(`${agents[1].apiUrl}/api/v1/runs/${run}`, {
    method: "PATCH",
    headers: { "content-type": "application/json" },
    body: '{"vus":20}',
  });
  await settled(20, 2);
  await own.stop(run);
  const summary = await finalSummary(own, run);
  assert.deepEqual(usersAt(target), []);
  assert.ok(summary.vuTime.lostSeconds > 20, JSON.stringify(summary.vuTime));
  assert.ok(summary.requests.total <= target.requests.length);
});

it("leaves no Python behind after SIGKILL, even one that hangs", LOCUST_2, async (t) => {
  using target = await startTarget();
  const others = new AgentProcesses();
  t.after(() => others.killAll());
  const folder = temporaryFolder();
  t.after(() => rmSync(folder, { recursive: true }));
  const plan = { name: "hang", target: target.url, locust: { file: join(FILES, "trouble.py"), classes: ["Hanging"] } };
  writeFileSync(join(folder, "plan.json"), JSON.stringify(plan));
  const env = { ...process.env, ...PRIVATE_FOLDERS };
  const agent = await others.start({ env, name: "one", join: [], flags: FLAGS });
  await loadswarm("publish", join(folder, "plan.json"), "--to", agent.apiUrl, "--python", LOCUST_2.python, "--detach");
  const { pid, child, cwd } = (await until("the hang", () => target.to("/hang")[0])).query;
  assert.ok(isRunning(pid) && isRunning(child) && existsSync(cwd));
  agent.kill();
  await until("the end of Python", () => !isRunning(pid) && !isRunning(child) && !existsSync(cwd), 10_000);
});
