// Runs a folder of browser scripts with real k6 or with loadswarm, and compares what the two have done.
//
//   unshare -n sh -c 'ip link set lo up; K6=/path/to/k6 node test/tools/k6/browser/judge.ts k6 SCRIPTS PAGES RESULTS'
//
// The first word is `k6`, `loadswarm` or `compare`, and a pattern for the scripts' names may follow the folders. A script
// that has a result is not run again. `http://127.0.0.N:8080/PATH` serves the file `PAGES/127.0.0.N/PATH`.
// Needs: chromium

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { networkInterfaces, tmpdir } from "node:os";
import { extname, join, resolve } from "node:path";
import { text } from "node:stream/consumers";

const [mode, scripts, pages, results, pattern = ""] = process.argv.slice(2);
const TYPES = { ".css": "text/css", ".js": "text/javascript", ".png": "image/png", ".svg": "image/svg+xml" };
/** Scripts with long scenarios are cut off here, and count as not compared. */
const LIMIT_MS = 120_000;
const names = readdirSync(scripts).filter((name) => name.endsWith(".js") && new RegExp(pattern).test(name));
const resultOf = (name, tool) => join(results, `${name}.${tool}.json`);
const read = (path) => (existsSync(path) ? readFileSync(path, "utf8") : "");

async function runOne(name, requests) {
  const cwd = mkdtempSync(join(tmpdir(), "browser-judge-"));
  const launcher = process.env.LOADSWARM ?? resolve(import.meta.dirname, "../../../../node/loadswarm.sh");
  const [program, ...words] = mode === "k6" ? [process.env.K6] : [launcher, "k6"];
  const flags = "run --no-usage-report --quiet --log-format json --out json=samples.json".split(" ");
  const env = { ...process.env, K6_BROWSER_EXECUTABLE_PATH: "/usr/bin/chromium", K6_BROWSER_ARGS: "no-sandbox" };
  const options = { cwd, env, timeout: LIMIT_MS, stdio: ["ignore", "ignore", "pipe"] };
  const child = spawn(program, [...words, ...flags, resolve(scripts, name)], options);
  const [stderr, [code]] = await Promise.all([text(child.stderr), once(child, "exit")]);
  const samples = read(join(cwd, "samples.json"));
  const files = readdirSync(cwd, { recursive: true }).filter((file) => file !== "samples.json");
  rmSync(cwd, { recursive: true });
  const result = { code, isCut: child.killed, requests: requests.splice(0), stderr, samples, files };
  writeFileSync(resultOf(name, mode), JSON.stringify(result));
}

async function runAll() {
  if (Object.keys(networkInterfaces()).join() !== "lo") throw new Error("Run this in a network with only loopback.");
  const requests = [];
  const server = createServer(async (request, response) => {
    const { hostname, pathname, href } = new URL(request.url, `http://${request.headers.host}`);
    requests.push(`${request.method} ${href} ${await text(request).catch(() => "")}`);
    const path = join(pages, hostname, pathname.replace(/\/$/, "/index.html"));
    const body = await readFile(path).catch(() => null);
    response.writeHead(body === null ? 404 : 200, { "content-type": TYPES[extname(path)] ?? "text/html" });
    response.end(body ?? "<h1>Not found</h1>");
  }).listen(8080, "0.0.0.0");
  for (const name of names) if (!existsSync(resultOf(name, mode))) await runOne(name, requests);
  server.close().closeAllConnections();
}

const objectsIn = (lines) => lines.split("\n").flatMap((line) => (line.startsWith('{"') ? [JSON.parse(line)] : []));

/** k6 lists the entries of a map in any order. */
function comparable(logged) {
  const timeless = logged.replace(/\w+, [\w :]+ GMT/g, "a date");
  return /\{"|\[object Function/.test(timeless)
    ? timeless
        .split(/[\s,{}[\]]+/)
        .sort()
        .join()
    : timeless;
}

/** Returns what must be equal, as lists of lines. An icon's request races with the end of its page, so it is left out. */
function factsOf({ code, requests, stderr, samples, files }) {
  const logged = objectsIn(stderr);
  const points = objectsIn(samples).filter(({ type, metric }) => type === "Point" && /^browser_|^checks/.test(metric));
  const lines = points.map(({ metric, data: { tags, value } }) => {
    // A rating depends on the machine's speed.
    const pairs = Object.entries(tags).map(([key, tag]) => (key === "rating" ? key : `${key}=${tag}`));
    return `${metric} ${pairs.sort()} ${/checks|failed/.test(metric) ? value : ""}`;
  });
  const withoutIcons = (list) => list.filter((line) => !line.includes("favicon")).sort();
  return {
    code: [String(code)],
    requests: withoutIcons(requests),
    files: files.filter((file) => !file.startsWith("loadswarm-screenshots")).sort(),
    logged: withoutIcons(logged.filter(({ source }) => source === "console").map(({ msg }) => comparable(msg))),
    threw:
      code === 0 && logged.some(({ level, source }) => level === "error" && source !== "console") ? ["an error"] : [],
    metrics: withoutIcons(lines.filter((line) => !line.startsWith("browser_web_vital"))),
    vitals: withoutIcons(lines.filter((line) => line.startsWith("browser_web_vital"))),
  };
}

function without(lines, others) {
  const left = [...others];
  return lines.filter((line) => !left.includes(line) || !left.splice(left.indexOf(line), 1));
}

function compare() {
  const counts = { agree: 0, "but for vitals that k6 lost": 0, "but for those and k6's INP": 0, differ: 0, cut: 0 };
  for (const name of names) {
    const runs = ["k6", "loadswarm"].map((tool) => JSON.parse(read(resultOf(name, tool)) || "null"));
    if (runs.includes(null)) continue;
    const [theirs, ours] = runs.map(factsOf);
    const differences = Object.keys(theirs).flatMap((kind) => [
      ...without(theirs[kind], ours[kind]).map((line) => `  ${kind}, only k6: ${line.slice(0, 200)}`),
      ...without(ours[kind], theirs[kind]).map((line) => `  ${kind}, only loadswarm: ${line.slice(0, 200)}`),
    ]);
    // k6 loses the vitals of a page that closes before they are reported, and may time its own closing key press as INP.
    const isRace = (line) => /^ {2}vitals, (?:only loadswarm|only k6: browser_web_vital_inp)/.test(line);
    const hasInp = differences.some((line) => line.includes("only k6: browser_web_vital_inp"));
    const nearly = hasInp ? "but for those and k6's INP" : "but for vitals that k6 lost";
    const agreement = differences.length === 0 ? "agree" : nearly;
    const verdict = runs[0].isCut ? "cut" : differences.every(isRace) ? agreement : "differ";
    counts[verdict]++;
    if (verdict === "differ")
      console.log([name, ...differences.filter((line) => !isRace(line)).slice(0, 8)].join("\n"));
  }
  console.log(counts);
}

if (mode === "compare") compare();
else await runAll();
