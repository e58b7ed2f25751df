// Compares the examples of a JMeter plan's failures and slowest samples with the target's log.

import assert from "node:assert/strict";
import { it } from "node:test";
import { runForExamples } from "../../support/examples-run.ts";
import { JMETER } from "../../support/jmeter.ts";
import { csv, element, group, http, jmx, script } from "../../support/jmx.ts";
import { assertMasked, loggedLineOf, SLOW_MS, startLoggedTarget, TOKEN } from "../../support/logged-target.ts";

const WHO = "vu=${__threadNum}&iteration=${__jm__ThreadGroup__idx}&user=${user}";
/** The second row has three lines, and the revoked one is on line 40. It is in a page that JMeter has stored. */
const NAMES = Array.from({ length: 80 }, (_, row) => (row === 36 ? "revoked" : `user${row}`));
const USERS = `user,note\n${NAMES.map((name, row) => `${name},${row === 1 ? '"a\r\nb\n"' : "none"}\n`).join("")}`;
const lineOf = (user) => USERS.split("\n").findIndex((line) => line.startsWith(`${user},`)) + 1;

const named = (name: string, sampler: string, children = "") =>
  sampler.replace(/testname="\w+"/, `testname="${name}"`).replace(/<\/hashTree>\n$/, () => `${children}</hashTree>\n`);

function planOf(url: string, closed: string) {
  const get = (name, path = name, children = "") => named(name, http(url, `/${path}?${WHO}`), children);
  const header = `<elementProp name="" elementType="Header"><stringProp name="Header.name">Authorization</stringProp>
    <stringProp name="Header.value">Bearer \${__V(none,${TOKEN.slice(0, 9)})}${TOKEN.slice(9)}</stringProp></elementProp>`;
  const headers = element(
    "HeaderManager",
    "headers",
    {},
    "",
    `<collectionProp name="HeaderManager.headers">${header}</collectionProp>`,
  );
  const body = `<collectionProp name="Arguments.arguments"><elementProp name="" elementType="HTTPArgument">
    <stringProp name="Argument.value">from \${user}</stringProp></elementProp></collectionProp>`;
  const post = http(url, `/always?${WHO}`, { method: "POST", postBodyRaw: true });
  const size = element("SizeAssertion", "size", { "SizeAssertion.size": 1, "SizeAssertion.operator": 1 });
  return jmx(
    group(
      { threads: 4, loops: 100 },
      csv("users.csv", "", { quotedData: true }),
      element("CookieManager", "cookies"),
      ...["instance", "random", "pinned", "user"].map((name) => get(name)),
      named(
        "always",
        post.replace('<collectionProp name="Arguments.arguments"/>', () => body),
        headers,
      ),
      get("judged", "fine", size),
    ),
    group(
      { threads: 5, loops: 1, name: "others" },
      named("slow", http(url, "/slow")),
      named("closed", http(closed, "/")),
      script('SampleResult.setSuccessful(false); SampleResult.setResponseData("error " + 42, "UTF-8");'),
    ),
  );
}

const run = (plan: string, options = {}) =>
  runForExamples(
    { "plan.jmx": plan, "users.csv": USERS },
    { jmeter: JMETER.home, ...options },
    { jmeter: JMETER.home },
  );

it("gives failures and the slowest samples the examples of the log", JMETER, async () => {
  using target = await startLoggedTarget();
  const closed = await startLoggedTarget();
  closed[Symbol.dispose]();
  const { summary, exchanges, failureOf } = await run(planOf(target.url, closed.url), { "backend-header": "x-pod" });
  for (const name of ["always", "judged", "instance", "random", "user"]) {
    assert.equal(failureOf(name).examples.length, 5, name);
    for (const example of failureOf(name).examples) {
      const { query, instance } = loggedLineOf(example, exchanges, target.log);
      const rows = [{ file: "users.csv", line: lineOf(query.user) }];
      assert.deepEqual([example.vu, example.instance, example.rows], [Number(query.vu), instance, rows]);
      assert.equal(example.iteration, Number(query.iteration) + 1);
    }
  }
  assert.deepEqual(failureOf("user").common, { count: 5, row: { file: "users.csv", line: 40 } });
  assert.equal(failureOf("instance").common.instance, "pod-2");
  for (const name of ["random", "pinned", "always"]) assert.equal(failureOf(name).common, undefined, name);
  const [refused] = failureOf("closed").examples;
  assert.deepEqual([refused.url, refused.status, exchanges[refused.id].response], [`${closed.url}/`, 0, undefined]);
  assert.equal(exchanges[failureOf("code").examples[0].id].response.body.text, "error 42");
  assert.equal(summary.slowestRequests.filter(({ durationMs }) => durationMs >= SLOW_MS - 5).length, 5);
  const slow = summary.slowestRequests.find(({ name }) => name === "slow");
  loggedLineOf(slow, exchanges, target.log, { hasFailed: false });
  assertMasked(summary, exchanges);
});

it("names the row of each sample of a transaction, and has no exchanges with --no-samples", JMETER, async () => {
  using target = await startLoggedTarget();
  const reads = csv("users.csv", "", { quotedData: true }) + http(target.url, "/always?user=${user}");
  const loop = element(
    "LoopController",
    "loop",
    { "LoopController.continue_forever": true, "LoopController.loops": 4 },
    reads,
  );
  const transaction = element("TransactionController", "all", { "TransactionController.parent": true }, loop);
  const { exchanges, failureOf } = await run(jmx(group({ loops: 1 }, transaction)), { "no-samples": true });
  const seen = failureOf("get").examples.map(({ url, rows }) => [url, rows[0].line]);
  assert.deepEqual(seen.toSorted(), target.log.map(({ url, query }) => [url, lineOf(query.user)]).toSorted());
  assert.deepEqual(exchanges, {});
});

it("masks a credential that setup returns in the examples of setup's own failures", JMETER, async () => {
  using target = await startLoggedTarget();
  const login = script(`props.put("token", "${TOKEN.slice(0, 9)}" + "${TOKEN.slice(9)}");`);
  const echo = http(target.url, "/always/${__P(token)}?echo=${__P(token)}");
  const plan = jmx(
    group({ loops: 1, kind: "SetupThreadGroup" }, login, named("in setup", echo)),
    group({ loops: 1 }, http(target.url, "/fine")),
    group({ loops: 1, kind: "PostThreadGroup" }, named("in teardown", echo)),
  );
  const { summary, exchanges, failureOf } = await run(plan);
  assert.equal(target.log.filter(({ query }) => query.echo === TOKEN).length, 2);
  for (const name of ["in setup", "in teardown"])
    assert.match(exchanges[failureOf(name).examples[0].id].response.body.text, /^answer to r\d for /);
  assertMasked(summary, exchanges);
});
