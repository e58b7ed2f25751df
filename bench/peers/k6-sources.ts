// Holds the k6 scripts of the workloads. They send to `__ENV.BASE`.

import { CATALOG_PATH, CHECKED_ITEM, LIST_ITEMS, NEEDLE, RECORDED_URLS, titleOf } from "./bodies.ts";
import type { Workload } from "./workloads.ts";

export const IMPORTS = 'import http from "k6/http";\nimport { check, sleep } from "k6";\n';

const REQUESTS = 550;

/**
 * Costs what `benchmark-k6-cluster.js` of retaildevcrews/k6labs costs. That script was converted from a recording: one
 * long function without loops, in which a third of the requests parse their response for a check that is tagged with
 * their URL. Half of those checks expect another length than that of the target's lists, and fail.
 */
function recorded(listItems: number): string {
  const steps = Array.from({ length: REQUESTS }, (_, i) => {
    const n = i % RECORDED_URLS;
    const path = [`movies?pageSize=100&page=${n}`, `actors/nm${2_000_000 + n}`, `movies/tt${1_000_000 + n}`][n % 3];
    const method = i < 4 && n % 3 > 0 ? ["del", "put"][i % 2] : "get";
    const condition =
      i < 4 ? "status: (r) => r.status === 200" : `length: (r) => r.json().length === ${i % 2 ? listItems : 100}`;
    const check = i < 4 || n % 3 === 0 ? `  check(res, { ${condition} }, { url: res.request.url });\n` : "";
    return `  res = http.${method}(base + "/api/${path}");\n${check}  sleep(Math.random() * maxSleep);\n`;
  });
  return `${IMPORTS}export default function () {\n  const base = __ENV.BASE;\n  let maxSleep = 0;\n  let res;\n${steps.join("")}}\n`;
}

export const GET_AND_CHECK = `${IMPORTS}
export default function () {
  const res = http.get(__ENV.BASE + "/");
  check(res, { "status is 200": (r) => r.status === 200 });
}
`;

const THREE_STEPS = `${IMPORTS}
export default function () {
  const found = http.get(__ENV.BASE + "/search");
  check(found, { "search is 200": (r) => r.status === 200 });
  const id = found.json("id");
  const movie = http.get(\`\${__ENV.BASE}/movies/\${id}\`, { tags: { name: "movie" } });
  check(movie, { "movie has its title": (r) => r.json().title === "${NEEDLE}" });
  const rated = http.post(__ENV.BASE + "/ratings", JSON.stringify({ id, stars: 1 + (__ITER % 5) }), {
    headers: { "Content-Type": "application/json", Authorization: "Bearer user-" + __VU },
  });
  check(rated, { "rating is 200": (r) => r.status === 200 });
}
`;

const BARE = `${IMPORTS}
export default function () {
  http.get(__ENV.BASE + "/");
}
`;

function catalogCheck(title: string): string {
  return `${IMPORTS}
export default function () {
  check(http.get(__ENV.BASE + "${CATALOG_PATH}"), {
    "status is 200": (r) => r.status === 200,
    "item has its title": (r) => ${title} === "${titleOf(CHECKED_ITEM)}",
  });
}
`;
}

/** With a selector, k6 searches the bytes too and does not build the document. */
export const CATALOG_BY_SELECTOR = catalogCheck(`r.json("items.${CHECKED_ITEM}.title")`);

const TEMPLATED = `${IMPORTS}import exec from "k6/execution";
export default function () {
  const res = http.get(\`\${__ENV.BASE}/movies/\${exec.scenario.iterationInTest}\`, { tags: { name: "movie" } });
  check(res, { "movie has its title": (r) => r.status === 200 && r.body.includes("${NEEDLE}") });
}
`;

/** Gets one URL, or a URL that was never seen, with or without a name tag. */
export function getItem(urls: "one" | "named" | "distinct"): string {
  return `${IMPORTS}
export default function () {
  const id = ${urls === "one" ? "1" : "Math.floor(Math.random() * 1e6)"};
  const res = http.get(\`\${__ENV.BASE}/item/\${id}\`, { tags: { ${urls === "named" ? 'name: "item"' : ""} } });
  check(res, { found: (r) => r.status === 200 });
}
`;
}

/** This is a script as people write it, in which the URL, a header and the body differ for each request. */
export const TYPICAL = `import http from "k6/http";
import { check, group } from "k6";
import { Trend } from "k6/metrics";
const waiting = new Trend("order_waiting", true);
export default function () {
  group("order", () => {
    const id = Math.floor(Math.random() * 1e6);
    const body = JSON.stringify({ item: id, quantity: 1 + (__ITER % 5), note: \`order \${__ITER} of user \${__VU}\` });
    const res = http.post(\`\${__ENV.BASE}/items/\${id}/orders\`, body, {
      headers: { "Content-Type": "application/json", "X-Request-Id": \`\${__VU}-\${__ITER}\` },
      tags: { name: "order" },
    });
    check(res, {
      "status is 200": (r) => r.status === 200,
      "is JSON": (r) => r.headers["Content-Type"].includes("json"),
      "has the title": (r) => r.json("title") === "${NEEDLE}",
    });
    waiting.add(res.timings.waiting);
  });
}
`;

export const K6_SOURCES: Readonly<Partial<Record<Workload, string>>> = {
  bare: BARE,
  flow: THREE_STEPS,
  json: catalogCheck(`r.json().items[${CHECKED_ITEM}].title`),
  open: TEMPLATED,
  "script-typical": TYPICAL,
  "script-long": recorded(10),
  "script-changing": recorded(LIST_ITEMS),
  "script-repeating": recorded(LIST_ITEMS),
  "script-failing": recorded(10),
};
