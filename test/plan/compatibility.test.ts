// Compares what `newFeatures` and `needsSeries` say about a plan with what the parser of the last release does.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { toJsonSchema } from "@valibot/to-json-schema";
import { needsSeries, newFeatures } from "../../node/plan/compatibility.ts";
import { PLAN } from "../../node/plan/document/schema.ts";
import { parseCanonical, parsePlan } from "../../node/plan/parse.ts";
import { PROTOCOLS } from "../../node/plan/protocols/protocols.ts";
import { withTables } from "../../node/plan/schema/data.ts";
import { METRICS } from "../../node/plan/syntax/thresholds.ts";
import { descriptorIn } from "../support/protos.ts";
import { forSeeds } from "../support/random.ts";
import { checkOutRelease, hasReleasedCommit } from "../support/released-version.ts";
import { flow, plan } from "./plan-text.ts";

const PROTO = `syntax = "proto3"; service S { rpc M (E) returns (E); } message E { int64 user_id = 1; E next = 2; bool on = 3; }`;
const protos = descriptorIn({ "s.proto": PROTO }, "S/M");
const call = (step: object) => plan({ flow: [{ grpc: "S/M", ...step }] }, { protos });
const gets = (count: number) => ({
  executor: "constant-vus",
  vus: 1,
  duration: "1s",
  flow: new Array(count).fill({ get: "/" }),
});
const sized = (...counts: number[]) =>
  plan({}, { scenarios: Object.fromEntries(counts.map((count, i) => [`s${i}`, gets(count)])) });
const selecting = (tags: string) => plan({}, { thresholds: { [`http_reqs{${tags}}`]: ["count>0"] } });
const jsonBody = (body: string) => flow({ post: "/", headers: { "content-type": "application/json" }, body });
const CSV = parsePlan(plan({}, { data: { users: { csv: "users.csv" } } })).document;

const EXPRESSION = "env, secret, a filter or another expression in a template";

/** Each case has a plan, its features, and whether the release refuses it. */
const CASES = [
  [sized(100, 100, 100, 100, 100), [], false],
  [sized(100, 100, 100, 100, 100, 1), ["more than 500 requests"], true],
  [sized(101), ["more than 100 steps in a flow"], true],
  [plan({ tags: { a: 1 }, http: { idleTimeout: "1s" } }), ["http.idleTimeout", "tags"], true],
  [flow({ get: "/", tags: { group: "a" } }), ["tags"], true],
  [selecting("scenario:a, name:GET /"), [], false],
  [selecting("name:GET /,status:200"), ["a threshold that selects by status"], true],
  [selecting("name:'GET /'"), ["quotes in the selector of a threshold"], true],
  [withTables(CSV, { users: { fields: ["uuid", "Last_Login"], rows: [["1", "2"]] } }), [], false],
  [flow({ get: "/", expect: { json: { "$.items.length": 1 } } }), [".length in a JSON path"], false],
  [flow({ get: "/", capture: { n: { json: '$["length"]' } } }), [".length in a JSON path"], false],
  ...[
    [{ choose: [{ flow: [{ get: "/" }] }] }, "choose"],
    [{ loop: { count: 2 }, flow: [{ get: "/" }] }, "loop"],
    [{ if: "vu", flow: [{ get: "/" }] }, "if"],
    [{ parallel: [{ get: "/" }] }, "parallel"],
    [{ set: { a: 1 } }, "set"],
    [{ fail: "no" }, "fail"],
    [{ get: "/", query: { a: 1 } }, "query"],
    [{ get: "/", auth: { bearer: "a" } }, "auth"],
    [{ get: "/", cookies: { a: 1 } }, "cookies"],
    [{ get: "/", redirects: 0 }, "redirects"],
    [{ get: "/", defaults: false }, "defaults"],
    [{ get: "/", failOn: "none" }, "failOn"],
    [{ post: "/", multipart: { a: 1 } }, "multipart"],
    [{ post: "/", bodyFile: "a" }, "bodyFile"],
    [{ post: "/", body: { hex: "00" } }, "a binary payload"],
    [{ get: "/{{ vu | base64 }}" }, EXPRESSION],
    [{ get: "/{{ secret.a }}" }, EXPRESSION],
    [{ get: "/{{ timestamp }}" }, EXPRESSION],
    [{ get: "/", expect: { status: { lt: 400 } } }, "a check with a map of tests"],
    [{ get: "/", expect: { body: { contains: "a", strict: true } } }, "a check with a map of tests"],
    [{ get: "/", expect: { headers: { a: "{{ vu }}" } } }, "a variable in a check"],
    [{ get: "/", expect: { bodySize: 1 } }, "expect.bodySize"],
    [{ get: "/", expect: { that: "vu" } }, "expect.that"],
    [{ get: "/", capture: { a: { json: "$[*]" } } }, "wildcards, slices or filters in a JSON path"],
    [{ get: "/", capture: { a: { regex: "a", flags: "i" } } }, "flags in a capture"],
  ].map(([step, feature]) => [flow(step, { get: "/last" }), [feature], true]),
  [plan({}, { thresholds: { iteration_failed: ["rate<1"] } }), ["a threshold on iteration_failed"], true],
  [flow({ group: "a", flow: [{ get: "/" }] }), ["group", "tags"], true],
  [plan({ vuSetup: [{ get: "/" }], http: { pool: "per-vu" } }), ["vuSetup", "http.pool"], true],
  [plan({}, { setup: [{ get: "/" }], defaults: { timeout: "1s" } }), ["setup", "defaults"], true],
  [plan({}, { data: { a: { fields: ["a"], rows: [[1]], order: "sequence" } } }), ["the order of a data table"], true],
  // The release has no filters and few built-in names, so these are plain text and columns for it, and must stay so.
  [
    plan(
      {
        flow: [
          {
            get: "/{{ env }}/{{ secret }}/{{ timestamp }}/{{ true }}/{{ not }}?a=b | json",
            name: "{{ env.A }}",
            expect: { body: { contains: "a" } },
          },
        ],
      },
      {
        data: {
          a: {
            fields: ["env", "secret", "timestamp", "true", "not"],
            rows: [["{{ env.A }}", "{{ a | json }}", 3, 4, 5]],
          },
        },
      },
    ),
    [],
    false,
  ],
  [jsonBody('{"id": {{ vu }}}'), [], false],
  [jsonBody("{{ vu }}"), ["a variable as a whole JSON body"], false],
  [call({ message: { on: "{{ vu }}" }, expect: { json: { "$['userId']": "1" } } }), [], false],
  [call({ message: { next: "{{ vu }}" } }), ["a variable in place of a nested gRPC message"], false],
  [call({ expect: { json: { "$.userId": 1 } } }), ["a gRPC check or capture that is not spelt as in ProtoJSON"], false],
  [
    call({ capture: { id: { json: "$.user_id" } } }),
    ["a gRPC check or capture that is not spelt as in ProtoJSON"],
    false,
  ],
  [message({ publish: "t", qos: 1, retain: true }, { clientId: "d{{ vu }}", username: "u" }), [], false],
  [message({ publish: "t", size: 9, ack: 1 }), ["size in an MQTT step", "ack in an MQTT step"], true],
  [message({ subscribe: "t/#" }), ["subscribe in an MQTT step"], true],
  [message({ publish: "t" }, { version: 5, keepAlive: "5s" }), ["mqtt.version", "mqtt.keepAlive"], true],
  [message({ publish: "t", message: "$STAMP" }), ["$STAMP in a message"], false],
  [message({ publish: "t" }, undefined, "mqtt+ws://127.0.0.1"), ["a target with a new scheme"], true],
  [message({ send: { size: 9 } }, undefined, "tcp://127.0.0.1:1"), ["a binary payload", "size in a send step"], true],
];

function message(step, mqtt = undefined, target = "mqtt://127.0.0.1") {
  const a = { executor: "constant-vus", vus: 1, duration: "1s", mqtt, flow: [step] };
  return JSON.stringify({ name: "p", target, scenarios: { a } });
}

it("newFeatures names what a plan uses, and only a plan that the release refuses needs series", () => {
  for (const [text, features, isRefused] of CASES) {
    const { plan, document } = parsePlan(text);
    assert.deepEqual([newFeatures(plan, document), needsSeries(plan)], [features, isRefused]);
  }
});

describe("the parser of the last release", { skip: !hasReleasedCommit() }, () => {
  const folder = mkdtempSync(join(tmpdir(), "loadswarm-compatibility-"));
  let released;
  before(async () => {
    const root = dirname(checkOutRelease(join(folder, "release")));
    const modules = ["parse", "schema", "thresholds"].map((name) => import(join(root, `plan/${name}.ts`)));
    released = Object.assign({}, ...(await Promise.all(modules)));
  });
  after(() => rmSync(folder, { recursive: true }));

  it("refuses exactly the cases that need series", () => {
    for (const [text, features, isRefused] of CASES) {
      const { document } = parsePlan(text);
      assert.equal(released.parseCanonical(document).ok, !isRefused, features.join());
      if (!isRefused) assert.equal(released.parsePlan(text).document, document);
    }
  });

  it("lacks no key and no metric that newFeatures does not know", () => {
    const keysOf = (schema) => {
      const keys = new Set();
      JSON.stringify(toJsonSchema(schema, { ignoreActions: ["raw_check"] }), (key, value) => {
        if (key === "properties") for (const name of Object.keys(value)) keys.add(name);
        return value;
      });
      return keys;
    };
    const known = `accessKey ack algorithm as attribute auth authority awaitReply aws base64 basic bearer bodyFile
      bodySize ca cert choose cleanSession compress contentType cookie count css default defaults
      else encoding env eq exists fail failOn file filename files flags from group gt gte hex hmac
      hosts idleTimeout if importPaths in index insecure interval keepAlive key lateLimit length
      level localAddresses loop lt lte maxMessages messages multipart ne not observe order over
      pacing parallel path per pick pool prefix proxy query reflect region repeat resume rowCount
      secretKey secureLoopback serverName service sessionToken set setup sha256 sign size sizeBytes stream strict
      subscribe suffix tags teardown that tls topic type until url value vuSetup while will xpath`.split(/\s+/);
    // The release refuses every step of a protocol that it lacks, whatever its keys are.
    const lacked = Object.entries(PROTOCOLS).filter(([name]) => !["http", "grpc", "socket", "mqtt"].includes(name));
    const refused = lacked.flatMap(([name, { schema, scenarioSchema = schema, broker }]) => {
      const own = Object.entries({ ...broker?.publishKeys, ...broker?.subscribeKeys });
      return [
        name,
        ...keysOf(schema),
        ...keysOf(scenarioSchema),
        ...own.flatMap(([key, value]) => [key, ...keysOf(value)]),
      ];
    });
    const added = [...keysOf(PLAN).difference(keysOf(released.PLAN))].sort();
    assert.deepEqual(
      added.filter((key) => known.includes(key) || !refused.includes(key)),
      known,
    );
    assert.deepEqual(METRICS, released.METRICS);
  });

  it("agrees on random plans with awkward names and selectors", () => {
    const seen = { kept: 0, needsSeries: 0 };
    forSeeds(800, (random) => {
      const some = (items, min, max) => Array.from({ length: random.integer(min, max) }, () => random.pick(items));
      const rarely = (value) => (random.next() < 0.1 ? value : {});
      const odd = () =>
        some(["a", ",", " ", ":", '"', "}", ",status:200", ",b:c", "?key=k", ",scenario:a"], 0, 2).join("");
      const steps = some([0], 1, 3).map(() => ({
        get: `/${odd()}`,
        ...(random.next() < 0.3 ? { name: `${odd()}n${odd()}` } : {}),
        ...rarely({ tags: { b: "c" } }),
      }));
      const { name, get } = random.pick(steps);
      const quote = random.pick(["", "", "", '"', "'"]);
      const named = `name:${quote}${name ?? `GET ${random.pick([get, get.replace("key=k", "key=***")])}`}${quote}`;
      const tags = new Set(some([named, named, named, "scenario: a", "status:200", "b:c"], 1, 2));
      const selector = `${random.pick(["http_reqs", "http_reqs", "checks", "iterations"])}{${[...tags].join(",")}}`;
      const target = `http://127.0.0.1:1${random.pick(["", "", "/base"])}`;
      const text = JSON.stringify(
        JSON.parse(plan({ flow: steps }, { target, thresholds: { [selector]: ["rate>0"] } })),
      );
      const [now, then] = [parseCanonical(text), released.parseCanonical(text)];
      if (then.ok) assert.equal(now.document, then.document, text);
      if (then.ok && !text.includes("key=")) assert.deepEqual(now.plan.thresholds, then.plan.thresholds, text);
      if (!now.ok) return;
      const isAccepted = released.parseCanonical(now.document).ok;
      assert.deepEqual(
        [newFeatures(now.plan, now.document).length === 0, !needsSeries(now.plan)],
        [isAccepted, isAccepted],
        text,
      );
      seen[isAccepted ? "kept" : "needsSeries"]++;
    });
    assert.ok(seen.kept > 100 && seen.needsSeries > 100, JSON.stringify(seen));
  });
});
