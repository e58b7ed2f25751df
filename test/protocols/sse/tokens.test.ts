// Tests the token metrics and the failures of the streams of model servers, in plans and in scripts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withUnansweredStreamsFailed } from "../../../node/core/aggregation/model-streams.ts";
import { Readings } from "../../../node/core/aggregation/readings.ts";
import { sortSeries } from "../../../node/metrics/series/merge.ts";
import { FAILURES, REQUESTS } from "../../../node/metrics/series/series.ts";
import { TokenMeter } from "../../../node/protocols/sse/token-meter.ts";
import { ANSWERS, bodyOf, chunk, eventOf, startModelServer, usage } from "../../support/servers/model-streams.ts";
import { load } from "../../tools/k6/runtime/support.ts";
import { runFlow } from "../ws/support.ts";

const CHAT = ANSWERS.chat.events;
const samplesOf = (rows) => rows.flatMap(({ sketch }) => [...sketch.count]).reduce((a, b) => a + b, 0);
const sumOf = (rows, field) => rows.reduce((sum, row) => sum + row[field], 0);

/** Returns the reason of the failure, or what is recorded for events that come at 100 ms and then every 10 ms. */
function measured(events) {
  const values = {};
  const note = (metric, value) => metric.startsWith("llm_") && (values[metric.replace("llm_", "")] = value);
  const meter = new TokenMeter({ add: note, observe: note });
  for (const [i, event] of events.entries()) meter.take(eventOf(event), 100 + 10 * i);
  meter.onResponseEnd();
  if (meter.error !== null) return meter.error.reason;
  meter.record(0);
  return values;
}

for (const [name, { events, error, format = "events" }] of Object.entries(ANSWERS)) {
  const bodies = [events, [error], [...events.slice(0, 3), error], events.slice(0, 4)].map((each) =>
    bodyOf(each, format),
  );

  test(`${name}: only events with content are timed, and the counts are the server's`, () => {
    assert.deepEqual(measured(events), {
      time_to_first_token: 110,
      time_per_output_token: 10,
      input_tokens: 7,
      output_tokens: 3,
    });
  });

  test(`${name}: an error or an early end fails a step, which then gives no sample`, async () => {
    using server = await startModelServer(bodies);
    const { failures, rows, total } = await runFlow(
      server.url,
      bodies.map((_, i) => ({ sse: `/${i}`, format })),
    );
    assert.deepEqual(failures, [
      "1 protocol: the model's stream ended before its last event",
      ...Array(2).fill("1 protocol: the stream reported an error: overloaded"),
    ]);
    assert.deepEqual(
      [samplesOf(rows("llm_time_to_first_token")), total("llm_input_tokens"), total("llm_output_tokens")],
      [1, 7, 3],
    );
  });

  test(`${name}: a script gets the same figures, except in a metric of its own`, async () => {
    using server = await startModelServer(bodies);
    using script = await load(`import sse from "k6/x/sse"; import * as own from "k6/metrics";
      new own.Trend("llm_input_tokens");
      export default () => { for (let i = 0; i < 4; i++) sse.open("${server.url}/" + i, () => {}); };`);
    await script.iterate();
    assert.equal(samplesOf(script.rows("llm_time_to_first_token")), 1);
    assert.deepEqual([sumOf(script.rows("llm_output_tokens"), "sum"), script.rows("llm_input_tokens")], [3, []]);
    assert.equal(
      sumOf(
        script.rows(REQUESTS).filter((row) => row.expected_response === "false"),
        "count",
      ),
      3,
    );
  });
}

test("a time per token needs usage, several events and one answer, and leaves out hidden reasoning", () => {
  const words = [chunk({ content: "a" }), chunk({ content: "b" }, "stop")];
  assert.deepEqual(measured(words), { time_to_first_token: 100, streams_without_usage: 1 });
  assert.deepEqual(measured([words[1], usage()]), { time_to_first_token: 100, input_tokens: 7, output_tokens: 3 });
  assert.ok(!("time_per_output_token" in measured([...words, { ...usage(), choices: [{ index: 1 }] }])));
  const hidden = usage({ completion_tokens: 52, completion_tokens_details: { reasoning_tokens: 50 } });
  assert.equal(measured([...words, hidden]).time_per_output_token, 10);
});

test("a gateway's own events may come first, and other streams are left alone", () => {
  assert.equal(measured([{ object: "", choices: [] }, ...CHAT]).time_to_first_token, 120);
  assert.deepEqual(measured([{ job: 1, error: { message: "x" } }, { done: true }, "text"]), {});
});

test("an answer that the server has aborted fails, although it ends with [DONE]", () => {
  const endingWith = (reason) => measured([CHAT[2], chunk({}, reason), usage(), "[DONE]"]);
  for (const reason of ["abort", "error"]) assert.match(endingWith(reason), /finish_reason/);
  for (const reason of ["length", "content_filter", "eos_token"]) assert.equal(endingWith(reason).output_tokens, 3);
});

test("a model may fail after the first events of Azure or of a gateway", () => {
  const filtered = { object: "", choices: [], prompt_filter_results: [] };
  assert.equal(measured([filtered, ...CHAT]).time_to_first_token, 120);
  assert.match(measured([filtered]), /before its last event/);
  assert.match(measured([filtered, ANSWERS.chat.error]), /overloaded/);
  for (const error of [{ error: { message: "overloaded", type: "Internal", code: null } }, ANSWERS.messages.error])
    assert.match(measured([{ status: "searching" }, error]), /overloaded/);
  assert.deepEqual(measured([{ price: 1 }, { error: { message: "no prices" } }]), {});
});

test("plans and scripts list llama.cpp's error field and each error event once", async () => {
  const bodies = [
    'error: {"code":400,"message":"too long","type":"invalid_request_error"}\n\ndata: [DONE]\n\n',
    `error: ignored\n\n${"data: 1\n\n".repeat(40)}event: error\ndata: no prices\n\n`,
    bodyOf([ANSWERS.messages.error]),
  ];
  const expected = [
    "1 error_event: no prices",
    "1 protocol: the stream reported an error: overloaded",
    "1 protocol: the stream reported an error: too long",
  ];
  using server = await startModelServer(bodies);
  const { failures } = await runFlow(
    server.url,
    bodies.map((_, i) => ({ sse: `/${i}` })),
  );
  assert.deepEqual(failures, expected);
  using script = await load(`import sse from "k6/x/sse";
    export default () => { for (let i = 0; i < 3; i++) sse.open("${server.url}/" + i, () => {}); };`);
  await script.iterate();
  const listed = script.rows(FAILURES).map(({ count, kind, reason }) => `${count} ${kind}: ${reason}`);
  assert.deepEqual(listed.sort(), expected);
});

test("bad JSON and bad counts fail the stream", () => {
  for (const data of ["{", "null", "text"]) assert.match(measured([CHAT[1], data, "[DONE]"]), /not a JSON object/);
  for (const completion_tokens of [-1, 1e15, 1.5, "3", {}])
    assert.match(measured([usage({ completion_tokens }), "[DONE]"]), /token count/);
});

test("any value in any place of an answer gives a failure or sane figures", () => {
  function* variantsOf(value) {
    yield* [null, -1, 1e300, "", "x", true, [], [null], { toString: 1 }];
    if (typeof value !== "object" || value === null) return;
    for (const [key, each] of Object.entries(value))
      for (const variant of variantsOf(each)) yield Object.assign(structuredClone(value), { [key]: variant });
  }
  for (const { events } of Object.values(ANSWERS))
    for (const [i, event] of events.entries())
      for (const variant of variantsOf(event)) {
        const result = measured(events.with(i, JSON.stringify(variant)));
        assert.ok(typeof result === "string" || Object.values(result).every((value) => value >= 0 && value < 200));
      }
});

test("a stream without an end times out, unless the step ends it", async () => {
  using server = await startModelServer([bodyOf(CHAT.slice(0, 3))]);
  const { failures, rows } = await runFlow(server.url, [
    { sse: "/0?stay", timeout: "300ms" },
    { sse: "/0?stay", until: { count: 2 } },
  ]);
  assert.match(failures.join("\n"), /^1 timeout: .*$/);
  assert.equal(samplesOf(rows("llm_time_to_first_token")), 1);
});

test("an error event of another stream is listed, unless the step expects it", async () => {
  using server = await startModelServer(["data: 1\n\nevent: error\ndata: no prices\n\n"]);
  const steps = [{}, { until: { event: "error" } }, { expect: { headers: { "sse-event": "error" } } }];
  const { failures } = await runFlow(
    server.url,
    steps.map((step) => ({ sse: "/0", ...step })),
  );
  assert.deepEqual(failures, ["1 error_event: no prices"]);
});

test("no request is lost or repeated if the target closes the connection shortly after each stream", async () => {
  using server = await startModelServer([bodyOf(CHAT)]);
  const { failures } = await runFlow(server.url, [{ sse: "/0?close", json: {} }], { iterations: 30 });
  assert.deepEqual([failures, server.ports.length], [[], 30]);
});

test("connections are reused once the target has kept one after a stream", async () => {
  using server = await startModelServer([bodyOf(CHAT)]);
  await runFlow(server.url, [{ sse: "/0" }, { think: "600ms" }, { sse: "/0" }, { sse: "/0" }]);
  assert.deepEqual(server.ports, Array(3).fill(server.ports[0]));
});

test("once a step has streamed an answer, its streams without one fail, and those of other steps do not", () => {
  const errorOf = (series, events, expectsError) => {
    const meter = new TokenMeter(series, expectsError);
    for (const event of events) meter.take(eventOf(event), 1);
    meter.onResponseEnd();
    return meter.error?.reason.slice(0, 24) ?? null;
  };
  const [step, other] = [{}, {}];
  const silent = [[], [{ error: "busy", error_type: "overloaded" }], [{ type: "error", errorText: "busy" }]];
  assert.deepEqual([errorOf(step, []), errorOf(step, CHAT)], [null, null]);
  for (const events of [...silent, [chunk({ role: "assistant" }), "[DONE]"]])
    assert.deepEqual(
      [errorOf(step, events), errorOf({ step }, events), errorOf(other, events), errorOf(step, events, true)],
      ["the stream has no answer", "the stream has no answer", null, null],
    );
});

test("the summary also fails the streams of a thread that has seen no answer, in plans and scripts", async () => {
  using server = await startModelServer([bodyOf(CHAT), ": ping\n\n"]);
  const ofPlan = async (ask) => {
    const flow = Object.entries({ ask, news: 1 }).map(([name, i]) => ({ sse: `/${i}`, name }));
    return (await runFlow(server.url, flow)).series();
  };
  const ofScript = async (ask) => {
    using script = await load(`import sse from "k6/x/sse";
      const open = (name, i) => sse.open("${server.url}/" + i, { tags: { name } }, () => {});
      export default () => { open("ask", ${ask}); open("news", 1); };`);
    await script.iterate();
    return script.series();
  };
  for (const ofThread of [ofPlan, ofScript]) {
    const threads = [await ofThread(1), await ofThread(1), await ofThread(0)];
    const readings = new Readings(withUnansweredStreamsFailed(sortSeries(threads.flat())));
    assert.deepEqual(
      ["ask", "news"].map((name) =>
        ["failed", "count"].map((field) => sumOf(readings.requests.select({ name }), field)),
      ),
      [
        [2, 3],
        [0, 3],
      ],
    );
    assert.deepEqual(
      readings.failures.select({ name: "ask", kind: "protocol" }).map(({ value }) => value.count),
      [2],
    );
  }
});

test("a script's stream without an answer counts in http_req_failed", async () => {
  using server = await startModelServer([bodyOf(CHAT), ": ping\n\n"]);
  using script = await load(`import sse from "k6/x/sse";
    export default () => { for (const i of [0, 1]) sse.open("${server.url}/" + i, { tags: { name: "ask" } }, () => {}); };`);
  await script.iterate();
  assert.equal(
    sumOf(
      script.rows(REQUESTS).filter((row) => row.expected_response === "false"),
      "count",
    ),
    1,
  );
});
