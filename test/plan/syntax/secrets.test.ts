// Tests that default names and diagnostics show no credentials, and that thresholds still find their steps.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parsePlan } from "../../../node/plan/parse.ts";
import { toDiagnostics } from "../../../node/plan/syntax/diagnostics.ts";
import {
  isCredentialName,
  isSureName,
  looksRandom,
  maskConnectionStrings,
  maskName,
  maskText,
  maskUrl,
} from "../../../node/plan/syntax/secrets.ts";
import type { RequestStep } from "../../../node/plan/types.ts";
import { forSeeds } from "../../support/random.ts";
import { errorsOf, flow, plan } from "../plan-text.ts";

const CREDENTIALS =
  "key api_key apiKey APIKEY x-api-key api%5Fkey token access_token accessToken secret client_secret password user[password] password_confirmation pwd sig signature X-Amz-Signature X-Amz-Credential AWSAccessKeyId authorization Proxy-Authorization auth cookie set-cookie JSESSIONID key2".split(
    " ",
  );
const INNOCENT =
  "keyword keys monkey author authority design passenger bypass token_type max_tokens pageToken sort_key secretary q id".split(
    " ",
  );

test("names of credentials are told from innocent ones", () => {
  assert.deepEqual(
    CREDENTIALS.filter((name) => !isCredentialName(name)),
    [],
  );
  assert.deepEqual(INNOCENT.filter(isCredentialName), []);
});

test("masking a URL replaces the values of credentials and nothing else", () => {
  forSeeds(300, (random) => {
    const pairs = Array.from({ length: random.integer(1, 6) }, () => ({
      name: random.pick(random.pick([CREDENTIALS, INNOCENT])),
      value: random.pick(["a", "a b", "YQ==", "a/b+c", "%26", 'a"b', "a,b}", "x{{ vu }}"]),
    }));
    const written = pairs.map(({ name, value }) => `${name}=${value}`);
    const masked = pairs.map(({ name, value }) => `${name}=${CREDENTIALS.includes(name) ? "***" : value}`);
    assert.equal(maskUrl(`/p?${written.join("&")}`), `/p?${masked.join("&")}`);
  });
  assert.equal(maskUrl("/p?token={{ token }}&key="), "/p?token={{ token }}&key=");
  assert.equal(maskUrl("/login?next=/p?token=a"), "/login?next=/p?token=***");
  assert.equal(maskUrl("http://ada:pw@{{ host }}/"), "http://***@{{ host }}/");
});

test("a plain key is masked in a tag only if it looks random", () => {
  for (const [name, expected = name] of [
    ["/search?key=a"],
    ["http://shop.test/search?key=red%20shoes&project_key=shop"],
    ["/maps?key=AIza4f9a1c77e2", "/maps?key=***"],
    ["/maps?api_key=a", "/maps?api_key=***"],
  ])
    assert.equal(maskName(name!), expected);
});

test("a plan's own credentials are masked in the names of its steps and checks, which stay apart", () => {
  const [a, b] = ["4f9a1c77e2b0", "7c2e9b11d4a8"];
  const headers = { Authorization: `Bearer ${a}`, "X-Api-Key": b };
  const expect = { that: [`"${a}" != ""`, `"${b}" != ""`] };
  for (const [steps, expected] of [
    [
      [{ get: `/hooks/${a}`, headers }, { get: `/hooks/${b}` }],
      ["GET /hooks/***", "GET /hooks/*** #2"],
    ],
    [[{ get: "/", name: `as ${a}`, headers, expect }], ["as ***", 'as ***: "***" != ""', 'as ***: "***" != "" #2']],
  ]) {
    const parsed = parsePlan(flow(...steps!));
    assert.ok(parsed.ok, JSON.stringify(parsed));
    const named = (parsed.plan.scenarios[0]!.flow as RequestStep[]).flatMap((step) => [step, ...step.checks]);
    assert.deepEqual(
      named.map(({ name }) => name),
      expected,
    );
  }
});

test("the names of checks show no credentials", () => {
  const expect = {
    json: { "$.auth.token": "SECRET", "$.pin": 1234, "$.next": "/?sig=SECRET", "$.title": "Alien" },
    body: '"password": "SECRET"',
    headers: { "X-Api-Key": "SECRET", location: "/cb?id_token=SECRET&a=1" },
  };
  const parsed = parsePlan(flow({ get: "/", name: "s", expect }));
  assert.ok(parsed.ok);
  assert.deepEqual(
    (parsed.plan.scenarios[0]!.flow[0] as RequestStep).checks.map(({ name }) => name),
    [
      's: json $.auth.token is "***"',
      's: json $.pin is "***"',
      's: json $.next is "/?sig=***"',
      's: json $.title is "Alien"',
      's: body contains "\\"password\\": \\"***\\""',
      's: header x-api-key is "***"',
      's: header location is "/cb?id_token=***&a=1"',
    ],
  );
});

const STEPS = ["/?key=SECRET-A", "/?key=SECRET-B", "/?key=SECRET-A"].map((get) => ({ get }));
const naming = (name: string, more = {}) =>
  plan({ flow: STEPS }, { thresholds: { [`http_reqs{name:GET ${name}}`]: ["count>0"] }, ...more });

test("a threshold finds its step by the unmasked or the masked name, with or without a base path", () => {
  for (const target of ["http://127.0.0.1:1", "http://127.0.0.1:1/api"]) {
    for (const [written, index] of [
      ["/?key=SECRET-B", 1],
      ["/?key=SECRET-A #2", 2],
      ["/?key=*** #2", 1],
    ] as const) {
      const parsed = parsePlan(naming(written, { target }));
      assert.ok(parsed.ok, JSON.stringify(parsed));
      const names = parsed.plan.scenarios[0]!.flow.map((step) => (step as RequestStep).name);
      assert.deepEqual(names, ["GET /?key=***", "GET /?key=*** #2", "GET /?key=*** #3"]);
      assert.equal(parsed.plan.thresholds[0]!.tags["name"], names[index]);
    }
  }
});

test("errors show no credentials", () => {
  for (const [text, expected] of [
    [naming("/?key=SECRET-A"), /only to the first of 2 requests/],
    [naming("/?key=***"), /only to the first of 3 requests/],
    [naming("/x?key=SECRET C"), /^thresholds\["http_reqs\{name:GET \/x\?key=\*\*\*\}"\]: names the step/],
    [flow({ get: "q?api_key=SECRET" }), /must be an absolute URL/],
  ] as const) {
    const errors = errorsOf(text).join("\n");
    assert.match(errors, expected);
    assert.doesNotMatch(errors, /SECRET/);
  }
});

test("a diagnostic masks the value of a credential however it is worded", () => {
  const problem = { path: ["password"], message: 'has "hunter2", which is wrong', quoted: '"hunter2"' };
  assert.equal(toDiagnostics([problem], () => ({ line: 1, column: 1 }))[0].message, "has ***, which is wrong");
});

test("the password of a connection string is masked in each of its forms", () => {
  for (const form of [
    "postgres://app:PASS@db:5432/shop?sslmode=disable",
    "redis://:PASS@cache",
    "mongodb+srv://app:PASS@a.test,b.test/shop",
    "app:PASS@tcp(db:3306)/shop",
    "app:PASS@/shop",
    "postgres://app:PASS@/shop",
    "postgres://app@tenant:PASS@db/shop",
    '{"url":"amqp://app:PASS@broker"}',
  ]) {
    const spaced = ["hun ter 2", 'hun"ter', 'hun "ter@2', "hun@t er", 'hun@ter"2', "@hun ter", "hun@/ter @ 2"];
    for (const password of ["hunter2", "hun@ter/2#?", "12hunter:2", "hun'ter", ...spaced]) {
      const text = `cannot use ${form.replace("PASS", password)} now`;
      assert.equal(maskConnectionStrings(text), `cannot use ${form.replace("PASS", "***")} now`);
      assert.doesNotMatch(maskText(text), /hun|ter/);
    }
  }
  for (const [form, password] of [
    ["host=db user=app password=PASS dbname=shop", "'hunter 2'"],
    ["host=db password=PASS dbname=shop", "'hun\\' ter'"],
    ["host=db password=PASS dbname=shop", "hun\\ ter"],
    ["host=db password=PASS dbname=shop", '"hun ter"'],
    ['{"dsn":"host=db password=PASS","n":"1"}', "hun'ter"],
    ["redis://:PASS@cache:6379 is down, tell a@b.test", "hun@t er"],
    ['{"url":"redis://:PASS@cache","owner":"a@b.test"}', "hun@t er"],
    ["app:PASS@tcp(db)/shop or guest@/shop", "hun@/t er"],
    ["user=app password=PASS sslmode=disable", "hunter2"],
    ["cache:6379,ssl=true,password=PASS", "hunter2"],
    ["Server=db;Pwd=PASS;Uid=app", "{hunter;2}"],
    ["jdbc:postgresql://db/shop?password=PASS&ssl=true", "hunter2"],
  ])
    assert.equal(maskConnectionStrings(form.replace("PASS", password)), form.replace("PASS", "***"));
  for (const text of [
    "mail a:b@c.test",
    "redis://cache:6379/0?user=a@b",
    "user=a password=b",
    "https://a:b@c.test/",
    "redis://cache:6379 is down, tell a@b.test",
  ])
    assert.equal(maskConnectionStrings(text), text);
});

test("a value looks random from 8 characters, unless it reads as words, numbers or a file's name", () => {
  const random = ["4f9a1c77", "123456789012", "order12345", "eu-4f9a1c"];
  const readable = ["4f9a1c7", "12345678901", "order1234", "us-east-1", "resetPassword", "4f9a1c77.json"];
  assert.deepEqual([...random, ...readable].filter(looksRandom), random);
});

test("a name is enough by itself unless it may be that of an object, a kind or a setting", () => {
  const sure = ["password", "api_key", "JSESSIONID"];
  const unsure = ["key", "project_key", "DESKTOP_SESSION", "SECRET_REGION", "page_token"];
  assert.deepEqual([...sure, ...unsure].filter(isSureName), sure);
  assert.deepEqual(["secret_region", "secret_sort_key"].map(isCredentialName), [true, false]);
});

for (const [name, value, expected = value] of [
  ["a JSON Web Token is masked", "as eyJhbGciOiJub25lIn0.e30.c2ln", "as ***"],
  ["the base64 of other JSON stays", "/items/eyJwYWdlIjoyMzR9"],
  ["the login of a URL is masked", "https://ann:pw@shop/", "https://***@shop/"],
  ["a key that names an object stays", "GET /search?key=shoes"],
  ["a random key is masked", "GET /search?key=4f9a1c77", "GET /search?key=***"],
  [
    "a URL within words is masked to the next space",
    "opens http://shop/?token=a twice",
    "opens http://shop/?token=*** twice",
  ],
  ["words without a URL stay", "checks that token=valid"],
])
  test(`in a tag, ${name}`, () => assert.equal(maskName(value), expected));
