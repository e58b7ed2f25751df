// Draws a test that takes its target from a setting, and the place where the user has put that setting.

import { group, http, jmx, element } from "../../support/jmx.ts";
import { Random } from "../../support/random.ts";

/** The agents have the variables of the first two, and give the second to every locustfile. */
export const STEMS = { ofAgents: "shop", shared: "mall", ofUser: "stage" };

export const namesOf = (stem) => ({ name: `${stem.toUpperCase()}_URL`, odd: `${stem}-url` });

const reversed = (text) => [...text].toReversed().join("");

/**
 * Each way is an expression that gives the target or nothing. No reading of the text can find the name of a `hidden` one, so
 * only those may stop a run on a swarm.
 */
const javaScriptWays = (env) => ({
  member: ({ name }) => `${env}.${name}`,
  destructured: ({ name }) => `(() => { const { ${name}: url } = ${env}; return url; })()`,
  "odd name": ({ odd }) => `${env}["${odd}"]`,
  helper: ({ name }) => `((key) => ${env}[key])("${name}")`,
  joined: ({ stem }) => `${env}[["${stem}", "url"].join("_").toUpperCase()]`,
  "joined in a copy": ({ stem }) => `({ ...${env} })[["${stem}", "url"].join("_").toUpperCase()]`,
  listed: ({ stem }) => `Object.entries(${env}).find(([key]) => key.startsWith("${stem.toUpperCase()}_"))?.[1]`,
  hidden: ({ name }) => `${env}[[..."${reversed(name)}"].reverse().join("")]`,
  "hidden odd name": ({ odd }) => `${env}[[..."${reversed(odd)}"].reverse().join("")]`,
  "hidden and caught": ({ name }) =>
    `(() => { try { return ${env}[[..."${reversed(name)}"].reverse().join("")]; } catch {} })()`,
  "hidden in a copy": ({ name }) => `({ ...${env} })[[..."${reversed(name)}"].reverse().join("")]`,
  "hidden in a listing": ({ stem }) => `Object.entries(${env}).find(([key]) => /^${stem}.url$/i.test(key))?.[1]`,
});

const WAYS = {
  k6: javaScriptWays("__ENV"),
  artillery: javaScriptWays("process.env"),
  locust: {
    member: ({ name }) => `os.environ.get("${name}")`,
    getenv: ({ name }) => `os.getenv("${name}")`,
    "odd name": ({ odd }) => `os.environ.get("${odd}")`,
    joined: ({ stem }) => `os.getenv("_".join(["${stem}", "url"]).upper())`,
    "joined in a copy": ({ stem }) => `dict(os.environ).get("_".join(["${stem}", "url"]).upper())`,
    hidden: ({ name }) => `os.environ.get("${reversed(name)}"[::-1])`,
    "hidden odd name": ({ odd }) => `os.environ.get("${reversed(odd)}"[::-1])`,
    "hidden and caught": ({ name }) => `attempt(lambda: os.environ["${reversed(name)}"[::-1]])`,
    "hidden in a copy": ({ name }) => `dict(os.environ).get("${reversed(name)}"[::-1])`,
    "hidden in a listing": ({ name }) =>
      `next((url for key, url in os.environ.copy().items() if key[::-1] == "${reversed(name)}"), None)`,
  },
  jmeter: {
    member: ({ name }) => `System.getenv("${name}")`,
    "odd name": ({ odd }) => `System.getenv("${odd}")`,
    hidden: ({ name }) => `System.getenv(new StringBuilder("${reversed(name)}").reverse().toString())`,
    "hidden in a copy": ({ name }) =>
      `new HashMap(System.getenv()).get(new StringBuilder("${reversed(name)}").reverse().toString())`,
  },
};

/** Each of these puts the target into a tool's own configuration, and returns files and variables. */
const CONFIGURATIONS = {
  k6: {
    "config.json": ({ meant, fallback }) => ({ files: { "home/.config/k6/config.json": hostsOf(fallback, meant) } }),
    K6_CONFIG: ({ meant, fallback }) => ({
      files: { "own.json": hostsOf(fallback, meant) },
      env: { K6_CONFIG: "own.json" },
    }),
    K6_ITERATIONS: () => ({ env: { K6_ITERATIONS: "3" } }),
    K6_INCLUDE_SYSTEM_ENV_VARS: ({ name, meant }) => ({ env: { [name]: meant, K6_INCLUDE_SYSTEM_ENV_VARS: "false" } }),
  },
  artillery: {
    $env: ({ name, meant }) => ({ env: { [name]: meant }, target: `{{ $env.${name} }}` }),
    $processEnvironment: ({ name, meant }) => ({ env: { [name]: meant }, target: `{{ $processEnvironment.${name} }}` }),
    "an unnamed .env": ({ name, meant }) => ({ files: { ".env": `${name}=${meant}\n` } }),
    "--dotenv": ({ name, meant }) => ({ files: { ".env": `A=1\n${name}=${meant}\n` }, flags: ["--dotenv", ".env"] }),
    "--dotenv with carriage returns": ({ name, meant }) => ({
      files: { ".env": `A=1\r${name}=${meant}\r` },
      flags: ["--dotenv", ".env"],
    }),
  },
  locust: {
    "locust.conf": ({ meant }) => ({ files: { "locust.conf": `host = ${meant}\n` } }),
    "~/.locust.conf": ({ meant }) => ({ files: { "home/.locust.conf": `host = ${meant}\n` } }),
    "pyproject.toml": ({ meant }) => ({ files: { "pyproject.toml": `[tool.locust]\nhost = "${meant}"\n` } }),
    LOCUST_HOST: ({ meant, fallback }) => ({
      files: { "locust.conf": `host = ${fallback}\n` },
      env: { LOCUST_HOST: meant },
    }),
    "tags in locust.conf": () => ({ files: { "locust.conf": "tags = [other]\n" } }),
    "its own option in locust.conf": ({ meant }) => ({ files: { "locust.conf": `base = ${meant}\n` } }),
    "a file of settings": ({ name, meant }) => ({ files: { "settings.env": `${name}=${meant}\n` } }),
  },
  jmeter: {
    "user.properties": ({ meant }) => ({ files: { "user.properties": `base=${meant}\n` } }),
    "user.properties without =": ({ meant }) => ({
      files: { "user.properties": `base ${meant.replaceAll(":", "\\:")}\n` },
    }),
    "system.properties": ({ meant }) => ({ files: { "system.properties": `base=${meant}\n` } }),
  },
};

const hostsOf = (from, to) => JSON.stringify({ hosts: { [new URL(from).host]: new URL(to).host } });

/** Each kind returns its files, of which the first is the test. It sends two requests, unless its settings say otherwise. */
const TESTS = {
  k6: ({ read, isEarly, fallback, path }) => ({
    "script.js": `import http from "k6/http";
      export const options = { iterations: 2 };
      const base = () => ${read} || "${fallback}";
      const early = ${isEarly ? "base()" : "null"};
      export default function () { http.get((early || base()) + "${path}"); }`,
  }),
  artillery({ read, isEarly, fallback, path, target }) {
    const phases = [{ duration: 1, arrivalCount: 1 }];
    const step = { get: target ? { url: path } : { url: `{{ base }}${path}` } };
    const config = { target: target ?? fallback, phases, ...(!target && { processor: "./hooks.js" }) };
    const flow = [...(target ? [] : [{ function: "choose" }]), step, step];
    return {
      "test.yml": JSON.stringify({ config, scenarios: [{ flow }] }),
      "hooks.js": `const base = () => ${read} || "${fallback}";
        const early = ${isEarly ? "base()" : "null"};
        exports.choose = async (context) => { context.vars.base = early || base(); };`,
    };
  },
  locust: ({ read, isEarly, fallback, path }) => ({
    "locustfile.py": `import os
from locust import HttpUser, events, tag, task
if os.path.exists("settings.env"):
    os.environ.setdefault(*open("settings.env").read().strip().split("="))
events.init_command_line_parser.add_listener(lambda parser: parser.add_argument("--base", default=""))
def attempt(read):
    try:
        return read()
    except Exception:
        return None
def base():
    return ${read} or ""
early = ${isEarly ? "base()" : '""'}
class Buyer(HttpUser):
    host = "${fallback}"
    @tag("other")
    @task
    def buy(self):
        options = self.environment.parsed_options
        for _ in range(3 if options.tags else 2):
            self.client.get((options.base or early or base()) + "${path}")
        self.environment.runner.quit()
`,
  }),
  jmeter({ read, fallback, path }) {
    // BeanShell forgets a variable that is set to null.
    const script = `vars.put("base", java.util.Objects.toString(${read}, "\${__P(base,${fallback})}"));`;
    const choose = element("JSR223PreProcessor", "choose", { scriptLanguage: "beanshell", script });
    return { "plan.jmx": jmx(group({ loops: 2 }, choose, http(fallback, `\${base}${path}`))) };
  },
};

/** JMeter takes ten times as long as the others, so it gets only every 25th seed, and goes through its ways in turn. */
function drawJmeter(seed) {
  const ways = [...Object.keys(WAYS.jmeter), ...Object.keys(CONFIGURATIONS.jmeter)];
  const turn = seed / 25 - 1;
  const way = ways[turn % ways.length];
  const isOnSwarm = Math.floor(turn / ways.length) % 2 === 0;
  const run = { seed, kind: "jmeter", way, isConfigured: way in CONFIGURATIONS.jmeter, isOnSwarm, isSet: true };
  return {
    ...run,
    owner: "ofAgents",
    isEarly: false,
    mayStop: isOnSwarm && way.startsWith("hidden"),
    mayRefuse: false,
  };
}

export function draw(seed) {
  if (seed % 25 === 0) return drawJmeter(seed);
  const random = new Random(seed);
  const kind = random.pick(["k6", "k6", "locust", "locust", "artillery"]);
  const isConfigured = random.next() < 0.35;
  const way = random.pick(Object.keys((isConfigured ? CONFIGURATIONS : WAYS)[kind]));
  const isOnSwarm = random.next() < 0.6;
  const isSet = isConfigured || random.next() < 0.9;
  // An agent's variable is meant to apply if the user has none.
  const isOwn = isSet && !(isConfigured && kind === "locust" && way !== "a file of settings");
  const owner = isOwn || kind !== "locust" ? random.pick(Object.keys(STEMS)) : "ofUser";
  const isEarly = !isConfigured && random.next() < 0.25;
  // The command sees a read while the test loads, unless it is one of a copy.
  const mayStop = isOnSwarm && isSet && way.startsWith(isEarly ? "hidden in" : "hidden");
  // `run` leaves k6's own configuration to `loadswarm k6 run`.
  const mayRefuse = kind === "k6" && isConfigured && way !== "K6_ITERATIONS";
  return { seed, kind, way, isConfigured, isOnSwarm, isSet, owner, isEarly, mayStop, mayRefuse };
}

export function described({ seed, kind, way, isOnSwarm, isSet, owner, isEarly }) {
  const place = isOnSwarm ? `on a swarm (${owner})` : "alone";
  return `seed ${seed}: ${kind}, ${way}${isEarly ? " while loading" : ""}${isSet ? "" : ", unset"}, ${place}`;
}

/** Returns the files, the shell's variables and the tool's flags, and the name of the variable that the test reads. */
export function written({ kind, way, isConfigured, isSet, owner, isEarly }, { meant, fallback }, path) {
  const stem = STEMS[owner];
  const names = { stem, ...namesOf(stem) };
  const name = way.includes("odd name") ? names.odd : names.name;
  const setting = isConfigured
    ? CONFIGURATIONS[kind][way]({ name, meant, fallback })
    : { env: isSet ? { [name]: meant } : {} };
  const read = WAYS[kind][isConfigured ? "member" : way](names);
  const test = TESTS[kind]({ read, isEarly, fallback, path, target: setting.target });
  return { name, files: { ...test, ...setting.files }, env: setting.env ?? {}, flags: setting.flags ?? [] };
}
