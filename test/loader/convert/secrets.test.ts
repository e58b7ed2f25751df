// Tests that a converted recording or curl command keeps no credential, and that its plan still sends the recorded bytes.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { it } from "node:test";
import { crc32 } from "node:zlib";
import { convertCurl } from "../../../node/loader/convert/curl.ts";
import { convertHar } from "../../../node/loader/convert/har.ts";
import { planText } from "../../../node/loader/convert/plan-text.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { runCli } from "../../cli/fake-io.ts";
import { started } from "../../protocols/support.ts";
import { forSeeds } from "../../support/random.ts";
import { folder, write } from "./support.ts";

const FORM = "application/x-www-form-urlencoded";
const hex = (value, digits) => value.codePointAt(0).toString(16).padStart(digits, "0");
const base64 = (value) => Buffer.from(value).toString("base64");
const inJson = (value) => JSON.stringify(value).slice(1, -1);
const inForm = (value) => new URLSearchParams({ "": value }).toString().slice(1);

/** A plan can write these encodings. */
const OF_PLANS = [
  (value) => value,
  encodeURIComponent,
  (value) => JSON.stringify({ v: value }),
  ...["", "a", "ab"].flatMap((start) => [
    (value) => base64(`${start}${value} "z"}}`),
    (value) => Buffer.from(start + value).toString("base64url"),
  ]),
];
const OTHERS = [
  inForm,
  (value) => encodeURIComponent(value).replace(/%../g, (escape) => escape.toLowerCase()),
  (value) => inJson(value).replace(/[^ -~]|[&<+]/g, (each) => `\\u${hex(each, 4)}`),
  (value) => value.replace(/[&<"é]/g, (each) => (each === "&" ? "&amp;" : `&#x${hex(each, 2)};`)),
  (value) => Buffer.from(value).toString("hex"),
  (value) => Buffer.concat([Buffer.of(255), Buffer.from(value)]).toString("base64"),
];
/** Each gives a request that holds a value. */
const PLACES = [
  (value) => ({ path: `/files/${encodeURIComponent(value).replaceAll("'", "%27")}/x` }),
  (value) => ({ path: `/find?a=1&q=${encodeURIComponent(value)}&b=2` }),
  (value) => ({ headers: { referer: `http://a.test/back#q=${encodeURIComponent(value)}` } }),
  (value) => ({ headers: { cookie: `state${crc32(value)}=:${encodeURIComponent(value)}` } }),
  (value) => ({ type: "application/json", body: JSON.stringify({ a: "{{", q: value }) }),
  (value) => ({ type: FORM, body: `q=${encodeURIComponent(value)}&b=2` }),
  (value) => ({ type: "text/xml", body: `<q>${value}</q>` }),
];

const loginWith = (password) => ({ headers: { authorization: `Basic ${base64(`ada:${password}`)}` } });

function fromHar(origin, requests) {
  const entries = requests.map(({ path = "/", headers = {}, type, body, answer = "{}" }, i) => ({
    startedDateTime: new Date(i).toISOString(),
    request: {
      method: "POST",
      url: origin + path,
      headers: Object.entries(headers).map(([name, value]) => ({ name, value })),
      postData: body && { mimeType: type, text: body },
    },
    response: { status: 200, content: { mimeType: "application/json", text: answer } },
  }));
  return convertHar(JSON.stringify({ log: { entries } }), "f", "f", { hosts: [], keepsStatic: false });
}

function fromCurl(origin, requests) {
  const commands = requests.map(({ path = "/", headers = {}, type, body }) => {
    const all = Object.entries({ ...headers, ...(body && { "content-type": type }) });
    const options = [...all.flatMap((pair) => ["-H", pair.join(": ")]), ...(body ? ["--data-raw", body] : [])];
    return { words: ["curl", "-g", "-XPOST", origin + path, ...options], line: 1 };
  });
  return convertCurl(commands, null);
}

const shownOf = ({ plan, notes }) => `${planText(plan)}\n${notes.join("\n")}`;

/** Starts a target, and returns a function that checks that a plan sends it exactly these requests. */
async function target(t) {
  let [got, expected] = [[], []];
  const server = createServer(async (request, response) => {
    const { headers = {}, answer = "{}" } = expected[got.length] ?? {};
    // The jar also sends the cookies of earlier steps.
    const sent = Object.entries(headers).map(([name, value]) =>
      request.headers[name]?.split("; ").includes(value) ? value : request.headers[name],
    );
    got.push([request.url, await text(request), ...sent]);
    response.end(answer);
  });
  const origin = `http://127.0.0.1:${(await started(t, server)).port}`;
  const check = async (conversion, requests) => {
    got = [];
    expected = requests;
    const { out, err } = await runCli([
      "debug",
      write("plan.yaml", planText(conversion.plan)),
      "--secrets-dir",
      folder,
    ]);
    const wanted = requests.map(({ path = "/", body = "", headers = {} }) => [path, body, ...Object.values(headers)]);
    assert.deepEqual(got, wanted, shownOf(conversion) + err + out.slice(-500));
  };
  return { origin, check };
}

/** Writes the secrets of whole encoded values, by following the plan's comments as a user would. */
function writeEncodedSecrets(conversion, requests) {
  const comments =
    /secret "(\w+)" must hold the (\d+) characters (?:after '(.*)' in|at the start of) the (\w+) ?(\S*) of \w+ (\d+), /g;
  for (const [, name, length, lead = "", part, field, number] of planText(conversion.plan).matchAll(comments)) {
    const { path, body, headers } = requests[number - 1];
    const whole = { URL: path, body, header: headers?.[field], cookie: headers?.cookie?.replace(/^\w+=/, "") }[part];
    const from = whole.indexOf(lead) + lead.length;
    write(name, whole.slice(from, from + Number(length)));
  }
}

it("a password is in no place and no encoding, and the plan sends the recorded bytes", async (t) => {
  const { origin, check } = await target(t);
  const cases = [];
  forSeeds(24, (random, seed) => {
    const signs = Array.from({ length: 3 }, () => random.pick([...' &+/"\\<%=?é~-7', "{{"])).join("");
    const password = `Plum${signs}Tree${seed}`;
    const isBuilt = seed % 4 < 2;
    const encoded = () => random.pick(isBuilt ? OF_PLANS : [...OTHERS, ...OTHERS, ...OF_PLANS]);
    const layers = [...PLACES, ...PLACES].map((place) => [place, encoded(), encoded()]);
    const requestsWith = (value) => [...layers.map(([place, a, b]) => place(a(b(value)))), loginWith(value)];
    const conversion = (seed % 2 === 0 ? fromHar : fromCurl)(origin, requestsWith(password));
    const shown = shownOf(conversion);
    // The password's first letters show in every escaped form, and one of three alignments in every form of Base64.
    assert.doesNotMatch(shown, /Plum|Tree|UGx1b|BsdW|QbHVt|506c756d/i);
    for (const [, a, b] of layers) assert.ok(!shown.includes(a(b(password))), shown);
    if (isBuilt) assert.doesNotMatch(shown, /_encoded/);
    cases.push([conversion, password, requestsWith(password)]);
  });
  // Sending takes far longer than converting.
  for (const [conversion, password, requests] of cases.slice(0, 8)) {
    write("password", password);
    writeEncodedSecrets(conversion, requests);
    await check(conversion, requests);
  }
});

it("another password, and a token from this iteration's login, are encoded as the recorded ones were", async (t) => {
  const { origin, check } = await target(t);
  const visit = (password, token) => [
    { ...loginWith(password), answer: JSON.stringify({ access_token: token }) },
    { headers: { authorization: `Bearer ${token}` } },
    { type: "application/json", body: JSON.stringify({ batch: loginWith(password), state: base64(`t=${token}`) }) },
    { path: `/next?to=${encodeURIComponent(`/in?p=${encodeURIComponent(password)}`)}` },
  ];
  const conversion = fromHar(origin, visit("plum&tree-41", "a1b2c3d4e5"));
  assert.match(shownOf(conversion), /needs the secret password;/);
  write("password", "pear 7&x");
  await check(conversion, visit("pear 7&x", "z9y8x7w6v5u4"));
});

it("a password that a browser's form has encoded needs only the plain password as its secret", async (t) => {
  const { origin, check } = await target(t);
  const visit = (encoded) => [
    { type: FORM, body: `user=ada&password=${encoded}` },
    { path: `/in?pwd=${encoded}&a=1`, headers: { referer: `http://a.test/in?pwd=${encoded}` } },
  ];
  write("password", "pear (7)&x");
  for (const [convert, password] of [
    [fromHar, `S3cr!t pass&"x~'()`],
    [fromHar, "plum tree 41"],
    [fromCurl, "plum+tree!41"],
  ]) {
    const conversion = convert(origin, visit(inForm(password)));
    assert.doesNotMatch(shownOf(conversion), /_encoded|S3cr|plum/);
    await check(conversion, visit(encodeURIComponent("pear (7)&x")));
  }
});

it("a credential is recognised in every kind of field, and then leaves the other places too", () => {
  const value = "k9f8e7d6c5b4a3f2";
  const multipart = `--b\r\nContent-Disposition: form-data; name="pwd"\r\n\r\n${value}\r\n--b--\r\n`;
  for (const request of [
    { path: `/?api_key=${value}` },
    { path: `/#access_token=${value}` },
    { headers: { "x-auth-token": value } },
    { headers: { cookie: `a=1; remember=${value}` } },
    { headers: { referer: `http://ada:${value}@a.test/` } },
    { headers: { authorization: `Basic ${base64(`${value}:`)}` } },
    { type: FORM, body: `json=${inForm(JSON.stringify({ inner: JSON.stringify({ password: value }) }))}` },
    { type: "application/json", body: JSON.stringify({ credentials: { password: { value } } }) },
    { type: "application/json", body: JSON.stringify([{ type: "password", value }]) },
    { type: "text/xml", body: `<w:Password Type="text">${value}</w:Password>` },
    { type: "multipart/form-data; boundary=b", body: multipart },
  ])
    for (const convert of [fromHar, fromCurl]) {
      const made = { path: "/notes", answer: JSON.stringify({ [value]: { id: 48151 }, url: `/${value}/48152` }) };
      const conversion = convert("http://a.test", [made, { path: `/${value}/48151/48152` }, request]);
      assert.doesNotMatch(shownOf(conversion), /k9f8e7|azlmOGU3/);
      assert.equal(parsePlan(planText(conversion.plan)).faults, undefined);
    }
});

it("a common password is replaced only where a name marks it, and the user is told", async (t) => {
  const { origin, check } = await target(t);
  for (const common of ["test", "1234", "password"]) {
    const visit = (password) => [
      { path: `/${common}/latest?user=${common}`, ...loginWith(password) },
      { type: FORM, body: `user%5Bpassword%5D=${password}&note=${common}` },
      {
        type: "application/json",
        body: JSON.stringify({ title: `a ${common}`, pwd: password, ...loginWith(password) }),
      },
    ];
    write("password", "fresh");
    for (const convert of [fromHar, fromCurl]) {
      const conversion = convert(origin, visit(common));
      assert.match(conversion.notes.join(), /replaced only where a name marks it/);
      await check(conversion, visit("fresh"));
    }
  }
});

it("curl's options for logins become secrets, and a place that allows none is named", () => {
  const options = ["-u", "ada:plum-tree-41", "-x", "bob:pear%407x@proxy.test:3128", "-F", "note=pear@7x"];
  const convert = (...more) => convertCurl([{ words: ["curl", "http://a.test", ...options, ...more], line: 1 }], null);
  assert.equal(convert().plan.proxy, "http://bob:{{ secret.password }}@proxy.test:3128");
  assert.doesNotMatch(shownOf(convert()), /plum|pear|in plain text/);
  assert.match(convert("-H", "x-plum-tree-41: 1").notes.join(), /a credential in plain text, in "x-\*\*\*"/);
});
