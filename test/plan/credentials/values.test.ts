// Tests which values count as credentials, in variables and in each format of file.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Credentials } from "../../../node/engine/recording/credentials.ts";
import { maskOf } from "../../../node/plan/credentials/mask.ts";
import {
  credentialsOfFiles,
  credentialsOfPlan,
  credentialsOfSetup,
  credentialVariablesOf,
} from "../../../node/plan/credentials/sources.ts";
import { credentialsIn, Found, isCommon, partsOf } from "../../../node/plan/credentials/values.ts";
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
    ["Proxy-Authorization", "Negotiate t0ken", ["t0ken"]],
    ["password", "correct horse", ["correct horse"]],
    ["Authorization", `Basic ${btoa("api-key:")}`, [btoa("api-key:"), "api-key"]],
    ["Set-Cookie", 'sid="s3ss"', ["s3ss"]],
    ["cookie", "s3ss", ["s3ss"]],
    ["", "token=first&page=2&password=second&page=3", ["first", "second"]],
    ["", "token=a&page=2&page=2", ["a"]],
    ["", "ann:p:w@tcp(db)/shop", ["p:w"]],
    ["", "token=***", []],
    ["", "token=https://login.test/4f9a1c77e2b0", []],
    ["API_KEY_PROD", "4f9a1c77e2b04d5", []],
    ["TOKEN", "/Xk29aQ7rT1bz", ["/Xk29aQ7rT1bz"]],
    ["TOKEN", "x".repeat(65_536), ["x".repeat(65_536)]],
    ["TOKEN", "x".repeat(65_537), []],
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

test("a cookie that was sent is a credential by its name, or from 12 characters", () => {
  assert.deepEqual(partsOf("Cookie", "sid=1; a=elevenchars; b=twelve-chars"), ["1", "twelve-chars"]);
});

test("a value is common if it is short, or one word, or a version", () => {
  const common = ["abc12", "abcdefg", "1234567", "sunshine", "Elevenchars", "SUNSHINE", "10.20.30"];
  const rare = ["abc123", "12345678", "sunShine", "sun-shine", "twelveletter"];
  assert.deepEqual([...common, ...rare].filter(isCommon), common);
});

test("the credentials of plain data are found by the names of members, pairs and columns", () => {
  const token = "ghp_4f9a1c77e2b04d5f";
  const afterEmptyRows = (count) => ({ fields: ["gh"], rows: [...new Array(count).fill([]), [token]] });
  const nested = (depth) => (depth === 0 ? { token: "a" } : { inner: nested(depth - 1) });
  for (const [name, data, expected] of [
    ["a number", { pin: 1234, token: null }, ["1234"]],
    ["a pair", { name: "token", value: "a" }, ["a"]],
    ["a pair with another name", { name: "colour", value: "a" }, []],
    ["a table", { fields: ["user", "password"], rows: [["ann", "a"], null] }, ["a"]],
    ["rows without columns", { rows: [{ token: "a" }] }, ["a"]],
    ["columns without rows", { fields: ["token"], rows: 5 }, []],
    ["a token in the 100th row", afterEmptyRows(99), [token]],
    ["a token in a later row", afterEmptyRows(100), []],
    ["a depth of 100", nested(100), ["a"]],
    ["a greater depth", nested(101), []],
  ])
    assert.deepEqual(new Found().addAll(data).values, expected, name);
});

test("only 5,000 texts of a source that may have a credential inside are searched, but each named value is", () => {
  const found = new Found((name, value) => [value]);
  for (let i = 0; i <= 5000; i++) found.addAll({ plain: "word", url: `page=${i}` });
  found.add("token", "last");
  assert.deepEqual(found.values.slice(-2), ["page=4999", "last"]);
});

test("the credentials of JMeter's plans are found in each of its forms, and installed packages are not searched", () => {
  const property = (name, value) => `<stringProp name="${name}">${value}</stringProp>`;
  for (const [path, text, expected] of [
    ["a.jmx", property("Argument.value", "a") + property("Argument.name", "token"), ["a"]],
    ["a.jmx", property("Authorization.password", "a&lt;"), ["a<"]],
    ["a.jsonl", '{"db":"postgres://app:a@db/shop"}', ["a"]],
    ["a.tsv", "user\tpassword\nann\t a \n", ["a"]],
    ["a.yaml", "db:\n  - password: 'a'\n", ["a"]],
    ["a.js", 'password = "a"', []],
    ["node_modules/a/.env", "TOKEN=a", undefined],
  ])
    assert.deepEqual(credentialsOfFiles(new Map([[path, Buffer.from(text)]])).get(path), expected, text);
});

test("a variable holds a credential by its own name, by its source, or by where it is sent", () => {
  const step = {
    url: "/?api_key={{ inUrl }}&page={{ page }}",
    body: '{"password": "{{ inBody }}"}',
    headers: { authorization: "Bearer {{ inHeader }}", accept: "{{ type }}" },
    captures: [
      { variable: "token", source: { kind: "regex" } },
      { variable: "fromJson", source: { kind: "json", path: "$.access_token" } },
      { variable: "fromHeader", source: { kind: "header", header: "x-api-key" } },
      { variable: "order", source: { kind: "json", path: "$.id" } },
    ],
  };
  const { plan } = parsePlan(flow({ get: "/" }));
  const scenarios = plan.scenarios.map((one) => ({ ...one, flow: [{ ...one.flow[0], ...step }] }));
  const expected = ["token", "fromJson", "fromHeader", "inHeader", "inUrl", "inBody"];
  assert.deepEqual([...credentialVariablesOf({ ...plan, scenarios })], expected);
});
