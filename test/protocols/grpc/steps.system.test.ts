// Runs the gRPC steps of plans against the official gRPC server for Python.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { runAlone } from "../../../node/engine/threads/precompile/run-alone.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { failuresOf, rowsOf } from "../../engine/session/support.ts";
import { protosFor, skip, startGrpc } from "../../support/servers/grpc.ts";
import { guard, inputsOf, parsed, SCENARIO } from "../../tools/flow/runtime/support.ts";

const protos = protosFor("Echo", "Mirror", "Count", "Join", "Chat");
const documentOf = (target, flow, top) => ({ target, protos, scenarios: { a: { ...SCENARIO, flow } }, ...top });
const [Echo, Mirror, Count, Join, Chat] = ["Echo", "Mirror", "Count", "Join", "Chat"].map((one) => `test.Test/${one}`);

async function run({ origin }, flow, top = {}, { iterations, ...inputs } = {}) {
  const plan = parsed(documentOf(origin, flow, top));
  const memory = await runAlone(plan, 0, { guard, iterations, inputs: inputsOf(inputs) });
  const total = (metric, field = "sum") => rowsOf(memory, metric).reduce((sum, row) => sum + row[field], 0);
  return {
    failures: failuresOf(memory).map(({ kind, reason }) => `${kind}: ${reason}`),
    checks: [total("checks", "hits"), total("checks", "total")],
    streams: ["grpc_streams", "grpc_streams_msgs_sent", "grpc_streams_msgs_received"].map((name) => total(name)),
  };
}

describe("a gRPC step", { skip, concurrency: true }, () => {
  let server, old, bare;
  before(async () => {
    [server, old, bare] = await Promise.all([{ reflection: "v1" }, { reflection: "v1alpha" }, {}].map(startGrpc));
  });
  after(() => [server, old, bare].forEach((each) => each[Symbol.dispose]()));

  it("compresses its requests, and reads compressed responses", async () => {
    const message = { text: "a".repeat(100_000), number: 2 };
    const flow = ["gzip", "deflate"].flatMap((compression) => [
      { grpc: Echo, message, compression, expect: { json: { "$.number": 2 } } },
      { grpc: Echo, message, metadata: { compress: compression }, expect: { json: { "$.number": 2 } } },
      {
        grpc: Count,
        message,
        compression,
        metadata: { compress: compression },
        expect: { json: { "$[1].number": 1 } },
      },
    ]);
    const { failures, checks } = await run(server, flow);
    assert.deepEqual([failures, checks], [[], [6, 6]]);
  });

  const set = { on: "true", n: "1", when: "2024-01-02T03:04:05Z", list: "[3,-4]", word: '{"text":"w"}' };
  const everything = {
    grpc: Mirror,
    message: {
      extra: { "@type": "type.googleapis.com/test.Detail", weight: "{{ n }}" },
      isOn: "{{ on }}",
      flag: "{{ on }}",
      colour: "{{ n }}",
      times: ["{{ when }}"],
      numbers: "{{ list }}",
      byId: { "{{ n }}": "{{ word }}" },
      ratio: "{{ n }}.5",
    },
    expect: {
      json: {
        "$.extra.weight": 1,
        "$.extra.why": "",
        "$.isOn": true,
        "$.flag": true,
        "$.colour": "RED",
        "$.times[0]": set.when,
        "$.numbers[1]": "-4",
        "$.byId['1'].text": "w",
        "$.ratio": 1.5,
      },
    },
  };
  const data = { d: { fields: Object.keys(set), rows: [Object.values(set)] } };

  it("takes a variable in every type of field, and sends and reads an Any", async () => {
    const { failures, checks } = await run(server, [everything], { data });
    assert.deepEqual([failures, checks], [[], [9, 9]]);
  });

  it("streams in each direction, and counts the messages that the server counts", async () => {
    const metadata = { tenant: "streams" };
    const large = { text: "x".repeat(300_000) };
    const { failures, checks, streams } = await run(server, [
      {
        grpc: Count,
        metadata,
        message: { text: "t", number: 500 },
        expect: { status: "OK", messages: 500, json: { "$[499].number": 499, "$.length": 500 } },
        capture: { last: { json: "$[-1].number" } },
      },
      {
        grpc: Join,
        metadata,
        messages: [{ text: "{{ last }}" }, { text: "," }],
        stream: { repeat: 2, interval: "10ms" },
        expect: { json: { "$.text": "499,499,", "$.number": 4 } },
      },
      { grpc: Join, metadata, messages: [], expect: { json: { "$.number": 0 } } },
      { grpc: Chat, metadata, message: large, stream: { repeat: 40 }, expect: { messages: { gte: 40, lt: 41 } } },
      { grpc: Chat, metadata, stream: { repeat: 5, awaitReply: true }, expect: { messages: 5 } },
    ]);
    assert.deepEqual([failures, checks, streams], [[], [9, 9], [5, 50, 547]]);
    const counts = await server.counts();
    assert.deepEqual([counts["streams calls"], counts["streams received"], counts["streams sent"]], [5, 49, 545]);
  });

  it("ends a stream as OK at its bounds", async () => {
    const endless = { message: { number: 1_000_000 }, metadata: { pause: 0.01 } };
    const paced = { repeat: 1_000_000, interval: "20ms", duration: "500ms" };
    const { failures, checks } = await run(server, [
      { grpc: Count, ...endless, stream: { maxMessages: 3 }, expect: { status: "OK", json: { "$.length": 3 } } },
      { grpc: Count, ...endless, stream: { duration: "500ms" }, expect: { status: "OK" } },
      { grpc: Join, stream: paced, expect: { json: { "$.number": { gte: 1, lte: 27 } } } },
    ]);
    assert.deepEqual([failures, checks], [[], [4, 4]]);
  });

  it("fails with the reason if the count is wrong, the login is refused or the server never replies", async () => {
    const silent = { metadata: { sleep: 20 }, timeout: "300ms", stream: { duration: "100ms" } };
    const { failures } = await run(server, [
      { grpc: Count, message: { number: 2 }, expect: { messages: 3 } },
      { grpc: Chat, auth: { bearer: "expired" } },
      { grpc: Count, ...silent },
    ]);
    assert.equal(failures.length, 3, failures.join("\n"));
    assert.match(failures.join("\n"), /message count is 3.*\n.*UNAUTHENTICATED: wrong token\n.*(timed out|DEADLINE)/);
  });

  it("gets its types by reflection, once for all calls, in both versions", async () => {
    const flow = [everything, { grpc: Chat, messages: [{}, {}], expect: { messages: 2 } }];
    for (const target of [server, old]) {
      const { failures, checks } = await run(target, flow, { data, protos: { reflect: true } }, { iterations: 3 });
      assert.deepEqual([failures, checks, (await target.counts()).reflections], [[], [30, 30], 1]);
    }
  });

  it("says why reflection gave no types", async () => {
    const top = { protos: { reflect: true } };
    using own = await startGrpc({ reflection: "v1" });
    const flow = [{ grpc: "test.Test/Ecko" }, { grpc: "test.Other/Echo" }, { grpc: Echo, messages: [] }];
    assert.deepEqual(
      [...(await run(bare, [{ grpc: Echo }], top)).failures, ...(await run(own, flow, top)).failures],
      [
        "other: not sent: server reflection failed: the target does not offer it; list .proto files under protos",
        "other: not sent: server reflection failed: the target does not know the service test.Other",
        "other: not sent: messages does not apply, because the method takes a single message",
        "other: not sent: server reflection has no method test.Test/Ecko (did you mean test.Test/Echo?)",
      ],
    );
  });

  it("verifies the certificate against its authority", async () => {
    using secure = await startGrpc({ tls: { key: KEY, cert: CERTIFICATE } });
    const tls = Object.fromEntries(["ca", "cert", "key"].map((name) => [name, `{{ secret.${name} }}`]));
    const secrets = { ca: CERTIFICATE, cert: CERTIFICATE, key: KEY };
    const flow = ["localhost:1", "other.test"].map((authority) => ({ grpc: Echo, authority }));
    const { failures } = await run(secure, flow, { tls }, { secrets });
    assert.match(failures.join(), /^tls: [^,]*$/);
    assert.equal((await secure.counts()).calls, 1);
  });
});

describe("the gRPC steps of a plan", () => {
  const parse = (step, top) =>
    parsePlan(JSON.stringify({ name: "x", ...documentOf("http://127.0.0.1:1", [step], top) }));

  it("may not have settings that do not suit their methods", () => {
    for (const [step, message] of [
      [{ grpc: Echo, messages: [] }, /takes a single message/],
      [{ grpc: Join, stream: { maxMessages: 1 } }, /returns a single message/],
      [{ grpc: Join, expect: { messages: 1 } }, /returns a single message/],
      [{ grpc: Join, messages: [{}, { nope: 1 }] }, /not a valid message/],
      [{ grpc: Count, stream: { duration: "1h" } }, /outlast its timeout/],
      [{ grpc: Echo, compression: "zstd" }, /gzip or deflate/],
    ])
      assert.match(parse(step).faults[0].message, message);
    assert.match(parse({ grpc: Count, expect: { json: { "$.text": "" } } }).warnings[0].message, /\$\[0\]\.text/);
  });
});
