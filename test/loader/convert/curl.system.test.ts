// Compares the requests of a converted curl command with those of real curl.
// Needs: curl

import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { describe, it } from "node:test";
import { promisify } from "node:util";
import { runCli } from "../../cli/fake-io.ts";
import { convertAndSend, folder, receivedFrom, write } from "./support.ts";

const SECRETS = { password: "p:w", secret_key: "p:w", token: "t" };
const lacksCurl = spawnSync("curl", ["--version"]).status !== 0 && !process.env.CI;

describe("the plan of a curl command sends what curl sends", { skip: lacksCurl && "curl is not installed" }, () => {
  const file = write("note.txt", "a b\n&c\n");
  for (const [path, ...options] of [
    ["/a?b=c%20d", "-sS", "-H", "X-A: {{ 1 }}", "-H", "Accept:", "-b", "a=1; b=2", "-A", "probe", "-e", "http://a/"],
    ["/a", "-d", "a=1", "--data-urlencode", "b=c d&e", "-d", `@${file}`, "--data-raw", "@x"],
    ["/a", "-XPUT", "--json", '{"a":{"b":"{{c}}"}}', "-u", "ada:p:w"],
    ["/a?x=1", "-G", "--data-urlencode", `q@${file}`, "--oauth2-bearer", "t"],
    ["/a", "-F", "a=b", "-F", `f=@${file}`, "-F", `f=@${file};type=text/x;filename=n.x`, "--form-string", "c=@d"],
    ["/a", "--data-binary", `@${file}`, "-H", "Content-Type: text/plain"],
    ["/up/", "-T", file, "-H", "Expect:"],
    ["/moved", "-L"],
    ["/moved", "-I"],
  ]) {
    it(options.join(" ").replaceAll(folder, ""), async () => {
      const expected = await receivedFrom((url) =>
        promisify(execFile)("curl", ["-q", "--noproxy", "*", url + path, ...options]),
      );
      // A redirect that is not followed fails a plan.
      const code = path === "/moved" && !options.includes("-L") ? 99 : 0;
      assert.deepEqual(
        await receivedFrom((url) => convertAndSend(["curl", url + path, ...options], SECRETS, code)),
        expected,
      );
    });
  }

  /** Returns the last `authorization` that curl and the plan sent. `added` gives the plan headers of curl's request. */
  async function authorizations(options, added = () => []) {
    let latest;
    await using server = createServer(({ headers }, response) => {
      latest = headers;
      response
        .writeHead(headers.authorization ? 200 : 401, { "www-authenticate": 'Digest realm="r", nonce="n"' })
        .end();
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const args = [`http://127.0.0.1:${server.address().port}/a?b=c`, "-H", "Accept: a/b", "-u", "ada:p:w", ...options];
    await promisify(execFile)("curl", ["-q", "--noproxy", "*", ...args]);
    const expected = latest.authorization;
    await convertAndSend(["curl", ...args, ...added(latest)], SECRETS);
    return [latest.authorization, expected];
  }

  it("--digest", async () => {
    const [actual, expected] = await authorizations(["--digest"]);
    assert.equal(/response="\w+"/.exec(actual)[0], /response="\w+"/.exec(expected)[0]);
  });

  it("--aws-sigv4", async () => {
    const options = ["--aws-sigv4", "aws:amz:eu-west-1:execute-api", "-H", "Content-Type: text/plain", "-d", "x"];
    const [actual, expected] = await authorizations(options, (headers) => [
      "-H",
      `X-Amz-Date: ${headers["x-amz-date"]}`,
    ]);
    assert.equal(actual, expected);
  });
});

it("takes the scope of --aws-sigv4 from the host, and refuses what a plan cannot sign", async () => {
  const convert = (url, ...options) => runCli(["convert", "curl", url, "--aws-sigv4", ...options]);
  const { out, err } = await convert("https://sqs.eu-west-1.example.test/", "aws:amz", "-u", "a:b");
  assert.match(out, /region: eu-west-1\s+service: sqs/);
  assert.match(err, /the secret "secret_key" must hold/);
  for (const [options, message] of [
    [["aws:amz", "-u", "a:b"], /lacks the region or the service/],
    [["goog:goog:r:s", "-u", "a:b"], /only for the provider aws:amz/],
    [["aws:amz:r:s"], /has no keys/],
  ])
    assert.match((await convert("http://127.0.0.1/", ...options)).err, message);
});
