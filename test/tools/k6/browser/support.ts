// A local site for browser scripts, and a way to run those with loadswarm or with real k6.
// Needs: chromium

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { finished, loadswarmIn, temporaryFolder } from "../../../support/cli.ts";

export const WITH_BROWSER = `options: { browser: { type: "chromium" } }`;
const NO_ICON = `<link rel="icon" href="data:,">`;

/**
 * `?wait=MS` delays a response, `?icon` lets a page ask for its icon, and a path without a page gets an empty one.
 * `log` has each request's path, headers and time.
 */
export async function startSite(pages = {}, host = "127.0.0.1") {
  const log = [];
  const server = createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url, "http://site");
    log.push({ path: request.url, headers: request.headers, atMs: performance.now() });
    await sleep(Number(searchParams.get("wait")));
    if (searchParams.has("to")) return response.writeHead(302, { location: searchParams.get("to") }).end();
    response.writeHead(pathname === "/missing" ? 404 : 200, { "Content-Type": "text/html" });
    response.end(
      `<!doctype html><title>Shop</title>${searchParams.has("icon") ? "" : NO_ICON}${pages[pathname] ?? ""}`,
    );
  }).listen(0, host);
  const site = { log, connections: 0, url: "", paths: () => log.map(({ path }) => path) };
  server.on("connection", () => site.connections++);
  await once(server, "listening");
  site.url = `http://${host}:${server.address().port}`;
  return Object.assign(site, { [Symbol.dispose]: () => server.close().closeAllConnections() });
}

/** Returns a script whose one VU runs `body` with a new `page`. */
export const scriptOf = (body, iterations = 1) => `
  import { browser, devices } from "k6/browser";
  export const options = { scenarios: { ui: { executor: "shared-iterations", iterations: ${iterations}, ${WITH_BROWSER} } } };
  export default async function () {
    const page = await browser.newPage();
    try { ${body} } finally { await page.close(); }
  }`;

export function folderWith(script) {
  const path = temporaryFolder();
  writeFileSync(join(path, "script.js"), script);
  return {
    path,
    has: (name) => existsSync(join(path, name)),
    read: (name) => readFileSync(join(path, name), "utf8"),
    run: (words, env = {}) => loadswarmIn(path, env, ...words.split(" ")),
    runK6(words) {
      const env = { ...process.env, K6_BROWSER_ARGS: "no-sandbox" };
      return finished(spawn(process.env["K6"], words.split(" "), { cwd: path, env }));
    },
    [Symbol.dispose]: () => rmSync(path, { recursive: true }),
  };
}
