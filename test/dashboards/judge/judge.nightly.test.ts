// Judges the dashboards in a real Grafana. Real agents run healthy tests, a queue, an outage, a crash and a loss of
// quorum, and what the pages show is held against each run's summary.
// With `PICTURES=docs/img`, it also saves the screenshots of the manual.

import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { verdictOf } from "../../../node/summary/judging/verdict.ts";
import { measuredText } from "../../../node/summary/metrics.ts";
import { periodText } from "../../../node/summary/periods.ts";
import { loadswarm } from "../../support/cli.ts";
import { Prometheus } from "../../support/prometheus.ts";
import { checkOutRelease } from "../../support/released-version.ts";
import { startWebSocketServer } from "../../support/servers/websocket.ts";
import { SCREEN, startGrafana, WITHOUT_GRAFANA } from "./grafana.ts";
import { startShop } from "./shop.ts";
import { ODD_NAME, shopPlan, Swarm } from "./swarm.ts";

const TONES = { good: "green", warn: "orange", bad: "red" };
/** Grafana runs no query for a panel below the window. */
const TALL = { ...SCREEN, height: 2200 };
const REQUESTS = "Requests (percentiles in the time range)";
const LABEL = `index "v2"`;
const digits = (count) => count.toLocaleString("en-US");

function assertNearMs(text, expectedMs, tolerance) {
  const ms = Number.parseFloat(text) * (text.endsWith("ms") ? 1 : 1000);
  assert.ok(Math.abs(ms / expectedMs - 1) <= tolerance, `${text} instead of ${expectedMs} ms`);
}

describe("the dashboards in Grafana", { skip: WITHOUT_GRAFANA }, () => {
  const stack = new AsyncDisposableStack();
  const runs = {};
  let prometheus, grafana, shop, swarm, folder;

  before(async () => {
    prometheus = stack.adopt(await Prometheus.start(), (one) => one.stop());
    grafana = await startGrafana(stack, prometheus.url);
    shop = stack.use(await startShop());
    folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "loadswarm-judge-"))).path;
    swarm = stack.use(new Swarm(prometheus, ["--grafana-url", grafana.url]));
    await swarm.fill();
  });
  after(() => stack.disposeAsync());

  const on = (uid, { grafanaLink }) => grafanaLink.replace("/loadswarm-run?", `/loadswarm-${uid}?`);
  const rowOf = async (page, run) => (await page.table("Runs")).find((row) => row.run === run);

  async function save(page, name) {
    const { PICTURES } = process.env;
    if (PICTURES) await page.tab.screenshot({ path: join(PICTURES, `${name}.png`) });
  }

  async function assertWhole(page) {
    const panels = await page.firstScreen();
    assert.notDeepEqual(panels, []);
    assert.deepEqual(
      panels.filter(({ faults }) => faults.length > 0),
      [],
    );
  }

  async function assertVerdict(page, summary) {
    const { word, tone, headline } = verdictOf(summary);
    assert.deepEqual([await page.text("Verdict"), await page.colours("Verdict")], [word, [TONES[tone]]]);
    assert.equal(await page.text("Why"), headline);
  }

  /** Opens the link of a summary, and holds the first screen against it. */
  async function assertOverview(summary) {
    await using page = await grafana.open(summary.grafanaLink);
    const { requests, iterations, agents, thresholds, timeline = [], generator } = summary;
    await assertVerdict(page, summary);
    const tiles = await Promise.all(
      ["Load sent", "Lost agents", "Generator", "Requests", "Failed"].map((title) => page.text(title)),
    );
    const percent = (part, all) => `${((100 * part) / all).toFixed(2)}%`;
    assert.deepEqual(tiles, [
      percent(iterations.started, iterations.scheduled),
      String(agents.lost),
      generator.verdict,
      digits(requests.total),
      percent(requests.failed, requests.total),
    ]);
    assertNearMs(await page.text("p95"), summary.metrics.http_req_duration["p(95)"], 0.005);
    assert.deepEqual(
      new Set(await page.table("Thresholds")),
      new Set(
        thresholds.map((one) => ({
          threshold: `${one.metric}: ${one.expression}`,
          value: measuredText(one, summary),
          result: one.ok ? "held" : "crossed",
        })),
      ),
    );
    const clock = (seconds) => new Date(Date.parse(summary.startedAt) + 1000 * seconds).toISOString().slice(11, 19);
    assert.deepEqual(
      (await page.table("What happened")).filter(({ side }) => side).map(({ from, what }) => [from, what]),
      timeline.map((period) => [clock(period.atSeconds), periodText(period, summary)]),
    );
    await assertWhole(page);
    const whole = (await page.firstScreen()).filter(({ isWhole }) => isWhole).map(({ title }) => title);
    for (const title of ["Load: iterations per second", "Request duration", "Responses by status"])
      assert.ok(whole.includes(title), title);
  }

  it("a healthy run is shown as its summary has it", async () => {
    runs.base = await swarm.untilPushed(await swarm.publish(shopPlan("shop", shop.url, 60)));
    await assertOverview(runs.base);
  });

  it("a run that goes on and one that is queued are listed, and nothing of them is green", async () => {
    shop.searchFactor = 2;
    runs.slower = { run: await swarm.publish(shopPlan("shop", shop.url, 60, { label: LABEL })) };
    runs.outage = {
      run: await swarm.publish(shopPlan("checkout", shop.url, 90, { start: { queue: true } }, ODD_NAME)),
    };
    await swarm.untilSecond(runs.slower.run, 25);
    await using list = await grafana.open("/d/loadswarm-runs");
    const [running, queued] = [await rowOf(list, runs.slower.run), await rowOf(list, runs.outage.run)];
    assert.deepEqual([running.state, running.verdict, queued.state], ["running", "", "queued"]);
    await list.click(list.tab.getByRole("link", { name: running.run }));
    assert.deepEqual([list.parameters.to, await list.text("Verdict"), await list.colours()], ["now", "running", []]);
    await assertWhole(list);
    await using unchosen = await grafana.open("/d/loadswarm-run");
    assert.equal(unchosen.parameters["var-run_id"], running.run);
  });

  it("an outage is shown with its period and its status", async () => {
    await swarm.untilSecond(runs.outage.run, 35);
    shop.isDown = true;
    await swarm.untilSecond(runs.outage.run, 50).finally(() => (shop.isDown = false));
    runs.outage = await swarm.untilPushed(runs.outage.run);
    runs.slower = await swarm.summary(runs.slower.run);
    assert.equal(runs.outage.outcome.result, "failed");
    await assertOverview(runs.outage);
    await using page = await grafana.open(runs.outage.grafanaLink);
    assert.deepEqual(await page.legend("Responses by status"), ["200", "failed: 502"]);
    await save(page, "run-overview");
  });

  it("scenario and request are filters, and an odd name stays text", async () => {
    const { grafanaLink, steps } = runs.outage;
    await using page = await grafana.open(`${grafanaLink}&var-scenario=order`, TALL);
    const counts = async () =>
      Object.fromEntries((await page.table(REQUESTS)).map((row) => [row.request, row.requests]));
    assert.deepEqual(await counts(), {
      cart: digits(steps.cart.requests),
      [ODD_NAME]: digits(steps[ODD_NAME].requests),
    });
    await page.tab
      .getByTestId("data-testid template variable")
      .filter({ hasText: "Request" })
      .getByRole("combobox")
      .click();
    await page.tab.getByRole("option", { name: ODD_NAME }).click();
    // The menu applies its choices when it closes.
    await page.tab.mouse.click(SCREEN.width / 2, 10);
    await page.settled();
    assert.deepEqual(
      [await page.text("Requests"), Object.keys(await counts())],
      [digits(steps[ODD_NAME].requests), [ODD_NAME]],
    );
    await assertVerdict(page, runs.outage);
  });

  it("the chosen run stays chosen in any time range, and one click leads back to its own", async () => {
    await using page = await grafana.open(runs.base.grafanaLink);
    const { from, to } = page.parameters;
    for (const range of ["Last 5 minutes", "Yesterday", "Last 30 days"]) {
      await page.tab.getByTestId("data-testid TimePicker Open Button").click();
      await page.click(page.tab.getByText(range, { exact: true }));
      assert.equal(page.parameters["var-run_id"], runs.base.run);
      await assertVerdict(page, runs.base);
    }
    await page.click(page.tab.getByRole("link", { name: "Whole run" }));
    const seconds = (text) => Math.round(new Date(Number(text) || text) / 1000);
    assert.deepEqual([page.parameters.from, page.parameters.to].map(seconds), [from, to].map(seconds));
  });

  it("one click in the list compares a run with the previous run of its test", async () => {
    await using page = await grafana.open("/d/loadswarm-runs");
    await page.click(page.tab.getByRole("row", { name: runs.slower.run }).getByRole("link", { name: "compare" }));
    assert.deepEqual(
      (await page.table("The two runs")).map(({ id }) => id),
      [runs.base.run, runs.slower.run],
    );
    assert.equal(
      await page.tab.getByText(`${LABEL} ${runs.slower.startedAt.slice(5, 19).replace("T", " ")} UTC`).count(),
      1,
    );
    const rows = await page.table("By request");
    assert.deepEqual([rows[0].request, rows.length], ["search", 5]);
    for (const { request, change, ...cells } of rows) {
      const [base, run] = [runs.base, runs.slower].map(({ steps }) => steps[request]);
      assertNearMs(cells["base p95"], base.duration["p(95)"], 0.005);
      assert.ok(
        Math.abs(Number.parseFloat(change) - 100 * (run.duration["p(95)"] / base.duration["p(95)"] - 1)) <= 0.5,
        change,
      );
      assert.deepEqual([cells["base requests"], cells["run requests"]], [base.requests, run.requests].map(digits));
    }
    assert.deepEqual(await page.legend("p95"), ["base", "run"]);
    await assertWhole(page);
    await save(page, "run-comparison");
  });

  it("only the protocols of a run have rows", async () => {
    await using server = await startWebSocketServer();
    const flow = [
      { ws: "/echo", send: "hello", expect: { body: "hello" } },
      { think: "300ms" },
      { ws: "/echo", close: true },
    ];
    const scenarios = { chat: { executor: "constant-vus", vus: 6, duration: "20s", flow } };
    runs.chat = await swarm.untilPushed(await swarm.publish({ name: "chat", target: server.url, scenarios }));
    await using page = await grafana.open(on("protocols", runs.chat), TALL);
    assert.deepEqual(await page.tab.getByRole("heading", { name: /^Protocol / }).allTextContents(), ["Protocol ws"]);
    const titles = (await page.firstScreen()).map(({ title }) => title);
    assert.deepEqual(
      titles.filter((title) => !/^(ws_|Operation)/.test(title)),
      [],
    );
    assert.ok(titles.includes("ws_connecting"), titles.join());
    await assertWhole(page);
  });

  it("a crash is shown in its own run, and in no other", async () => {
    const run = await swarm.publish(shopPlan("shop", shop.url, 60));
    await swarm.untilSecond(run, 20);
    const victim = await swarm.reporterOf(run);
    swarm.kill(victim);
    await swarm.untilSecond(run, 35);
    await swarm.fill();
    runs.crash = await swarm.untilPushed(run);
    assert.equal(runs.crash.agents.lost, 1);
    await assertOverview(runs.crash);
    await using clean = await grafana.open(runs.chat.grafanaLink.replace(/to=\d+/, "to=now"));
    assert.equal(await clean.text("Lost agents"), "0");
    await using health = await grafana.open(on("swarm", runs.crash));
    const [worst, ...others] = await health.table("Each agent");
    assert.deepEqual(
      [await health.text("Went silent"), worst.agent, worst["worst state"], others.length],
      ["1", victim, "silent", 3],
    );
    await assertWhole(health);
    await save(health, "swarm-health");
  });

  it("a run without a quorum says so in red, and then gets its verdict", async () => {
    const run = await swarm.publish(shopPlan("shop", shop.url, 70));
    await swarm.untilSecond(run, 15);
    swarm.kill(await swarm.reporterOf(run));
    swarm.kill(swarm.agents[0].name);
    await swarm.untilSecond(run, 40);
    const live = await swarm.summary(run);
    await using page = await grafana.open(live.grafanaLink);
    assert.deepEqual(
      [await page.text("Verdict"), await page.text("Load sent"), await page.colours()],
      ["no quorum", "–", ["red"]],
    );
    await using health = await grafana.open(on("swarm", live));
    assert.deepEqual([await health.text("Went silent"), await health.text("Lost quorum")], ["2", "1"]);
    runs.noQuorum = await swarm.untilPushed(run);
    await assertOverview(runs.noQuorum);
  });

  it("a local run links to its verdict, although its command has judged it and exited at once", async () => {
    const [plan, json] = [join(folder, "plan.json"), join(folder, "summary.json")];
    writeFileSync(plan, JSON.stringify(shopPlan("local", shop.url, 12)));
    const pushes = ["--remote-write-url", `${prometheus.url}/api/v1/write`, "--grafana-url", grafana.url];
    const { stdout } = await loadswarm(
      "run",
      plan,
      ...pushes,
      "--baseline",
      "last",
      "--max-worse",
      "10",
      "--json",
      json,
    );
    ({ default: runs.local } = await import(json, { with: { type: "json" } }));
    assert.ok(stdout.includes(runs.local.grafanaLink) && runs.local.outcome.result === "incomplete", stdout);
    await assertOverview(runs.local);
  });

  it("the list has every run's verdict", async () => {
    await using page = await grafana.open("/d/loadswarm-runs");
    const newestFirst = Object.values(runs).toSorted((a, b) => b.startedAt.localeCompare(a.startedAt));
    const rows = await page.table("Runs");
    assert.deepEqual(
      rows.map(({ test, run, started, state, verdict }) => [test, run, started, state, verdict]),
      newestFirst.map((one) => [
        one.plan,
        one.run,
        one.startedAt.slice(0, 19).replace("T", " "),
        one.state,
        verdictOf(one).word,
      ]),
    );
    rows.forEach(({ p95 }, i) => assertNearMs(p95, newestFirst[i].metrics.http_req_duration["p(95)"], 0.005));
    await assertWhole(page);
    await save(page, "runs");
  });

  it("every dashboard opens whole in the light theme too", async () => {
    for (const uid of ["runs", "run", "compare", "swarm", "endurance"]) {
      await using page = await grafana.open(`${on(uid, runs.outage)}&theme=light`);
      await assertWhole(page);
    }
  });

  it("a run of the last release is listed, opens, and can be a base", async () => {
    await using released = new Swarm(prometheus, [], checkOutRelease(join(folder, "release")));
    await released.fill(1, "released");
    const old = await released.untilPushed(await released.publish(shopPlan("upgraded", shop.url, 20)));
    const next = await swarm.untilPushed(await swarm.publish(shopPlan("upgraded", shop.url, 12)));
    await using page = await grafana.open("/d/loadswarm-runs");
    await page.click(page.tab.getByRole("link", { name: old.run }));
    assert.deepEqual(
      [await page.text("Verdict"), await page.text("Requests"), await page.text("Load sent")],
      ["–", digits(old.requests.total), "100.00%"],
    );
    assert.deepEqual(await page.legend("Responses by status"), ["2xx"]);
    await using comparison = await grafana.open(on("compare", next));
    const search = (await comparison.table("By request")).find(({ request }) => request === "search");
    assert.equal(search["base requests"], digits(old.steps.search.requests));
    assertNearMs(search["base p95"], old.steps.search.duration["p(95)"], 0.05);
  });
});
