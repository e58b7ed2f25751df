// Writes a drawn test in each tool's language. It has one request, or one line of code, for each use of a credential.

import { csv, element, group, http, jmx } from "../../support/jmx.ts";

const json = JSON.stringify;

/** The target fails each request below this path, and echoes the credential. */
export const pathOf = (index, use) => `/fail/${"abcdef"[index]}-${use.replace(" ", "-")}`;
export const readablePathOf = ({ common }) => `/shop/${common}/list`;
export const wholeOf = ({ source, value }) => (source === "connection" ? `postgres://app:${value}@db/shop` : value);
export const isSent = (use) => !["log", "throw", "result", "check"].includes(use);

const usesOf = ({ credentials }) =>
  credentials.flatMap((credential, i) => credential.uses.map((use) => ({ ...credential, use, path: pathOf(i, use) })));
const from = ({ credentials }, ...sources) => credentials.filter(({ source }) => sources.includes(source));
const loginOf = ({ credentials }, credential) =>
  `/login/${credentials.findIndex(({ name }) => name === credential.name)}`;

/** Returns the files and variables that hold the credentials, whatever the tool. */
export function inputsOf(run) {
  const pairs = (...sources) => from(run, ...sources).map((one) => [one.name, wholeOf(one)]);
  const lines = (source) => [["REGION", "north"], ...pairs(source)].map((pair) => `${pair.join("=")}\n`).join("");
  const [column = ["note", "none"]] = pairs("column");
  // The first row is not the only one, and Artillery and JMeter name the columns in the test.
  const header = run.kind === "plan" || run.kind === "k6" || run.kind === "locust" ? `user,${column[0]}\n` : "";
  return {
    env: { ...Object.fromEntries(pairs("shell", "connection")), [run.commonName]: run.common },
    flags: pairs("flag").flatMap((pair) => ["-e", pair.join("=")]),
    files: {
      "users.csv": `${header}ann,${column[1]}\nbob,${column[1]}\n`,
      "users.json": json([{ user: "ann", ...Object.fromEntries(pairs("member")) }]),
      ...(pairs("dotenv").length > 0 && { ".env": lines("dotenv") }),
      "shop.properties": lines("properties"),
    },
    column: column[0],
  };
}

/** Returns the request of a use. `join` concatenates texts and expressions, and `escaped` is the value for a URL. */
function requestOf({ use, path }, target, { text, value, escaped, join }) {
  const url = text(target + path);
  switch (use) {
    case "path":
    case "threshold":
      return { url: join(text(`${target}${path}/bot`), escaped, text("/me")) };
    case "query":
      return { url: join(text(`${target}${path}?code=`), escaped) };
    case "parameter":
      return { url: join(text(`${target}${path}?page=2&api_key=`), escaped) };
    case "user info":
      return { url: join(text("http://ann:"), escaped, text(`@${target.slice("http://".length)}${path}`)) };
    case "authorization":
      return { url, header: ["Authorization", join(text("Bearer "), value)] };
    case "cookie":
      return { url, header: ["Cookie", join(text("sid="), value)] };
    case "body":
      return { url, body: value };
    default:
      return { url, header: ["X-Note", value] };
  }
}

const inTemplate = (value, escaped = value) => ({ text: String, value, escaped, join: (...parts) => parts.join("") });
const inCode = (value, escaped) => ({ text: json, value, escaped, join: (...parts) => parts.join(" + ") });

function plan(run, target) {
  const login = (one) => ({ post: loginOf(run, one), capture: { [one.name]: { json: "$.value" } } });
  const steps = usesOf(run).map((one) => {
    const { source, name, use } = one;
    const variable = { secret: "secret.note", shell: `env.${name}`, flag: `env.${name}`, connection: `env.${name}` };
    const value = source === "literal" ? one.value : `{{ ${variable[source] ?? name} }}`;
    // A plan has no user info in a step's URL.
    if (use === "user info") return { get: one.path, auth: { basic: { username: "ann", password: value } } };
    const { url, header, body } = requestOf(one, "", inTemplate(value));
    const tags = use === "tag" && source !== "secret" ? { note: value } : undefined;
    return { post: url, headers: header && Object.fromEntries([header]), body, tags };
  });
  const readable = { get: readablePathOf(run), headers: { "X-Password": `{{ env.${run.commonName} }}` } };
  const flow = [...from(run, "capture").map(login), readable, ...steps];
  const document = {
    name: `seed-${run.seed}`,
    target,
    ...(from(run, "column").length > 0 && { data: { users: { csv: "users.csv" } } }),
    ...(from(run, "setup").length > 0 && { setup: from(run, "setup").map(login) }),
    scenarios: { visits: { executor: "per-vu-iterations", vus: 1, iterations: 1, flow } },
  };
  return { files: { "plan.json": json(document) } };
}

function k6(run, target) {
  const valueOf = ({ source, name, value }) =>
    ({
      secret: '(await secrets.get("note"))',
      number: "data.count",
      column: 'table.split("\\n")[1].split(",")[1]',
      member: `members[0].${name}`,
      setup: `data.${name}`,
      literal: json(value),
    })[source] ?? `__ENV.${name}`;
  const lineOf = (one) => {
    const value = `String(${valueOf(one)})`;
    if (one.use === "log") return `console.log("it is " + ${value}, encoding.b64encode("ann:" + ${value}));`;
    if (one.use === "check") return `check(1, { ["it is " + ${value}]: () => false });`;
    if (!isSent(one.use)) return "";
    const { url, header, body } = requestOf(one, target, inCode(value, `encodeURIComponent(${value})`));
    const headers = header ? `${json(header[0])}: ${header[1]}` : "";
    return `http.post(${url}, ${body ?? null}, { headers: { ${headers} }, tags: { ${one.use === "tag" ? `note: ${value}` : ""} } });`;
  };
  const having = (use) => usesOf(run).filter((one) => one.use === use);
  const isOfInit = ({ source }) => !["secret", "number", "setup"].includes(source);
  const thresholds = having("threshold")
    .filter(isOfInit)
    .map((one) => {
      const { url } = requestOf(one, target, inCode("", `encodeURIComponent(${valueOf(one)})`));
      return `["http_reqs{name:" + ${url} + "}"]: ["count==1"]`;
    });
  const script = `import http from "k6/http";
    import { check } from "k6";
    import encoding from "k6/encoding";
    import secrets from "k6/secrets";
    const table = open("./users.csv");
    const members = JSON.parse(open("./users.json"));
    export const options = { iterations: 1, thresholds: { ${thresholds} } };
    export async function setup() {
      const data = { ${from(run, "setup").map((one) => `${one.name}: http.post("${target}${loginOf(run, one)}").json("value")`)} };
      ${from(run, "number").length > 0 ? 'data.count = Number(await secrets.get("count"));' : ""}
      return { ...data, notes: [${having("result").map(valueOf)}] };
    }
    export default async function (data) {
      http.get("${target}${readablePathOf(run)}", { headers: { "X-Password": __ENV.${run.commonName} } });
      ${usesOf(run).map(lineOf).join("\n")}
      ${having("throw").length > 0 ? `throw new Error("it is " + [${having("throw").map(valueOf)}].join(" "));` : ""}
    }
    ${run.seed % 2 === 0 ? 'export const handleSummary = (data) => ({ "out/own.json": JSON.stringify(data) });' : ""}`;
  const outputs = ["--summary-export", "out/export.json", "--out", "json=out/all.json.gz", "--out", "csv=out/all.csv"];
  return { files: { "script.js": script }, outputs };
}

function artillery(run, target, { column }) {
  const isOfEnv = ({ source }) => ["shell", "dotenv", "connection"].includes(source);
  const steps = usesOf(run)
    .filter(({ use }) => isSent(use))
    .map((one) => {
      const value = one.source === "literal" ? one.value : `{{ ${isOfEnv(one) ? "$env." : ""}${one.name} }}`;
      if (one.use === "user info") return { get: { url: one.path, auth: { user: "ann", pass: value } } };
      const { url, header, body } = requestOf(one, "", inTemplate(value));
      return { post: { url, headers: header && Object.fromEntries([header]), body } };
    });
  const hasProcessor = run.kind === "processor";
  const flow = [
    ...from(run, "capture").map((one) => ({
      post: { url: loginOf(run, one), capture: { json: "$.value", as: one.name } },
    })),
    { get: { url: readablePathOf(run), headers: { "X-Password": `{{ $env.${run.commonName} }}` } } },
    ...steps,
    ...(hasProcessor ? [{ function: "finish" }] : []),
  ];
  const valuesOf = (use) =>
    usesOf(run).flatMap((one) => (one.use === use ? `${isOfEnv(one) ? "process.env" : "vars"}.${one.name}` : []));
  const hooks = `${from(run, "dotenv").length > 0 ? 'process.loadEnvFile(".env");' : ""}
  exports.finish = async ({ vars }) => {
    console.log("it is", ${valuesOf("log")});
    ${valuesOf("throw").length > 0 ? `throw new Error("it is " + [${valuesOf("throw")}].join(" "));` : ""}
  };`;
  const config = {
    target,
    phases: [{ duration: 1, arrivalCount: 1 }],
    payload: { path: "users.csv", fields: ["user", column] },
    ...(hasProcessor && { processor: "./hooks.js" }),
  };
  const files = { [`seed-${run.seed}.yml`]: json({ config, scenarios: [{ flow }] }), "hooks.js": hooks };
  return { files };
}

function locust(run, target) {
  const valueOf = ({ source, name, value }) =>
    ({
      column: 'TABLE[1].split(",")[1]',
      member: `MEMBERS[0]["${name}"]`,
      dotenv: 'DOTENV[1].split("=", 1)[1]',
      literal: json(value),
    })[source] ?? `os.environ.get("${name}", "")`;
  const lineOf = (one) => {
    const value = valueOf(one);
    if (one.use === "log") return `print("it is", ${value}); logging.warning("it is " + ${value})`;
    if (!isSent(one.use)) return "";
    const { url, header, body } = requestOf(one, target, inCode(value, `quote(${value}, safe="")`));
    return `self.client.post(${url}, data=${body ?? "None"}, headers={${header ? `${json(header[0])}: ${header[1]}` : ""}})`;
  };
  const thrown = usesOf(run).flatMap((one) => (one.use === "throw" ? valueOf(one) : []));
  const locustfile = `import json, logging, os
from urllib.parse import quote
from locust import HttpUser, task
TABLE = open("users.csv").read().split()
MEMBERS = json.load(open("users.json"))
${from(run, "dotenv").length > 0 ? 'DOTENV = open(".env").read().split()' : ""}
class Visitor(HttpUser):
    host = "${target}"
    is_done = False
    @task
    def visit(self):
        if self.is_done:
            return self.environment.runner and self.environment.runner.quit()
        self.is_done = True
        self.client.get("${readablePathOf(run)}", headers={"X-Password": os.environ.get("${run.commonName}", "")})
        ${usesOf(run).map(lineOf).join("\n        ")}
        ${thrown.length > 0 ? `raise ValueError("it is " + " ".join([${thrown}]))` : ""}
`;
  return {
    files: { "locustfile.py": locustfile },
    flags: run.mode === "debug" ? [] : ["--vus", "1", "--duration", "5m"],
  };
}

function jmeter(run, target, { column }) {
  const property = (kind, values) =>
    `<elementProp name="" elementType="${kind}">${Object.entries(values)
      .map(([name, value]) => `<stringProp name="${kind}.${name}">${value}</stringProp>`)
      .join("")}</elementProp>`;
  const list = (name, items) => `<collectionProp name="${name}">${items.join("")}</collectionProp>`;
  const get = (name, path, children = "") =>
    http(target, path)
      .replace('testname="get"', () => `testname="${name}"`)
      .replace("<hashTree></hashTree>", () => `<hashTree>${children}</hashTree>`);
  const samplers = usesOf(run).map((one) => {
    const { source, name, use } = one;
    const value = { literal: one.value, column: `\${${name}}`, defined: `\${${name}}` }[source] ?? `\${__P(${name})}`;
    if (use === "log") return get(`log\${__logn(it is ${value},OUT)}`, "/");
    const { url, header } = requestOf(one, "", inTemplate(value, `\${__urlencode(${value})}`));
    const headers =
      header && list("HeaderManager.headers", [property("Header", { name: header[0], value: header[1] })]);
    return get(
      use === "name" ? `as ${value}` : one.path,
      url,
      headers && element("HeaderManager", "headers", {}, "", headers),
    );
  });
  const defined = from(run, "defined").map(({ name, value }) => property("Argument", { name, value }));
  const variables = element("Arguments", "variables", {}, "", list("Arguments.arguments", defined));
  const path = readablePathOf(run);
  const test = jmx(variables, group({ loops: 1 }, csv("users.csv", `user,${column}`), get(path, path), ...samplers));
  return {
    files: { "plan.jmx": test },
    flags: ["-e", `${run.commonName}=${run.common}`],
    properties: "shop.properties",
  };
}

/** Each returns its `files`, of which the first is the test, its `flags`, and the flags of its own `outputs`. */
export const TOOLS = { plan, k6, artillery, processor: artillery, locust, jmeter };
