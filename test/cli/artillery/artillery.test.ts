// Test scripts of Artillery as plans: what becomes of each part, and what is said of those without a counterpart.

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
      "one rate",
      [{ duration: "2 min", arrivalRate: 5 }],
      { executor: "constant-arrival-rate", rate: 5, duration: "2m" },
    ],
    [
      "a number of users",
      [{ duration: 60, arrivalCount: 30 }],
      { executor: "constant-arrival-rate", rate: 0.5, duration: "60s" },
    ],
    [
      "ramps, jumps and pauses",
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
    ["has its path below that of the target", { get: "/a" }, { get: "/v1/a" }],
    ["may lead elsewhere", { get: { url: "http://h:1/b" } }, { get: "http://h:1/b" }],
    [
      "has its query in the URL",
      { get: { url: "/a?b=1", qs: { "c d": "{{ vu }}" } } },
      { get: "/v1/a?b=1&c%20d={{ vu }}" },
    ],
    [
      "logs in",
      { get: { url: "/", auth: { user: "a", pass: "b" }, cookie: { c: 1 } } },
      { get: "/v1/", headers: { cookie: "c=1", authorization: "Basic YTpi" } },
    ],
    [
      "checks and captures",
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
      "says what it cannot do",
      { get: { url: "/", expect: { hasProperty: "x" }, beforeRequest: "f" } },
      { get: "/v1/" },
      /get: beforeRequest has .*\n.*: the check hasProperty has no counterpart/,
    ],
    [
      "has Artillery's own variables by other names",
      { get: "/{{ $uuid }}/{{{ $randomNumber(1, 9) }}}" },
      { get: "/v1/{{ run }}-{{ iterationInTest }}/{{ from1to9 }}" },
      /one for each user/,
    ],
  ];
  for (const [name, written, step, said = /^$/] of rows) {
    it(name, () => {
      const { a, notes } = convert({ target: "http://h:1/v1/" }, [written]);
      assert.deepEqual(a["flow"], [step]);
      assert.match(notes.join("\n"), said);
    });
  }
});

describe("a flow", () => {
  it("has its loops written out, and pauses", () => {
    const { a, notes } = convert({}, [
      { log: "x" },
      { think: "0.5s" },
      { loop: [GET, { think: 1 }], count: 2 },
      { function: "f" },
    ]);
    assert.deepEqual(a["flow"], [{ think: "0.5s" }, { get: "/" }, { think: "1s" }, { get: "/" }, { think: "1s" }]);
    assert.deepEqual(notes, ["scenarios[0].flow[3]: function f has no counterpart and is left out"]);
  });

  it("that is one loop comes as often as it was gone through", () => {
    const { a, notes } = convert({}, [{ loop: [GET], count: 100 }]);
    assert.deepEqual([a["rate"], a["flow"]], [200, [{ get: "/" }]]);
    assert.match(notes[0]!, /each user did this 100 times/);
  });

  it("has its part of the rate by its weight; other protocols are left out", () => {
    const scenarios = [{ name: "a b", weight: 3, flow: [GET] }, { flow: [GET] }, { engine: "ws", flow: [] }];
    const { plan, notes } = convert({}, [], { scenarios });
    assert.deepEqual(
      Object.entries(plan["scenarios"]).map(([name, each]) => [name, (each as Values)["rate"]]),
      [
        ["a-b", 1.2],
        ["scenario-2", 0.4],
      ],
    );
    assert.deepEqual(notes, ["scenarios[2]: speaks ws, and is left out with its part of the users"]);
  });

  it("goes round as often as it says, and each round knows which it is", () => {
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
    assert.deepEqual([a["flow"].length, notes.length], [100, 1]);
  });

  it("has users that go on sending the cookies they were told to", () => {
    const { a } = convert({ defaults: { cookie: { a: 1 } } }, [GET, { get: { url: "/", cookie: { b: 2 } } }, GET]);
    assert.deepEqual(
      a["flow"].map(({ headers }: Values) => headers["cookie"]),
      ["a=1", "a=1; b=2", "a=1; b=2"],
    );
  });

  it("has pauses that differ, and names for each request", () => {
    const named = { get: { url: "/", name: "x" } };
    const { a } = convert({}, [named, { think: 2, jitter: "50%" }, named]);
    assert.deepEqual(a["flow"], [
      { get: "/", name: "x" },
      { think: { min: "1000ms", max: "3000ms" } },
      { get: "/", name: "x #2" },
    ]);
  });
});

describe("configuration", () => {
  it("of an environment counts if it is chosen", () => {
    const environments = { load: { phases: [{ duration: 1, arrivalRate: 9 }] } };
    assert.equal(convert({ environments }, [GET], {}, {}, "load").a["rate"], 9);
    assert.deepEqual(convert({ environments }).notes, [
      "config.environments: none was chosen: --environment takes load",
    ]);
    assert.throws(() => convert({ environments }, [GET], {}, {}, "laod"), /has no laod/);
  });

  it("is completed by its environment, item by item", () => {
    const environments = { load: { phases: [{ arrivalRate: 9 }], defaults: { headers: { B: 2 } } } };
    const { a } = convert({ environments, defaults: { headers: { a: 1 } } }, [GET], {}, {}, "load");
    assert.deepEqual([a["rate"], a["duration"], a["flow"][0].headers], [9, "10s", { a: 1, b: 2 }]);
  });

  it("has what the environment holds put in before", () => {
    const { plan, notes } = convert({ variables: { key: "{{ $processEnvironment.KEY }}" } }, [
      { get: "/{{ $env.ID }}" },
    ]);
    assert.deepEqual([plan["data"].key.rows, plan["scenarios"].a.flow], [[["${KEY}"]], [{ get: "/${ID}" }]]);
    assert.deepEqual(notes, ["the environment has to be put in: envsubst '$KEY $ID' < PLAN | loadswarm run -"]);
  });

  it("fails where Artillery fails: if a check does", () => {
    const { plan } = convert({ plugins: { expect: {} } }, [{ get: { url: "/", expect: { statusCode: 200 } } }]);
    assert.deepEqual(plan["thresholds"], { checks: ["rate>=1"] });
  });

  it("has what each run has to keep", () => {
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

  it("brings data: in the plan where its file does not name the columns", () => {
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

  it("writes a plan that runs, and beside it what is missing", async () => {
    const { code, out, err } = await run(
      "config: { target: 'http://h', processor: x.js }\nscenarios: [ { flow: [ { get: / } ] } ]\n",
    );
    assert.deepEqual([code, parse(out).name, parsePlan(out).ok], [0, "my-test", true]);
    assert.match(err, /config\.processor: has no counterpart/);
  });

  it("says what is wrong with a plan that does not run", async () => {
    const { code, err } = await run(
      "config: { target: 'http://h' }\nscenarios: [ { flow: [ { get: '/{{ a.b }}' } ] } ]\n",
    );
    assert.equal(code, 104);
    assert.match(err, /the plan needs to be corrected:\n.*flow\[0\]\.get/s);
  });

  it("takes no other files", async () => {
    const { code, err } = await run("name: x\n");
    assert.equal(code, 104);
    assert.match(err, /is no test script of Artillery/);
  });
});
