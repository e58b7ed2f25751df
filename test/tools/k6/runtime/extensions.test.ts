// Runs scripts that use the extensions `k6/x/sse` and `k6/x/faker`.

import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { TEXTS } from "../../../../node/tools/k6/runtime/modules/faker-texts.ts";
import { startTarget } from "../../../engine/support.ts";
import { until } from "../../../support/until.ts";
import { load } from "./support.ts";

const sse = (body) => load(`import sse from "k6/x/sse"; export default () => { ${body} };`);

test("a stream is open before its first event, and its handlers may block and close it", async () => {
  let [stream, received, isClosed] = [null, null, false];
  await using target = await startTarget(async (request, response) => {
    if (request.url === "/old") return response.writeHead(307, { location: "/new", "set-cookie": "a=1" }).end();
    if (request.url === "/go") stream.write("id: 1\nevent: hi\ndata: a\ndata:b\n\n: alive\r\n\r\nwhat\ndata: en");
    if (request.url === "/seen/a") stream.write("d\n\ndata: too late\n\n");
    if (request.url !== "/new") return response.end();
    received = [request.method, request.headers.accept, request.headers.cookie, request.headers.x, await text(request)];
    stream = response.on("close", () => (isClosed = true)).writeHead(200, { "x-answer": "yes" });
    stream.flushHeaders();
  });
  using script = await sse(`
    const params = { method: "POST", body: "ask", headers: { x: "y" }, tags: { kind: "chat" } };
    const response = sse.open("${target.url}/old", params, (client) => {
      client.on("open", () => http.get("${target.url}/go"));
      client.on("error", (error) => console.log(error.error()));
      client.on("event", (event) => {
        console.log(Object.values(event).join("|"));
        if (event.id) http.get("${target.url}/seen/" + event.data[0]);
        if (event.data === "end") client.close();
      });
    });
    console.log(response.status, response.headers["X-Answer"], response.error === "");`);
  await script.iterate();
  assert.deepEqual(script.logs, ["1||hi|a\nb", "|alive||", "unknown event: what\n", "|||end", "200 yes true"]);
  assert.deepEqual(received, ["POST", "text/event-stream", "a=1", "y", "ask"]);
  assert.match(JSON.stringify(script.rows("sse_event")), /"chat".*\b3\b/);
  await until("the connection has closed", () => isClosed);
});

test("a stream ends with its response, its timeout, an error or its iteration", async () => {
  let open = 0;
  await using target = await startTarget((request, response) => {
    if (request.url === "/reset") return request.socket.destroy();
    if (request.url === "/refused") return response.writeHead(401).end("data: no\n\n");
    open++;
    response.on("close", () => open--).write(request.url === "/huge" ? "x".repeat(17 * 2 ** 20) : "data: a\n\n");
    if (request.url === "/whole") response.end();
  });
  using script = await sse(`
    for (const path of ["whole", "refused", "reset", "slow", "huge", "endless"]) {
      const seen = [path];
      const { status, error } = sse.open("${target.url}/" + path, path === "slow" ? { timeout: "1s" } : null, (client) => {
        client.on("event", ({ data }) => (path === "endless" ? console.log(path) : seen.push(data)));
        client.on("error", () => seen.push("error"));
      });
      console.log(...seen, status, error !== "");
    }`);
  const { iteration } = script.start();
  await until("the last stream", () => script.logs.includes("endless"));
  iteration.interrupt();
  await until("all connections have closed", () => open === 0);
  assert.deepEqual(
    script.logs.filter((line) => !line.startsWith("sse.open() failed")),
    [
      "whole a 200 false",
      "refused no 401 false",
      "reset 0 true",
      "slow a error 200 false",
      "huge error 200 false",
      "endless",
    ],
  );
});

test("a faker's seed repeats its values, whatever other fakers do", async () => {
  const names = Object.values(TEXTS).flatMap((all) =>
    [...all.matchAll(/([\w\s]+): [^;]+/g)].flatMap(([, list]) => list.trim().split(/\s+/)),
  );
  using script = await load(
    `import faker, { Faker } from "k6/x/faker";
    export default () => {
      const [same, other] = [new Faker(7), new Faker()];
      const all = (one) => JSON.stringify([one.person.person(), one.call("email"), one.zen.uuid(), one.time.date()]);
      console.log(new Set([all(faker), all(other), all(same)]).size);
      console.log(${JSON.stringify(names)}.filter((name) => !/^[^{}]+$/.test(faker.call(name))).join());
      console.log(faker.person.email(), faker.numbers.intRange(3, 3), faker.internet.password(false, false, true, false, false, 8));
      console.log(faker.time.dateRange("2020-02-03", "2020-02-03", "dd.MM.yyyy"), faker.payment.creditCardNumber(["visa"]));
      faker.numbers.intRange();
    };`,
    { env: { XK6_FAKER_SEED: "7" } },
  );
  await script.iterate();
  assert.match(
    script.logs.join("\n"),
    /^2\n\n\w+@\w+\.\w+ 3 \d{8}\n03\.02\.2020 4\d{12,18}\nTypeError: missing parameter/,
  );
});
