// Runs browser scripts on one machine. The expected values of the API are those of k6 2.4, which runs too if `K6` names it.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { describe, it } from "node:test";
import { WITHOUT_CHROMIUM } from "../../../support/browser.ts";
import { freePort } from "../../../support/free-port.ts";
import { folderWith, scriptOf, startSite } from "./support.ts";

const SHOP = {
  "/": `<h1>Shop</h1><ul><li>tea<li>milk</ul><iframe src="/frame"></iframe>
    <form action="/hello"><label>Name <input name="who"></label><button>Enter</button></form>`,
  "/frame": "<p>Inside</p>",
  "/hello": `<h2>Hello</h2>`,
};

const tour = (url) => `
  const seen = [];
  page.on("metric", (metric) => metric.tag({ name: "greeting", matches: [{ url: /hello/ }] }));
  page.on("console", (message) => seen.push(message.text()));
  const response = await page.goto("${url}/");
  seen.push(response.status(), response.headers()["Content-Type"], response.request().resourceType(), page.frames().length);
  seen.push(await page.locator("li").filter({ hasText: /mi/ }).innerText(), (await page.$$("li")).length);
  seen.push(await page.frameLocator("iframe").locator("p").textContent());
  seen.push(await page.evaluate(async (a, b) => { console.log("from", 1); return [a + await b, ...[document.title]]; }, 1, 2));
  seen.push(await (await page.$("h1")).evaluate((element, end) => element.tagName + end, "!"));
  await page.locator("h1").tap();
  seen.push(await page.evaluate(() => navigator.maxTouchPoints));
  await page.getByLabel("Name").fill("ann");
  await page.screenshot({ path: "shots/form.png" });
  await Promise.all([page.waitForNavigation(), page.getByRole("button").click()]);
  seen.push(page.url().endsWith("/hello?who=ann"), await page.evaluate(() => fetch("/missing").then((r) => r.text().then(() => r.status))));
  await page.route(/mock/, (route) => route.fulfill({ body: "mocked" }));
  seen.push(await page.evaluate(() => fetch("/mock").then((r) => r.text())));
  await page.waitForTimeout(500);
  seen.push(devices["iPhone X"].viewport.width, await page.isEditable("h2"), await page.locator("h2").isEditable());
  seen.push(await (await page.evaluateHandle(() => ({ a: [1] }))).jsonValue());
  seen.push(page.context().browser().userAgent() === browser.userAgent());
  await page.setContent("<input type=checkbox><input type=checkbox>");
  await Promise.all((await page.$$("input")).map((box) => box.setChecked(true)));
  seen.push((await page.$$(":checked")).length);
  console.log("SEEN " + JSON.stringify(seen));`;

const SEEN = [
  200,
  "text/html",
  "Document",
  2,
  "milk",
  2,
  "Inside",
  "from 1",
  [3, "Shop"],
  "H1!",
  0,
  true,
  404,
  "mocked",
  375,
  true,
  true,
  '{"a":[1]}',
  true,
  2,
];
const TAGS =
  "from_cache from_prefetch_cache from_service_worker group method name proto resource_type scenario status url";

describe("k6/browser", { skip: WITHOUT_CHROMIUM }, () => {
  for (const tool of ["loadswarm", "k6"])
    it(
      `gives a script k6's values and metrics, in ${tool}`,
      { skip: tool === "k6" && !process.env["K6"] && "K6 is not set" },
      async () => {
        using site = await startSite(SHOP);
        using folder = folderWith(scriptOf(tour(site.url)));
        const words = "run --no-usage-report --log-format raw --out json=samples.json script.js";
        const { code, stderr } = await (tool === "k6" ? folder.runK6(words) : folder.run(`k6 ${words}`));
        assert.equal(code, 0, stderr);
        assert.deepEqual(JSON.parse(/SEEN (.*)/.exec(stderr)?.[1] ?? "null"), SEEN, stderr);
        assert.deepEqual(site.paths(), ["/", "/frame", "/hello?who=ann", "/missing"]);
        assert.ok(site.log.every(({ headers }) => !headers["sec-ch-ua"]));
        assert.ok(folder.has("shots/form.png"));
        const points = folder
          .read("samples.json")
          .trim()
          .split("\n")
          .map((line) => JSON.parse(line));
        const of = (name) =>
          points.filter(({ type, metric }) => type === "Point" && metric === name).map(({ data }) => data);
        const failed = of("browser_http_req_failed").map(
          ({ tags, value }) => `${tags.url.replace(site.url, "")} ${tags.status} ${value}`,
        );
        assert.deepEqual(failed.sort(), ["/ 200 0", "/frame 200 0", "/missing 404 1", "/mock 200 0", "greeting 200 0"]);
        assert.equal(Object.keys(of("browser_http_req_duration")[0].tags).sort().join(" "), TAGS);
        for (const vital of ["ttfb", "fcp", "lcp", "cls"])
          assert.equal(
            of(`browser_web_vital_${vital}`).filter(({ tags }) => tags.url === "greeting" && tags.rating).length,
            1,
            vital,
          );
      },
    );

  it("keeps the vitals of pages that are left at once, shows an icon's request, and names what differs from k6", async () => {
    using site = await startSite({ "/": "<h1>Shop</h1>" });
    using folder = folderWith(
      scriptOf(`await Promise.all([page.waitForResponse("${site.url}/favicon.ico", { timeout: 10000 }), page.goto("${site.url}/?icon")]);
        for (let i = 0; i < 5; i++) await page.goto("${site.url}/?short");
        await page.goto("${site.url}/empty?" + "a".repeat(300));
        await page.goto("${site.url}/empty");
        await page.goBack();`),
    );
    const { code, stderr } = await folder.run("k6 run --out json=samples.json script.js");
    assert.equal(code, 0, stderr);
    const lines = folder.read("samples.json").split("\n");
    const countOf = (vital) =>
      lines.filter((line) => line.includes(`vital_${vital}`) && line.includes("?short")).length;
    assert.deepEqual(["ttfb", "fcp", "lcp", "cls"].map(countOf), [5, 5, 5, 5], stderr);
    assert.match(stderr, /cut to 256 characters.*no back\/forward cache/s);
  });

  it("lets a page reach no other host and no file, and names a refused third party without failing", async () => {
    using other = await startSite({}, "127.0.0.2");
    await using udp = createSocket("udp4").bind(0, "127.0.0.2");
    await once(udp, "listening");
    udp.on("message", () => other.connections++);
    using site = await startSite({
      "/": `<img src="${other.url}/a"><img src="/?to=${other.url}/b"><iframe src="${other.url}/c"></iframe><script>
        new WebSocket("${other.url.replace("http", "ws")}"); window.open("${other.url}/d");
        new Worker(URL.createObjectURL(new Blob(['fetch("${other.url}/e")'])));
        const peer = new RTCPeerConnection({ iceServers: [{ urls: "stun:127.0.0.2:${udp.address().port}" }] });
        peer.createDataChannel("a"); peer.setLocalDescription();</script><input type="file">`,
    });
    using folder = folderWith(
      scriptOf(`await page.goto("${site.url}/"); await page.waitForTimeout(1500);
        const file = __ENV.FOLDER + "/script.js";
        await page.route(/own/, (route) => route.fulfill({ path: file }).catch(() => route.abort()));
        const attempts = [() => page.goto("file://" + file), () => page.goto(" view-source:file://" + file),
          () => page.setInputFiles("input", file), () => page.screenshot({ path: "../up.png" }),
          () => page.evaluate((url) => fetch(url), "file://" + file), () => page.evaluate(() => fetch("/own"))];
        for (const attempt of attempts) try { await attempt(); console.log("DONE " + attempt); } catch { console.log("REFUSED"); }`),
    );
    // Without this flag, WebRTC would leave loopback alone anyway.
    const env = { K6_BROWSER_ARGS: "allow-loopback-in-peer-connection" };
    const { code, stdout, stderr } = await folder.run(
      `k6 run --allow-target 127.0.0.1 -e FOLDER=${folder.path} script.js`,
      env,
    );
    assert.equal(code, 0, stdout + stderr);
    assert.equal(other.connections, 0);
    assert.equal(stderr.match(/REFUSED/g)?.length, 6, stderr);
    assert.match(stderr, /A page got nothing from 127\.0\.0\.2, which is not allowed/);
  });

  it("counts a page that is down or too slow as failed, although the script catches the error", async () => {
    using site = await startSite();
    using folder = folderWith(
      scriptOf(`await page.goto("http://127.0.0.1:${await freePort()}/").catch(() => {});
        await page.goto("${site.url}/");
        await page.goto("${site.url}/?wait=3000", { timeout: 1000 }).catch(() => {});`),
    );
    const { code, stdout, stderr } = await folder.run("run script.js");
    assert.equal(code, 99, stdout + stderr);
    assert.match(stdout, /browser_http_req_failed.* 2 out of 3/);
    assert.doesNotMatch(stdout, /chrome-error/);
  });

  it("converts arguments, sees a popup, and ends an iteration whose call fails without await", async () => {
    using site = await startSite({ "/": '<input><a href="/popup" target="_blank">open</a>' });
    const body = `try { page.on("pageerror", () => {}); } catch { console.log("<no such event>"); }
      await page.goto("${site.url}/", { timeout: "20000" });
      await page.locator("input").fill(123);
      await page.click("a");
      while (browser.context().pages().length < 2) sleep(0.1);
      console.log("<" + (await page.inputValue("input")) + ">");
      page.goto("nowhere");
      await page.goto("${site.url}/next");`;
    using folder = folderWith(`import { sleep } from "k6"; ${scriptOf(body)}`);
    const { stderr } = await folder.run("k6 run script.js");
    assert.match(stderr, /<no such event>.*<123>.*nowhere/s);
  });

  it("does not pass if the page itself is refused", async () => {
    using other = await startSite({}, "127.0.0.2");
    using folder = folderWith(scriptOf(`await page.goto("${other.url}/").catch(() => {});`));
    const { code, stdout, stderr } = await folder.run("run --allow-target 127.0.0.1 script.js");
    assert.deepEqual([code, other.connections], [111, 0], stdout + stderr);
    assert.match(stderr, /--allow-target 127\.0\.0\.2/);
  });

  it("fails only the iteration of a page that lacks an element, opens popups, fills the memory or hangs", async () => {
    using site = await startSite({
      "/1": "<script>setInterval(() => window.open(), 50)</script>",
      "/2": "<script>const all = []; setInterval(() => all.length < 30 && all.push(new Uint8Array(1e8).fill(1)))</script>",
      "/3": "<script>setTimeout(() => { for (;;); }, 100)</script>",
    });
    const body = `await page.goto("${site.url}/" + __ITER);
      if (__ITER === 0) await page.locator("#absent").click({ timeout: 100 });
      if (__ITER < 4) await page.evaluate(() => new Promise(() => {}));`;
    using folder = folderWith(scriptOf(body, 5));
    const { code, stdout, stderr } = await folder.run("run --json summary.json script.js");
    assert.notEqual(code, 0);
    assert.deepEqual(site.paths(), ["/0", "/1", "/2", "/3", "/4"], stdout + stderr);
    const { failures } = JSON.parse(folder.read("summary.json"));
    const causes = [/#absent/, /popups/, /crashed/, /hangs/].map((cause) =>
      failures.find(({ reason }) => cause.test(reason)),
    );
    assert.deepEqual([failures.length, ...causes.map((cause) => cause?.count)], [4, 1, 1, 1, 1], stderr);
    assert.ok(folder.has(causes[0].examples[0].screenshot));
  });

  it("names a missing Chromium, and a flag that would leave the proxy, before any load", async () => {
    using site = await startSite();
    using folder = folderWith(scriptOf(`await page.goto("${site.url}/");`));
    for (const [env, expected] of [
      [{ K6_BROWSER_EXECUTABLE_PATH: `${folder.path}/none` }, /none is not a program.*install/is],
      [{ K6_BROWSER_ARGS: "window-size=800,600,no-proxy-server" }, /no-proxy-server in K6_BROWSER_ARGS/],
    ]) {
      const { code, stderr } = await folder.run("run script.js", env);
      assert.equal(code, 104, stderr);
      assert.match(stderr, expected);
    }
    using old = folderWith(scriptOf("").replace("k6/browser", "k6/experimental/browser"));
    assert.match((await old.run("run script.js")).stderr, /scenarios\.ui uses a browser module that was removed/);
    assert.equal(site.connections, 0);
  });
});
