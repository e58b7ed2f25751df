// Tests which values of --grafana-url an agent accepts, and when its runs get links.

import assert from "node:assert/strict";
import { it } from "node:test";
import { checkConfig } from "../../../node/agent/config/config.ts";
import { PUSH, pushConfig } from "../../../node/cli/args/push-options.ts";
import "../../../node/tools/table.ts";
import { configOf } from "../support.ts";

const DEFAULTS = Object.fromEntries(PUSH.map((option) => [option.name, option.default]));
const checked = (values) =>
  checkConfig(configOf(pushConfig({ ...DEFAULTS, "grafana-url": "https://g.test", ...values })));
const REMOTE_WRITE = { "remote-write-url": "http://127.0.0.1:9/write", "remote-write-interval": 2000 };
const OTLP = { "otlp-url": "http://127.0.0.1:9", "otlp-interval": 30_000 };

for (const [name, values, pushMs] of [
  ["remote write", REMOTE_WRITE, 2000],
  ["OTLP", OTLP, 30_000],
  ["the slower of two exports", { ...REMOTE_WRITE, ...OTLP }, 30_000],
])
  it(`links allow for the interval of ${name}`, () =>
    assert.partialDeepStrictEqual(checked(values), {
      grafana: { url: "https://g.test/", pushMs },
      grafanaWarning: null,
    }));

for (const [name, values] of [
  ["nothing", {}],
  ["only k6's names", { ...REMOTE_WRITE, "remote-write-names": "k6" }],
])
  it(`an agent that pushes ${name} makes no links, and says why`, () => {
    const { grafana, grafanaWarning } = checked(values);
    assert.equal(grafana, null);
    assert.match(grafanaWarning, /--remote-write-url/);
  });

it("an empty URL turns the links off", () =>
  assert.partialDeepStrictEqual(checked({ ...REMOTE_WRITE, "grafana-url": "" }), {
    grafana: null,
    grafanaWarning: null,
  }));

for (const [url, expected] of [
  ["grafana", /is not an HTTP URL/],
  ["grafana:3000", /is not an HTTP URL/],
  ["https://g.test/d/loadswarm-runs/x", /address of a dashboard/],
  ["javascript:alert(1)", /is not an HTTP URL/],
  ["https://ana:hunter2@g.test", /user or password/],
  ["https://g.test/?auth_token=hunter2", /contains a credential/],
  [`https://g.test/${"ü".repeat(100)}`, /more than 512 characters/],
])
  it(`${url.slice(0, 40)} is refused, even if nothing is pushed`, () =>
    assert.throws(
      () => checked({ "grafana-url": url }),
      ({ code, message }) => code === "CONFIG_INVALID" && expected.test(message) && !message.includes("hunter2"),
    ));
