// Pushes the Web Vitals of a real browser to Prometheus, and compares the panels' queries with the run's summary.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { it } from "node:test";
import { DASHBOARDS } from "../../dashboards/main.ts";
import { WITHOUT_CHROMIUM } from "../support/browser.ts";
import { loadswarmIn, temporaryFolder } from "../support/cli.ts";
import { Prometheus, prometheusMissing } from "../support/prometheus.ts";
import { queriesOf, resolve } from "./queries.ts";

const skip = WITHOUT_CHROMIUM || (!process.env["CI"] && (prometheusMissing ?? false));

const SCRIPT = `import { browser } from "k6/browser";
export const options = { scenarios: { ui: { executor: "shared-iterations", options: { browser: { type: "chromium" } } } } };
export default async function () {
  const page = await browser.newPage();
  for (const path of ["/home", "/slow"]) {
    await page.goto(__ENV.BASE + path);
    await page.locator("button").click();
    await page.waitForTimeout(300);
  }
  await page.close();
}`;

it("the row of Web Vitals has each page's values, even of a single view", { skip }, async (t) => {
  const server = createServer(({ url }, response) => {
    const page = "<h1>Shop</h1><button onclick='for (const end = Date.now() + 50; Date.now() < end; );'>Buy</button>";
    setTimeout(() => response.writeHead(200, { "content-type": "text/html" }).end(page), url === "/slow" ? 900 : 0);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const prometheus = await Prometheus.start();
  t.after(() => Promise.all([server.close(), prometheus.stop()]));
  const [folder, base] = [temporaryFolder(), `http://127.0.0.1:${server.address().port}`];
  writeFileSync(join(folder, "script.js"), SCRIPT);
  const flags = `-e BASE=${base} --remote-write-url ${prometheus.url}/api/v1/write --json -`.split(" ");
  const startS = Math.floor(Date.now() / 1000);
  const { stdout, stderr } = await loadswarmIn(folder, {}, "run", "script.js", ...flags);
  assert.notEqual(stdout, "", stderr);
  const { run, browser } = JSON.parse(stdout);
  assert.deepEqual(
    browser.pages.map(({ name }) => name),
    [`${base}/home`, `${base}/slow`],
  );

  const queries = queriesOf(DASHBOARDS.protocols()).filter(({ expr }) => expr.includes("web_vital"));
  assert.equal(queries.length, 10);
  for (const { type, expr } of queries) {
    const vital = /web_vital_([a-z]+)/.exec(expr)[1];
    const query = resolve(expr, { run_id: run, __range: "10m", __rate_interval: "20s" });
    const results = await (type === "table"
      ? prometheus.query(query)
      : prometheus.range(query, startS, Date.now() / 1000 + 1, 1));
    assert.ok(
      browser.pages.some((page) => page[vital]),
      vital,
    );
    for (const page of browser.pages.filter((one) => one[vital])) {
      const { value, values = [value] } = results.find(({ metric }) => metric.tag_name === page.name) ?? {};
      const shown = values.map((sample) => Number(sample?.[1])).findLast(Number.isFinite);
      const wanted = page[vital]["p(75)"];
      assert.ok(
        Math.abs(shown - wanted) <= 0.1 * wanted + 0.001,
        `${type} ${vital} of ${page.name}: ${shown}, not ${wanted}`,
      );
    }
  }
});
