// Defines a site as real ones are, with TLS, HTTP/2, gzip, many headers, a cookie and pages, and the k6 scripts for it.

import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { Random } from "../../test/support/random.ts";

export interface SiteRow {
  readonly title: string;
  /** The port `site` offers HTTP/2, and `siteHttp1` does not. */
  readonly port: "site" | "siteHttp1";
  /** Our goal, as a multiple of k6's requests per CPU-second. */
  readonly goal: number;
  /** The body of the function that makes an iteration's requests. It returns whether the responses were right. */
  readonly code: string;
  readonly options?: object;
}

const ITEMS = 170;
const SMALL = 'return get("/small.json").json("id") === 0;';
const TOKEN = 'get("/page.html").html().find("input[name=csrf]").attr("value")';
const BATCH = 'http.batch([1, 2, 3, 4, 5, 6].map((n) => ["GET", `${BASE}/small.json?n=${n}`, null, params]))';
const upload = (path: string): string =>
  `return http.post(BASE + "${path}", { f: http.file(file, "a.bin") }, params).status === 200;`;

const VISIT = `const login = http.post(BASE + "/accept", { user: "user" + __VU, password: "secret" }, params);
  const csrf = ${TOKEN};
  const assets = ${BATCH};
  const { items } = get("/list.json").json();
  const headers = { ...params.headers, "Content-Type": "application/json", "X-Csrf-Token": csrf };
  const order = http.post(BASE + "/accept", JSON.stringify({ item: items[__ITER % ${ITEMS}].id }), { headers });
  return csrf === "abc" && [login, ...assets, order].every(({ status }) => status === 200);`;

const NEW_CONNECTIONS = { noVUConnectionReuse: true };

export const SITE_ROWS = {
  "site-visit": { title: "A whole visit", port: "site", goal: 1.7, code: VISIT, options: NEW_CONNECTIONS },
  "site-https": { title: "A small JSON body over HTTP/1.1", port: "siteHttp1", goal: 3, code: SMALL },
  "site-http2": { title: "A small JSON body", port: "site", goal: 3, code: SMALL },
  "site-batch": { title: "A batch of six", port: "site", goal: 3, code: `return ${BATCH}[5].status === 200;` },
  "site-gzip-json": {
    title: "A JSON list of 30 kB, parsed",
    port: "site",
    goal: 2,
    code: `return get("/list.json").json().items.length === ${ITEMS};`,
  },
  "site-json-path": {
    title: "One value of that list",
    port: "site",
    goal: 2,
    code: 'return get("/list.json").json("items.1.id") === 1;',
  },
  "site-html": {
    title: "A field at the top of a page of 50 kB",
    port: "site",
    goal: 1.2,
    code: `return ${TOKEN} === "abc";`,
  },
  "site-html-whole": {
    title: "All links of that page",
    port: "site",
    goal: 1,
    code: `return get("/page.html").html().find("a").size() === ${2 * ITEMS};`,
  },
  "site-download": {
    title: "A download of 1 MB",
    port: "site",
    goal: 1.3,
    code: 'return get("/big.bin").status === 200;',
    options: { discardResponseBodies: true },
  },
  "site-upload": { title: "An upload of 200 kB over HTTP/1.1", port: "siteHttp1", goal: 1.2, code: upload("/upload") },
  "site-upload-early": { title: "That upload, answered early", port: "siteHttp1", goal: 1.2, code: upload("/accept") },
  "site-handshake": {
    title: "A new connection for each request",
    port: "site",
    goal: 0.6,
    code: SMALL,
    options: NEW_CONNECTIONS,
  },
} as const satisfies Record<string, SiteRow>;

export type SiteWorkload = keyof typeof SITE_ROWS;
export const SITE_WORKLOADS = Object.keys(SITE_ROWS) as SiteWorkload[];

export function siteRowOf(workload: string): SiteRow | undefined {
  return SITE_ROWS[workload as SiteWorkload];
}

export function siteSourceOf({ code }: SiteRow): string {
  return `import http from "k6/http";
import { check } from "k6";
const BASE = __ENV.BASE;
const file = ${code.includes("http.file") ? 'open("./upload.bin", "b")' : "null"};
const params = { headers: { "Accept-Encoding": "gzip", Authorization: "Bearer " + "a1".repeat(300) } };
const get = (path) => http.get(BASE + path, params);
function iterate() {
  ${code}
}
export default () => check(iterate(), { right: (isRight) => isRight });
`;
}

/**
 * Writes the site's files, and returns the directives of its nginx server. nginx reads a whole upload only before it
 * passes the request on, so `/upload` asks `upstream` for the response, and nginx counts two requests.
 */
export function writeSite(folder: string, upstream: string): string {
  const random = new Random(1);
  const word = (): string => Array.from({ length: 7 }, () => random.pick([..."etaoinshrdlu"])).join("");
  const items = Array.from({ length: ITEMS }, (_, id) => {
    return {
      id,
      name: word(),
      price: id * 1.5,
      tags: [word(), word()],
      text: Array.from({ length: 12 }, word).join(" "),
    };
  });
  const cards = items.map(({ id, name, text }) => `<div class=card><a href=/p/${id}>${name}</a><p>${text}</p></div>`);
  const page = `<html><body><form><input name=csrf value=abc></form>${cards.join("").repeat(2)}`;
  const root = join(folder, "site");
  mkdirSync(root);
  // If root starts nginx, its worker reads the files as another user.
  chmodSync(folder, 0o711);
  writeFileSync(join(root, "small.json"), JSON.stringify(items[0]));
  writeFileSync(join(root, "list.json.gz"), gzipSync(JSON.stringify({ items })));
  writeFileSync(join(root, "page.html.gz"), gzipSync(page));
  writeFileSync(join(root, "big.bin"), "x".repeat(1_000_000));
  writeFileSync(join(folder, "upload.bin"), "x".repeat(200_000));
  return `root ${root}; gzip_static on; open_file_cache max=9; keepalive_requests 1000; ssl_protocols TLSv1.3;
    types { application/json json; text/html html; }
    ${Array.from({ length: 12 }, (_, i) => `add_header x-edge-${i} ${word().repeat(4)};`).join(" ")}
    add_header x-request-id $request_id;
    add_header set-cookie "lb=$request_id; Path=/; Max-Age=600; Secure";
    location /accept { return 200 '{}'; }
    location /upload {
      client_body_buffer_size 1m; proxy_pass_request_body off; proxy_set_header content-length ""; proxy_pass ${upstream};
    }`;
}
