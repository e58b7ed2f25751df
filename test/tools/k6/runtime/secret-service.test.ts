// Tests the secret source `url` by what its service receives.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Credentials } from "../../../../node/engine/recording/credentials.ts";
import { REFUSED_HOSTS } from "../../../../node/metrics/series/series.ts";
import { sourcesOf } from "../../../../node/tools/k6/command/secret-sources.ts";
import { runScriptPhase } from "../../../../node/tools/k6/runtime/phase.ts";
import { startTarget } from "../../../engine/support.ts";
import { load } from "./support.ts";

async function scriptWith(written, env, body, policy = { loopbackOnly: true }) {
  const [{ name, isDefault, url, secrets }] = sourcesOf([written], env);
  const script = { bundle: "bundle", env: {}, metrics: {}, options: { secretSources: [{ name, isDefault, ...url }] } };
  const files = Object.fromEntries(secrets.map(([key, value]) => [`${name}@${key}`, value]));
  return load(`import secrets from "k6/secrets"; ${body}`, { planned: { script }, secrets: files, policy });
}

test("a key is asked for once, also in init code and after a failure that may pass, and is then masked", async () => {
  const asked = [];
  await using vault = await startTarget(({ method, url, headers }, response) => {
    asked.push(`${method} ${url} ${headers["x-token"]}`);
    const status = url === "/absent" ? 404 : asked.length === 1 ? 503 : 200;
    response.writeHead(status).end(JSON.stringify({ data: { value: `secret of ${url}` } }));
  });
  using script = await scriptWith(
    `url=urlTemplate=${vault.url}/{key},responsePath=data.value,retryBackoff=1ms`,
    { K6_SECRET_SOURCE_URL_METHOD: "POST", "K6_SECRET_SOURCE_URL_HEADER_X-Token": "t" },
    `const early = await secrets.get("early");
    export default async () => {
      const absent = __VU === 1 ? await secrets.get("absent").catch((error) => error.message.slice(-10)) : "";
      console.log(early, await secrets.source("url").get("late"), absent);
    };`,
  );
  for (const vu of [0, 1]) await script.iterate(vu);
  assert.deepEqual(asked, ["POST /early t", "POST /early t", "POST /absent t", "POST /late t"]);
  assert.deepEqual(script.logs, ["secret of /early secret of /late status 404", "secret of /early secret of /late "]);
  assert.deepEqual(Credentials.of(script.resources).secrets, ["t", "secret of /early", "secret of /late"]);
  assert.deepEqual(script.rows("http_reqs"), []);
});

test("a service that the allow-list lacks is not asked, and counts as a refused host", async () => {
  let asked = 0;
  await using vault = await startTarget((_, response) => response.end(String(++asked)));
  const body = 'export default () => secrets.get("a").catch((error) => console.log(error.message));';
  using script = await scriptWith(`url=urlTemplate=${vault.url}/{key}`, {}, body, { allow: ["127.0.0.2"] });
  await script.iterate();
  assert.match(script.logs.join(), /not allowed.*--allow-target 127\.0\.0\.1/);
  assert.equal(asked, 0);
  assert.equal(script.rows(REFUSED_HOSTS).length, 1);
});

test("other threads mask a secret that setup returns under any key, and get its value unchanged", async () => {
  const secret = 'p"ä\\u0041://1';
  await using vault = await startTarget((_, response) => response.end(secret));
  const body = String.raw`export default () => {};
    export const setup = async () => ({ a: ["x " + (await secrets.get("a"))], b: "\\u0042\x01" });`;
  using script = await scriptWith(`url=urlTemplate=${vault.url}/{key}`, {}, body);
  const { data } = await runScriptPhase("setup", script.plan, script.context);
  assert.deepEqual(JSON.parse(data), { a: [`x ${secret}`], b: "\\u0042\x01" });
  assert.equal(Credentials.of({ secrets: {}, setupData: data }).mask(`<${secret}>`), "<***>");
});
