// Holds the k6 scripts that `npm run bench -- scripts` runs unchanged under both tools. They send to `__ENV.BASE`.

import { NEEDLE } from "../peers/target.ts";

const IMPORTS = 'import http from "k6/http";\nimport { check, sleep } from "k6";\n';

const REQUESTS = 550;
const URLS = 469;

/**
 * Has the shape of a script that was converted from a recording: one long function without loops, in which a third of
 * the requests have a check that is tagged with their URL.
 */
function recorded(): string {
  const checks = ["r.status === 200", "r.json().year === 1999", 'r.headers["Content-Type"].includes("json")'];
  const steps = Array.from({ length: REQUESTS }, (_, i) => {
    const n = i % URLS;
    const path = [`/api/movies/tt${1_000_000 + n}`, `/api/actors/nm${2_000_000 + n}`, `/api/movies?year=${1600 + n}`][
      n % 3
    ];
    const method = i % 50 === 0 ? "del" : i % 50 === 1 ? "put" : "get";
    const kind = (i / 3) % checks.length;
    const check =
      i % 3 === 0 ? `  check(res, { "check ${kind}": (r) => ${checks[kind]} }, { url: res.request.url });\n` : "";
    return `  res = http.${method}(base + "${path}");\n${check}  sleep(Math.random() * maxSleep);\n`;
  });
  return `${IMPORTS}export default function () {\n  const base = __ENV.BASE;\n  const maxSleep = 0;\n  let res;\n${steps.join("")}}\n`;
}

const GET_AND_CHECK = `${IMPORTS}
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
  const movie = http.get(\`\${__ENV.BASE}/movies/\${id}\`);
  check(movie, { "movie has its title": (r) => r.json().title === "${NEEDLE}" });
  const rated = http.post(__ENV.BASE + "/ratings", JSON.stringify({ id, stars: 1 + (__ITER % 5) }), {
    headers: { "Content-Type": "application/json", Authorization: "Bearer user-" + __VU },
  });
  check(rated, { "rating is 200": (r) => r.status === 200 });
}
`;

/** `goal` is the least multiple of k6's requests per CPU-second that loadswarm should reach. */
export const SPEED_SCRIPTS = [
  { key: "recorded", title: `${REQUESTS} requests`, source: recorded(), goal: 8 },
  { key: "get", title: "get and check", source: GET_AND_CHECK, goal: 6 },
  { key: "flow", title: "three steps", source: THREE_STEPS, goal: 6 },
] as const;

export const MANY_VUS = 10_000;

/** The VUs are spread over two targets, because one has too few connections for all of them. */
export const IDLE_VUS = `${IMPORTS}
export const options = { scenarios: { load: { executor: "per-vu-iterations", vus: ${MANY_VUS}, iterations: 3 } } };
export default function () {
  const res = http.get(__VU % 2 === 0 ? __ENV.BASE : __ENV.OTHER);
  check(res, { "status is 200": (r) => r.status === 200 });
  sleep(2);
}
`;

export const ONE_REQUEST = GET_AND_CHECK;
