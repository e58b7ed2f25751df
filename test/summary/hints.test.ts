// Tests that a hint appears only where it can apply.

import assert from "node:assert/strict";
import { it } from "node:test";
import { REASON } from "../../node/common/reasons.ts";
import type { Common, Summary } from "../../node/core/summary-type.ts";
import { hintFor } from "../../node/summary/judging/hints.ts";
import { agentAdvice } from "../../node/summary/judging/outliers.ts";
import { REVOKED, ROW } from "./example-summaries.ts";
import { fullSummary } from "./summaries.ts";

const { setup: _setup, ...PLAN } = fullSummary();
const SCRIPT: Summary = { ...PLAN, hasCode: true, script: true };
const PROGRAM: Summary = { ...PLAN, hasCode: true };
const setup = { outcome: "passed", agent: "a", attempts: 1, durationSeconds: 1 } as const;
const DENIED = { kind: "status", status: 401, reason: "Unauthorized" };

it("--renew-every is advised only for a setup that the agents can repeat", () => {
  const summaries = [PLAN, SCRIPT, { ...PROGRAM, setup }, { ...PLAN, setup }, { ...SCRIPT, setup }];
  assert.deepEqual(
    summaries.map((summary) => hintFor(DENIED, summary)!.includes("--renew-every")),
    [false, false, false, true, true],
  );
});

it("each kind of test gets only its own settings", () => {
  const ofPlans = /\bplan\b|`(http|tls)[.:]|`(target|json|hosts|declare|order|redirects|expect)\b/;
  const ofScripts = /noConnectionReuse|responseType|discardResponseBodies|tlsAuth/;
  const causes = [
    ...["HOSTNAME_MISMATCH", "SELF_SIGNED", "CERTIFICATE_REQUIRED"].map((reason) => ["tls", 0, reason] as const),
    ...Object.values(REASON).flatMap((reason) =>
      ["status", "generator", "refused", "reset", "timeout", "blocked"].map((kind) => [kind, 0, reason] as const),
    ),
    ...["idle_close", "version", "data_exhausted", "exception", "missing_capture"].map(
      (kind) => [kind, 0, ""] as const,
    ),
    ...[302, 401, 404, 415].map((status) => ["status", status, ""] as const),
  ];
  for (const [kind, status, reason] of causes) {
    const [plan, script, program] = [PLAN, SCRIPT, PROGRAM].map((one) => hintFor({ kind, status, reason }, one) ?? "");
    assert.doesNotMatch(plan!, ofScripts);
    for (const hint of [script!, program!]) assert.doesNotMatch(hint, ofPlans);
    for (const foreign of [ofScripts, /loadswarm debug|NODE_EXTRA| -k\b/]) assert.doesNotMatch(program!, foreign);
  }
  assert.match(hintFor({ kind: "reset", status: 0, reason: "" }, PLAN)!, ofPlans);
  assert.match(hintFor({ kind: "reset", status: 0, reason: "" }, SCRIPT)!, ofScripts);
});

it("a hint points to what the failures share", () => {
  const hint = (common: Omit<Common, "count">, cause = DENIED) =>
    hintFor({ ...cause, common: { count: 4, ...common } }, { ...PLAN, setup });
  assert.equal(hint({ row: ROW, agent: "b" }), "Check the credentials in users.csv line 39.");
  assert.equal(hint({ agent: "b" }), "Check the secrets and variables of agent b.");
  assert.match(hint({ instance: "pod-2" }, { kind: "check", status: 200, reason: "is whole" })!, /instance pod-2/);
  assert.match(hint({ row: ROW }, { kind: "exception", status: 0, reason: "TypeError" })!, /values in users/);
  const refused = { kind: "refused", status: 0, reason: "ECONNREFUSED" };
  assert.equal(hint({ zone: "eu" }, refused), "Check the network of the agents in zone eu.");
  assert.match(hint({ agent: "b" }, { kind: "generator", status: 0, reason: "EMFILE" })!, /ulimit/);
});

it("an agent's machine and network are blamed only if the target has not answered it wrongly", () => {
  const failing = { kind: "failing", own: 1, others: 0 } as const;
  const agent = { name: "b", requests: 40, failed: 40, duration: PLAN.steps["movie"]!.duration, problem: failing };
  const { common: _common, ...unshared } = REVOKED;
  const own = { ...REVOKED, common: { count: 4, agent: "b" } };
  const timeouts = { ...unshared, kind: "timeout", status: 0, count: 9 };
  const advice = (...failures: (typeof REVOKED)[]) => agentAdvice(agent, { ...PLAN, failures });
  assert.match(advice(timeouts, own), /secrets/);
  assert.match(advice(unshared), /secrets/);
  assert.match(advice({ ...own, common: { ...own.common, row: ROW } }), /users\.csv line 39/);
  assert.match(advice(timeouts), /machine and network/);
  const slow = { ...agent, problem: { kind: "slow", statistic: "med", own: 90, others: 4 } } as const;
  assert.match(agentAdvice(slow, { ...PLAN, failures: [own] }), /machine and network/);
});

it("a hint does not doubt what the run has shown to be right", () => {
  const hint = (failed: number, kind: string, reason = "", target = "http://shop", protocol = "http"): string => {
    const steps = { pay: { ...PLAN.steps["movie"]!, requests: 10, failed, protocol } };
    const failure = { name: "pay", kind, status: kind === "status" ? 401 : 0, reason };
    return hintFor(failure, { ...PLAN, setup, steps, targets: [target] } as Summary) ?? "";
  };
  for (const [kind, reason, doubt] of [
    ["refused", "ECONNREFUSED", /Check the port/],
    ["dns", "ENOTFOUND", /spelling/],
    ["reset", "ECONNRESET", /https:/],
    ["reset", REASON.closedNew, /https:/],
  ] as const) {
    assert.match(hint(10, kind, reason), doubt);
    assert.doesNotMatch(hint(3, kind, reason), doubt);
  }
  assert.doesNotMatch(hint(10, "reset", "", "https://shop"), /https:/);
  assert.doesNotMatch(hint(10, "reset", "", "mqtt://shop", "mqtt"), /http/);
  // A token that was never accepted has not expired.
  assert.doesNotMatch(hint(10, "status"), /--renew-every/);
  assert.match(hint(3, "status"), /--renew-every/);
});
