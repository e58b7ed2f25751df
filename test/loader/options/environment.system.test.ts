// Tests which of the shell's variables travel with code that copies or lists them.

import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import "../../../node/tools/table.ts";
import { load } from "../../../node/loader/load.ts";
import { scriptFile } from "../../engine/sandbox/support.ts";
import { IS_NIGHTLY } from "../../support/nightly.ts";
import { LOCUST_2 } from "../../support/python.ts";

const WANTED = { SHOP_URL: "wanted", tenant: "blue" };
const SHELL = {
  ...WANTED,
  PATH: process.env.PATH,
  CLOUD_SECRET: "s",
  SECRET: "s",
  URL_OF_SHOP: "s",
  LOADSWARM_TOKEN: "s",
};
const FILES = {
  "defaults.json": '{ "SHOP_URL": "fallback", "tenant": "none" }',
  "node_modules/schema/index.js": `require("node:os");
    exports.read = (shape) => Object.entries({ ...process.env }).filter(([name]) => name in shape);`,
};

/** `ENV` stands for the variables, and `READ` for the text of defaults.json. */
const IN_ITERATION = [
  'const config = { SHOP_URL: "fallback", tenant: "none", ...ENV };',
  "const config = Object.assign({}, ENV); use(config.SHOP_URL, config.tenant);",
  "const { SHOP_URL, tenant } = Object.fromEntries(Object.entries(ENV)); use(SHOP_URL, tenant);",
  "const { tenant, ...rest } = ENV; use(tenant, rest.SHOP_URL);",
  'use(Object.keys(ENV).filter((name) => name.startsWith("SHOP_") || /^tenant$/.test(name)));',
  "const all = ENV; use(all.SHOP_URL, all.tenant);",
  'use("tenant\\nSHOP_URL".split("\\n").map((name) => ENV[name]));',
];
const AT_INIT = [
  "use({ ...JSON.parse(READ), ...ENV });",
  "use(Object.assign({}, ENV, JSON.parse(READ)));",
  'use(require("schema").read({ SHOP_URL: String, tenant: String }));',
  'const { SHOP_URL, tenant } = { ...ENV }; if (!SHOP_URL || !tenant) throw new Error("unset");',
];
const rowsOf = (all) => all.filter((_, i) => IS_NIGHTLY || i % 2 === 0);
const USE = "const use = console.debug;";
const YAML = `config: { target: "http://127.0.0.1:9", processor: ./p.js, phases: [{ duration: 1, arrivalCount: 1 }] }
scenarios: [{ flow: [{ function: run }] }]`;

async function sentWith(name, files, options = {}, origin = "user", env = SHELL) {
  const file = join(dirname(scriptFile("", { ...FILES, ...files })), name);
  const loaded = await load(file, options, { env, origin });
  assert.ok(loaded.ok, JSON.stringify(loaded.diagnostics));
  const { script, locust } = JSON.parse(loaded.document);
  const { LOADSWARM_REPLACEABLE: _, ...sent } = (script ?? locust).env ?? {};
  return sent;
}

const ofK6 = (init, body) => ({
  "k6.js": `${USE} ${init}; export default () => { ${body} };`
    .replace(/\bENV\b/, "__ENV")
    .replace("READ", 'open("defaults.json")'),
});
const ofArtillery = (init, body) => ({
  "test.yml": YAML,
  "p.js": `${USE} ${init}; exports.run = async () => { ${body} };`
    .replace(/\bENV\b/, "process.env")
    .replace("READ", 'require("fs").readFileSync(__dirname + "/defaults.json", "utf8")'),
});

for (const [name, filesOf] of Object.entries({ "k6.js": ofK6, "test.yml": ofArtillery }))
  describe(`${name} gets the variables that it names, and no others`, { concurrency: 2 }, () => {
    for (const code of rowsOf(IN_ITERATION))
      it(`in an iteration: ${code}`, async () => assert.deepEqual(await sentWith(name, filesOf("", code)), WANTED));
    for (const code of rowsOf(AT_INIT))
      it(`at the start: ${code}`, async () => assert.deepEqual(await sentWith(name, filesOf(code, "")), WANTED));
    it("but not for a word alone", async () =>
      assert.deepEqual(await sentWith(name, filesOf("", "use({ SHOP_URL: ENV.tenant })")), { tenant: "blue" }));
  });

for (const code of [
  "use(Object.fromEntries(Object.entries(ENV).map(([k, v]) => [k.toLowerCase(), v])).shop_url, 'tenant', 'secret')",
  "use(Object.keys(ENV).map((name) => use.camelCase(name)), 'shopUrl', 'tenant')",
  "const all = { ...ENV }; for (const each of ['shop']) use(all[`${each.toUpperCase()}_URL`], all.tenant, '_SECRET')",
])
  it(`a script gets those whose name it converts or puts together: ${code}`, async () =>
    assert.deepEqual(await sentWith("k6.js", ofK6("", code)), WANTED));

const OF_ONE_WORD = { ...SHELL, STAGE: "staging", PAYMENTS: "sk_live_4f9a1c77e2b04d5f", EDITOR: "vi" };

it("a script that lowers the case of all names gets one of a single word, unless it holds a credential", async () => {
  const code = `const all = Object.fromEntries(Object.entries(ENV).map(([k, v]) => [k.toLowerCase(), v]));
    use(all.stage, "secret", "payments", "path")`;
  assert.deepEqual(await sentWith("k6.js", ofK6("", code), {}, "user", OF_ONE_WORD), { STAGE: "staging" });
});

it("a locustfile that lowers the case of all names does too", { skip: LOCUST_2.skip }, async () => {
  const source = `import os\nfrom locust import User, task\nclass Visitor(User):\n    @task\n    def visit(self):
        print({k.lower(): v for k, v in os.environ.items()}["stage"], "secret", "payments", "path")\n`;
  const [files, options] = [{ "locustfile.py": source }, { python: LOCUST_2.python }];
  assert.deepEqual(await sentWith("locustfile.py", files, options, "user", OF_ONE_WORD), { STAGE: "staging" });
});

for (const head of [
  "const { env } = process",
  'const { env } = require("node:process")',
  'const env = process["env"]',
  'const own = require("process"); const env = own.env',
])
  it(`a processor gets them after ${head}`, async () =>
    assert.deepEqual(await sentWith("test.yml", ofArtillery(head, "use(env.SHOP_URL, env.tenant)")), WANTED));

it("a processor gets those that the test's file names, and those of a copy of $env", async () => {
  const files = {
    "test.yml": YAML.replace("config: {", "config: { variables: { name: SHOP_URL },"),
    "p.js": "exports.run = async ({ vars }) => console.log(vars.$env[vars.name], { ...vars.$env }.tenant);",
  };
  assert.deepEqual(await sentWith("test.yml", files), WANTED);
});

it("a script that agents publish gets no variable of their machines for a word", async () =>
  assert.deepEqual(await sentWith("k6.js", ofK6("use({ PATH: 1, tenant: 2, ...ENV })", ""), {}, "agent"), {
    tenant: "blue",
  }));

describe("a locustfile gets the variables that it names, and no others", { skip: LOCUST_2.skip }, () => {
  for (const code of [
    'config = dict(dict(SHOP_URL="fallback", tenant="none"), **os.environ)',
    "config = types.SimpleNamespace(**os.environ); print(config.SHOP_URL, config.tenant)",
    'print("{SHOP_URL}/{tenant}".format(**os.environ))',
    'print(os.path.expandvars("$SHOP_URL/${tenant}"))',
    'print({k.lower(): v for k, v in os.environ.items()}["shop_url"], "tenant", "secret")',
    'print([dict(os.environ)[f"{each.upper()}_URL"] for each in ["shop"]], "tenant", "_SECRET")',
    "print({**DEFAULTS, **os.environ.copy()})",
  ])
    it(code, async () => {
      const defaults = 'DEFAULTS = json.loads((pathlib.Path(__file__).parent / "defaults.json").read_text())';
      const source = `import json, os, pathlib, types\nfrom locust import User, task\n${code.includes("DEFAULTS") ? defaults : ""}
class Visitor(User):\n    @task\n    def visit(self):\n        ${code}\n`;
      assert.deepEqual(
        await sentWith("locustfile.py", { "locustfile.py": source }, { python: LOCUST_2.python }),
        WANTED,
      );
    });
});

it(
  "a locustfile gets an address whose name it joins of words, and no credential",
  { skip: LOCUST_2.skip },
  async () => {
    const source = `import os\nfrom locust import User, task\nclass Visitor(User):\n    @task\n    def visit(self):
        for parts in [("auth", "host"), ("keycloak", "url"), ("api", "key")]: os.getenv("_".join(parts).swapcase())\n`;
    const addresses = { AUTH_HOST: "auth", KEYCLOAK_URL: "http://keycloak" };
    const [files, shell] = [{ "locustfile.py": source }, { ...SHELL, ...addresses, API_KEY: "s" }];
    assert.deepEqual(await sentWith("locustfile.py", files, { python: LOCUST_2.python }, "user", shell), addresses);
  },
);
