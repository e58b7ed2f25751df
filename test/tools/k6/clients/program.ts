// Draws programs that log in and send requests, and writes a batch of them both for plain Node and as a script.

import { readFileSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { project } from "../../../support/line-client.ts";
import { Random } from "../../../support/random.ts";

export const USERS = 3;

const INSTALLED = join(import.meta.dirname, "../../../../node_modules");
const CLIENT = readFileSync(join(import.meta.dirname, "client.js"), "utf8");
const CLIENTS = ["fetch", "fetch", "axios", "got", "undici", "http2"];
const ENDING = ["whole", "empty", "large", "slow", "busy", "cut", "short", "large-cut"];

/** Each row has an action of client.js, the kinds of responses that it meets, and the clients that have it. */
const USES = [
  ["read", ENDING, CLIENTS],
  ["read", ["gzip", "deflate"], ["fetch"]],
  ["read", ["whole", "empty"], ["http2"]],
  ["get", [...ENDING, "gzip"], ["axios", "got"]],
  ["ignore", ENDING, ["fetch", "axios", "got", "undici"]],
  ["ignore", ["whole", "slow", "cut", "large"], ["http2"]],
  ["retry", ["busy", "cut"], CLIENTS],
  ["leave", ["endless", "events", "stalled"], CLIENTS],
  ["leave-later", ["endless", "events", "stalled"], ["fetch", "undici", "http2"]],
  ["abort-at-chunk", ["endless", "events"], CLIENTS],
  ["abort-then-read", ["whole"], ["fetch"]],
  ["give-up", ["stalled", "endless", "events"], CLIENTS],
  ["give-up-early", ["silent"], CLIENTS],
];

/** Each way to log in has code that does so, and code that undoes it for the next program. */
const LOGINS = [
  ["client.logIn(user);", 'client.logIn("");'],
  ['axios.defaults.headers.common["x-default"] = user;', 'delete axios.defaults.headers.common["x-default"];'],
  [
    'const id = axios.interceptors.request.use((config) => { config.headers["x-intercepted"] = user; return config; });',
    "axios.interceptors.request.eject(id);",
  ],
  [
    `const plain = globalThis.fetch;
    globalThis.fetch = async (url, init) => await plain(url, { ...init, headers: { ...init?.headers, "x-wrapped": user } });`,
    "globalThis.fetch = plain;",
  ],
  ["globalThis.loginStore = { user };", "delete globalThis.loginStore;"],
];

/** A client that gives up a body has failed, unless that is a stream of events. */
const isGivenUp = ({ action, kind }) => action.startsWith("give-up") && kind !== "events";

export function programOf(seed) {
  const random = new Random(seed);
  const steps = Array.from({ length: random.integer(2, 5) }, () => {
    const [action, kinds, clients] = random.pick(USES);
    const step = { action, kind: random.pick(kinds), client: random.pick(clients) };
    return { ...step, body: random.pick([undefined, "question"]), collects: random.next() < 0.3 };
  });
  const logins = LOGINS.filter(() => random.next() < 0.4);
  const calls = steps.map(
    (step, i) => `client.perform(${JSON.stringify(step)}, urlsOf("step=${i}&givesUp=${isGivenUp(step)}"))`,
  );
  const seen = random.next() < 0.3 ? `await Promise.all([${calls.join()}])` : `[await ${calls.join(", await ")}]`;
  return `import axios from "axios"; import * as client from "${random.pick(["sdk", "sdk", "./client.js"])}";
export default async function (user, origins) {
  const urlsOf = (query) => (kind, name) =>
    origins[name === "http2" ? 1 : 0] + "/" + kind + "?program=${seed}&user=" + user + "&" + query;
  ${logins.map(([start]) => start).join("\n  ")}
  await new Promise((resolve) => setTimeout(resolve, 20));
  const seen = ${seen};
  ${logins.map(([, end]) => end).join("\n  ")}
  ${steps.some(({ action }) => !/^(read|get|ignore|retry)$/.test(action)) ? 'seen.push(await (await fetch(urlsOf("")("closed"))).text());' : ""}
  return seen;
}`;
}

/** Returns a folder with `script.js`, and with `node.js`, which takes a user. Both print a line for each program. */
export function writeBatch(seeds) {
  const head = `${seeds.map((seed) => `import p${seed} from "./p${seed}.js";`).join("\n")}
    const programs = [${seeds.map((seed) => `[${seed}, p${seed}]`).join()}];
    const perform = async ([seed, program], user, origins) =>
      console.log("seen " + [seed, user, ...(await program(user, JSON.parse(origins)))].join(" | ") + " end");`;
  const scenario = { executor: "per-vu-iterations", vus: USERS, iterations: seeds.length, gracefulStop: "0s" };
  const file = project({
    "script.js": `import exec from "k6/execution"; ${head}
      export const options = { scenarios: { all: ${JSON.stringify(scenario)} } };
      export default async function () {
        exec.vu.metrics.tags.name = "program " + programs[__ITER][0];
        await perform(programs[__ITER], "user" + __VU, __ENV.ORIGINS);
      }`,
    "node.js": `${head}
      for (const program of programs) await perform(program, ...process.argv.slice(2));
      process.exit();`,
    "package.json": { type: "module" },
    "client.js": CLIENT,
    "node_modules/sdk/package.json": { type: "module", main: "index.js" },
    "node_modules/sdk/index.js": CLIENT,
    ...Object.fromEntries(seeds.map((seed) => [`p${seed}.js`, programOf(seed)])),
  });
  for (const name of ["axios", "got", "undici"])
    symlinkSync(join(INSTALLED, name), join(dirname(file), "node_modules", name));
  return dirname(file);
}
