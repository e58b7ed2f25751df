// Draws a test with marked credentials: where each one comes from, and what the test does with it.

import { Random } from "../../../sim/base/random.ts";

/** A kind is drawn as often as it is listed. Those that start another program cost several times as much. */
const KINDS = [
  ..."plan k6 artillery processor ".repeat(7).split(" ", 28),
  "k6",
  "locust",
  "locust",
  "locust",
  "jmeter",
];

/** A test can put these values anywhere. `agent` is a variable that only the agent has. */
const SOURCES = {
  plan: ["secret", "shell", "flag", "column", "setup", "capture", "connection"],
  k6: ["secret", "shell", "flag", "column", "member", "setup", "number", "connection"],
  artillery: ["shell", "column", "capture", "connection"],
  processor: ["shell", "dotenv", "column", "capture", "connection"],
  locust: ["shell", "agent", "column", "dotenv", "member", "connection"],
  jmeter: ["flag", "properties", "column", "defined"],
};
const PARTS = ["path", "query", "header", "body"];
const USES = {
  plan: [...PARTS, "tag"],
  k6: [...PARTS, "tag", "check", "log", "throw", "result", "threshold"],
  artillery: PARTS,
  processor: [...PARTS, "log", "throw"],
  locust: [...PARTS, "log", "throw"],
  jmeter: ["path", "query", "header", "name", "log"],
};
/** A value that is written into one of these parts of a request is a credential only because it is there. */
const PLACES = {
  jmeter: ["parameter", "authorization"],
  others: ["parameter", "authorization", "cookie", "user info"],
};
const NAMES = ["API_TOKEN", "DB_PASSWORD", "CLIENT_SECRET", "FUNCTION_KEY", "accessToken", "apiKey", "passwd"];

/** The names of requests have these values of a credential's variable in them, and must stay readable. */
const COMMON = ["1", "200", "test", "admin", "orders", "checkout", "true"];

const ALPHABET = "abcdefghijkmnpqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ23456789";

/** Returns a value, and the parts of it that no output may have. No URL, JSON or HTML escape changes those. */
function marked(random, sign) {
  const marks = [0, 1].map(() => `${Array.from({ length: 7 }, () => random.pick([...ALPHABET])).join("")}7q`);
  return { value: marks.join(sign), marks };
}

/** All seeds share an agent, which has these. */
export const OF_THE_AGENT = {
  secret: marked(new Random(-1), "+/"),
  agent: marked(new Random(-2), "-"),
  number: { value: "7391846205", marks: ["7391846205"] },
};

export function draw(seed) {
  const random = new Random(seed);
  const kind = random.pick(KINDS);
  const modes = ["swarm", "swarm", "swarm", "local", "job", ...(kind === "jmeter" ? [] : ["debug"])];
  const mode = random.pick(modes);
  const some = (list, count) => [...new Set(Array.from({ length: count }, () => random.pick(list)))];
  const sources = SOURCES[kind].filter((source) => source !== "agent" || mode === "swarm");
  const planted = some(sources, 3).map((source, i) => ({
    source,
    name: `${["A", "B", "C"][i]}_${random.pick(NAMES)}`,
    // A connection string has its password percent-encoded, and the test uses all of it.
    ...(OF_THE_AGENT[source] ?? marked(random, source === "connection" ? "-" : random.pick(["", "-", "+/", "=", "@"]))),
    ...(source === "agent" && { name: "AGENTS_TOKEN" }),
    ...(source === "connection" && { name: "DATABASE_URL" }),
    uses: some(USES[kind], 3),
  }));
  // A Job's manifest has the test's own text, which `job` searches for a credential only by its name and place.
  const placed = some(PLACES[kind] ?? PLACES.others, mode === "job" ? 0 : 2).map((use) => ({
    source: "literal",
    ...marked(random, ""),
    uses: [use],
  }));
  // `job` would refuse every test that has this variable under the name of a credential.
  const commonName = mode === "job" ? "SHOP_MODE" : "SHOP_PASSWORD";
  const echo = random.pick(["plain", "url", "base64", "json", "html"]);
  return { seed, kind, mode, credentials: [...planted, ...placed], echo, common: random.pick(COMMON), commonName };
}

export function described({ seed, kind, mode, credentials }) {
  return `seed ${seed}: ${kind}, ${mode}, ${credentials.map(({ source, uses }) => `${source} in ${uses.join("+")}`).join(", ")}`;
}
