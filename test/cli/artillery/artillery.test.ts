// Tests how each part of an Artillery script is converted, and the notes for parts that have no equivalent.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { parse } from "yaml";
import { convertArtillery } from "../../../node/cli/artillery/plan.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { FakeIo, runCli } from "../fake-io.ts";

type Values = Record<string, any>;
const GET = { get: { url: "/" } };

function convert(
  config: Values,
  flow: readonly unknown[] = [GET],
  more: Values = {},
  files: Values = {},
  environment: string | null = null,
) {
  const script = {
    config: { target: "http://h:1", phases: [{ duration: 10, arrivalRate: 2 }], ...config },
    scenarios: [{ name: "a", flow }],
    ...more,
  };
  const { plan, notes } = convertArtillery(script, "p", environment, (path) => files[path]);
  const parsed = parsePlan(JSON.stringify(plan));
  assert.ok(parsed.ok, JSON.stringify(parsed.ok || parsed.faults));
  return { plan: plan as Values, notes, a: (plan["scenarios"] as Values)["a"] as Values };
}

describe("phases", () => {
  const rows: readonly (readonly [name: string, phases: readonly Values[], expected: Values])[] = [
    [
      "a single rate becomes a constant arrival rate",
      [{ duration: "2 min", arrivalRate: 5 }],
      { executor: "constant-arrival-rate", rate: 5, duration: "2m" },
    ],
    [
      "an arrival count becomes a constant arrival rate",
      [{ duration: 60, arrivalCount: 30 }],
      { executor: "constant-arrival-rate", rate: 0.5, duration: "60s" },
    ],
    [
      "ramps, jumps and pauses become stages",
      [
        { duration: 5, arrivalRate: 1, rampTo: 3 },
        { duration: 5, arrivalRate: 3 },
        { pause: 2 },
        { duration: 5, arrivalRate: 9, maxVusers: 40 },
      ],
      {
        executor: "ramping-arrival-rate",
        stages: [
          [0, 1],
          [5, 3],
          [5, 3],
          [0, 0],
          [2, 0],
          [0, 9],
          [5, 9],
        ].map(([seconds, target]) => ({ duration: `${seconds}s`, target })),
        maxVUs: 40,
      },
    ],
  ];
  for (const [name, phases, expected] of rows) {
    it(name, () => {
      const { flow: _, http: __, ...executor } = convert({ phases }).a;
      assert.deepEqual(executor, expected);
    });
  }
});

describe("a request", () => {
  const rows: readonly (readonly [name: string, written: Values, step: Values, notes?: RegExp])[] = [
    ["gets the target's path as a prefix", { get: "/a" }, { get: "/v1/a" }],
    ["keeps an absolute URL", { get: { url: "http://h:1/b" } }, { get: "http://h:1/b" }],
    [
      "gets its qs appended to the URL",
      { get: { url: "/a?b=1", qs: { "c d": "{{ vu }}" } } },
      { get: "/v1/a?b=1&c%20d={{ vu }}" },
    ],
    [
      "gets headers for its auth and cookies",
      { get: { url: "/", auth: { user: "a", pass: "b" }, cookie: { c: 1 } } },
      { get: "/v1/", headers: { cookie: "c=1", authorization: "Basic YTpi" } },
    ],
    [
      "keeps its checks and captures",
      {
        post: {
          url: "/",
          json: { a: 1 },
          expect: [{ statusCode: [200, 201] }, { headerEquals: ["x", "y"] }],
          match: { json: "$.a", value: 1 },
          capture: [
            { json: "$.id", as: "id" },
            { regexp: "a(b)", as: "b" },
          ],
        },
      },
      {
        post: "/v1/",
        json: { a: 1 },
        expect: { status: [200, 201], headers: { x: "y" }, json: { "$.a": 1 } },
        capture: { id: { json: "$.id" }, b: { regex: "a(b)" } },
      },
    ],
    [
      "gets notes for unsupported options",
      { get: { url: "/", expect: { hasProperty: "x" }, beforeRequest: "f" } },
      { get: "/v1/" },
      /get: beforeRequest has .*\n.*: the check hasProperty has no equivalent/,
    ],
    [
      "has Artillery's built-in variables replaced",
      { get: "/{{ $uuid }}/{{{ $randomNumber(1, 9) }}}" },
      { get: "/v1/{{ run }}-{{ iterationInTest }}/{{ from1to9 }}" },
      /unique for each user/,
    ],
  ];
  for (const [name, written, step, expectedText = /^$/] of rows) {
    it(name, () => {
      const { a, notes } = convert({ target: "http://h:1/v1/" }, [written]);
      assert.deepEqual(a["flow"], [step]);
      assert.match(notes.join("\n"), expectedText);
    });
  }
});

describe("a flow", () => {
  it("has its loops unrolled and keeps its pauses", () => {
    const { a, notes } = convert({}, [
      { log: "x" },
      { think: "0.5s" },
      { loop: [GET, { think: 1 }], count: 2 },
      { function: "f" },
    ]);
    assert.deepEqual(a["flow"], [{ think: "0.5s" }, { get: "/" }, { think: "1s" }, { get: "/" }, { think: "1s" }]);
    assert.deepEqual(notes, ["scenarios[0].flow[3]: function f has no equivalent and was omitted"]);
  });

  it("that is a single loop has its rate multiplied by the loop count", () => {
    const { a, notes } = convert({}, [{ loop: [GET], count: 100 }]);
    assert.deepEqual([a["rate"], a["flow"]], [200, [{ get: "/" }]]);
    assert.match(notes[0]!, /each user repeated this flow 100 times/);
  });

  it("gets a share of the rate by weight, and is omitted if it is not HTTP", () => {
    const scenarios = [{ name: "a b", weight: 3, flow: [GET] }, { flow: [GET] }, { engine: "ws", flow: [] }];
    const { plan, notes } = convert({}, [], { scenarios });
    assert.deepEqual(
      Object.entries(plan["scenarios"]).map(([name, each]) => [name, (each as Values)["rate"]]),
      [
        ["a-b", 1.2],
        ["scenario-2", 0.4],
      ],
    );
    assert.deepEqual(notes, ["scenarios[2]: uses the ws engine and was omitted, along with its share of the users"]);
  });

  it("repeats a loop up to the step limit and fills in the loop variables", () => {
    const urls = (loop: Values) =>
      convert({}, [GET, { loop: [{ get: "/{{ $loopCount }}/{{ $loopElement }}" }], ...loop }])
        .a["flow"].slice(1)
        .map(({ get }: Values) => get);
    assert.deepEqual(
      [urls({ count: "3-4" }), urls({ over: ["x", "y"] })],
      [
        ["/3/3", "/4/4"],
        ["/1/x", "/2/y"],
      ],
    );
    const { a, notes } = convert({}, [GET, { loop: [GET], count: 500 }]);
    assert.deepEqual([a["flow"].length, notes], [501, []]);
  });

  it("shortens loops until the whole plan is within the limits, and says how many rounds were kept", () => {
    const loop = (request: Values) => ({ loop: [request], count: 1_000_000 });
    const named = { get: { url: "/", name: "same" } };
    const scenarios = ["a", "b"].map((name) => ({ name, flow: [loop(named), loop(named)] }));
    const many = convert({}, [], { scenarios });
    assert.equal(many.a["flow"].length, 2500);
    assert.match(many.notes.join(), /only 1250 of the 1000000 loop rounds fit/);
    const large = convert({}, [GET, { loop: [{ post: { url: "/", body: "x".repeat(20_000) } }], count: 100 }]);
    assert.match(large.notes.join(), /only 5\d of the 100 loop rounds fit/);
  });

  it("keeps sending the cookies that earlier requests set", () => {
    const { a } = convert({ defaults: { cookie: { a: 1 } } }, [GET, { get: { url: "/", cookie: { b: 2 } } }, GET]);
    assert.deepEqual(
      a["flow"].map(({ headers }: Values) => headers["cookie"]),
      ["a=1", "a=1; b=2", "a=1; b=2"],
    );
  });

  it("keeps the jitter of its pauses and gets unique request names", () => {
    const named = { get: { url: "/", name: "x" } };
    const { a } = convert({}, [named, { think: 2, jitter: "50%" }, named]);
    assert.deepEqual(a["flow"], [
      { get: "/", name: "x" },
      { think: { min: "1000ms", max: "3000ms" } },
      { get: "/", name: "x #2" },
    ]);
  });
});

describe("the configuration", () => {
  it("uses an environment only if it is chosen", () => {
    const environments = { load: { phases: [{ duration: 1, arrivalRate: 9 }] } };
    assert.equal(convert({ environments }, [GET], {}, {}, "load").a["rate"], 9);
    assert.deepEqual(convert({ environments }).notes, [
      "config.environments: no environment was applied; choose one with --environment: load",
    ]);
    assert.throws(() => convert({ environments }, [GET], {}, {}, "laod"), /has no environment called laod/);
  });

  it("is merged with its environment item by item", () => {
    const environments = { load: { phases: [{ arrivalRate: 9 }], defaults: { headers: { B: 2 } } } };
    const { a } = convert({ environments, defaults: { headers: { a: 1 } } }, [GET], {}, {}, "load");
    assert.deepEqual([a["rate"], a["duration"], a["flow"][0].headers], [9, "10s", { a: 1, b: 2 }]);
  });

  it("leaves environment variables for envsubst", () => {
    const { plan, notes } = convert({ variables: { key: "{{ $processEnvironment.KEY }}" } }, [
      { get: "/{{ $env.ID }}" },
    ]);
    assert.deepEqual([plan["data"].key.rows, plan["scenarios"].a.flow], [[["${KEY}"]], [{ get: "/${ID}" }]]);
    assert.deepEqual(notes, [
      "substitute the environment variables before running the plan: envsubst '$KEY $ID' < PLAN | loadswarm run -",
    ]);
  });

  it("gets a checks threshold if it uses the expect plugin", () => {
    const { plan } = convert({ plugins: { expect: {} } }, [{ get: { url: "/", expect: { statusCode: 200 } } }]);
    assert.deepEqual(plan["thresholds"], { checks: ["rate>=1"] });
  });

  it("has its ensure conditions converted to thresholds", () => {
    const ensure = {
      p95: 200,
      maxErrorRate: 1,
      thresholds: [{ "http.response_time.p999": 9 }],
      conditions: [{ expression: "http.request_rate > 10 and http.response_time.median <= 3" }],
    };
    assert.deepEqual(convert({ plugins: { ensure } }).plan["thresholds"], {
      http_req_failed: ["rate<=0.01"],
      http_req_duration: ["p(99.9)<9", "med<=3", "p(95)<200"],
      http_reqs: ["rate>10"],
    });
  });

  it("has its payloads read in any dialect, by position unless the header names the fields", () => {
    const dataOf = (text: string, more: Values = {}) =>
      convert({ payload: { path: "a.csv", fields: ["u", "v"], ...more } }, [GET], {}, { "a.csv": text }).plan["data"]
        .file;
    const inlined = { fields: ["u", "v"], rows: [["1,5", "2"]] };
    assert.deepEqual(dataOf("u;v\r\n1,5;2\r\n", { delimiter: ";", skipHeader: true }), { csv: "a.csv" });
    assert.deepEqual(dataOf("1,5|2\r|\r", { delimiter: "|" }), inlined);
    assert.deepEqual(dataOf("sep=;\n1,5; 2\n"), inlined);
    assert.deepEqual(dataOf("Price\tCount\n1,5\t2\n", { skipHeader: true }), inlined);
  });

  it("has its data converted, with CSV files inlined if they lack a header", () => {
    const files = { "a.csv": "u,v\n1,2\n", "b.csv": '3,"4,5"\n5,6\n   \n' };
    const payload = [
      { path: "a.csv", fields: ["u", "v"] },
      { path: "b.csv", fields: ["x", "y"] },
    ];
    assert.deepEqual(convert({ payload, variables: { w: ["a", "b"] } }, [GET], {}, files).plan["data"], {
      w: { fields: ["w"], rows: [["a"], ["b"]] },
      file: { csv: "a.csv" },
      file2: {
        fields: ["x", "y"],
        rows: [
          ["3", "4,5"],
          ["5", "6"],
        ],
      },
    });
  });
});

describe("loadswarm convert", () => {
  const folder = mkdtempSync(join(tmpdir(), "loadswarm-convert-"));
  after(() => rmSync(folder, { recursive: true }));
  const run = (text: string) => {
    writeFileSync(join(folder, "my test.yml"), text);
    return runCli(["convert", join(folder, "my test.yml")], new FakeIo());
  };

  it("prints a valid plan to stdout and the notes to stderr", async () => {
    const { code, out, err } = await run(
      "config: { target: 'http://h', processor: x.js }\nscenarios: [ { flow: [ { get: / } ] } ]\n",
    );
    assert.deepEqual([code, parse(out).name, parsePlan(out).ok], [0, "my-test", true]);
    assert.match(err, /config\.processor: has no equivalent/);
  });

  it("reports the errors of a converted plan that is invalid", async () => {
    const { code, err } = await run(
      "config: { target: 'http://h' }\nscenarios: [ { flow: [ { get: '/{{ a.b }}' } ] } ]\n",
    );
    assert.equal(code, 104);
    assert.match(err, /the plan needs to be corrected:\n.*flow\[0\]\.get/s);
  });

  it("rejects a file that is not an Artillery script", async () => {
    const { code, err } = await run("name: x\n");
    assert.equal(code, 104);
    assert.match(err, /is not an Artillery script/);
  });
});
