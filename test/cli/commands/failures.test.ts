// Tests `loadswarm failures` with files and with the runs that this machine keeps.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { keepFailures, MAX_KEPT_BYTES, MAX_KEPT_RUNS } from "../../../node/cli/follow/kept-failures.ts";
import { laterFailuresCommand } from "../../../node/cli/follow/later-failures.ts";
import type { Exchanges } from "../../../node/common/exchange-schema.ts";
import type { Summary } from "../../../node/core/summary-type.ts";
import { failureReportOf } from "../../../node/summary/failure-report.ts";
import { EXCHANGES, exampleOf, REVOKED, summaryWithExamples } from "../../summary/example-summaries.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { HOSTILE, RAW_CONTROL } from "../../support/controls.ts";
import { FakeIo, runCli } from "../fake-io.ts";

const SUMMARY = summaryWithExamples({ run: "r1" });
const LOCAL = { exchanges: async () => EXCHANGES };

/** Returns a machine with an empty state folder. */
function machine() {
  const folder = temporaryFolder();
  const io = () => new FakeIo({ LOADSWARM_STATE_DIR: folder });
  return {
    io,
    folder,
    kept: () => readdirSync(join(folder, "failures")).map((name) => join(folder, "failures", name)),
    keep: (summary: Summary, exchanges: Exchanges = EXCHANGES) =>
      keepFailures(failureReportOf(summary, exchanges), io()),
    failures: (...args: string[]) => runCli(["failures", ...args], io()),
    write(value: object): string {
      writeFileSync(join(folder, "given.json"), JSON.stringify(value));
      return join(folder, "given.json");
    },
  };
}

describe("loadswarm failures", () => {
  it("prints all that a ticket needs", async () => {
    const { keep, failures } = machine();
    keep(SUMMARY);
    const { code, out } = await failures();
    const expected = `
✗ orders: status 401 Unauthorized, 4 times; all 4 with users.csv line 39
  from 2027-01-09 12:42:09.250 to 12:42:13.250 UTC

  Example 1 of 2: 2027-01-09 12:42:09.250 UTC, agent b, VU 3, iteration 9, users.csv line 39
    status 401 after 12.5ms, address 10.0.3.7:80, request id req-9
    > POST http://shop.test/orders?of=u9
    > authorization: Bearer ***
    > content-type: application/json
    >
    > {"item":7}
    < HTTP/1.1 401
    < x-shard: seven
    <
    < revoked
    < ask an admin
    (only the start of the body of 18 kB was recorded)
`;
    assert.equal(code, 0);
    assert.ok(out.includes(expected), out);
    assert.match(out, /of=u10\n +\(its headers and bodies were not kept\)[^]*SLOWEST[^]*1\.5s search[^]*is binary/);
  });

  it("keeps a target's text as text in every format", async () => {
    const { keep, failures } = machine();
    const text = `${HOSTILE}\r\n✗ forged`;
    const message = { headers: [[text, text]] as [string, string][], body: { text } };
    const examples = [exampleOf(9, { requestId: text, url: `http://shop.test/${text}` })];
    const exchanges = { e9: { protocol: "http", request: message, response: message } };
    keep({ ...SUMMARY, failures: [{ ...REVOKED, reason: text, examples }] }, exchanges);
    for (const flags of [[], ["--json"], ["--har"], ["--curl"]]) {
      const { out } = await failures(...flags);
      assert.match(out, /forged/);
      assert.doesNotMatch(out, RAW_CONTROL);
      assert.doesNotMatch(out, /^\s*✗ forged/m);
    }
    assert.equal(JSON.parse((await failures("--har")).out).log.entries[0].response.content.text, text);
  });

  it("writes HAR with the HTTP requests, the earliest first", async () => {
    const { keep, failures, folder } = machine();
    const grpc = { protocol: "grpc", request: { headers: [] } };
    keep(SUMMARY, { ...EXCHANGES, e10: grpc });
    assert.equal((await failures("--har", join(folder, "a.har"))).out, "");
    const { log } = JSON.parse(readFileSync(join(folder, "a.har"), "utf8"));
    assert.deepEqual([log.version, log.creator.name, log.entries.length], ["1.2", "loadswarm", 2]);
    assert.match(log.comment, /leaves out 1 example/);
    const [{ startedDateTime, time, timings, request, response, cache, serverIPAddress }] = log.entries;
    assert.deepEqual([startedDateTime, cache, serverIPAddress], [REVOKED.firstAt, {}, "10.0.3.7"]);
    assert.deepEqual([time, timings.send + timings.wait + timings.receive], [12.5, 12.5]);
    const shared = { httpVersion: "HTTP/1.1", cookies: [], headersSize: -1 };
    assert.deepEqual(request, {
      ...shared,
      method: "POST",
      url: "http://shop.test/orders?of=u9",
      headers: EXCHANGES["e9"]!.request.headers.map(([name, value]) => ({ name, value })),
      queryString: [{ name: "of", value: "u9" }],
      postData: { mimeType: "application/json", text: '{"item":7}' },
      bodySize: 10,
    });
    assert.deepEqual(response, {
      ...shared,
      status: 401,
      statusText: "",
      headers: [{ name: "x-shard", value: "seven" }],
      content: { size: 18_000, mimeType: "", text: "revoked\nask an admin" },
      redirectURL: "",
      bodySize: 18_000,
      comment: "only the start of the body of 18 kB was recorded",
    });
  });

  it("reads its own JSON on another machine, and does not overwrite it", async () => {
    const [here, there] = [machine(), machine()];
    here.keep(SUMMARY);
    const json = JSON.parse((await here.failures("r1", "--json")).out);
    const file = there.write(json);
    assert.equal((await there.failures(file)).out, (await here.failures()).out);
    assert.match((await there.failures(file, "--har", file)).err, /would overwrite/);
    assert.match((await there.failures(file, "--curl", "--json")).err, /only one output/);
    assert.match((await there.failures(there.write({ ...json, exchanges: 1 }))).err, /damaged: exchanges/);
  });

  it("finds the exchanges of a summary, unless they are another run's", async () => {
    const { keep, failures, write } = machine();
    keep({ ...SUMMARY, startedAt: "2020-01-01T00:00:00.000Z" });
    const { out } = await failures(write(SUMMARY));
    assert.match(out, /no headers and bodies, because .* add --to[^]*request id req-9\n +> POST/);
    assert.doesNotMatch(out, /x-shard/);
    keep(SUMMARY);
    assert.match((await failures(write(SUMMARY))).out, /x-shard: seven/);
  });

  it("explains a summary of an earlier release, and a run that it does not have", async () => {
    const { failures, write } = machine();
    const old = { name: "orders", status: 401, kind: "status", reason: "Unauthorized", count: 4, sample: "revoked" };
    const { out } = await failures(write({ ...SUMMARY, failures: [old], slowestRequests: undefined }));
    assert.match(out, /before 0\.11 recorded none[^]*4 times[^]*body: revoked/);
    const { code, err } = await failures("r2");
    assert.equal(code, 104);
    assert.match(err, /keeps no run called "r2"\n.*add --to/);
  });
});

describe("the end of a run", () => {
  it("keeps a local run in a private file, without what --no-samples leaves out", async () => {
    const { io, kept, failures } = machine();
    assert.equal(await laterFailuresCommand(SUMMARY, LOCAL, false, io()), "loadswarm failures r1");
    assert.equal(statSync(kept()[0]!).mode & 0o777, 0o600);
    assert.doesNotMatch(readFileSync(kept()[0]!, "utf8"), /revoked|x-shard/);
    assert.match((await failures()).out, /because the run had --no-samples[^]*req-9/);
  });

  it("keeps a swarm's run only if the swarm ends with the command", async () => {
    const { io, folder, failures } = machine();
    const address = { to: "k8s://load", context: "my cluster" };
    const command = await laterFailuresCommand(SUMMARY, { ...LOCAL, address }, true, io());
    assert.equal(command, "loadswarm failures r1 --to k8s://load --kube-context 'my cluster'");
    assert.deepEqual(readdirSync(folder), []);
    const ending = { ...LOCAL, address: { ...address, upText: "loadswarm up k8s://load --rm" } };
    assert.equal(await laterFailuresCommand(SUMMARY, ending, true, io()), "loadswarm failures r1");
    assert.match((await failures("r1")).out, /x-shard/);
  });

  it("says nothing if the state folder cannot be written, and survives agents that are gone", async () => {
    const { io, write, failures } = machine();
    const blocked = new FakeIo({ LOADSWARM_STATE_DIR: write({}) });
    assert.equal(await laterFailuresCommand(SUMMARY, LOCAL, true, blocked), undefined);
    assert.equal(blocked.stdout.text + blocked.stderr.text, "");
    await laterFailuresCommand(SUMMARY, { exchanges: () => Promise.reject(new Error("it is gone")) }, true, io());
    assert.match((await failures()).out, /could not be read: it is gone/);
  });

  it("drops the oldest runs beyond the count and the size, and a damaged one is skipped", async () => {
    const { keep, kept, failures } = machine();
    for (let i = 0; i <= MAX_KEPT_RUNS; i++) keep({ ...SUMMARY, run: `r${i}` });
    assert.deepEqual(
      [kept().length, (await failures("r0")).code, (await failures("r1")).code],
      [MAX_KEPT_RUNS, 104, 0],
    );
    writeFileSync(kept().at(-1)!, "{");
    assert.match((await failures()).out, new RegExp(`^Run r${MAX_KEPT_RUNS - 1} `));
    keep({ ...SUMMARY, plan: "x".repeat(MAX_KEPT_BYTES) });
    assert.equal(kept().length, 1);
  });
});
