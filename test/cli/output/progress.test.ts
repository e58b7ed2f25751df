// Tests the progress display by emulating what a terminal would show.

import assert from "node:assert/strict";
import { it } from "node:test";
import { liveFigures } from "../../../node/cli/output/live-figures.ts";
import { startProgress, withShortfallNotes } from "../../../node/cli/output/progress.ts";
import { widthOf } from "../../../node/summary/columns.ts";
import { fullSummary } from "../../summary/summaries.ts";
import { HOSTILE, SHOWN } from "../../support/controls.ts";
import { forSeeds } from "../../support/random.ts";
import { FakeIo } from "../fake-io.ts";

const COLUMNS = 80;

/** Returns the lines that a terminal would show for this text. Only the escape codes of cli-progress are emulated. */
function seen(text: string): string[] {
  const lines = [""];
  let [row, column, wraps] = [0, 0, true];
  const put = (at: number, rest: string) => (lines[row] = (lines[row] ?? "").slice(0, at).padEnd(at) + rest);
  for (const [, count, command, character] of text.matchAll(/\x1b\[(\??\d*)([A-Za-z])|([^])/g)) {
    if (character === "\n") {
      row = row + 1;
      column = 0;
    } else if (character !== undefined) {
      if (column === COLUMNS) [row, column] = wraps ? [row + 1, 0] : [row, column - 1];
      put(column, character + (lines[row] ?? "").slice(column + 1));
      column++;
    } else if (command === "A") row -= Number(count);
    else if (command === "G") column = Number(count || 1) - 1;
    else if (command === "K") put(count === "2" ? 0 : column, "");
    else if (command === "J") {
      put(column, "");
      lines.length = row + 1;
    } else if (count === "?7") wraps = command === "h";
  }
  return Array.from(lines, (line = "") => line.trimEnd());
}

async function terminal(rows: number, columns = COLUMNS) {
  const io = new FakeIo({ NO_COLOR: "1" });
  const stream = Object.assign(io.stdout, { isTTY: true, columns, rows });
  return { io, progress: await startProgress(stream, io) };
}

const summary = fullSummary({
  state: "running",
  plannedSeconds: 150,
  current: { ...fullSummary().series.at(-2), requests: 4 },
});
const [scenario] = Object.values(summary.scenarios);
const three = { ...summary, scenarios: { first: scenario!, second: scenario!, third: scenario! } };

it("a message longer than a line is shown in full above the bars", async () => {
  const { io, progress } = await terminal(24);
  progress.update(three);
  progress.note("before");
  const message = Array.from({ length: 22 }, (_, i) => `word-${i}`).join(" ");
  progress.note(message);
  progress.stop();
  const [before, ...lines] = seen(io.stdout.text);
  assert.equal(before, "before");
  assert.equal(
    lines
      .slice(0, 3)
      .map((line) => line.padEnd(COLUMNS))
      .join("")
      .trimEnd(),
    message,
  );
  assert.deepEqual(
    lines.slice(3).map((line) => line.trim().split(" ")[0]),
    ["first", "second", "third", "2m30s", "4", "0.013%", "1", ""],
  );
});

it("progress falls back to lines if there are more scenarios than terminal rows", async () => {
  const { io, progress } = await terminal(2);
  progress.update(three);
  progress.stop();
  assert.match(io.stdout.text, /^running .* first \d+%, .*; second .*; third /);
});

it("bars and lines show a missing quorum and the factor in force as soon as they change", async () => {
  const changes = [0.5, 0, 1].map((factor, i) => ({ atSeconds: 10 * (i + 1), factor }));
  const steps = [
    [{ durationSeconds: 9 }, undefined],
    [{ durationSeconds: 10 }, "scaled to 0.5 x the plan"],
    [{ durationSeconds: 25 }, "paused"],
    [{ durationSeconds: 30 }, undefined],
    [{ durationSeconds: 31, noQuorum: true }, "no quorum"],
  ] as const;
  const condition = (line: string) => /no quorum|paused|scaled to \S+ x the plan/.exec(line)?.[0];
  const plain = new FakeIo();
  const lines = await startProgress(plain.stdout, plain);
  for (const [change, shown] of steps) {
    const { io, progress } = await terminal(24);
    for (const display of [progress, lines]) display.update({ ...three, changes, ...change });
    progress.stop();
    assert.equal(condition(seen(io.stdout.text).join("\n")), shown);
  }
  assert.deepEqual(
    plain.stdout.text.match(/^running .*/gm).map(condition),
    steps.map(([, shown]) => shown),
  );
});

it("bars, lines and notes show names as text", async () => {
  for (const rows of [24, 0]) {
    const { io, progress } = await terminal(rows, 300);
    progress.update({ ...summary, scenarios: { [HOSTILE]: scenario! } });
    progress.note(HOSTILE);
    progress.stop();
    const all = io.stdout.text + io.stderr.text;
    assert.ok(all.split(SHOWN).length > 2);
    assert.doesNotMatch(all, /\x1b\[31m|\x07|\nFORGED|\x9b|\u202e/);
  }
});

it("the live view shows trouble, in colour only on a terminal without NO_COLOR", async () => {
  const point = { t: 0, target: 50, started: 31, failed: 31, p50: 1, p95: 12, p99: 20, agents: 3, vus: 7 };
  const troubled = fullSummary({
    state: "running",
    series: [point, { ...point, t: 1, started: 2 }],
    current: point,
    agents: { planned: 3, reported: 2, lost: 1, coverage: 1 },
    requests: { ...summary.requests, total: 40, failed: 40 },
    failures: [{ name: "pay {bar}", status: 422, kind: "status", reason: "Unprocessable Content", count: 40 }],
    thresholds: [{ metric: "http_req_failed", expression: "rate<0.01", ok: false, value: 1 }],
  });
  for (const [isTTY, env] of [
    [true, {}],
    [true, { NO_COLOR: "1" }],
    [false, {}],
  ]) {
    const io = Object.assign(new FakeIo(), { env });
    const progress = await startProgress(Object.assign(io.stdout, { isTTY, columns: 200, rows: 20 }), io);
    progress.update(troubled);
    progress.stop();
    const text = io.stdout.text;
    assert.equal(text.includes("\x1b[31m31 of 50 iterations/s"), isTTY && env.NO_COLOR === undefined);
    for (const figure of [
      "31 of 50 iterations/s",
      "p95 12ms, 7 VUs",
      "3 agents (1 lost)",
      "100.00% of requests failed",
      "422 Unprocessable Content (pay {bar})",
      "crossed: http_req_failed rate<0.01 is 1",
    ])
      assert.ok(text.includes(figure), `${figure} in ${text}`);
  }
});

it("the live view shows the elapsed and the remaining time", async () => {
  for (const [rows, shown] of [
    [24, /2m30s elapsed, 50s left/],
    [0, /running 2m30s, 50s left/],
  ]) {
    const { io, progress } = await terminal(rows || 2);
    progress.update({ ...summary, plannedSeconds: 200 });
    progress.stop();
    assert.match(io.stdout.text, shown);
  }
});

/** Returns a run at 100 a second, which has started these iterations in its seconds so far. */
function running(started, dropped = {}, change = {}, point = {}) {
  const series = started.map((count, t) => ({ t, target: 100, started: count, p95: 1, agents: 3, ...point }));
  return fullSummary({
    state: "running",
    durationSeconds: series.length + 2,
    agents: { planned: 3, reported: 3, lost: 0, coverage: 1 },
    iterations: { ...summary.iterations, dropped },
    series,
    current: series.at(-1),
    timeline: [],
    ...change,
  });
}

/** Returns a timeline of periods that begin with the run, unless they say otherwise. */
const periods = (...all) => ({
  timeline: all.map((one) => ({ side: "generator", atSeconds: 0, seconds: 3, ...one })),
});
const NO_VUS = { kind: "vu_limit", side: "test", detail: "max_vus" };
const NO_ANSWER = { kind: "no_answer", side: "target", seconds: 4, outage: true };

it("every display gives the main reason while the load is below the plan, and none otherwise", async () => {
  const refusals = [{ agent: "a", target: "http://web:8080" }];
  const vus = { target: 0, plannedVUs: 10, lostVUs: 5 };
  for (const [live, reason] of [
    [running([], { refused_target: 9 }, { refusals }), "an agent's --allow-target does not cover http://web:8080"],
    [running([0, 0], {}, { refusals }, vus), "an agent's --allow-target does not cover"],
    [running([100, 40, 40], {}, periods({ kind: "overloaded", share: 0.1 }, NO_VUS)), "all VUs are busy"],
    [
      running([100, 40, 40], {}, periods({ kind: "overloaded" }, { ...NO_VUS, share: 0.1 })),
      "the generator is overloaded",
    ],
    [running([0, 0], {}, { noQuorum: true }), "the agents cannot reach a majority"],
    [running([66, 66], {}, periods({ kind: "agent_lost", count: 2 })), "the share of 2 lost agents was not sent"],
    [running([0, 0], {}, { unready: [{ agent: "a", reason: "no secret" }] }), "1 agent did not get ready: no secret"],
    [running([0, 0], {}, {}, vus), "not every agent sends or reports its share"],
    [running([100, 100, 40], { late: 60 }), undefined],
    [running([0, 0, 100, 100, 100], { late: 200 }), undefined],
    [running([0, 0, 0], {}, {}, { target: 0 }), undefined],
  ]) {
    const { io, progress } = await terminal(24);
    const plain = new FakeIo();
    const notes = [];
    const silent = withShortfallNotes({ update() {}, note: (text) => notes.push(text) });
    for (const display of [progress, await startProgress(plain.stdout, plain), silent, silent]) display.update(live);
    progress.stop();
    for (const text of [seen(io.stdout.text).join("\n"), plain.stdout.text, notes.join("\n")])
      assert.ok(reason ? text.includes(`below the plan: ${reason}`) : !text.includes("below the plan"), text);
    assert.ok(notes.length <= 1);
  }
});

it("the reason is that of the last seconds, not that of most drops in the run", async () => {
  const io = new FakeIo();
  const progress = await startProgress(io.stdout, io);
  progress.update(running(Array(20).fill(0), {}, periods({ kind: "overloaded", seconds: 20 })));
  progress.update(
    running(
      Array(32).fill(0),
      {},
      periods({ kind: "overloaded", seconds: 20 }, { ...NO_VUS, atSeconds: 20, seconds: 12 }),
    ),
  );
  assert.match(io.stdout.text, /generator is overloaded.*--late-limit.*\nrunning .*all VUs are busy/s);
});

it("an outage comes first in every display, but only while it lasts, and brings no advice to raise maxVUs", async () => {
  const outage = { ...NO_ANSWER, total: true, missedIterations: 300, withoutVu: 300 };
  const during = running([100, 0, 0, 0], { max_vus: 300 }, periods({ ...outage, ongoing: true }));
  const { io, progress } = await terminal(24);
  const plain = new FakeIo();
  const notes = [];
  const silent = withShortfallNotes({ update() {}, note: (text) => notes.push(text) });
  for (const display of [progress, await startProgress(plain.stdout, plain), silent])
    for (const live of [during, during, { ...during, ...periods(outage) }]) display.update(live);
  progress.stop();
  const going = "the target has not answered for 4s, starting at 0s";
  const firstFigures = plain.stdout.text.match(/^running .*/gm).map((line) => /  ([^;]*)/.exec(line)[1]);
  assert.deepEqual(firstFigures, [going, "browse: 44890 iterations"]);
  assert.doesNotMatch(seen(io.stdout.text).join("\n"), /not answer/);
  assert.deepEqual(notes, [going, "below the plan: requests wait for the target, so iterations are dropped"]);
});

it("no line of a log has over 160 characters, and every problem is named with its figures", async () => {
  const runs = [];
  forSeeds(200, (random) => {
    const part = () =>
      random.pick(["x", "a b", "界", "\x1b", "\n", "/", "😀"]).repeat(random.pick([1, 1, 9, 40, 3000]));
    const name = () => part() + part();
    const [drops, shortfall, cause] = random.pick([
      [{ refused_target: 9 }, { refusals: [{ agent: name(), target: name() }] }, "--allow-target does not cover"],
      [{ late: 300 }, periods({ kind: "overloaded" }), "overloaded"],
      [{ vus_elsewhere: 300 }, periods({ ...NO_VUS, detail: "vus_elsewhere" }), "iterations are dropped"],
      [{}, { unready: [{ agent: name(), reason: name() }] }, "did not get ready"],
      [{}, { noQuorum: true }, "cannot reach a majority"],
    ]);
    const scenarios = Array.from({ length: random.pick([1, 3, 50]) }, (_, i) => [
      name() + i,
      { ...scenario, ...(random.next() < 0.3 && { waitsFor: [name(), name()] }) },
    ]);
    const hasOutage = random.next() < 0.5;
    const live = running([0, 0, 0], drops, {
      ...shortfall,
      plannedSeconds: 86_399,
      scenarios: Object.fromEntries(scenarios),
      agents: { planned: 300, reported: 300, lost: 120, coverage: 1 },
      warmUp: { seconds: 60 },
      renewals: { passed: 1, failed: 1234 },
      changes: [{ atSeconds: 1, factor: 0.123456 }],
      requests: { ...summary.requests, total: 40, failed: 40 },
      failures: [{ name: name(), status: 503, kind: "status", reason: name(), count: 40 }],
      thresholds: [{ metric: `m{name:${name()}}`, expression: "p(99.9)<100", ok: false, value: 7 }],
    });
    if (hasOutage) live.timeline.push({ ...NO_ANSWER, atSeconds: 1, ongoing: true, names: [name()] });
    runs.push([live, [cause, ...(hasOutage ? ["has not answered", "for 4s, starting at 1s"] : [])]]);
  });
  const always = ["warming up, ", "1234 renewals failed", "0 of 100 iterations/s", "(120 lost)", "below the plan: "];
  always.push("100.00% of requests failed, most often status 503", "1 of 1 thresholds crossed", "p(99.9)<100 is 7");
  for (const [live, wanted] of runs) {
    const io = new FakeIo();
    (await startProgress(io.stdout, io)).update(live);
    const { text } = io.stdout;
    const lines = text.trimEnd().split("\n");
    assert.ok(lines.length <= 12 && lines.every((line) => [...line].length <= 160), text);
    assert.ok(
      lines.every((line, i) => line.startsWith(i === 0 ? "running " : "  ")),
      text,
    );
    for (const each of [...always, ...wanted]) assert.ok(text.includes(each), `${each} in ${text}`);
  }
});

it("a threshold without data is not said to hold", async () => {
  const io = new FakeIo();
  const thresholds = [{ metric: "http_req_failed", expression: "rate<0.01", ok: true, value: null, noData: true }];
  (await startProgress(io.stdout, io)).update({ ...summary, thresholds });
  assert.match(io.stdout.text, /thresholds have no data/);
});

it("the share of failed requests stands beside their own cause, summed over the endpoints", () => {
  const failure = (name, kind, status, reason, count) => ({ name, kind, status, reason, count });
  const lineOf = (...failures) => {
    const requests = { ...summary.requests, total: 90, failed: 30 };
    return liveFigures({ ...summary, requests, failures }, null)[2]
      .map(({ text }) => text)
      .join(", ");
  };
  assert.equal(
    lineOf(failure("get", "missing_capture", 200, "wait", 60), failure("get", "status", 429, "Too Many Requests", 30)),
    "33.33% of requests failed, most often status 429 Too Many Requests (get), and 60 times capture found nothing: wait (status 200) (get)",
  );
  assert.equal(
    lineOf(
      failure("default", "exception", 0, "Something went wrong.", 30),
      failure("c", "status", 500, "", 12),
      ...["a", "b"].map((name) => failure(name, "refused", 0, "ECONNREFUSED", 9)),
    ),
    "33.33% of requests failed, most often refused: ECONNREFUSED (a and 1 more)",
  );
});

const busy = (count: number) =>
  Object.fromEntries(
    Array.from({ length: count }, (_, i) => [
      `GET /${"long/".repeat(i % 2 === 0 ? 0 : 30)}page-${i}`,
      { ...summary.steps.movie, requests: 100 + i, failed: 0 },
    ]),
  );

it("a terminal shows the rates with their units and the busiest endpoints, and a log gets no table", async () => {
  const live = running([100, 100], {}, { steps: busy(9) }, { requests: 300 });
  const { io, progress } = await terminal(24);
  const plain = new FakeIo();
  (await startProgress(plain.stdout, plain)).update(live);
  progress.update(live);
  progress.note("drawn");
  const screen = seen(io.stdout.text).join("\n");
  progress.stop();
  for (const text of [screen, plain.stdout.text]) assert.match(text, /300 requests\/s, 100 of 100 iterations\/s/);
  assert.deepEqual(screen.match(/page-\d/g), ["page-8", "page-7", "page-6", "page-5", "page-4"]);
  assert.match(screen, /page-8 +108 /);
  assert.doesNotMatch(plain.stdout.text, /page-/);
  assert.doesNotMatch(seen(io.stdout.text).join("\n"), /page-/, "the summary has the final table");
});

it("the iterations of users are not shown as an excess over the planned rate", () => {
  const scenarios = { rate: scenario, users: { ...scenario, executor: "constant-vus" } };
  assert.equal(liveFigures(running([130, 130], {}, { scenarios }), null)[0][1].text, "130 iterations/s");
});

it("the live view fits 80 columns and any height, and gives up the endpoints before any problem", async () => {
  const live = running(
    [0, 0, 0],
    { late: 300 },
    {
      ...periods({ kind: "overloaded", ongoing: true }),
      plannedSeconds: 600,
      scenarios: { ["界".repeat(60)]: { ...scenario, target: 1234.56 }, b: scenario },
      steps: busy(30),
      requests: { ...summary.requests, total: 40, failed: 40 },
      failures: [{ name: "n".repeat(90), status: 503, kind: "status", reason: "why ".repeat(40), count: 40 }],
      thresholds: [{ metric: `m{name:${"n".repeat(90)}}`, expression: "p(99)<100", ok: false, value: 7 }],
    },
  );
  for (let rows = 8; rows <= 24; rows++) {
    const { io, progress } = await terminal(rows);
    progress.update(live);
    progress.note("drawn");
    const [, ...lines] = seen(io.stdout.text);
    const written = io.stdout.text.split(/\n|\x1b\[\??\d*[A-Za-z]/);
    progress.stop();
    assert.ok(lines.length <= rows && written.every((line) => widthOf(line) < COLUMNS), lines.join("\n"));
    assert.match(lines.join("\n"), /iterations\/s.*below the plan.*requests failed.*thresholds crossed/s);
  }
});
