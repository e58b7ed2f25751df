// Tests which times without answers count as outages, from the load threads' watches to the summary, in virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { merge } from "../../../node/core/aggregation/merge-reports.ts";
import { timelineOf } from "../../../node/core/aggregation/timeline.ts";
import { RunReport } from "../../../node/engine/recording/report.ts";
import { TargetWatch } from "../../../node/engine/recording/target-watch.ts";
import { Wait } from "../../../node/engine/session/wait.ts";
import { intervalMs } from "../../../node/metrics/results.ts";
import { planOf, rate, scenario, step } from "../../engine/support.ts";

const STEP_MS = 50;
const FAST = { tookMs: STEP_MS };
const REFUSED = { tookMs: 0, error: "refused" };

/** Returns a target that keeps the requests of a period until its end. `only` chooses among the requests. */
const hangs =
  (fromS, toS, only = () => true, otherwise = () => FAST) =>
  (request) =>
    request.atMs >= 1000 * fromS && request.atMs < 1000 * toS && only(request)
      ? { tookMs: 1000 * toS - request.atMs }
      : otherwise(request);

/**
 * Runs agents with one thread each, and returns the timeline. A VU asks `names` in turn and then thinks. With `everyMs`,
 * iterations arrive at that pace instead, and the agents take turns.
 */
function summarised(options) {
  const { target, agents = 3, vus = 2, names = ["/a"], thinkMs = 200, everyMs, seconds = 40, isFinal = true } = options;
  const { isPaused = () => false, plannedSeconds = seconds, warmUpMs = 0 } = options;
  const plan = planOf("http://127.0.0.1", scenario(rate(1, 1, 1000 * plannedSeconds), [step("/")]));
  const widthMs = intervalMs(1000 * plannedSeconds);
  const reports = Array.from({ length: agents }, (_, agent) => {
    const report = new RunReport("run", `agent-${agent}`, plan, 0);
    const { arena } = report.addArena();
    const watch = TargetWatch.of(arena.series);
    const starts = everyMs
      ? Array.from(
          { length: Math.ceil((1000 * (options.loadSeconds ?? seconds)) / everyMs / agents) },
          (_, i) => (i * agents + agent) * everyMs,
        )
      : Array.from({ length: vus }, (_, vu) => ((agent * vus + vu) * thinkMs) / (agents * vus));
    const users = starts.map((dueMs, vu) => ({ vu, dueMs, step: 0, sent: null, wait: new Wait(watch.openCalls) }));
    const advance = (user, nowMs) => {
      const name = names[user.step];
      if (user.sent === null) {
        const { tookMs, error = null, status = 0 } = target({ name, atMs: nowMs, agent, vu: user.vu });
        user.wait.begin(watch.endpoint(name), nowMs);
        user.wait.open({}, false);
        return Object.assign(user, { dueMs: nowMs + tookMs, sent: { error, status } });
      }
      user.wait.close();
      const isFailed = user.sent.error !== null || user.sent.status >= 400;
      user.wait.end({ ...user.sent, endMs: nowMs }, isFailed);
      arena.requestEnded(Math.floor(nowMs / widthMs), isFailed);
      const tags = [{ name: "kind", value: user.sent.error, isReserved: true }];
      if (user.sent.error !== null) arena.series.failure(arena.series.intern({ metric: "failures", tags }, "failures"));
      const next = (user.step + 1) % names.length;
      return Object.assign(user, {
        sent: null,
        step: next,
        dueMs: nowMs + (next > 0 ? 0 : everyMs ? Infinity : thinkMs),
      });
    };
    for (let nowMs = 0; nowMs < 1000 * seconds; nowMs += STEP_MS) {
      if (isPaused(nowMs, agent)) continue;
      watch.look(nowMs, nowMs);
      for (const user of users) while (user.dueMs <= nowMs) advance(user, nowMs);
    }
    if (isFinal) watch.close();
    return report.snapshot(1000 * seconds, true);
  });
  const counts = { planned: agents, reported: agents, lost: 0, coverage: 1 };
  const input = {
    plan: { ...plan, warmUpMs },
    merged: merge(plan, reports),
    agents: counts,
    unreported: [],
    vuLedger: null,
    iterations: { scheduled: 0, lost: 0 },
    elapsedMs: 1000 * seconds,
    widthMs,
    isFinal,
    membersAt: () => agents,
    nameOf: (member) => member,
  };
  return timelineOf(input, 0);
}

const outages = (options) => summarised(options).outages ?? [];

/** Compares the times to within `slackS`, and all else exactly. */
function assertOutages(options, expected, slackS = 0.6) {
  const found = outages(options);
  const near = (value, wanted) => (Math.abs(value - wanted) <= slackS ? wanted : value);
  const rounded = found.map((one, i) => ({
    ...one,
    atSeconds: near(one.atSeconds, expected[i]?.atSeconds),
    seconds: near(one.seconds, expected[i]?.seconds),
  }));
  assert.deepEqual(rounded, expected);
}

const TOTAL = { atSeconds: 10, seconds: 15, total: true };
const between = (fromS, toS, outcome) => (request) =>
  request.atMs >= 1000 * fromS && request.atMs < 1000 * toS ? outcome : FAST;

test("a target that hangs, refuses or lets requests time out has an outage, with VUs and with arrivals", () => {
  const timesOut = between(10, 24.5, { tookMs: 500, error: "timeout" });
  for (const target of [hangs(10, 25), between(10, 25, REFUSED), timesOut])
    for (const load of [{}, { agents: 1, vus: 1 }, { everyMs: 100 }]) assertOutages({ target, ...load }, [TOTAL]);
});

test("an outage keeps its times in a run whose intervals are far longer", () => {
  assertOutages({ target: hangs(10, 25), plannedSeconds: 36_000 }, [TOTAL]);
});

test("an outage is found at a rate at which some agents ask nothing during it", () => {
  assertOutages({ target: hangs(30, 45), agents: 20, everyMs: 1000, seconds: 80 }, [{ ...TOTAL, atSeconds: 30 }]);
  const live = { target: hangs(30, 99), agents: 20, everyMs: 1000, isFinal: false };
  assertOutages(live, [{ atSeconds: 30, seconds: 10, total: true, ongoing: true }]);
});

test("an outage may begin with the run, last until its end, or come again", () => {
  assertOutages({ target: hangs(0, 15) }, [{ ...TOTAL, atSeconds: 0 }]);
  assertOutages({ target: hangs(25, 99) }, [{ ...TOTAL, atSeconds: 25, ongoing: true }]);
  const twice = hangs(10, 25, undefined, hangs(28, 37));
  for (const load of [{}, { everyMs: 100 }])
    assertOutages({ target: twice, ...load }, [TOTAL, { atSeconds: 28, seconds: 9, total: true }]);
});

test("only the endpoint that hung is named while the others answer, also if all VUs end up waiting for it", () => {
  const target = hangs(10, 25, ({ name }) => name === "/b");
  const named = [{ atSeconds: 10, seconds: 15, endpoints: ["/b"] }];
  assertOutages({ target, names: ["/a", "/b"], everyMs: 100 }, named);
  assertOutages({ target, names: ["/a", "/b"], vus: 10, thinkMs: 4000 }, named);
  assertOutages({ target, names: ["/a", "/b"], agents: 1, vus: 1 }, [{ ...named[0], total: true }]);
});

test("a target that hangs as a whole is one outage, however many endpoints wait", () => {
  assertOutages({ target: hangs(10, 25), names: ["/a", "/b", "/c"], vus: 20 }, [TOTAL]);
});

test("seconds in which nothing is asked are no outage", () => {
  for (const load of [{ thinkMs: 12_000 }, { everyMs: 7000 }]) assertOutages({ target: () => FAST, ...load }, []);
  assertOutages({ target: between(10, 22, REFUSED), agents: 1, vus: 1, thinkMs: 11_000 }, []);
});

test("an endpoint that is always slow, or a long poll, has no outage", () => {
  const slow = () => ({ tookMs: 8000 });
  const poll = ({ atMs }) => ({ tookMs: atMs % 4 === 0 && atMs > 0 ? 9050 : STEP_MS });
  for (const load of [{}, { agents: 1, vus: 1 }, { everyMs: 100 }, { names: ["/a", "/b"] }]) {
    assertOutages({ target: slow, ...load }, []);
    assertOutages({ target: slow, ...load, seconds: 7, isFinal: false }, []);
  }
  assertOutages({ target: poll, agents: 1, vus: 1, seconds: 90 }, []);
  const beside = ({ name }) => (name === "/b" ? slow() : FAST);
  assertOutages({ target: beside, names: ["/a", "/b"], agents: 1, vus: 1 }, []);
});

test("requests that are stuck while other threads get answers are no outage", () => {
  for (const toS of [25, 99])
    for (const plannedSeconds of [40, 36_000])
      for (const stuck of [({ vu }) => vu === 0, ({ agent }) => agent < 2])
        assertOutages({ target: hangs(10, toS, stuck), names: ["/a", "/b"], plannedSeconds }, []);
});

test("a thread that was stuck before an outage does not make it longer", () => {
  const target = hangs(2, 35, ({ agent }) => agent === 0, hangs(10, 25));
  assertOutages({ target, plannedSeconds: 36_000 }, [TOTAL]);
});

test("a paused generator is no outage, and does not hide one", () => {
  const isPaused = (nowMs) => nowMs > 10_000 && nowMs < 20_000;
  for (const agents of [1, 3]) assertOutages({ target: () => ({ tookMs: 400 }), isPaused, agents }, []);
  assertOutages({ target: hangs(10, 25), isPaused: (nowMs) => nowMs > 15_000 && nowMs < 18_000 }, [TOTAL]);
});

test("a target that was never reached, a short silence and one in the warm-up are no outage", () => {
  assertOutages({ target: () => REFUSED }, []);
  assertOutages({ target: hangs(10, 12.5) }, []);
  assertOutages({ target: hangs(2, 9), warmUpMs: 10_000 }, []);
});

test("outages that recur are all named, also if few requests lie between them", () => {
  const target = ({ atMs }) => ({ tookMs: atMs % 15_000 >= 9000 ? 15_000 - (atMs % 15_000) : STEP_MS });
  const expected = [9, 24, 39, 54, 69].map((atSeconds) => ({ atSeconds, seconds: 6, total: true }));
  for (const load of [{ agents: 1, vus: 1, thinkMs: 1000 }, { everyMs: 500 }])
    assertOutages({ target, seconds: 80, ...load }, expected, 1);
});

test("a slow endpoint has an outage when it takes far longer than it does otherwise", () => {
  const frozen = hangs(10, 17);
  const target = (request) => ({ tookMs: 2000 + frozen(request).tookMs });
  assertOutages({ target, everyMs: 100 }, [{ atSeconds: 12, seconds: 7, total: true }]);
});

test("an endpoint with a wrong port is no outage, and does not hide one", () => {
  const beside = (target) => (request) => (request.name === "/b" ? REFUSED : target(request));
  const names = ["/a", "/b"];
  for (const load of [{}, { agents: 1, vus: 1, thinkMs: 4000 }])
    assertOutages({ target: beside(() => FAST), names, ...load }, []);
  assertOutages({ target: beside(hangs(10, 25)), names }, [{ ...TOTAL, endpoints: ["/a"] }]);
});

test("the slowest requests, which outlast the load, are no outage", () => {
  const target = ({ atMs }) => ({ tookMs: [2000, 6000, 9900].includes(atMs) ? 14_000 : STEP_MS });
  for (const agents of [1, 3]) assertOutages({ target, agents, everyMs: 100, loadSeconds: 10, seconds: 25 }, []);
});

const failsWith = (status, tookMs = STEP_MS) => ({ tookMs, status });
const FOUR_HOURS = { plannedSeconds: 4 * 3600 };

test("failures with a status are an outage only if no agent had a success, however long the intervals are", () => {
  const fails = between(10, 25, failsWith(502));
  for (const plan of [{}, FOUR_HOURS]) {
    assertOutages({ target: fails, ...plan }, [TOTAL]);
    const { timeline, outages } = summarised({ target: (one) => (one.agent > 0 ? fails(one) : FAST), ...plan });
    assert.deepEqual([timeline.map(({ kind, total }) => [kind, total]), outages], [[["errors", undefined]], undefined]);
  }
});

test("an endpoint with few of the requests has an outage when they all fail", () => {
  const names = [...Array(80).fill("/browse"), "/pay"];
  const target = (one) => (one.name === "/pay" ? between(10, 40, failsWith(502))(one) : FAST);
  const load = { target, names, agents: 1, vus: 12, thinkMs: 4000, seconds: 60 };
  assertOutages(load, [{ atSeconds: 10, seconds: 30, endpoints: ["/pay"] }], 4);
});

test("an endpoint that fails nine requests in ten throughout has no period", () => {
  let count = 0;
  const target = ({ name }) => (name === "/b" && ++count % 10 > 0 ? failsWith(500) : FAST);
  assert.deepEqual(summarised({ target, names: ["/a", "/b"], agents: 1, vus: 1, thinkMs: 400 }).timeline, []);
});

test("several statuses at the same time are one period", () => {
  let count = 0;
  const { timeline } = summarised({ target: (one) => between(10, 25, failsWith([500, 502, 503][count++ % 3]))(one) });
  assert.deepEqual(
    timeline.map(({ total, detail, otherDetails }) => [total, [detail, ...otherDetails].sort()]),
    [[true, ["status 500", "status 502", "status 503"]]],
  );
});

test("statuses that come after a long wait are dated by their requests", () => {
  assertOutages({ target: between(10, 25, failsWith(502, 6000)), everyMs: 100 }, [TOTAL]);
});

test("a target that starts cold is slow until its answers become prompt", () => {
  const { timeline } = summarised({ target: between(0, 10, { tookMs: 1500 }), everyMs: 100 });
  assert.deepEqual(
    timeline.map(({ kind, atSeconds, seconds }) => [kind, Math.round(atSeconds), Math.round(seconds)]),
    [["slow", 0, 10]],
  );
});

for (const [status, isPeriod] of [
  [404, false],
  [401, false],
  [429, true],
  [500, true],
  [503, true],
])
  test(`an endpoint that is asked for a while and only gives ${status} is ${isPeriod ? "a period" : "a wrong request"}`, () => {
    const names = ["/a"];
    const target = ({ name, atMs }) => {
      names[1] = atMs >= 15_000 && atMs < 25_000 ? "/b" : "/a";
      return name === "/b" ? { ...FAST, status } : FAST;
    };
    const { timeline = [] } = summarised({ target, names });
    assert.deepEqual(
      timeline.map(({ kind, detail }) => [kind, detail]),
      isPeriod ? [["errors", `status ${status}`]] : [],
    );
  });

const toldOf = (options) => summarised(options).timeline.map(({ kind, names }) => [kind, names]);
const ofAgents = (count, outcome) => (request) => (request.agent < count ? between(10, 99, outcome)(request) : FAST);

test("agents whose requests hang are named while they still wait, and the target only if all of them do", () => {
  for (const load of [{ vus: 8 }, { everyMs: 50 }]) {
    const live = (count) =>
      toldOf({ target: ofAgents(count, { tookMs: 60_000 }), ...load, seconds: 16, isFinal: false });
    assert.deepEqual(live(2), [["unreachable", ["agent-0", "agent-1"]]]);
    assert.deepEqual(live(3), [["no_answer", undefined]]);
  }
});

test("one agent of 200 whose connections are rejected is named", () => {
  assert.deepEqual(toldOf({ target: ofAgents(1, REFUSED), agents: 200, seconds: 20 }), [["unreachable", ["agent-0"]]]);
});

test("an endpoint that only one agent asks is at fault itself", () => {
  const names = ["/a"];
  const target = (request) => {
    names[1] = request.agent === 0 ? "/b" : "/a";
    return request.name === "/b" ? between(10, 25, REFUSED)(request) : FAST;
  };
  assert.deepEqual(toldOf({ target, names, vus: 8 }), [["errors", ["/b"]]]);
});

test("an agent's trouble does not hide a later outage of the target", () => {
  const target = (request) =>
    request.agent === 0 && request.atMs < 15_000 ? REFUSED : between(22, 30, REFUSED)(request);
  assert.deepEqual(toldOf({ target }), [
    ["unreachable", ["agent-0"]],
    ["errors", undefined],
  ]);
});
