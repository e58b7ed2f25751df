// Holds the k6 scripts of the workloads. They send to `__ENV.BASE`.

import { CATALOG_PATH, CHECKED_ITEM, NEEDLE, titleOf } from "./bodies.ts";
import type { Workload } from "./workloads.ts";

export const IMPORTS = 'import http from "k6/http";\nimport { check, sleep } from "k6";\n';

const REQUESTS = 550;
const URLS = 467;

/**
 * Costs what `benchmark-k6-cluster.js` of retaildevcrews/k6labs costs. That script was converted from a recording: one
 * long function without loops, in which a third of the requests parse their response for a check that is tagged with
 * their URL. Half of those checks expect another length than the target's ten, and fail.
 */
function recorded(): string {
  const steps = Array.from({ length: REQUESTS }, (_, i) => {
    const n = i % URLS;
    const path = [`movies?pageSize=10&year=${1600 + n}`, `actors/nm${2_000_000 + n}`, `movies/tt${1_000_000 + n}`][
      n % 3
    ];
    const method = i < 4 ? ["del", "put"][i % 2] : "get";
    const condition =
      i < 4 ? "status: (r) => r.status === 200" : `length: (r) => r.json().length === ${i % 2 ? 10 : 100}`;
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

export const K6_SOURCES: Readonly<Partial<Record<Workload, string>>> = {
  bare: BARE,
  flow: THREE_STEPS,
  json: catalogCheck(`r.json().items[${CHECKED_ITEM}].title`),
  open: TEMPLATED,
  "script-get": GET_AND_CHECK,
  "script-flow": THREE_STEPS,
  "script-long": recorded(),
  "script-failing": recorded(),
};
