// browser.js
import { check, sleep } from "k6";
import { browser } from "k6/browser";
import http from "k6/http";

const SHOP = "http://127.0.0.1:8080/shop/";

export const options = {
  scenarios: {
    load: { executor: "constant-vus", vus: 10, duration: "5s", exec: "load" },
    visitor: { executor: "shared-iterations", iterations: 3, options: { browser: { type: "chromium" } } },
  },
  thresholds: { browser_web_vital_lcp: ["p(95)<2500"] },
};

export function load() {
  http.get(SHOP);
  sleep(1);
}

export default async function () {
  const page = await browser.newPage();
  await page.goto(SHOP);
  await page.getByLabel("Search").fill("kettle");
  await page.getByRole("button").click();
  check(await page.locator("li").first().textContent(), { "finds a kettle": (text) => text.includes("kettle") });
  await page.screenshot({ path: "shop.png" });
  await page.close();
}
