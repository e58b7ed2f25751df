// Starts a run from the form that `loadswarm locust` serves without --headless, in a real browser.

import assert from "node:assert/strict";
import { it } from "node:test";
import { startBrowser, violationsOn, WITHOUT_CHROMIUM } from "../../../support/browser.ts";
import { LOCUST_2 } from "../../../support/python.ts";
import { until } from "../../../support/until.ts";
import { folderWith, ours, startTarget } from "./support.ts";

const FILE = `
from locust import HttpUser, constant, events, task

@events.init_command_line_parser.add_listener
def _(parser):
    parser.add_argument("--area", default="north", choices=["north", "south"], help="Where the customers live")
    parser.add_argument("--page", type=int, default=1, help="The first page")
    parser.add_argument("--gift", action="store_true", help="Order a gift")

class Buyer(HttpUser):
    wait_time = constant(600)

    @task
    def buy(self):
        options = self.environment.parsed_options
        self.client.get(f"/{options.area}/{options.page + 1}/{options.gift}")

class Admin(Buyer):
    def on_start(self):
        self.client.get("/admin")
`;

it(
  "fills in the form, starts what it says, and reports after Ctrl-C",
  { skip: LOCUST_2.skip || WITHOUT_CHROMIUM },
  async () => {
    using target = await startTarget();
    const place = { python: LOCUST_2.python, cwd: folderWith({ "locustfile.py": FILE }) };
    using command = ours(`locust --web-port 0 -H ${target.url} -u 7 -r 5 -t 1h --page 3`, place);
    await using browser = await startBrowser();
    const page = await browser.newPage();
    page.setDefaultTimeout(120_000);
    await page.goto(await until("the console", () => /console: (\S+)/.exec(command.output.stderr)?.[1]));
    const labels = ["Number of users", "Ramp-up", "Run time", "Host", "--area", "--page"];
    const values = await Promise.all(labels.map((label) => page.getByLabel(label).inputValue()));
    assert.deepEqual(values, ["7", "5", "1h", target.url, "north", "3"]);
    assert.deepEqual(await violationsOn(page), []);
    await page.getByLabel("Number of users").fill("2");
    await page.getByLabel("Admin").uncheck();
    await page.getByLabel("--area").selectOption("south");
    await page.getByLabel("--page").fill("8");
    await page.getByLabel("--gift").check();
    await page.getByRole("button", { name: "Start" }).click();
    await page.waitForURL(/#\/?runs\//);
    await page.getByRole("link", { name: "Statistics" }).click();
    await page.getByText("/south/{id}/True").first().waitFor();
    await until("both users have sent", () => target.received.length >= 2);
    command.child.kill("SIGINT");
    const { code, stderr } = await command;
    assert.deepEqual(target.received, ["GET /south/9/True", "GET /south/9/True"]);
    assert.match(stderr, /GET +\/south\/9\/True +2 +0\(0\.00%\)/);
    assert.equal(code, 0);
  },
);
