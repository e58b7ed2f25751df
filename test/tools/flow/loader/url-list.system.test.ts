// Tests a file of URLs in place of one URL, and the flags that turn keep-alive off.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, it } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { load } from "../../../../node/loader/load.ts";
import "../../../../node/tools/table.ts";

const PROGRAM = fileURLToPath(new URL("../../../../node/loadswarm.sh", import.meta.url));
const ORIGIN = "http://127.0.0.1:1";
const folder = mkdtempSync(join(tmpdir(), "url-list-"));
after(() => rmSync(folder, { recursive: true }));

function fileOf(content) {
  writeFileSync(join(folder, "urls.txt"), content);
  return join(folder, "urls.txt");
}

it("the URLs are requested in turn and unchanged, each on its own connection with --disable-keepalive", async (t) => {
  const requests = [];
  const sockets = new Set();
  const [one, two] = await Promise.all(
    ["one", "two"].map(async (name) => {
      const server = createServer((request, response) => {
        requests.push(`${name} ${request.method} ${request.url}`);
        sockets.add(request.socket);
        response.end();
      }).listen(0, "127.0.0.1");
      t.after(() => server.close());
      await once(server, "listening");
      return `http://127.0.0.1:${server.address().port}`;
    }),
  );
  const file = fileOf(`\ufeff# shop\r\n\r\n${one}/a#top\r\n  ${two}//b?p=2&q=%2F{{vu}} # list\r\n${one}/ü`);
  await promisify(execFile)(PROGRAM, ["run", file, "-n", "6", "-c", "1", "--body", "/", "--disable-keepalive"]);
  const round = ["one POST /a", "two POST //b?p=2&q=%2F{{vu}}", "one POST /%C3%BC"];
  assert.deepEqual([requests, sockets.size], [[...round, ...round], 6]);
});

it("the encoding and the line ends of the file make no difference", async () => {
  const text = `# café\n\n${ORIGIN}/a\n${ORIGIN}/b\n`;
  const utf16 = () => Buffer.from(`\ufeff${text}`, "utf16le");
  for (const content of [text, text.replaceAll("\n", "\r"), Buffer.from(text, "latin1"), utf16(), utf16().swap16()]) {
    const { document } = await load(fileOf(content), {});
    assert.deepEqual(JSON.parse(document).data.urls.rows, [[`${ORIGIN}/a`], [`${ORIGIN}/b`]]);
  }
});

it("a faulty line is named by its number, and a limit by its value", async () => {
  for (const [rest, expected] of [
    ["/b", /^line 3 of .* is not an http or https URL$/],
    ["ws://127.0.0.1:1/", /^line 3 of .* is not an http or https URL$/],
    [`${ORIGIN}/b POST a=1`, /^line 3 of .* has a space or a tab$/],
    ["http://me:secret@127.0.0.1:1/", /^line 3 of \S+ has credentials$/],
    [Array.from({ length: 100 }, (_, i) => `http://127.0.0.1:${i + 2}/`).join("\n"), /more than 100 origins$/],
    [`${ORIGIN}/${"a".repeat(1000)}\n`.repeat(1000), /more than 1 MB of URLs$/],
    [`${ORIGIN}/${"a".repeat(1000)}\n`.repeat(2000), /more than 1 MB of URLs$/],
  ])
    assert.match((await load(fileOf(`${ORIGIN}/a\n\n${rest}`), {})).diagnostics[0].message, expected);
});

it("both flags turn keep-alive off for an HTTP URL, and are refused for a socket", async () => {
  for (const flag of ["disable-keepalive", "no-connection-reuse"]) {
    const { document } = await load(ORIGIN, { [flag]: true });
    assert.equal(JSON.parse(document).scenarios.default.http.close, "close");
    const { diagnostics } = await load("tcp://127.0.0.1:1", { [flag]: true });
    assert.equal(diagnostics[0].message, `--${flag} is only for an http or https URL`);
  }
});

it("both flags are refused for a plan, with the key that it takes instead", async () => {
  writeFileSync(join(folder, "plan.yaml"), "name: a\nscenarios: {}\n");
  for (const flag of ["--disable-keepalive", "--no-connection-reuse"])
    await assert.rejects(
      promisify(execFile)(PROGRAM, ["run", join(folder, "plan.yaml"), flag]),
      /http: { close: close }/,
    );
});
