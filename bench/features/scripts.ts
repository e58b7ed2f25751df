// Lists a row for each module and common idiom of a k6 script, and writes the script of a row.

export interface ScriptRow {
  readonly title: string;
  /** An iteration's work. It returns whether the result was right. `text()` gives an input that differs at each call. */
  readonly code: string;
  /** Imports and other init code. */
  readonly init?: string;
  /** The row runs once for each of these sizes in bytes, which its code gets as `SIZE`. */
  readonly sizes?: readonly number[];
  /**
   * The code sends nothing, so the iteration repeats it and then sends one request for the target to count. With small
   * inputs it is repeated often enough to outweigh that request.
   */
  readonly isLocal?: true;
  /** Our goal as a multiple of k6's speed, if it is not the usual one. */
  readonly goal?: number;
  readonly flags?: readonly string[];
}

const VUS = 20;
const SMALL_REPEATS = 20;
const LARGE_BYTES = 50_000;
const BOTH = [100, LARGE_BYTES];

const JSON_TYPE = '{ headers: { "Content-Type": "application/json" } }';
const CRYPTO = 'import hashes from "k6/crypto";';
const ITEMS = "Array.from({ length: SIZE / 50 }, (_, id) => ({ id, name: 'item ' + n++, price: id * 1.5 }))";
const ofSize = (small: string, large: string): string => `http.get(BASE + (SIZE < 1000 ? "${small}" : "${large}"))`;
const JSON_RESPONSE = ofSize("/", "/changing/list.json");

const cookies = (path: string): string => `const first = http.get(BASE + "${path}");
  const second = http.get(BASE + "${path}");
  return first.cookies.c1[0].value !== second.cookies.c1[0].value &&
    http.cookieJar().cookiesForURL(BASE + "${path}").c6[0] === second.cookies.c6[0].value;`;

const WS = 'import ws from "k6/ws";';
const echoes = (count: number): string => `let left = ${count};
  const { status } = ws.connect(__ENV.WS, (socket) => {
    socket.on("open", () => socket.send(text()));
    socket.on("message", (message) => (message.length === SIZE && --left > 0 ? socket.send(text()) : socket.close()));
  });
  return status === 101 && left === 0;`;

const WEBSOCKETS = 'import { WebSocket } from "k6/websockets";';
const asyncEchoes = (count: number): string => `let left = ${count};
  const socket = new WebSocket(__ENV.WS);
  socket.onopen = () => socket.send(text());
  socket.onmessage = ({ data }) => (data.length === SIZE && --left > 0 ? socket.send(text()) : socket.close());
  return await new Promise((resolve) => (socket.onclose = () => resolve(left === 0)));`;

const GRPC = 'import grpc from "k6/net/grpc"; const client = new grpc.Client(); client.load([], "bench.proto");';
const CONNECT = "if (__ITER === 0) client.connect(__ENV.GRPC, { plaintext: true });";

export const SCRIPT_ROWS: Readonly<Record<string, ScriptRow>> = {
  get: { title: "A GET and a check", code: 'return http.get(BASE + "/").status === 200;' },
  params: {
    title: "`http.url`, headers and tags",
    code: `const params = { headers: { Authorization: "Bearer " + text() }, tags: { kind: "k" + (n % 5) } };
      return http.get(http.url\`\${BASE}/items/\${n}\`, params).headers["Content-Type"] === "application/json";`,
  },
  "post-json": {
    title: "A POST of JSON",
    sizes: BOTH,
    code: `return http.post(BASE + "/", JSON.stringify(${ITEMS}), ${JSON_TYPE}).status === 200;`,
  },
  form: {
    title: "A form",
    sizes: BOTH,
    code: 'return http.post(BASE + "/", { user: "ann", text: text() }).status === 200;',
  },
  upload: {
    title: "A file in a form",
    sizes: BOTH,
    code: 'return http.post(BASE + "/", { user: "ann", file: http.file(text(), "a.txt") }).status === 200;',
  },
  compression: {
    title: "A request with gzip",
    sizes: BOTH,
    code: 'return http.post(BASE + "/", text(), { compression: "gzip" }).status === 200;',
  },
  batch: {
    title: "`http.batch` of six",
    code: 'return http.batch([1, 2, 3, 4, 5, 6].map((id) => BASE + "/" + id)).every((r) => r.status === 200);',
  },
  async: {
    title: "Six of `http.asyncRequest`",
    code: `const all = [1, 2, 3, 4, 5, 6].map((id) => http.asyncRequest("GET", BASE + "/" + id));
      return (await Promise.all(all)).every((r) => r.status === 200);`,
  },
  redirect: { title: "A redirect", code: 'return http.get(BASE + "/moved").url === BASE + "/here";' },
  cookies: { title: "Six cookies that change", goal: 2.3, code: cookies("/cookies") },
  "cookies-expiring": { title: "The same, each with another expiry", goal: 1.6, code: cookies("/expiring") },
  json: { title: "All of `json()`", sizes: BOTH, code: `return Object.keys(${JSON_RESPONSE}.json()).length > 1;` },
  selector: {
    title: "`json()` with a selector",
    sizes: BOTH,
    code: `return ${JSON_RESPONSE}.json(SIZE < 1000 ? "year" : "items.150.id") > 0;`,
  },
  regexp: {
    title: "A regular expression on the body",
    sizes: BOTH,
    code: `return /"(year|request)":"?\\w+/.test(${JSON_RESPONSE}.body);`,
  },
  binary: {
    title: "A binary response of 50 kB",
    code: 'return http.get(BASE + "/changing/page.html", { responseType: "binary" }).body.byteLength > 40000;',
  },
  "submit-form": {
    title: "`submitForm` on a page of 50 kB",
    code: 'return http.get(BASE + "/changing/page.html").submitForm({ fields: { q: "a" } }).status === 200;',
  },
  html: {
    title: "`k6/html`",
    sizes: BOTH,
    isLocal: true,
    init: `import { parseHTML } from "k6/html"; const cards = "<div class=card><a href=/p>A card's name</a></div>".repeat(SIZE / 50);`,
    code: 'return parseHTML(cards + n++).find("div.card a").map((_, link) => link.attr("href")).length === SIZE / 50;',
  },
  checks: {
    title: "`group` and `check`",
    isLocal: true,
    init: 'import { group } from "k6";',
    code: 'return group("step " + (n++ % 5), () => check(n, { positive: (v) => v > 0, whole: (v) => v % 1 === 0 }));',
  },
  metrics: {
    title: "`k6/metrics` with tags",
    isLocal: true,
    init: `import { Counter, Gauge, Rate, Trend } from "k6/metrics";
      const all = [Counter, Gauge, Rate, Trend].map((Metric, i) => new Metric("own" + i));`,
    code: 'return all.every((metric) => metric.add(n++, { kind: "k" + (n % 5) }));',
  },
  execution: {
    title: "`k6/execution`",
    isLocal: true,
    init: 'import exec from "k6/execution";',
    code: `exec.vu.metrics.tags.kind = "k" + (n++ % 5);
      return exec.vu.idInTest + exec.scenario.iterationInTest + exec.instance.currentTestRunDuration > 0;`,
  },
  data: {
    title: "A row of a `SharedArray`",
    sizes: BOTH,
    isLocal: true,
    init: `import { SharedArray } from "k6/data";
      const rows = new SharedArray("rows", () => Array.from({ length: 2e7 / (SIZE + 100) }, (_, id) => ({ id, text: text() })));`,
    code: "return rows[Math.floor(Math.random() * rows.length)].text.length === SIZE;",
  },
  hash: {
    title: "`k6/crypto`: SHA-256 and HMAC",
    sizes: BOTH,
    isLocal: true,
    init: CRYPTO,
    code: 'return hashes.hmac("sha256", "key", hashes.sha256(text(), "hex"), "base64").length === 44;',
  },
  x509: {
    title: "`k6/crypto/x509`",
    isLocal: true,
    init: 'import x509 from "k6/crypto/x509"; const pems = [open("server.pem"), open("root-rsa.pem")];',
    code: "return x509.parse(pems[n++ % 2]).subject.commonName.length > 0;",
  },
  "web-crypto": {
    title: "Web Crypto: AES-GCM",
    sizes: BOTH,
    isLocal: true,
    init: "let key; const bytes = new Uint8Array(SIZE);",
    code: `key ??= await crypto.subtle.generateKey({ name: "AES-GCM", length: 256 }, false, ["encrypt"]);
      const iv = crypto.getRandomValues(new Uint8Array(12));
      return (await crypto.subtle.encrypt({ name: "AES-GCM", iv }, key, bytes)).byteLength === SIZE + 16;`,
  },
  uuid: { title: "`crypto.randomUUID`", isLocal: true, code: "return crypto.randomUUID().length === 36;" },
  encoding: {
    title: "`k6/encoding`",
    sizes: BOTH,
    isLocal: true,
    init: 'import { b64decode, b64encode } from "k6/encoding";',
    code: 'return b64decode(b64encode(text(), "rawurl"), "rawurl", "s").length === SIZE;',
  },
  "text-encoder": {
    title: "`TextEncoder` and `TextDecoder`",
    sizes: BOTH,
    isLocal: true,
    code: "return new TextDecoder().decode(new TextEncoder().encode(text())).length === SIZE;",
  },
  timers: {
    title: "`setTimeout`",
    code: `await Promise.all([1, 2, 3, 4, 5].map(() => new Promise((resolve) => setTimeout(resolve, 1))));
      return http.get(BASE + "/").status === 200;`,
  },
  sleep: {
    title: "`sleep`",
    init: 'import { sleep } from "k6";',
    code: 'sleep(0.001); return http.get(BASE + "/").status === 200;',
  },
  secrets: {
    title: "`k6/secrets`",
    isLocal: true,
    flags: ["--secret-source=mock=token=a-long-secret"],
    init: 'import secrets from "k6/secrets";',
    code: 'return (await secrets.get("token")).length === 13;',
  },
  fs: {
    title: "`k6/experimental/fs`",
    sizes: BOTH,
    isLocal: true,
    init: `import * as fs from "k6/experimental/fs";
      const file = await fs.open("upload.bin"); const bytes = new Uint8Array(SIZE);`,
    code: "await file.seek(n++ % 1000, fs.SeekMode.Start); return (await file.read(bytes)) === SIZE;",
  },
  csv: {
    title: "`k6/experimental/csv`",
    isLocal: true,
    init: `import * as fs from "k6/experimental/fs"; import csv from "k6/experimental/csv";
      const parser = new csv.Parser(await fs.open("rows.csv"));`,
    code: "return (await parser.next()).value.length === 2;",
  },
  streams: {
    title: "`k6/experimental/streams`",
    isLocal: true,
    init: `import { ReadableStream } from "k6/experimental/streams"; let reader;`,
    code: `if (n % ${SMALL_REPEATS} === 0) reader = new ReadableStream({ pull: (queue) => queue.enqueue(n) }).getReader();
      n++;
      return !(await reader.read()).done;`,
  },
  javascript: {
    title: "Plain JavaScript that sorts",
    sizes: BOTH,
    isLocal: true,
    code: `return ${ITEMS}.sort((a, b) => b.price - a.price).map(({ name }) => name.toUpperCase()).length > 0;`,
  },
  ws: { title: "`k6/ws`: 20 echoes on a connection", goal: 1, init: WS, code: echoes(20) },
  "ws-long": { title: "`k6/ws`: a long-lived connection", sizes: BOTH, goal: 1.2, init: WS, code: echoes(6000) },
  websockets: { title: "`k6/websockets`: 20 echoes", goal: 1, init: WEBSOCKETS, code: asyncEchoes(20) },
  "websockets-long": { title: "`k6/websockets`: long-lived", goal: 1.2, init: WEBSOCKETS, code: asyncEchoes(6000) },
  grpc: {
    title: "Unary gRPC",
    sizes: BOTH,
    goal: 1.85,
    init: GRPC,
    code: `${CONNECT}
      const { status, message } = client.invoke("bench.Notes/Get", { text: text(), number: n });
      return status === grpc.StatusOK && message.number === 7;`,
  },
  "grpc-stream": {
    title: "A gRPC stream of 20 messages",
    init: GRPC,
    code: `${CONNECT}
      const stream = new grpc.Stream(client, "bench.Notes/Put");
      for (let i = 0; i < 20; i++) stream.write({ text: text(), number: n });
      stream.end();
      return await new Promise((resolve) => stream.on("data", ({ number }) => resolve(number === 7)));`,
  },
};

export function scriptOf({ code, init = "", isLocal }: ScriptRow, sizeBytes: number, seconds: number): string {
  // Without a graceful stop, the last gRPC calls of k6 would fail their checks.
  const one = { executor: "constant-vus", vus: VUS, duration: `${seconds}s`, gracefulStop: "1s" };
  const [async, wait] = code.includes("await ") ? ["async", "await"] : ["", ""];
  const repeats = isLocal && sizeBytes < LARGE_BYTES ? SMALL_REPEATS : 1;
  return `import http from "k6/http";
import { check } from "k6";
export const options = ${JSON.stringify({ scenarios: { one }, thresholds: { checks: ["rate==1"] } })};
const BASE = __ENV.BASE;
const SIZE = ${sizeBytes};
const WORDS = Array.from({ length: SIZE / 2 }, (_, i) => Math.imul(i, i * 7919).toString(36)).join(" ").slice(0, SIZE - 9);
let n = 0;
const text = () => WORDS + (1e8 + n++);
${init}
${async} function work() {
  ${code}
}
export default ${async} function () {
  let isRight = true;
  try {
    for (let i = 0; i < ${repeats}; i++) isRight &&= ${wait} work();
  } catch (error) {
    isRight = false;
    console.error(String(error));
  }
  check(isRight, { right: (value) => value });
  ${isLocal ? 'http.get(BASE + "/");' : ""}
}
`;
}
