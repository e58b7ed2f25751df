// Defines a site as real ones are, with TLS, HTTP/2, gzip, many headers, a cookie and pages, and the k6 scripts for it.

import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { Random } from "../../test/support/random.ts";
import { CHANGING, LIST_ITEMS, moviesOf, NONCE } from "./bodies.ts";

export interface SiteRow {
  readonly title: string;
  /** The ports of the site offer HTTP/2, except for `siteHttp1`. `plain` has no TLS and no gzip either. */
  readonly port: "site" | "siteHttp1" | "siteP384" | "siteRsa" | "plain";
  /** Our goal, as a multiple of k6's requests per CPU-second. */
  readonly goal: number;
  /** The body of the function that makes an iteration's requests. It returns whether the responses were right. */
  readonly code: string;
  readonly options?: object;
  /** The number of VUs, if it is not that of the other rows. */
  readonly vus?: number;
}

const ITEMS = 170;
const SMALL = 'return get("/small.json").json("id") === 0;';
/** The files in the folder `changing` differ near their end in every response, and those in `same` never do. */
type Kind = "same" | "changing";
const token = (kind: Kind): string => `get("/${kind}/page.html").html().find("input[name=csrf]").attr("value")`;
const links = (kind: Kind): string => `return get("/${kind}/page.html").html().find("a").size() === ${2 * ITEMS};`;
const items = (kind: Kind): string => `return get("/${kind}/list.json").json().items.length === ${ITEMS};`;
const movies = (kind: Kind, reading: string): string => `const r = get("/${kind}/movies.json"); ${reading}`;
const LENGTH = `return r.json().length === ${LIST_ITEMS};`;
const FEW = `const list = JSON.parse(r.body); return list.length === ${LIST_ITEMS} && list[3].id === 3;`;
const EVERY = "return r.json().every((movie) => movie.roles.length > 0);";
const BATCH = 'http.batch([1, 2, 3, 4, 5, 6].map((n) => ["GET", `${BASE}/small.json?n=${n}`, null, params]))';
const upload = (path: string): string =>
  `return http.post(BASE + "${path}", { f: http.file(file, "a.bin") }, params).status === 200;`;

const visit = (
  kind: Kind,
): string => `const login = http.post(BASE + "/accept", { user: "user" + __VU, password: "secret" }, params);
  const csrf = ${token(kind)};
  const assets = ${BATCH};
  const { items } = get("/${kind}/list.json").json();
  const headers = { ...params.headers, "Content-Type": "application/json", "X-Csrf-Token": csrf };
  const order = http.post(BASE + "/accept", JSON.stringify({ item: items[__ITER % ${ITEMS}].id }), { headers });
  return csrf === "abc" && [login, ...assets, order].every(({ status }) => status === 200);`;

const NEW_CONNECTIONS = { noVUConnectionReuse: true };

export const SITE_ROWS = {
  "site-visit": {
    title: "A whole visit, whose page and list repeat",
    port: "site",
    goal: 1.7,
    code: visit("same"),
    options: NEW_CONNECTIONS,
  },
  "site-visit-changing": {
    title: "A whole visit, whose page and list change",
    port: "site",
    goal: 1.6,
    code: visit("changing"),
    options: NEW_CONNECTIONS,
  },
  "site-https": { title: "A small JSON body over HTTP/1.1", port: "siteHttp1", goal: 3, code: SMALL },
  "site-http2": { title: "A small JSON body", port: "site", goal: 3, code: SMALL },
  "site-many-vus": { title: "A small JSON body with 1,000 VUs", port: "site", goal: 2, code: SMALL, vus: 1000 },
  "site-batch": { title: "A batch of six", port: "site", goal: 3, code: `return ${BATCH}[5].status === 200;` },
  "site-gzip-json": {
    title: "The length of a JSON list of 30 kB that repeats",
    port: "site",
    goal: 2,
    code: items("same"),
  },
  "site-gzip-json-changing": {
    title: "The length of that list if it changes",
    port: "site",
    goal: 2,
    code: items("changing"),
  },
  "site-json-path": {
    title: "One value of that list, by a selector",
    port: "site",
    goal: 2,
    code: 'return get("/changing/list.json").json("items.1.id") === 1;',
  },
  "site-html": {
    title: "A field at the top of a page of 50 kB that changes",
    port: "site",
    goal: 1.2,
    code: `return ${token("changing")} === "abc";`,
  },
  "site-html-whole": { title: "All links of a page of 50 kB that repeats", port: "site", goal: 8, code: links("same") },
  "site-html-whole-changing": {
    title: "All links of that page if it changes",
    port: "site",
    goal: 1,
    code: links("changing"),
  },
  "list-length": {
    title: "The length of a list of 41 kB that repeats",
    port: "plain",
    goal: 25,
    code: movies("same", LENGTH),
  },
  "list-length-changing": {
    title: "The length of that list if it changes",
    port: "plain",
    goal: 4.5,
    code: movies("changing", LENGTH),
  },
  "list-values": {
    title: "A few values of that changing list, through `JSON.parse(r.body)`",
    port: "plain",
    goal: 15,
    code: movies("changing", FEW),
  },
  "list-items": {
    title: "Every item of that changing list",
    port: "plain",
    goal: 3.3,
    code: movies("changing", EVERY),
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
  "site-handshake-p384": {
    title: "That with a P-384 intermediate",
    port: "siteP384",
    goal: 1.1,
    code: SMALL,
    options: NEW_CONNECTIONS,
  },
  "site-handshake-rsa": {
    title: "That with an RSA chain",
    port: "siteRsa",
    goal: 0.9,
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

/** Returns the locations that serve the files of `writeSite` without gzip. */
export function plainSiteOf(folder: string): string {
  const files = `root ${join(folder, "site")}; default_type application/json; open_file_cache max=9;`;
  return `location /same/ { ${files} } location /changing/ { ${files} ${CHANGING} }`;
}

/**
 * Writes the site's files, and returns the directives of its nginx server. nginx reads a whole upload only before it
 * passes the request on, so `/upload` asks `upstream` for the response, and nginx counts two requests.
 */
export function writeSite(folder: string, upstream: string): string {
  const random = new Random(1);
  const word = (): string => Array.from({ length: 7 }, () => random.pick([..."etaoinshrdlu"])).join("");
  const list = Array.from({ length: ITEMS }, (_, id) => {
    return {
      id,
      name: word(),
      price: id * 1.5,
      tags: [word(), word()],
      text: Array.from({ length: 12 }, word).join(" "),
    };
  });
  const cards = list.map(({ id, name, text }) => `<div class=card><a href=/p/${id}>${name}</a><p>${text}</p></div>`);
  const page = `<html><body><form><input name=csrf value=abc></form>${cards.join("").repeat(2)}`;
  const root = join(folder, "site");
  for (const kind of ["same", "changing"]) mkdirSync(join(root, kind), { recursive: true });
  // If root starts nginx, its worker reads the files as another user.
  chmodSync(folder, 0o711);
  writeFileSync(join(root, "small.json"), JSON.stringify(list[0]));
  const filesOf = (last: string): [string, string][] => [
    ["list.json", `{"items":${JSON.stringify(list)},"request":"${last}"}`],
    ["page.html", `${page}<p>${last}</p>`],
    ["movies.json", moviesOf(1, last)],
  ];
  for (const [name, text] of filesOf(NONCE)) writeFileSync(join(root, "changing", name), text);
  for (const [name, text] of filesOf("0".repeat(32))) {
    writeFileSync(join(root, "same", name), text);
    writeFileSync(join(root, "same", `${name}.gz`), gzipSync(text));
  }
  writeFileSync(join(root, "big.bin"), "x".repeat(1_000_000));
  writeFileSync(join(folder, "upload.bin"), "x".repeat(200_000));
  return `root ${root}; gzip_static on; open_file_cache max=9; keepalive_requests 1000; ssl_protocols TLSv1.3;
    types { application/json json; text/html html; }
    ${Array.from({ length: 12 }, (_, i) => `add_header x-edge-${i} ${word().repeat(4)};`).join(" ")}
    add_header x-request-id $request_id;
    add_header set-cookie "lb=$request_id; Path=/; Max-Age=600; Secure";
    location /changing { ${CHANGING} gzip on; gzip_types application/json; }
    location /accept { return 200 '{}'; }
    location /upload {
      client_body_buffer_size 1m; proxy_pass_request_body off; proxy_set_header content-length ""; proxy_pass ${upstream};
    }`;
}
