// Tests how values are escaped in each part of a request, and what the target finally receives.

import assert from "node:assert/strict";
import type { IncomingMessage, ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { runAlone } from "../../../node/engine/threads/precompile/run-alone.ts";
import { TargetGuard } from "../../../node/net/guard.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import {
  type Escape,
  escapeComponent,
  escapeJson,
  escapePath,
  inBody,
  inUrl,
} from "../../../node/plan/syntax/escape.ts";
import { failuresOf } from "../../engine/session/support.ts";
import { startTarget } from "../../engine/support.ts";
import { forSeeds } from "../../support/random.ts";

/** Each row holds a value and its escaped forms for a path, for a query or form, and for JSON. */
const VALUES: readonly (readonly [string, string, string, string])[] = [
  ["", "", "", ""],
  ["Az09-._~", "Az09-._~", "Az09-._~", "Az09-._~"],
  ["-12.5", "-12.5", "-12.5", "-12.5"],
  ["true", "true", "true", "true"],
  ["a b", "a%20b", "a%20b", "a b"],
  ["a+b", "a%2Bb", "a%2Bb", "a+b"],
  ["a/b//c", "a/b//c", "a%2Fb%2F%2Fc", "a/b//c"],
  ["//host", "//host", "%2F%2Fhost", "//host"],
  ["a&b=c;d", "a%26b%3Dc%3Bd", "a%26b%3Dc%3Bd", "a&b=c;d"],
  ["?q#f", "%3Fq%23f", "%3Fq%23f", "?q#f"],
  ["100%", "100%25", "100%25", "100%"],
  ["%2F%00", "%252F%2500", "%252F%2500", "%2F%00"],
  ['"', "%22", "%22", '\\"'],
  ["'!()*", "%27%21%28%29%2A", "'!()*", "'!()*"],
  ["\\", "%5C", "%5C", "\\\\"],
  ['","admin":true,"', "%22%2C%22admin%22%3Atrue%2C%22", "%22%2C%22admin%22%3Atrue%2C%22", '\\",\\"admin\\":true,\\"'],
  ["a\r\nb", "a%0D%0Ab", "a%0D%0Ab", "a\\r\\nb"],
  ["\0\x1b\x7f", "%00%1B%7F", "%00%1B%7F", "\\u0000\\u001b\x7f"],
  ["é", "%C3%A9", "%C3%A9", "é"],
  ["😀", "%F0%9F%98%80", "%F0%9F%98%80", "😀"],
  ["\u2028", "%E2%80%A8", "%E2%80%A8", "\u2028"],
  ["a\ud83d", "a%EF%BF%BD", "a%EF%BF%BD", "a\\ud83d"],
  ["\ude00\ud83d", "%EF%BF%BD%EF%BF%BD", "%EF%BF%BD%EF%BF%BD", "\\ude00\\ud83d"],
];

for (const [value, path, component, json] of VALUES) {
  test(`${JSON.stringify(value)} is escaped for a path, a query and JSON`, () => {
    assert.equal(escapePath(value), path);
    assert.equal(escapeComponent(value), component);
    assert.equal(escapeJson(value), json);
    const meant = value.toWellFormed();
    assert.deepEqual([decodeURIComponent(path), decodeURIComponent(component)], [meant, meant]);
    assert.equal(JSON.parse(`"${json}"`), value);
  });
}

const PLACES: readonly (readonly [string, Escape | null])[] = [
  ["", null],
  ["http://", null],
  ["HTTPS://", null],
  ["http://{{}}:", null],
  ["http://127.0.0.1:8080", null],
  ["{{}}://", null],
  ["{{}}", escapePath],
  ["{{}}/x/", escapePath],
  ["{{}}/http://", escapePath],
  ["/", escapePath],
  ["/a/{{}}/", escapePath],
  ["/http://", escapePath],
  ["http://127.0.0.1:8080/", escapePath],
  ["http://{{}}/", escapePath],
  ["/?", escapeComponent],
  ["/a?b={{}}&c=", escapeComponent],
  ["/a?b=/", escapeComponent],
  ["{{}}?", escapeComponent],
  ["http://127.0.0.1:8080?", escapeComponent],
];

for (const [before, escape] of PLACES) {
  test(`a variable after ${JSON.stringify(before)} in a URL goes through ${escape?.name ?? "nothing"}`, () => {
    assert.equal(inUrl(before), escape);
  });
}

test("in a JSON body, exactly the variables inside strings are escaped", () => {
  const pieces = ["a", '"', "\\", '\\"', "\n", "} ", ",", "VARIABLE"];
  forSeeds(300, (random) => {
    const text = () => Array.from({ length: random.integer(0, 5) }, () => random.pick(pieces)).join("");
    const values = Array.from({ length: random.integer(1, 6) }, () => (random.next() < 0.4 ? null : text()));
    const items = values.map((value) => (value === null ? "{{ v }}" : JSON.stringify(value)));
    const template = `[${items.join(",").replaceAll("VARIABLE", "{{ v }}")}]`;
    const expected = values.flatMap((value) =>
      value === null ? [null] : Array.from(value.matchAll(/VARIABLE/g), () => escapeJson),
    );
    const context = inBody("json", template);
    assert.deepEqual(
      expected.map(() => context("")),
      expected,
      template,
    );
  });
});

test("escaping in other bodies does not depend on the variable's position", () => {
  for (const before of ["", '{"a":"', "?"]) {
    assert.equal(inBody("form", `${before}{{ v }}`)(before), escapeComponent);
    assert.equal(inBody("text", `${before}{{ v }}`)(before), null);
  }
});

const NASTY = `/a b?c&d=e#f%2F"'\\\r\n\u00e9\u{1f600}\ud800`;

interface Received {
  readonly url: string;
  readonly host: string | undefined;
  readonly body: string;
}

function planText(target: string): string {
  const headers = { "content-type": "application/json" };
  const flow = [
    { get: "/list", capture: { value: { json: "$.value" }, n: { json: "$.n" }, next: { json: "$.next" } } },
    { get: "/{{ value }}" },
    { get: "/q?v={{ value }}&n={{ n }}" },
    { post: "/json", json: { v: "{{ value }}", n: "{{ n }}" } },
    { post: "/body", headers, body: '{"v":"{{ value }}","n":{{ n }}}' },
    { post: "/form", form: { v: "{{ value }}", n: "{{ n }}" } },
    { post: "/text", body: "<{{ value }}>" },
    { get: "/header", headers: { "x-v": "{{ value }}" } },
    { get: "{{ next }}" },
  ];
  const executor = { executor: "constant-arrival-rate", rate: 1, duration: "1s" };
  return JSON.stringify({ name: "x", target, scenarios: { a: { ...executor, flow } } });
}

test("a captured value with special characters reaches the target intact and never changes the host", async () => {
  const received: Received[] = [];
  const handler = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    received.push({ url: request.url!, host: request.headers.host, body: await text(request) });
    response.end(JSON.stringify({ value: NASTY, n: 42, next: `http://${request.headers.host}/next?p=a%20b` }));
  };
  await using target = await startTarget((request, response) => void handler(request, response));
  const parsed = parsePlan(planText(target.url));
  assert.ok(parsed.ok);
  const memory = await runAlone(parsed.plan, 0, { guard: new TargetGuard({ loopbackOnly: true }) });

  const meant = NASTY.toWellFormed();
  const [, path, query, json, body, form, plain, next, ...more] = received;
  assert.ok(path!.url.startsWith("//a%20b%3F"));
  assert.equal(decodeURIComponent(path!.url), `/${meant}`);
  const queryUrl = new URL(query!.url, target.url);
  assert.deepEqual([queryUrl.pathname, ...queryUrl.searchParams], ["/q", ["v", meant], ["n", "42"]]);
  assert.deepEqual(JSON.parse(json!.body), { v: NASTY, n: "42" });
  assert.deepEqual(JSON.parse(body!.body), { v: NASTY, n: 42 });
  assert.deepEqual(
    [...new URLSearchParams(form!.body)],
    [
      ["v", meant],
      ["n", "42"],
    ],
  );
  assert.equal(plain!.body, `<${meant}>`);
  // The /header request before this one was not sent, because its header would have contained a line break.
  assert.equal(next!.url, "/next?p=a%20b");
  assert.deepEqual(more, []);
  assert.deepEqual(new Set(received.map(({ host }) => host)), new Set([new URL(target.url).host]));
  assert.deepEqual(
    failuresOf(memory).map(({ name, reason }) => [name, reason]),
    [["GET /header", "not sent: header x-v has a character that HTTP forbids"]],
  );
});
