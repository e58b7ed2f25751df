// Runs weighted zones on real agents at three sites, kills agents, and judges by the source addresses in nginx's log.
// Kind: real-time, because it holds guarantees to their times.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { onTime, twice } from "../chaos/figures.ts";
import { untilFullPace } from "../chaos/full-pace.ts";
import { NginxTarget } from "../chaos/nginx-log.ts";
import { Starvation } from "../chaos/starvation.ts";
import { chaosMissing, type OpenTestbed, openTestbed } from "../chaos/testbed.ts";
import { measure } from "../support/measure.ts";
import { longestStallMs } from "../support/stall-detector.ts";
import { until } from "../support/until.ts";
import { DELAY_MS, JITTER_MS } from "./delay-relay.ts";
import { Sites, ZONES } from "./sites.ts";

const WEIGHTS = { eu: 70, us: 20, asia: 10 };
/** At this rate, 1 % of the smallest share is a whole request. */
const RATE = 1000;
/** The first run is not timed, because all agents start and compile their load threads at once on the same few cores. */
const CALM_S = 4;
/** In the second run, an agent of each zone is killed in the first of these seconds, and the rest of asia in the next. */
const [KILL_S, LOSS_S, END_S] = [6, 18, 24];
/** Seven agents that begin a run on two cores are late at first, so these seconds are judged by their sum. */
const START_S = 2;
/** The delaying proxy accepts connections for a dead agent, so the bound is that for a silent one. */
const TAKEOVER_S = 8;
/** At most this much of the agents' measured wait for a core is excused in a second. */
const MAX_EXCUSED_MS = 50;

const missing = chaosMissing();
const skip = process.env["CI"] === undefined && missing !== null ? missing : false;

let testbed: OpenTestbed, sites: Sites, starvation: Starvation;
let calm, troubled, states: Set<string>;

async function run(name: string, seconds: number, thresholds = {}) {
  const flow = [{ get: NginxTarget.path, name: "hit" }];
  const scenarios = { hits: { executor: "constant-arrival-rate", rate: RATE, duration: `${seconds}s`, flow } };
  const ended = await sites.publish({ name, target: testbed.target.url, zones: WEIGHTS, scenarios, thresholds });
  const hits = testbed.target.hits(ended.summary.run);
  const byZone = Object.fromEntries(
    ZONES.map((zone) => [zone, hits.filter(({ from }) => from === sites.sourceOf(zone))]),
  );
  const startMs = Date.parse(ended.summary.startedAt!);
  return { ...ended, hits, byZone, startMs };
}

async function killDuringRun(): Promise<void> {
  const id = await until("the run begins", () => testbed.target.runs()[0]);
  const startMs = testbed.target.hits(id)[0]!.atMs;
  // The extra tenth lets the requests of the second before arrive.
  const untilSecond = (second: number) => sleep(Math.max(0, startMs + 1000 * second + 100 - Date.now()));
  await untilSecond(KILL_S);
  await sites.kill(ZONES);
  await untilSecond(LOSS_S);
  await sites.kill(["asia"]);
}

/** Collects the states in which the agents see each other. A single observer's suspicion is not visible from outside. */
async function statesUntil(end: Promise<unknown>): Promise<Set<string>> {
  const seen = new Set<string>();
  while (await Promise.race([end.then(() => false), sleep(400, true)]))
    for (const { state } of (await sites.views()).flat()) seen.add(state);
  return seen;
}

async function runBoth(): Promise<void> {
  await sites.start();
  const thresholds = ZONES.map((zone) => [`http_req_duration{zone:${zone}}`, [`med<${DELAY_MS - JITTER_MS}`]]);
  const running = run("calm", CALM_S, Object.fromEntries(thresholds));
  [calm, states] = await Promise.all([running, statesUntil(running)]);
  await untilFullPace(() => sites.askForMembers());
  testbed.target.clearLog();
  [troubled] = await Promise.all([run("troubled", END_S), killDuringRun()]);
  await sites.kill();
}

/** Checks each zone's requests among the arrivals that were due in each second, and returns the largest error. */
function assertShares({ byZone, startMs }, fromS: number, toS: number, zones = ZONES): string {
  let worst = 0;
  for (const zone of zones) {
    const bySecond = Map.groupBy(onTime(byZone[zone], startMs, RATE), ({ k }) => Math.floor(k / RATE));
    const planned = (RATE * WEIGHTS[zone]) / 100;
    for (let second = fromS; second < toS; second++) {
      const [excess, atMs] = [(bySecond.get(second)?.length ?? 0) - planned, startMs + 1000 * second];
      const excused = (planned * Math.min(MAX_EXCUSED_MS, starvation.waitedMs(atMs, atMs + 1000))) / 1000;
      const counts = Array.from(bySecond, ([at, { length }]) => `${at}: ${length}`).join(", ");
      assert.ok(
        Math.max(excess, -excess - excused) <= planned / 100,
        `${zone} misses ${planned} in second ${second} (${counts})`,
      );
      worst = Math.max(worst, Math.abs(excess) / planned);
    }
  }
  return `The largest error is ${(100 * worst).toFixed(2)} % of a zone's share.`;
}

/** Each check may return a sentence with what it measured. */
const CHECKS = {
  "sends 70, 20 and 10 % of the first arrivals from the zones"() {
    for (const zone of ZONES) {
      const { length } = troubled.byZone[zone].filter(({ k }) => k < START_S * RATE);
      const planned = (START_S * RATE * WEIGHTS[zone]) / 100;
      assert.ok(Math.abs(length - planned) <= planned / 100, `${zone} sent ${length} of ${planned}`);
    }
  },
  // The late arrivals of the last second before the kill are lost with their agent.
  "keeps those shares in each second between the start and the kill": () => assertShares(troubled, START_S, KILL_S - 1),
  "starts all zones within 100 ms"() {
    const startsMs = ZONES.map((zone) => troubled.byZone[zone][0].atMs - troubled.startMs);
    const stallMs = longestStallMs(troubled.startMs, troubled.startMs + 100);
    const measured = `The zones began after ${startsMs.join(", ")} ms, and the host stalled for ${stallMs} ms.`;
    assert.ok(Math.max(...startsMs) - Math.min(...startsMs) <= 100 + stallMs, measured);
    return measured;
  },
  "takes no agent for unreachable or lost because of its slow link"() {
    assert.deepEqual([...states], ["alive"]);
    assert.deepEqual([calm.summary.agents.lost, calm.summary.agents.coverage, calm.summary.iterations.lost], [0, 1, 0]);
  },
  "counts for each zone what the target received from it"() {
    for (const zone of ZONES)
      assert.deepEqual(calm.summary.zones[zone].requests, { total: calm.byZone[zone].length, failed: 0 }, zone);
  },
  "fails a threshold for the slow zone alone, and marks that zone in the text and the report"() {
    const crossed = calm.summary.thresholds.filter(({ ok, noData }) => !ok || noData).map(({ metric }) => metric);
    assert.deepEqual([calm.code, crossed], [99, ["http_req_duration{zone:asia}"]], calm.output);
    assert.match(calm.output, /ZONES.*\n +eu +3 +70\.00%.*\n +us +2 +20\.00%.*\n +asia ✗ +2 +10\.00%/);
    assert.deepEqual(calm.page.match(/\w+(?=<p class="bad">✗)/g), ["asia"]);
  },
  "keeps the shares once a killed agent of each zone is taken over"() {
    return assertShares(troubled, KILL_S + TAKEOVER_S, LOSS_S);
  },
  "exits with 111 and names a zone that lost all its agents, whose load no other zone sends"() {
    const { code, output, summary } = troubled;
    assert.deepEqual([code, ZONES.filter((zone) => summary.zones[zone].withoutAgents)], [111, ["asia"]], output);
    assert.match(summary.outcome.reasons.join("\n"), /the zone asia lost all its agents/);
    return assertShares(troubled, LOSS_S, END_S, ["eu", "us"]);
  },
};

it("a swarm at three sites, of which one is far away and behind NAT, keeps their shares", { skip }, async (t) => {
  assert.equal(missing, null, "CI must have namespaces, nftables and nginx");
  testbed = await openTestbed(ZONES.length);
  sites = new Sites(testbed);
  starvation = new Starvation(() => sites.agents.map(({ child }) => child.pid!));
  t.after(() => {
    starvation.stop();
    return testbed.close();
  });
  await sites.connect();
  await measure(async (timed) => {
    await runBoth();
    assert.equal(twice(troubled.hits, 0, Infinity), 0);
    const period = { fromMs: calm.startMs, toMs: Date.now() };
    for (const [name, check] of Object.entries(CHECKS))
      timed(() => t.diagnostic(`It ${name}. ${check() ?? ""}`), period);
  });
});
