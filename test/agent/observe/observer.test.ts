// Tests the scrapes of a target's Prometheus endpoint against a real server, and the reading of its text.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { it } from "node:test";
import { observe } from "../../../node/agent/observe/observer.ts";
import { processMetricsIn } from "../../../node/agent/observe/process-metrics.ts";
import { forSeeds } from "../../support/random.ts";

/** Observes a server that gives these responses in turn. A number is a status without a body. */
async function observed(responses: readonly (string | number)[], policy = { loopbackOnly: true }) {
  const requests = [];
  await using server = createServer((request, response) => {
    const next = responses[requests.push(request) - 1];
    response.writeHead(typeof next === "number" ? next : 200).end(String(next));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const ended = new AbortController();
  const observations = [];
  await observe(
    { url: `http://me:p%40ss@127.0.0.1:${server.address().port}/metrics?a=b`, intervalMs: 20 },
    {
      guard: policy,
      network: undefined,
      signal: ended.signal,
      isObserver: () => true,
      nowMs: Date.now,
      startAtMs: () => 0,
      endAtMs: () => Infinity,
      observed: (one) => observations.push(one) === responses.length && ended.abort(),
    },
  );
  return { observations, requests };
}

const page = (cpu: number, start = 1) =>
  `process_cpu_seconds_total ${cpu}\nprocess_resident_memory_bytes 2.5e+07\nprocess_start_time_seconds ${start}\n`;

it("memory comes from each scrape, and CPU from two of the same process", async () => {
  const { observations, requests } = await observed([page(5), page(5), page(6), page(9, 2), 503, page(9, 2), "up 1\n"]);
  assert.deepEqual(
    observations.map(({ values: { cpu = null, memory = null } }) => [cpu && Math.sign(cpu), memory]),
    [
      [null, 25e6],
      [0, 25e6],
      [1, 25e6],
      [null, 25e6],
      [null, null],
      [0, 25e6],
      [null, null],
    ],
  );
  assert.match(
    observations.map(({ error }) => error).join("|"),
    /^\|\|\|the target has restarted[^|]*\|the status is 503\|\|the response has no process_cpu_seconds_total and no /,
  );
  assert.deepEqual([requests[0].url, requests[0].headers.authorization], ["/metrics?a=b", `Basic ${btoa("me:p@ss")}`]);
});

it("a target that the allow-list does not name gets no request, and the error says so", async () => {
  const { observations, requests } = await observed([page(1)], { allow: ["127.0.0.2"] });
  assert.match(observations[0].error, /--allow-target/);
  assert.equal(requests.length, 0);
});

it("the series of a metric are summed, whatever labels, comments and similar names surround them", () => {
  forSeeds(300, (random) => {
    const name = "process_resident_memory_bytes";
    const values = Array.from({ length: random.integer(1, 4) }, () => random.integer(0, 1e9));
    const labels = () => random.pick([" ", "\t", "{} ", '{a="} 7",b="\\" 8"} ', ' {a="\\\\",} ']);
    const noise = () =>
      random.pick(["", `# HELP ${name} 5`, `${name}_max 5`, `my_${name} 5`, `${name}{a="b"} NaN`, `${name}{a="`]);
    const lines = values.flatMap((value) => [
      noise(),
      `${name}${labels()}${random.pick([value, value.toExponential()])}${random.pick(["", " 1700000000000"])}`,
    ]);
    const { memoryBytes, cpuSeconds } = processMetricsIn(lines.join(random.pick(["\n", "\r\n"])));
    assert.deepEqual([memoryBytes, cpuSeconds], [values.reduce((sum, value) => sum + value), null]);
  });
});
