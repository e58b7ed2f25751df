// Writes a drawn run as a test of each kind. Each checks the content and expects a 404 in its tool's own way.

import { element, group, http, jmx } from "../support/jmx.ts";

const RENEW_EVERY = "5s";

/** `load` is a scenario in the form that plans and k6 share, and `key` is a template or the key itself. */
export function planOf({ harm, odd, thresholds }, { target, load, key, timeout }) {
  const flow = [
    { get: `/items?key=${key}`, name: "items", expect: { body: "plenty" }, capture: { id: { json: "$.id" } } },
    ...(odd.includes("expected 404") ? [{ get: "/gone", expect: { status: 404 } }] : []),
    { get: "/orders/{{ id }}", name: "order", timeout },
    ...(harm?.name === "step that is never reached" ? [{ if: "id == 8", flow: [{ get: "/", name: "checkout" }] }] : []),
  ];
  const renewal = { setup: [{ post: "/login", capture: { token: { json: "$.token" } } }], renewEvery: RENEW_EVERY };
  const scenarios = { visits: { ...load, flow } };
  return { name: "p", target, scenarios, thresholds, ...(odd.includes("faltering renewal") && renewal) };
}

/** The command finds the files and variables that a test names in full, and cannot find one whose name is computed. */
const EXTRA = { file: '"ex" + "tra" + suffix', variable: '"SHOP" + suffix' };

/** A package that cannot be loaded twice in one thread, and keeps its user in the module. */
const SDK = {
  "node_modules/sdk/package.json": '{ "name": "sdk", "version": "1.0.0", "main": "index.js" }',
  "node_modules/sdk/index.js": `require("node:http");
    Object.defineProperty(String.prototype, "shouted", { get() { return this; } });
    let user; exports.login = (name) => { user = name; }; exports.user = () => user;`,
};

function assertion(field, pattern, ignoresStatus = false) {
  const values = { "Assertion.test_field": `Assertion.${field}`, "Assertion.assume_success": ignoresStatus };
  const patterns = `<collectionProp name="Asserion.test_strings"><stringProp name="0">${pattern}</stringProp></collectionProp>`;
  return element(
    "ResponseAssertion",
    pattern,
    values,
    "",
    `${patterns}<intProp name="Assertion.test_type">16</intProp>`,
  );
}

/**
 * Each kind returns its `files`, of which the first is the test, the `flags` of `run`, and its tool's `command`. `when` returns
 * its text if the run has that harm or oddity. Those without `load` make `visits` with one user.
 */
export const TOOLS = {
  plan: (run, settings) => ({
    files: { "plan.json": JSON.stringify(planOf(run, { ...settings, key: "{{ env.SHOP_KEY }}" })) },
  }),

  k6({ thresholds, odd }, { target, load, timeout, when }) {
    const ext = odd.includes("faltering renewal") ? { loadswarm: { renewEvery: RENEW_EVERY } } : undefined;
    const visits = { ...load, ...(load.maxVUs && { preAllocatedVUs: load.maxVUs }) };
    const script = `import http from "k6/http";
      import { check } from "k6";
      ${when("shared package", 'import sdk from "sdk";')}
      export const options = ${JSON.stringify({ scenarios: { visits }, thresholds, ext })};
      ${when("faltering renewal", `export const setup = () => ({ token: http.post("${target}/login").json("token") });`)}
      export default function () {
        ${when("shared package", "if (__ITER === 0) sdk.login(__VU);")}
        ${when("variable left behind", `const suffix = "_region".toUpperCase(); __ENV[${EXTRA.variable}];`)}
        const items = http.get("${target}/items?key=" + __ENV.SHOP_KEY, { tags: { name: "items" } });
        check(items, { "in stock": ({ body }) => body.includes("plenty") });
        ${when("code that throws", 'if (__ITER % 3 === 1) throw new Error("broken");')}
        ${when("expected 404", `http.get("${target}/gone", { responseCallback: http.expectedStatuses(404) });`)}
        http.get("${target}/orders/" + items.json("id")${when("shared package", " + `?vu=${__VU}&user=${sdk.user()}`")}, { timeout: "${timeout}", tags: { name: "order" } });
      }`;
    return { files: { "script.js": script, ...when("shared package", SDK) }, command: ["k6", "run", "script.js"] };
  },

  artillery({ seed }, { target, visits, timeout, when }) {
    const code = [
      when("code that throws", 'if (++calls === 3) throw new Error("broken");'),
      when("file left behind", `const suffix = ".txt".trim(); require("node:fs").existsSync(${EXTRA.file});`),
      when("variable left behind", `const suffix = "_region".toUpperCase(); process.env[${EXTRA.variable}];`),
    ].join("");
    // A file without a processor becomes a plan, and one with a processor runs as a script.
    const hasProcessor = code !== "" || seed % 2 === 0;
    const items = { url: "/items?key={{ $env.SHOP_KEY }}", name: "items", capture: { json: "$.id", as: "id" } };
    const loop = [
      ...(hasProcessor ? [{ function: "prepare" }] : []),
      { get: { ...items, expect: [{ jmespath: "stock == 'plenty'" }] } },
      ...when("expected 404", [{ get: { url: "/gone", expect: [{ statusCode: 404 }] } }]),
      { get: { url: "/orders/{{ id }}", name: "order" } },
    ];
    const config = {
      target,
      phases: [{ duration: 1, arrivalCount: 1 }],
      http: { timeout: Number.parseInt(timeout) },
      plugins: { expect: {} },
      ...(hasProcessor && { processor: "./hooks.js" }),
    };
    const test = JSON.stringify({ config, scenarios: [{ flow: [{ loop, count: visits }] }] });
    const hooks = `let calls = 0; exports.prepare = async () => { ${code} };`;
    return { files: { "test.yml": test, "hooks.js": hooks }, command: ["artillery", "run", "test.yml"] };
  },

  locust(_, { target, visits, timeout, when }) {
    const gone = `with self.client.get("/gone", catch_response=True) as gone:
            gone.success() if gone.status_code == 404 else gone.failure("not gone")`;
    const locustfile = `import os
from locust import HttpUser, task
class Visitor(HttpUser):
    host = "${target}"
    visits = 0
    @task
    def visit(self):
        self.visits += 1
        if self.visits > ${visits}:
            return self.environment.runner.quit()
        ${when("file left behind", `suffix = ".txt".strip(); os.path.exists(${EXTRA.file})`)}
        ${when("variable left behind", `suffix = "_region".upper(); os.environ.get(${EXTRA.variable})`)}
        with self.client.get("/items?key=" + os.environ["SHOP_KEY"], name="items", catch_response=True) as items:
            if "plenty" not in (items.text or ""):
                items.failure("not in stock")
        ${when("code that throws", "assert self.visits % 3 != 1")}
        ${when("expected 404", gone)}
        self.client.get(f"/orders/{items.json()['id']}", name="order", timeout=${Number.parseInt(timeout)})
`;
    const command = ["locust", "-f", "locustfile.py", "--headless", "-u", "1", "-t", "5m"];
    return { files: { "locustfile.py": locustfile }, flags: ["--vus", "1", "--duration", "5m"], command };
  },

  jmeter(_, { target, visits, timeout, key, when }) {
    const get = (name, path, children = "", timeoutMs = 0) =>
      http(target, path, { timeoutMs })
        .replace('testname="get"', `testname="${name}"`)
        .replace("<hashTree></hashTree>", () => `<hashTree>${children}</hashTree>`);
    const values = { refname: "id", regex: '"id":(\\d+)', template: "$1$", match_number: 1, default: "none" };
    const named = Object.entries(values).map(([name, value]) => [`RegexExtractor.${name}`, value]);
    const ofItems = assertion("response_data", "plenty") + element("RegexExtractor", "id", Object.fromEntries(named));
    const plan = group(
      { loops: visits },
      get("items", `/items?key=${key}`, ofItems),
      when("expected 404", get("gone", "/gone", assertion("response_code", "404", true))),
      get("order", "/orders/${id}", "", 1000 * Number.parseInt(timeout)),
    );
    return { files: { "plan.jmx": jmx(plan) }, command: ["jmeter", "-n", "-t", "plan.jmx"] };
  },
};
