// Drives the console in Chromium against three agent processes that require tokens. The first page reaches them
// through a proxy that gives each request to the next agent, as a Service of Kubernetes may.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, request } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { parse } from "csv-parse/sync";
import type { Page } from "playwright-core";
import { withoutSettings } from "../../../node/cli/local/spawn-agents.ts";
import { summaryWithZones } from "../../summary/zone-summaries.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { startBrowser, violationsOn, WITHOUT_CHROMIUM } from "../../support/browser.ts";
import { loadswarm, temporaryFolder } from "../../support/cli.ts";

const [FULL, VIEWER] = ["f".repeat(32), "v".repeat(32)];
const MARKUP = "<img src=x onerror=alert(1)>";
const FORMULA = `=1+1 ${MARKUP}`;
const TIMEOUT_MS = 60_000;

describe("the console", { skip: WITHOUT_CHROMIUM }, () => {
  const processes = new AgentProcesses();
  const folder = temporaryFolder();
  const received: { url: string; atMs: number }[] = [];
  const complaints: string[] = [];
  let agents,
    browser,
    page: Page,
    other: Page,
    targetUrl: string,
    serviceUrl: string,
    first: string,
    second: string,
    queued: string;
  let [turn, isServiceDown] = [0, false];

  const target = createServer((request, response) => {
    received.push({ url: request.url!, atMs: performance.now() });
    response.writeHead(request.url!.startsWith("/broken") ? 422 : 200).end(MARKUP);
  });
  const service = createServer((from, to) => {
    if (isServiceDown) return void to.writeHead(502).end("<h1>Bad Gateway</h1>");
    const alive = agents.filter(({ alive }) => alive);
    const onward = request(alive[turn++ % alive.length].apiUrl + from.url, {
      method: from.method,
      headers: from.headers,
    });
    onward.on("response", (response) => response.pipe(to.writeHead(response.statusCode!, response.rawHeaders)));
    from.pipe(onward).on("error", () => to.destroy());
  });
  const listen = async (server) => {
    await once(server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${server.address().port}`;
  };

  async function open(url: string, password: string, options = {}): Promise<Page> {
    const context = await browser.newContext({ httpCredentials: { username: "", password }, ...options });
    context.setDefaultTimeout(TIMEOUT_MS);
    const opened: Page = await context.newPage();
    opened.on("pageerror", (error) => complaints.push(error.message));
    opened.on("dialog", (dialog) => complaints.push(`a dialog: ${dialog.message()}`));
    opened.on("console", (line) => /Content Security|Trusted/.test(line.text()) && complaints.push(line.text()));
    opened.on("request", (sent) => sent.url().startsWith(new URL(url).origin) || complaints.push(sent.url()));
    await opened.goto(url);
    return opened;
  }

  async function until(what: string, holds: () => unknown): Promise<void> {
    for (const sinceMs = performance.now(); !(await holds()); await sleep(100))
      assert.ok(performance.now() - sinceMs < TIMEOUT_MS, `never: ${what}`);
  }

  const lastSecond = () => received.filter(({ atMs }) => atMs > performance.now() - 1000).length;
  const press = (on: Page, name: string) => on.getByRole("button", { name, exact: true }).click();
  const follow = (on: Page, name: string) => on.getByRole("link", { name: new RegExp(`^${name}`) }).click();
  const runOn = async (on: Page) => {
    await on.waitForURL(/#\/runs\/./);
    return on.url().split("/runs/")[1]!.split("/")[0]!;
  };
  const assertAccessible = async (on: Page) => assert.deepEqual(await violationsOn(on), [], on.url());
  const download = async (on: Page, name: string) => {
    const [file] = await Promise.all([on.waitForEvent("download"), follow(on, name)]);
    return readFileSync(await file.path(), "utf8");
  };
  const summaryOf = async (run: string) =>
    (await fetch(`${agents[0].apiUrl}/api/v1/runs/${run}`, { headers: { authorization: `Bearer ${FULL}` } })).json();

  before(async () => {
    const tokens = join(folder, "tokens");
    writeFileSync(tokens, `full ${FULL}\nviewer ${VIEWER} read-only\n`);
    const start = (name: string, peers: string[]) => {
      const env = { ...withoutSettings(process.env), XDG_STATE_HOME: temporaryFolder() };
      return processes.start({ env, name, join: peers, flags: ["--workers", "1", "--api-token-file", tokens] });
    };
    const starting = startBrowser();
    const seed = await start("one", []);
    agents = [seed, ...(await Promise.all([MARKUP, "three"].map((name) => start(name, [seed.listen]))))];
    [targetUrl, serviceUrl, browser] = await Promise.all([listen(target), listen(service), starting]);
    page = await open(serviceUrl, FULL);
    await page.getByText("3 agents", { exact: true }).waitFor();
  });

  after(async () => {
    await browser?.close();
    await processes.killAll();
    for (const server of [target, service]) server.close().closeAllConnections();
  });

  it("starts a run from the form with the keyboard, after it has explained a mistake", async () => {
    await page.getByLabel("URL", { exact: true }).fill(`${targetUrl}/form`);
    await page.getByLabel("Run time").fill("soon");
    await page.keyboard.press("Enter");
    await page.getByRole("alert").getByText("Run time").waitFor();
    assert.doesNotMatch(await page.locator("form").innerText(), /duration:/, "the flag's help is not quoted");
    await assertAccessible(page);
    await page.getByLabel("Run time").fill("300");
    await page.keyboard.press("Enter");
    first = await runOn(page);
    await until("10 requests a second", () => lastSecond() === 10);
    await page.locator(".chart canvas").first().waitFor();
    assert.equal(await page.locator(".tile", { hasText: "Users" }).count(), 0, "a run at a rate shows no users");
  });

  it("queues a run from the form, and says what it waits for", async () => {
    const waiting = await open(serviceUrl, FULL);
    await follow(waiting, "New run");
    await waiting.getByLabel("URL", { exact: true }).fill(`${targetUrl}/queued`);
    await waiting.getByLabel("Wait until earlier runs are over").check();
    await press(waiting, "Start");
    queued = await runOn(waiting);
    await waiting.getByText(`The run is queued behind ${first} of `).waitFor();
    await assertAccessible(waiting);
    await follow(waiting, "Runs");
    await waiting.setViewportSize({ width: 320, height: 700 });
    const badge = await waiting.getByRole("table").getByText(`queued behind ${first}`).boundingBox();
    assert.ok(badge!.x + badge!.width <= 320, "a phone shows the whole text");
    const headers = { authorization: `Bearer ${FULL}` };
    await fetch(`${agents[0].apiUrl}/api/v1/runs/${queued}/stop`, { method: "POST", headers });
    assert.equal((await summaryOf(queued)).state, "stopped");
    assert.ok(!received.some(({ url }) => url === "/queued"));
    await waiting.close();
  });

  it("says that the form has started no run, if the same one is active", async () => {
    const again = await open(serviceUrl, FULL);
    await follow(again, "New run");
    await again.getByLabel("URL", { exact: true }).fill(`${targetUrl}/form`);
    await again.getByLabel("Run time").fill("300");
    await press(again, "Start");
    assert.equal(await runOn(again), first);
    await again.getByText("No new run was started").waitFor();
    await again.close();
  });

  it("sets the rate", async () => {
    await page.getByRole("spinbutton", { name: "Iterations per second" }).fill("40");
    await press(page, "Set");
    await assertAccessible(page);
    await until("40 requests a second", () => lastSecond() === 40);
    await page.getByText("scaled to 4 × the plan").first().waitFor();
  });

  it("shows the share and the load of each agent", async () => {
    await follow(page, "Swarm");
    await page.getByText("known for 3 agents").waitFor();
    await page.getByRole("row", { name: /^three .* alive 1 33.33% \d+%$/ }).waitFor();
    await page.goBack();
  });

  it("shows a killed agent, and reconnects by itself", async () => {
    agents[2].kill();
    isServiceDown = true;
    await page.getByText("The connection is lost").waitFor();
    isServiceDown = false;
    await page.getByText("The connection is lost").waitFor({ state: "detached" });
    await page
      .getByText(/generator: agent \S+ lost/)
      .first()
      .waitFor();
    await page.locator(".happened").getByText("was lost").waitFor();
    await page.getByText("2 agents", { exact: true }).waitFor();
  });

  it("names the lost agent on the swarm's page", async () => {
    const swarm = await open(`${agents[0].apiUrl}/#/swarm`, FULL);
    await swarm.getByText(/^In the current run, agent three /).waitFor();
    await swarm.close();
  });

  it("pauses the run, and resumes it at the rate that was set", async () => {
    await press(page, "Pause");
    await until("no requests", () => lastSecond() === 0);
    await press(page, "Resume");
    await until("40 requests a second", () => lastSecond() === 40);
  });

  it("stops the run from another agent's page, which opens on it", async () => {
    other = await open(agents[1].apiUrl, FULL, { colorScheme: "dark", viewport: { width: 380, height: 800 } });
    assert.equal(await runOn(other), first);
    await press(other, "Stop");
    await page.getByRole("heading", { name: "stopped" }).waitFor();
    await until("no requests", () => lastSecond() === 0);
  });

  it("shows and downloads the numbers of the summary", async () => {
    const summary = await summaryOf(first);
    await other.getByRole("heading", { name: "stopped" }).waitFor();
    // The killed agent may have sent requests after its last report.
    assert.ok(summary.requests.total > 0 && summary.requests.total <= received.length);
    assert.ok(received.length - summary.requests.total <= summary.iterations.lost + summary.requests.unanswered);
    const bars = await other.locator(".distribution rect title").allTextContents();
    const counts = bars.map((text) => Number(/: ([\d,]+)/.exec(text)![1]!.replace(",", "")));
    assert.equal(
      counts.reduce((sum, count) => sum + count),
      summary.distribution.duration.count,
    );
    await follow(other, "Statistics");
    await other
      .locator("tfoot [data-title=Requests]")
      .getByText(summary.requests.total.toLocaleString("en"), { exact: true })
      .waitFor();
    await assertAccessible(other);
    assert.equal(await other.evaluate("document.documentElement.scrollWidth"), 380, "the page fits a phone");
    await follow(other, "Download");
    const total = parse(await download(other, "Requests as CSV"), { columns: true, bom: true }).at(-1);
    assert.deepEqual(
      ["Requests", "Failures", "p(95) ms"].map((column) => Number(total[column])),
      [summary.requests.total, summary.requests.failed, summary.metrics.http_req_duration["p(95)"]],
    );
    assert.deepEqual(JSON.parse(await download(other, "JSON")), summary);
    assert.match(await download(other, "JUnit"), /^<\?xml/);
    assert.doesNotMatch(await download(other, "HTML"), /<script/);
  });

  it("validates an uploaded plan as it is typed, and starts it with its file", async () => {
    const plan = `name: uploaded
target: ${targetUrl}
data: { ids: { csv: ids.csv } }
scenarios:
  s:
    executor: shared-iterations
    vus: 2
    iterations: 4
    flow:
      - { gt: "/broken/{{ id }}", name: "${FORMULA}", expect: { status: 200 } }
      - get: /fine
thresholds: { http_req_failed: ["rate<0.01"] }`;
    await follow(page, "New run");
    await follow(page, "Plan or script");
    const files = Object.entries({ "ids.csv": "id\n7\n", "mine.yaml": plan });
    const chosen = files.map(([name, text]) => ({ name, mimeType: "text/plain", buffer: Buffer.from(text) }));
    await page.getByLabel("Host").fill("http://127.0.0.1:1");
    await page.getByLabel("Upload files").setInputFiles(chosen);
    await page.getByRole("button", { name: "Remove ids.csv" }).waitFor();
    assert.equal(await page.getByLabel("Host").inputValue(), "", "the overrides were those of another test");
    await until("the file is stored", () => page.evaluate("sessionStorage['loadswarm.files']?.includes('ids.csv')"));
    await page.reload();
    await page.getByRole("button", { name: "Line 10" }).first().click();
    await assertAccessible(page);
    const editor = page.getByRole("textbox", { name: "Plan or script" });
    const cursor = await editor.evaluate(({ selectionStart }) => selectionStart);
    assert.equal(plan.slice(0, cursor).split("\n").length, 10);
    await editor.fill(plan.replace("gt:", "get:"));
    await page.getByText("4 iterations shared by 2 virtual users").waitFor();
    await press(page, "Start");
    second = await runOn(page);
    await page.getByRole("heading", { name: "uploaded failed" }).waitFor();
    assert.equal(received.filter(({ url }) => url === "/broken/7").length, 4);
  });

  it("keeps markup in names and bodies as text, and formulas as text in the CSV", async () => {
    for (const [tab, text] of [
      ["Statistics", FORMULA],
      ["Failures", `body: ${MARKUP}`],
      ["Thresholds", "rate<0.01"],
      ["Checks", "status"],
      ["Metrics", "Status 422"],
      ["Swarm", MARKUP],
    ] as const) {
      await follow(page, tab);
      await page.getByRole("table").getByText(text).first().waitFor();
      assert.equal(await page.locator("img").count(), 0);
      await assertAccessible(page);
    }
    await other.goto(`${agents[1].apiUrl}/#/runs/${second}/download`);
    await other.getByRole("heading", { name: "uploaded failed" }).waitFor();
    const cells = parse(await download(other, "Requests as CSV"), { bom: true }).flat();
    assert.deepEqual(
      cells.filter((cell) => cell.includes(FORMULA)),
      [`'${FORMULA}`],
    );
  });

  it("opens an example with its headers, its body and a curl command, and offers the examples as HAR", async () => {
    await other.goto(`${agents[1].apiUrl}/#/runs/${second}/failures`);
    const example = other.getByRole("table", { name: "Failures" }).locator("details").first();
    await example.locator("summary").press("Enter");
    await example.getByText(`< ${MARKUP}`).waitFor();
    assert.match((await example.locator(".command").textContent())!, /^curl .*\/broken/);
    assert.equal(await other.locator("img").count(), 0);
    assert.equal(await other.evaluate("document.documentElement.scrollWidth"), 380, "the page fits a phone");
    await assertAccessible(other);
    await follow(other, "Download");
    const { log } = JSON.parse(await download(other, "Examples as HAR"));
    assert.equal(log.entries.find(({ response }) => response.status === 422).response.content.text, MARKUP);
    const viewer = await open(`${agents[1].apiUrl}/#/runs/${second}/failures`, VIEWER);
    await viewer.locator("summary").first().click();
    await viewer.getByText("A read-only token may not see").waitFor();
    await viewer.close();
  });

  it("shows the distribution of the endpoint that is picked with the keyboard, as the report does", async () => {
    for (const path of [`#/runs/${second}`, `api/v1/runs/${second}/report.html`]) {
      await other.goto(`${agents[1].apiUrl}/${path}`);
      const { y } = await other.locator(".chart").first().boundingBox();
      assert.ok(y < 700, `the first chart begins on a phone's first screen, and not at ${y} px`);
      await other.getByLabel("Endpoint").press("End");
      const picked = await other.locator("option:checked").textContent();
      await other.locator("figcaption:visible", { hasText: `${picked}: ` }).waitFor();
      assert.equal(await other.locator("figure:visible").count(), 1);
      assert.notEqual(picked, "All requests");
      assert.equal(await other.evaluate("document.documentElement.scrollWidth"), 380, "the page fits a phone");
      await assertAccessible(other);
    }
  });

  it("lists the runs with their verdicts, sorts them and compares two, also for a read-only token", async () => {
    const viewer = await open(serviceUrl, VIEWER, { colorScheme: "dark" });
    await viewer.getByRole("row", { name: second }).getByText("failed").waitFor();
    await viewer.getByRole("row", { name: first }).getByText("stopped").waitFor();
    await viewer.getByRole("row", { name: second }).getByText("%").waitFor();
    await press(viewer, "Requests");
    // The queued run has no requests, and comes last.
    assert.deepEqual(await viewer.locator("tbody a").allTextContents(), [first, second, queued]);
    for (const run of [first, second]) await viewer.getByLabel(`Compare ${run}`).check();
    await assertAccessible(viewer);
    await viewer.getByRole("button", { name: "Compare", exact: true }).first().click();
    // The two runs had different loads, so neither is called worse.
    await viewer.getByRole("row", { name: "http_req_failed" }).getByText("other load").waitFor();
    await assertAccessible(viewer);
    await follow(viewer, "New run");
    await viewer.getByText("Your token is read-only").waitFor();
    assert.ok(await viewer.getByRole("button", { name: "Start" }).isDisabled());
  });

  it("opens a finished run with its verdict, and runs it again with its file", async () => {
    await page.goto(`${serviceUrl}/#/runs/${second}`);
    await page
      .getByRole("status")
      .getByText(/^FAILED: .*http_req_failed rate<0\.01 crossed/)
      .waitFor();
    const [tab, tile] = [page.getByRole("link", { name: /^Failures/ }), page.locator(".tile", { hasText: "Failures" })];
    assert.deepEqual(
      (await tab.textContent()).match(/\d+/g),
      (await tile.locator(".faint").textContent()).match(/\d+/g),
    );
    await press(page, "Run again");
    await until("another run", async () => (await runOn(page)) !== second);
    await page.getByRole("heading", { name: "uploaded failed" }).waitFor();
    assert.equal(received.filter(({ url }) => url === "/broken/7").length, 8);
  });

  it("opens on the list if there are only stored runs, and does not offer to run those again", async () => {
    const restarted = await open(agents[0].apiUrl, FULL);
    await restarted.route("**/runs?stored=false", (route) => route.fulfill({ json: { runs: [] } }));
    await restarted.goto(agents[0].apiUrl);
    await restarted.getByRole("heading", { name: "Runs", exact: true }).waitFor();
    await Promise.all([restarted.waitForResponse("**/runs?stored=false"), follow(restarted, `${second}$`)]);
    await restarted.getByRole("heading", { name: "uploaded failed" }).waitFor();
    assert.equal(await restarted.getByRole("button", { name: "Run again" }).count(), 0);
    await restarted.close();
  });

  it("starts nothing twice if the response to a start is lost and the user tries again after the run", async () => {
    await page.goto(`${serviceUrl}/#/runs/${second}`);
    let unanswered = "";
    const loseResponse = async (route) => {
      const headers = { ...route.request().headers(), authorization: `Bearer ${FULL}` };
      unanswered = (await (await route.fetch({ headers })).json()).run;
      await route.abort();
    };
    await page.route("**/again", loseResponse, { times: 1 });
    await press(page, "Run again");
    await page.getByText("the agent does not respond").waitFor();
    await until("the end of the run", async () => (await summaryOf(unanswered)).state === "finished");
    await press(page, "Run again");
    await until("another run", async () => (await runOn(page)) !== second);
    assert.equal(await runOn(page), unanswered);
    assert.equal(received.filter(({ url }) => url === "/broken/7").length, 12);
  });

  it("ramps a long run to the users that are typed, whatever its stages, and shows them within seconds", async () => {
    const stages = [{ duration: "4h", target: 1000 }];
    const flow = [{ get: "/users/{{ vu }}" }, { think: "200ms" }];
    const scenarios = { s: { executor: "ramping-vus", startVUs: 1, stages, flow } };
    const headers = { authorization: `Bearer ${FULL}` };
    const body = JSON.stringify({ name: "users", target: targetUrl, scenarios });
    const { run } = await (await fetch(`${agents[0].apiUrl}/api/v1/runs`, { method: "POST", headers, body })).json();
    await page.goto(`${serviceUrl}/#/runs/${run}`);
    await page.getByRole("spinbutton", { name: "Users" }).fill("7");
    await page.getByRole("spinbutton", { name: "Spawn rate" }).fill("3");
    await press(page, "Set");
    const users = () => new Set(received.filter(({ atMs }) => atMs > performance.now() - 1000).map(({ url }) => url));
    await until("7 users", () => users().size === 7);
    await page.locator(".tile", { hasText: "Users (VUs)" }).getByText("7", { exact: true }).waitFor();
    const { current, recent } = await summaryOf(run);
    assert.equal(current.t - recent.at(-2).t, 1);
    await press(page, "Pause");
    await until("no requests", () => lastSecond() === 0);
    await press(page, "Resume");
    await until("7 users again", () => users().size === 7);
    await press(page, "Stop");
    await page.getByRole("status").getByText("INCOMPLETE: the run was stopped").waitFor();
    assert.equal(new Set(received.filter(({ url }) => url.startsWith("/users/")).map(({ url }) => url)).size, 7);
  });

  it("has a tab for the zones only if there are several, which names the threshold of the slow one", async () => {
    assert.equal(await page.getByRole("link", { name: /^Zones/ }).count(), 0);
    await page.route("**/api/v1/runs/zoned*", (route) =>
      route.fulfill({ json: { ...summaryWithZones(MARKUP), checks: {} } }),
    );
    await page.goto(`${serviceUrl}/#/runs/zoned`);
    await page.getByRole("link", { name: "Thresholds 1" }).waitFor();
    await page.getByRole("link", { name: "Checks", exact: true }).waitFor();
    await follow(page, "Zones 1");
    await page.getByRole("row", { name: MARKUP }).getByText("must be p(95)<300, and is 400ms").waitFor();
    await page.getByRole("row", { name: /^us 2 20.00% 20.00% 200 1.00% 45ms 90ms/ }).waitFor();
    await assertAccessible(page);
  });

  it("links the slowest requests to their traces, and shows their names as text", async () => {
    const slowest = [{ name: MARKUP, durationMs: 900, atMs: 0, agent: MARKUP, traceId: "ab".repeat(16) }];
    const json = { ...summaryWithZones("eu"), slowest, traceLink: "https://traces.example.com/{traceId}" };
    await page.route("**/api/v1/runs/traced*", (route) => route.fulfill({ json }));
    await page.goto(`${serviceUrl}/#/runs/traced`);
    await follow(page, "Traces");
    const link = page.getByRole("row", { name: MARKUP }).getByRole("link");
    assert.equal(await link.getAttribute("href"), `https://traces.example.com/${"ab".repeat(16)}`);
    await assertAccessible(page);
  });

  it("has a strict content security policy, which it never broke, and is closed without a token", async () => {
    assert.deepEqual(complaints, []);
    const policy = (await page.reload())!.headers()["content-security-policy"]!;
    assert.match(policy, /^default-src 'none'; script-src 'self';/);
    assert.doesNotMatch(policy, /unsafe/);
    assert.equal((await fetch(`${serviceUrl}/console/main.js`)).status, 401);
  });

  it("says how to publish where an operator must sign", async () => {
    const made = await loadswarm("keygen", "--operator");
    const key = /--operators: (\S+)/.exec(made.stdout)![1]!;
    const flags = ["--workers", "1", "--operators", key];
    const env = { ...withoutSettings(process.env), XDG_STATE_HOME: temporaryFolder() };
    const { apiUrl } = await processes.start({ env, name: "signed", join: [], flags });
    const signed = await open(apiUrl, "");
    await signed.getByText(`loadswarm run PLAN --to ${apiUrl} --operator-key FILE`).waitFor();
    assert.ok(await signed.getByRole("button", { name: "Start" }).isDisabled());
    assert.equal((await fetch(`${apiUrl}/api/v1/start`, { method: "POST", body: new FormData() })).status, 403);
  });
});
