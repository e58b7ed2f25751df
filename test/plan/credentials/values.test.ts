// Tests which values count as credentials, in variables and in each format of file.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Credentials } from "../../../node/engine/recording/credentials.ts";
import { maskOf } from "../../../node/plan/credentials/mask.ts";
import { credentialsOfFiles, credentialsOfPlan, credentialsOfSetup } from "../../../node/plan/credentials/sources.ts";
import { credentialsIn } from "../../../node/plan/credentials/values.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { flow } from "../plan-text.ts";

test("a value is a credential by its name, or has one inside", () => {
  for (const [name, value, expected] of [
    ["BOT_TOKEN", "abc", ["abc"]],
    ["FUNCTION_KEY", "Zm9vYmFyU2VjcmV0", ["Zm9vYmFyU2VjcmV0"]],
    ["Authorization", "Bearer t0ken", ["t0ken"]],
    ["Authorization", `Basic ${btoa("ann:pw")}`, [btoa("ann:pw"), "pw"]],
    ["Cookie", "lang=en; sid=s3ss; cart=4f9a1c77e2b04d5f", ["s3ss", "4f9a1c77e2b04d5f"]],
    ["DATABASE_URL", "postgres://app:p%40ss@db/shop", ["p%40ss", "p@ss"]],
    ["AUTH", "https://ann:pw@shop/login?page=2&api_key=k1&key=shoes", ["pw", "k1"]],
    ["", "host=db password=s3cret user=app", ["s3cret"]],
    ["body", '{"user":"ann","password":"s3cret"}', ["s3cret"]],
    ["arg", "-Japi.token=t0ken", ["t0ken"]],
    ["SECRET_MANAGER_REGION", "us-east-1", []],
    ["PASSWORD_RESET_PAGE", "reset-password", []],
    ["SECRET_KEY_BASE", "4f9a1c77e2b0", ["4f9a1c77e2b0"]],
    ["PASSWORD_ADMIN", "Summer!2026", ["Summer!2026"]],
    ["signingKey", "MK7F3A9C21B8D44E06", ["MK7F3A9C21B8D44E06"]],
    ["stripeKey", "mkqwertzuiopasdfghjklyxcv", ["mkqwertzuiopasdfghjklyxcv"]],
    ["token", "MKa${1}b2c3d4e5", ["MKa${1}b2c3d4e5"]],
    ["password", "user-{{ vu }}", []],
    ["DB_PASSWORD", "a://b1c2d3e4", ["a://b1c2d3e4"]],
    ["HOOK_SECRET", "https://chat.test/hooks/4f9a1c77e2b0", ["4f9a1c77e2b0"]],
    ["API_KEY_PROD", "4f9a1c77e2b04d5f", ["4f9a1c77e2b04d5f"]],
    ["tokenAdmin", "4f9a1c77e2b04d5f", ["4f9a1c77e2b04d5f"]],
    ["AUTH_HEADER", "Bearer 4f9a1c77e2b04d5f", ["4f9a1c77e2b04d5f"]],
    ["GH_PAT", "ghp_4f9a1c77e2b04d5f", ["ghp_4f9a1c77e2b04d5f"]],
    ["GITHUB", "BEARER ghp_4f9a1c77e2b04d5f", ["ghp_4f9a1c77e2b04d5f"]],
    ["STRIPE", "sk_live_4f9a1c77e2b04d5f", ["sk_live_4f9a1c77e2b04d5f"]],
    ["AUTH_TENANT_ID", "4f9a1c77e2b04d5f", []],
    ["AUTH_URL", "https://login.test/4f9a1c77e2b04d5f", []],
    ["AUTH_FLOW", "authorization-code-with-pkce", []],
    ["SSH_AUTH_SOCK", "/tmp/ssh-Xk29aQ7rT1bz/agent.4711", []],
    ["ORDER", "4f9a1c77e2b04d5f", []],
    ["LOCALE", "sk-central-bratislava", []],
    ["PROJECT_KEY", "shop-in-europe", []],
    ["key", "photos/2026/beach1.jpg", []],
    ["DESKTOP_SESSION", "ubuntu-wayland", []],
    ["PWD", "/home/Ann/shop", []],
    ["PASSWORD_FILE", "password1.txt", []],
    ["TLS_PRIVATE_KEY", "/etc/tls/key.pem", []],
    ["USE_AUTH", "true", []],
    ["Authorization", "Bearer {{ token }}", []],
    ["HOST", "https://shop.test/?page=2", []],
  ])
    assert.deepEqual(credentialsIn(name, value), expected, `${name}=${value}`);
});

test("the credentials of a plan include those that a step sets", () => {
  const set = { password: "4f9a1c77e2b0", colour: "7c2e9b11d4a8" };
  const { plan } = parsePlan(flow({ set }, { get: "/{{ password }}/{{ colour }}" }));
  assert.deepEqual(credentialsOfPlan(plan), ["4f9a1c77e2b0"]);
});

test("a short or common value garbles no name and no number", () => {
  const text = "GET /admin/checkout/load-test-user/200?at=9123456789 took 1 ms in v1.2.3 (Password, dGVzdA)";
  const values = ["1", "200", "admin", "checkout", "Password", "12345678", "load-test-user-password", btoa("test")];
  assert.equal(maskOf([], values)(text.replace("dGVzdA", "test")), text.replace("dGVzdA", "test"));
  assert.equal(maskOf([], [...values, "hunter2"])("12345678 %2012345678 bothunter2"), "*** %20*** bot***");
});

test("every row of a large table is masked", () => {
  const values = Array.from({ length: 5000 }, (_, i) => `p@ss-${i}-word`);
  assert.equal(maskOf([], values)("/a/p%40ss-4999-word/p@ss-0-word/p@ss-5000"), "/a/***/***/p@ss-5000");
});

test("the credentials of a file are found by its format", () => {
  const jmx = `<CSVDataSet><stringProp name="filename">data/rows.txt</stringProp>
    <stringProp name="variableNames">user,pwd</stringProp></CSVDataSet>
    <stringProp name="Argument.name">token</stringProp><stringProp name="Argument.value">a&amp;b</stringProp>`;
  const token = "ghp_4f9a1c77e2b04d5f";
  const cases = {
    "users.csv": ['name;password\r\nann;"a;""b"\r\nbob;c\r\n', ['a;"b', "c"]],
    "items.csv": ["name,price\ntea,3\n", []],
    "users.json": ['[{"name":"ann","apiKey":"a\\/b","pin":1234,"tokens":["c"]}]', ["a/b", "1234", "c"]],
    ".env.local": ['REGION=eu\nexport TOKEN="a b" # note\n', ["a b"]],
    "shop.properties": ["# password=old\ndb.password = a\n", ["a"]],
    "tokens.txt": ["a\r\nb\n", ["a", "b"]],
    "bots.csv": [`name,gh\nann,\nbob,${token}\n`, [token]],
    "bots.json": [`[{"name":"ann","gh":"${token}"}]`, [token]],
    "more-bots.json": [`{"gh":["${token}"]}`, [token]],
    "bots.txt": [`${token}\n`, [token]],
    "names.txt": ["ann\nbob\n", []],
    "plan.jmx": [jmx, ["a&b"]],
    "data/rows.txt": ["ann,a\n", ["a"]],
  };
  const found = credentialsOfFiles(new Map(Object.entries(cases).map(([path, [text]]) => [path, Buffer.from(text)])));
  for (const [path, [, expected]] of Object.entries(cases)) assert.deepEqual(found.get(path), expected, path);
});

test("the setup's values are credentials if they are named like one, or if a bare token is all that it returns", () => {
  const data = {
    token: "Bearer first-token",
    users: [{ name: "somebody-long", apiKey: "second-token" }],
    tokens: ["third-token"],
    auth: "http://127.0.0.1/login",
    productId: "0123456789abcdef",
  };
  assert.deepEqual(credentialsOfSetup(JSON.stringify(data)), ["first-token", "second-token", "third-token"]);
  assert.deepEqual(credentialsOfSetup('"0123456789abcdef"'), ["0123456789abcdef"]);
  assert.deepEqual(credentialsOfSetup('"the shop is open"'), []);
});

test("a setup's value under any name of a credential is masked from 8 characters", () => {
  for (const [name, value, expected = "/***"] of [
    ["session", "9F3A7C21B8D44E06A1C5MKUP"],
    ["stripeKey", "mkqwertzuiopasdfghjklyxcv"],
    ["secretRef", "MKref1a2b3c4d5"],
    ["token", "a${1}bcd"],
    ["password", "Mksunshine"],
    ["key", "sunshine"],
    ["password", "admin", "/admin"],
  ]) {
    const { mask } = Credentials.of({ files: {}, secrets: {}, setupData: JSON.stringify({ [name]: value }) });
    for (const form of [value, encodeURI(value)]) assert.equal(mask(`/${form}`), expected, name);
  }
});
