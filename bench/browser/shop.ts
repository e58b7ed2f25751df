// A page with arranged delays, so that each Web Vital has a known cause, and the script that visits it.

import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { crc32, deflateSync } from "node:zlib";

/** The page comes after 200 ms and its largest image after 400 more, which also shifts the text. A click takes 150 ms. */
const [PAGE_MS, IMAGE_MS, CLICK_MS] = [200, 400, 150];

const PAGE = `<!doctype html><title>Shop</title><link rel="icon" href="data:,">
<img src="/photo.png" alt=""><h1>Shop</h1><p>Kettles, lamps and chairs.</p><input><button>Buy</button><output></output>
<script>
  document.querySelector("button").onclick = () => {
    for (const end = performance.now() + ${CLICK_MS}; performance.now() < end; );
    document.querySelector("output").textContent = "Bought";
  };
</script>`;

export const SCRIPT = `import { check } from "k6";
import { browser } from "k6/browser";

const visit = { executor: "shared-iterations", iterations: Number(__ENV.VISITS), options: { browser: { type: "chromium" } } };
export const options = { scenarios: { visit }, thresholds: { checks: ["rate==1"] } };

export default async function () {
  const page = await browser.newPage();
  await page.goto(__ENV.BASE);
  await page.waitForTimeout(200);
  await page.locator("input").fill("kettle");
  await page.locator("button").click();
  check(await page.locator("output").textContent(), { bought: (text) => text === "Bought" });
  await page.waitForTimeout(200);
  await page.close();
}`;

/** Returns a grey PNG of 400 by 300 pixels. It has a pattern, because Chromium ignores a plain image as the largest paint. */
function photo(): Buffer {
  const number = (value: number): Buffer => Buffer.from(Uint32Array.of(value).buffer).swap32();
  const chunk = (name: string, data: Buffer): Buffer[] => {
    const named = Buffer.concat([Buffer.from(name), data]);
    return [number(data.length), named, number(crc32(named))];
  };
  const rows = Buffer.from(Array.from({ length: 401 * 300 }, (_, i) => (i % 401 === 0 ? 0 : i % 251)));
  return Buffer.concat([
    Buffer.from("89504e470d0a1a0a", "hex"),
    ...chunk("IHDR", Buffer.concat([number(400), number(300), Buffer.of(8, 0, 0, 0, 0)])),
    ...chunk("IDAT", deflateSync(rows, { level: 0 })),
    ...chunk("IEND", Buffer.of()),
  ]);
}

export async function startShop(onVisit: () => void): Promise<Server> {
  const image = photo();
  const server = createServer(async ({ url }, response) => {
    const isPage = url === "/";
    if (isPage) onVisit();
    await sleep(isPage ? PAGE_MS : IMAGE_MS);
    response.writeHead(200, { "content-type": isPage ? "text/html" : "image/png" }).end(isPage ? PAGE : image);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server;
}
