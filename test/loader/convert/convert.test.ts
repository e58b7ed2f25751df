// Tests that the plans of curl commands and HAR files send the requests that those describe.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parse } from "yaml";
import { runCli } from "../../cli/fake-io.ts";
import { convertAndSend, receivedFrom, write } from "./support.ts";

describe("a curl command", () => {
  it("is read from a file as browsers copy it, and its credential becomes a secret", async () => {
    const forBash = (url) =>
      `curl '${url}/a' \\\n  -H 'authorization: Bearer s3' \\\n  --data-raw $'{"a":"it\\'s\\n"}'`;
    const forCmd = (url) =>
      `curl ^"${url}/a^" ^\r\n  -H ^"authorization: Bearer s3^" ^\r\n  --data-raw ^"^{^\\^"a^\\^":^\\^"it's^\r\n\r\n^\\^"^}^"`;
    for (const textOf of [forBash, forCmd]) {
      const [line] = await receivedFrom(async (url) => {
        const { plan, notes } = await convertAndSend([write("copied.txt", textOf(url))], { token: "s3" });
        assert.match(notes, /the secret "token" must hold what follows "Bearer "/);
        assert.doesNotMatch(notes + JSON.stringify(plan), /s3/);
      });
      assert.ok(
        line.endsWith(
          `authorization: Bearer s3 | content-type: application/x-www-form-urlencoded | [["{\\"a\\":\\"it's\\n\\"}",""]]`,
        ),
        line,
      );
    }
  });

  for (const [text, expected] of [
    ["curl http://a/ --ntlm", /:1 curl's option --ntlm has no equivalent/],
    ['curl http://a/ \\\n -H "a: $TOKEN"', /:2 has \$TOKEN, which only a shell/],
    ["curl http://a/ \\\n -d 'a", /:2 has a ' that is not closed/],
    ["curl http://a/\n -d a", /:2 begins with an option/],
    ["curl 'http://a/[1-3]'", /several URLs/],
    ["curl -X CONNECT http://a/", /cannot send the method CONNECT/],
  ]) {
    it(`is refused: ${JSON.stringify(text)}`, async () => {
      const { code, out, err } = await runCli(["convert", write("bad.sh", text)]);
      assert.deepEqual([code, out], [104, ""]);
      assert.match(err, expected);
    });
  }
});

describe("a HAR file", () => {
  const pairs = (map) => Object.entries(map).map(([name, value]) => ({ name, value }));
  const entry = (atMs, url, { headers = {}, set = {}, status = 200, type = "text/html", postData, ...more } = {}) => ({
    startedDateTime: new Date(atMs).toISOString(),
    time: 50,
    request: {
      method: postData ? "POST" : "GET",
      url,
      postData,
      headers: pairs({ ":path": "/", "X-App": "1", ...headers }),
    },
    response: { status, headers: pairs(set), content: { mimeType: type } },
    ...more,
  });
  const harOf = (url) =>
    write(
      "my visit.har",
      JSON.stringify({
        log: {
          entries: [
            entry(0, `${url}/page`, { headers: { Cookie: "theme=dark" } }),
            entry(60, `${url}/logo`, { type: "image/png" }),
            entry(60, "http://ads.invalid/track"),
            entry(60, `${url}/cached`, { _fromCache: "disk" }),
            entry(60, `${url}/blocked`, { status: 0 }),
            entry(2050, `${url}/login`, {
              headers: { Cookie: "theme=dark", "Content-Length": "9" },
              postData: { mimeType: "application/json", text: '{"note":"{{x}}","api_key":"k"}' },
              set: { "Set-Cookie": "sid=recorded; Path=/" },
            }),
            entry(2110, `${url}/a`, { headers: { Cookie: "theme=dark; sid=recorded" } }),
            entry(2120, `${url}/a`, { headers: { Cookie: "theme=dark; sid=recorded" } }),
            entry(60, `${url}/safari-disk`, { _fetchType: "Disk Cache" }),
            entry(60, `${url}/safari-memory`, { _fetchType: "Memory Cache" }),
            entry(60, `${url}/safari-undated`, { startedDateTime: "" }),
          ],
        },
      }),
    );

  it("is repeated with its pauses, and with the cookies that the target sets now", async () => {
    let result;
    const received = await receivedFrom(async (url) => (result = await convertAndSend([harOf(url)], { api_key: "k" })));
    assert.deepEqual(received, [
      "GET /page | cookie: theme=dark | x-app: 1",
      'POST /login | content-type: application/json | cookie: theme=dark | x-app: 1 | {"note":"{{x}}","api_key":"k"}',
      "GET /a | cookie: theme=dark; sid=s1 | x-app: 1",
      "GET /a | cookie: theme=dark; sid=s1 | x-app: 1",
    ]);
    const { flow } = result.plan.scenarios["my-visit"];
    assert.deepEqual([flow[1], flow[3].parallel.length], [{ think: "2s" }, 2]);
    for (const note of [
      /entry 2: .*--static/,
      /entry 3: ads\.invalid .*--host/,
      /entries 4, 9, 10: .*cache/,
      /entry 11: .*no time/,
      /entry 5: .*no response/,
    ])
      assert.match(result.notes, note);
    assert.match(result.notes, /the secret "api_key" must hold the value of api_key in the body of entry 6/);
  });

  it("keeps static files and other hosts on request", async () => {
    const { out } = await runCli(["convert", harOf("http://a.invalid"), "--static", "--host", "a.invalid,ads.invalid"]);
    assert.deepEqual(parse(out).target, ["http://a.invalid", "http://ads.invalid"]);
    assert.match(out, /get: \/logo/);
  });

  it("is refused if it is cut off, lacks a part or has no request", async () => {
    const errorOf = async (text) => (await runCli(["convert", write("bad.har", text)])).err;
    assert.match(await errorOf('{"log":{"entries":['), /is not valid JSON/);
    assert.match(await errorOf('{"log":{"entries":[{}]}}'), /log\.entries\.0\.startedDateTime is missing/);
    assert.match(await errorOf('{"log":{"entries":[]}}'), /has no request to convert/);
  });
});

it("a converted plan has a threshold, and takes --iterations", async () => {
  const { out } = await runCli(["convert", "curl", "http://a.test/"]);
  assert.deepEqual(parse(out).thresholds, { http_req_failed: ["rate<0.01"] });
  const validate = (...flags) => runCli(["validate", write("counted.yaml", out), ...flags]);
  assert.match((await validate("--iterations", "7", "--vus", "2")).out, /7 iterations/);
  for (const flags of [["0"], ["x"], ["2", "--rate", "5"]])
    assert.equal((await validate("--iterations", ...flags)).code, 104);
});
