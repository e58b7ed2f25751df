// Runs a real Grafana with the dashboards, and reads its pages in Chromium.
//
// `GRAFANA` is the folder of a Grafana, or the address of one that runs on this machine and lets anonymous users
// administer it. `JUDGED_DASHBOARDS` names a folder with other dashboards, such as those of an earlier release.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { globSync, mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startBrowser, WITHOUT_CHROMIUM } from "../../support/browser.ts";
import { freePort } from "../../support/free-port.ts";
import { until } from "../../support/until.ts";

const { GRAFANA, JUDGED_DASHBOARDS = join(import.meta.dirname, "../../../dashboards/json") } = process.env;

/** No package of Debian or conda-forge has Grafana, so CI skips too unless it is given one. */
export const WITHOUT_GRAFANA = GRAFANA ? WITHOUT_CHROMIUM : "GRAFANA names neither a Grafana's folder nor its address";

export const SCREEN = { width: 1600, height: 1000 };

const SETTINGS = {
  GF_SERVER_HTTP_ADDR: "127.0.0.1",
  GF_AUTH_ANONYMOUS_ENABLED: "true",
  GF_AUTH_ANONYMOUS_ORG_ROLE: "Admin",
  GF_ANALYTICS_REPORTING_ENABLED: "false",
  GF_ANALYTICS_CHECK_FOR_UPDATES: "false",
  GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES: "false",
  GF_PLUGINS_PREINSTALL_DISABLED: "true",
  GF_PLUGINS_PUBLIC_KEY_RETRIEVAL_DISABLED: "true",
  GF_NEWS_NEWS_FEED_ENABLED: "false",
};

async function startServer(stack) {
  if (/^https?:/.test(GRAFANA)) return GRAFANA.replace(/\/$/, "");
  const [{ path }, port] = [stack.use(mkdtempDisposableSync(join(tmpdir(), "loadswarm-grafana-"))), await freePort()];
  const folders = Object.fromEntries(
    ["DATA", "LOGS", "PLUGINS", "PROVISIONING"].map((one) => [`GF_PATHS_${one}`, join(path, one)]),
  );
  const env = { ...SETTINGS, ...folders, GF_SERVER_HTTP_PORT: String(port) };
  const child = spawn(join(GRAFANA, "bin/grafana"), ["server", "--homepath", GRAFANA], { env, stdio: "ignore" });
  stack.defer(async () => void (child.kill("SIGKILL") && (await once(child, "exit"))));
  return `http://127.0.0.1:${port}`;
}

/** Everything that this starts ends with `stack`. */
export async function startGrafana(stack, prometheusUrl) {
  const url = await startServer(stack);
  const health = () =>
    fetch(`${url}/api/health`).then(
      (response) => response.ok && response.json(),
      () => false,
    );
  const { version } = await until("Grafana is up", health, 120_000);
  const call = (method, path, body) =>
    fetch(`${url}/api/${path}`, {
      method,
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
  const post = async (path, body) => {
    const response = await call("POST", path, body);
    assert.ok(response.ok, await response.text());
  };
  await call("DELETE", "datasources/uid/judge");
  await post("datasources", {
    uid: "judge",
    name: "Prometheus",
    type: "prometheus",
    access: "proxy",
    url: prometheusUrl,
    isDefault: true,
  });
  for (const file of globSync(join(JUDGED_DASHBOARDS, "*.json")))
    await post("dashboards/db", { dashboard: JSON.parse(readFileSync(file, "utf8")), overwrite: true });
  const browser = stack.use(await startBrowser());
  const context = await browser.newContext({ viewport: SCREEN, timezoneId: "UTC", locale: "en-US", baseURL: url });
  return { url, version, open: async (path, size = SCREEN) => Page.open(await context.newPage(), path, size) };
}

/** Grafana's own colours, in the dark theme and in the light one. */
const COLOURS = {
  green: ["rgb(115, 191, 105)", "rgb(86, 166, 75)"],
  orange: ["rgb(255, 152, 48)", "rgb(255, 120, 10)"],
  red: ["rgb(242, 73, 92)", "rgb(224, 47, 68)"],
};
/** A variable's answer starts the next queries within this time. */
const QUIET_MS = 1500;

class Page {
  /** These are the queries that failed and the errors of scripts. */
  errors = [];
  #pending = new Set();
  #lastMs = 0;

  constructor(tab) {
    this.tab = tab;
    const ended = (request) => this.#pending.delete(request) && (this.#lastMs = Date.now());
    tab
      .on("request", (request) => this.#pending.add(request))
      .on("requestfinished", ended)
      .on("requestfailed", ended);
    tab.on("pageerror", ({ message }) => this.errors.push(message));
    tab.on("response", async (response) => {
      if (response.status() === 200 || !/\/api\/(ds|datasources|dashboards)\//.test(response.url())) return;
      this.errors.push(`${response.status()} ${response.url()} ${await response.text().catch(() => "")}`);
    });
  }

  static async open(tab, path, size) {
    const page = new Page(tab);
    await tab.setViewportSize(size);
    await tab.goto(path);
    return page.settled();
  }

  async settled() {
    this.#lastMs = Date.now();
    await until("the page has loaded", () => this.#pending.size === 0 && Date.now() - this.#lastMs > QUIET_MS);
    assert.deepEqual(this.errors, []);
    return this;
  }

  panel(title) {
    return this.tab.getByTestId(`data-testid Panel header ${title}`);
  }

  async #content(title) {
    assert.equal(await this.panel(title).count(), 1, `the panel ${title}`);
    return this.panel(title).getByTestId("data-testid panel content");
  }

  async text(title) {
    return (await (await this.#content(title)).innerText()).replace(/\s+/g, " ").trim();
  }

  /** Returns the names of the colours in which a panel has text, or the whole page if there is no title. */
  async colours(title) {
    const root = title === undefined ? this.tab.locator("main") : await this.#content(title);
    const used = await root.evaluate((element) =>
      [...element.querySelectorAll("*")]
        .filter(({ childNodes }) => [...childNodes].some((node) => node.nodeType === node.TEXT_NODE))
        .map((one) => getComputedStyle(one).color),
    );
    return Object.keys(COLOURS).filter((name) => COLOURS[name].some((colour) => used.includes(colour)));
  }

  /** Returns the rows that a table shows, with its cells by the titles of their columns. */
  async table(title) {
    const [names = [], ...rows] = await (
      await this.#content(title)
    )
      .getByRole("row")
      .evaluateAll((all) => all.map(({ children }) => [...children].map(({ textContent }) => textContent.trim())));
    return rows.map((cells) => Object.fromEntries(cells.map((text, i) => [names[i], text])));
  }

  async legend(title) {
    return (await this.#content(title))
      .locator("[data-testid^='data-testid VizLegend series'] button")
      .allTextContents();
  }

  /** Returns the panels that begin on the screen, with what is wrong with each. */
  firstScreen() {
    return this.tab.locator("[data-testid^='data-testid Panel header ']").evaluateAll((all) =>
      all
        .filter((one) => one.getBoundingClientRect().top < innerHeight)
        .map((one) => {
          const [heading, grid] = [one.querySelector("h2"), one.querySelector("[role=grid]")];
          const faults = {
            "its title is clipped": heading?.scrollWidth > heading?.clientWidth,
            "it scrolls sideways": grid !== null && grid.scrollWidth > grid.clientWidth,
            "it has no data": /No data|Data outside|Data is missing/.test(one.innerText),
          };
          const isWhole = one.getBoundingClientRect().bottom <= innerHeight;
          return { title: heading?.textContent, isWhole, faults: Object.keys(faults).filter((name) => faults[name]) };
        }),
    );
  }

  get parameters() {
    return Object.fromEntries(new URL(this.tab.url()).searchParams);
  }

  async click(locator) {
    await locator.click();
    return this.settled();
  }

  [Symbol.asyncDispose]() {
    return this.tab.close();
  }
}
