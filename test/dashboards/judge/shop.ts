// Implements the target of the dashboards' judge. It has cached and uncached responses, a search that can be slowed
// down, and an outage.

import { once } from "node:events";
import { createServer } from "node:http";

const CACHED_FRACTION = 0.7;
const CACHED_MS = 6;
const COMPUTED_MS = 45;

/** Returns evenly spread values in [0, 1), with a different sequence for each irrational step. */
const spread = (k, step) => (k * step) % 1;

export async function startShop() {
  let responses = 0;
  const server = createServer((request, response) => {
    request.resume();
    if (shop.isDown) return response.writeHead(502).end();
    const k = responses++;
    const isSearch = request.url.startsWith("/search");
    const isCached = spread(k, 0.6180339887498949) < CACHED_FRACTION && !isSearch;
    const meanMs = (isCached ? CACHED_MS : COMPUTED_MS) * (isSearch ? shop.searchFactor : 1);
    setTimeout(() => response.end("ok"), meanMs * Math.exp(1.2 * (spread(k, 0.5698402909980532) - 0.5)));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const shop = {
    url: `http://127.0.0.1:${server.address().port}`,
    searchFactor: 1,
    isDown: false,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
  return shop;
}
