// Runs one script of the oracle with a tool, and reduces what happened to the form that the golden files hold.
//
// Comments at the top of a script say how to run and compare it:
//   // flags: --vus 2       adds flags to the command line.
//   // env: K6_VUS=2        sets environment variables.
//   // requests: sorted     ignores the order of the requests, because several VUs or a batch send them.
//   // requests: distinct   also ignores all counts, because they depend on the clock.

import { globSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { brotliDecompressSync, gunzipSync, inflateSync, zstdDecompressSync } from "node:zlib";
import { type Received, startServer } from "./server.ts";

export const SCRIPTS = fileURLToPath(new URL("./scripts", import.meta.url));
export const SECRETS = join(SCRIPTS, "data/secrets");

/** A name is the path of a script below `SCRIPTS`. The folders `lib` and `data` hold what scripts import and open. */
export const NAMES = globSync("*/*.{js,ts}", { cwd: SCRIPTS })
  .filter((name) => !/^(lib|data)\//.test(name))
  .sort();

export const goldenFile = (name: string) => new URL(`./golden/${name.replace(/\.\w+$/, ".json")}`, import.meta.url);

export type Tool = (
  name: string,
  flags: string[],
  env: Record<string, string>,
) => Promise<{ code: number; output: string }>;

const EXPORT_FILE = "export.json";
const DECOMPRESSORS = { gzip: gunzipSync, deflate: inflateSync, br: brotliDecompressSync, zstd: zstdDecompressSync };

/** These headers repeat the request line. */
const IGNORED_HEADERS = new Set([":method", ":path", ":scheme"]);

/** These metrics depend on the clock or on the bytes of the default user agent, or only one tool has them. */
const UNCOMPARED_METRICS =
  /^(data_|vus|pacing_error|iteration_duration|group_duration|ws_(?!msgs|sessions)|http_req_(?!failed))/;

export async function outcomeOf(name: string, tool: Tool) {
  const source = readFileSync(join(SCRIPTS, name), "utf8");
  const setting = (key) => new RegExp(`^// ${key}: (.*)`, "m").exec(source)?.[1].split(" ") ?? [];
  const [order] = setting("requests");
  const server = await startServer();
  const folder = mkdtempSync(join(tmpdir(), "loadswarm-oracle-"));
  try {
    const variables = [`PORT=${server.port}`, `TLS_PORT=${server.tlsPort}`, `OUT=${folder}`];
    const flags = [...variables.flatMap((each) => ["-e", each]), "--summary-export", join(folder, EXPORT_FILE)];
    const env = Object.fromEntries(setting("env").map((each) => each.split("=")));
    const { code, output } = await tool(name, [...flags, ...setting("flags")], env);
    const files = Object.fromEntries(
      readdirSync(folder).map((file) => [file, readFileSync(join(folder, file), "utf8")]),
    );
    const { [EXPORT_FILE]: exported, ...written } = files;
    const outcome = {
      exitCode: code,
      requests: arranged(server.received.map(describe), order),
      // A script marks the text that must reach the user as <<text>>.
      shown: [...new Set(output.match(/<<[^<>\n]*>>/g))].sort(),
      files: Object.fromEntries(Object.entries(written).map(([file, text]) => [file, parsed(text)])),
      // The tools differ in whether they write a summary after an exception in the init code or in setup.
      ...(exported !== undefined && [0, 99, 108].includes(code) && results(JSON.parse(exported), order === "distinct")),
    };
    const text = JSON.stringify(outcome)
      .replace(new RegExp(`\\b${server.port}\\b`, "g"), "1080")
      .replace(new RegExp(`\\b${server.tlsPort}\\b`, "g"), "1443");
    return { outcome: JSON.parse(text), output };
  } finally {
    server.close();
    rmSync(folder, { recursive: true });
  }
}

const sorted = (entries) => Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)));

/** The keys are sorted, because k6 writes those of a Go map in a random order. */
function parsed(text: string) {
  try {
    return JSON.parse(text, (_, value) => (value?.constructor === Object ? sorted(Object.entries(value)) : value));
  } catch {
    return text;
  }
}

function arranged(requests, order) {
  if (order === undefined) return requests;
  const texts = requests.map((request) => JSON.stringify(request)).sort();
  return (order === "distinct" ? [...new Set(texts)] : texts).map((text) => JSON.parse(text));
}

/** Describes a request without what is random or up to the tool: boundaries, nonces, and the order of a Go map. */
function describe({ method, url, headers, body }: Received) {
  if (url === "/report") return parsed(body.toString());
  const encodings = headers["content-encoding"]?.[0].split(", ") ?? [];
  const plain = encodings.reduceRight((bytes, encoding) => DECOMPRESSORS[encoding](bytes), body);
  const boundary = /boundary=(.*)/.exec(headers["content-type"]?.[0] ?? "")?.[1];
  const hasExactLength = encodings.length === 0 && boundary === undefined && !body.includes("127.0.0.1");
  const lines = Object.entries(headers)
    .filter(([name]) => !IGNORED_HEADERS.has(name) && (name !== "content-length" || hasExactLength))
    .flatMap(([name, values]) => values.map((value) => `${name}: ${steady(name, value)}`))
    .filter((line) => !/^((host|:authority): 127\.0\.0\.1:|user-agent: (Grafana k6|k6|loadswarm)\b)/.test(line))
    .sort();
  const text = plain.toString(plain.equals(Buffer.from(plain.toString())) ? "utf8" : "latin1");
  const content = boundary === undefined ? text : text.split(`--${boundary}`).sort();
  if (lines.length === 0 && text === "") return `${method} ${url}`;
  return { request: `${method} ${url}`, headers: lines, ...(text !== "" && { body: content }) };
}

function steady(name: string, value: string): string {
  if (name === "cookie") return value.split("; ").sort().join("; ");
  if (name === "content-type") return value.replace(/boundary=.*/, "boundary=…");
  if (!value.startsWith("Digest ")) return value;
  return `Digest ${value.match(/\b(username|realm|nonce|uri|opaque)="[^"]*"/g).sort()}`;
}

/** Reads the checks, metrics and thresholds from the file of `--summary-export`. */
function results({ root_group: root, metrics }, ignoresCounts: boolean) {
  const count = (value) => (ignoresCounts ? value > 0 : value);
  const checksOf = (group) => [
    ...Object.values(group.checks).map(({ path, passes, fails }) => [path, `${count(passes)} / ${count(fails)}`]),
    ...Object.values(group.groups).flatMap(checksOf),
  ];
  const all = Object.entries(metrics);
  // The rate of a counter depends on the clock, and loadswarm's percentiles come from a histogram.
  const exact = (values) =>
    Object.entries(values)
      .filter(([key]) => ["count", "value", "min", "max", "avg", "passes", "fails"].includes(key))
      .map(([key, value]) => [key, Number(value.toFixed(4))]);
  const compared = ignoresCounts ? [] : all.filter(([name]) => !UNCOMPARED_METRICS.test(name));
  return {
    checks: sorted(checksOf(root)),
    metrics: sorted(compared.map(([name, values]) => [name, sorted(exact(values))])),
    thresholds: sorted(
      all.flatMap(([name, { thresholds = {} }]) =>
        Object.entries(thresholds).map(([source, failed]) => [`${name} ${source}`, failed ? "failed" : "passed"]),
      ),
    ),
  };
}
