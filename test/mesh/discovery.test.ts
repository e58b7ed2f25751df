// Tests the parsing and resolution of seed addresses, and which dial errors mean that a process is gone.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { wasRefused } from "../../node/mesh/dialer.ts";
import { discover, multiaddrOf, parseHostPort } from "../../node/mesh/discovery.ts";
import "../../node/tools/table.ts";

describe("parseHostPort", () => {
  const good: readonly [string, string, number][] = [
    ["127.0.0.1:7700", "127.0.0.1", 7700],
    ["agent-1.swarm:1", "agent-1.swarm", 1],
    ["[::1]:7700", "::1", 7700],
    ["[10.1.2.3]:7400", "10.1.2.3", 7400],
    [" localhost:0 ", "localhost", 0],
    ["h:65535", "h", 65535],
  ];
  for (const [text, host, port] of good) {
    it(`"${text}" is ${host} and ${port}`, () => assert.deepEqual(parseHostPort(text, "--join"), { host, port }));
  }

  const bad = [
    "",
    "7700",
    ":7700",
    "host",
    "host:",
    "host:x",
    "host:65536",
    "host:123456",
    "::1:7700",
    "2001:db8::1:7400",
    "[::1]",
    "[[::1]]:1",
    "[]:1",
    "a:1:2",
    "http://h:1",
    "h:-1",
    "h:1.5",
    "h h:1",
  ];
  for (const text of bad) {
    it(`"${text}" is rejected with the flag's name and an example`, () => {
      assert.throws(() => parseHostPort(text, "--join"), {
        code: "CONFIG_INVALID",
        message: `--join: "${text}" is not HOST:PORT`,
        hint: /--join 127\.0\.0\.1:7700/,
      });
    });
  }
});

describe("discover", () => {
  it("returns each address once, and lists the names that do not resolve", async () => {
    const places = ["127.0.0.1:1", "127.0.0.1:1", "[::1]:2", "nowhere.invalid:3"].map((text) =>
      parseHostPort(text, "--join"),
    );
    const { addresses, failed } = await discover(places, []);
    assert.deepEqual(addresses, ["/ip4/127.0.0.1/tcp/1", "/ip6/::1/tcp/2"]);
    assert.deepEqual(failed, ["nowhere.invalid"]);
  });

  it("accepts an IP address in place of a name without using DNS", async () => {
    assert.deepEqual((await discover([], [{ host: "127.0.0.1", port: 9 }])).addresses, [multiaddrOf("127.0.0.1", 9)]);
  });
});

describe("wasRefused", () => {
  const named = (name: string, message = name) => Object.assign(new Error(message), { name });
  const refused = new Error("connect ECONNREFUSED 127.0.0.1:1");
  const wrongPeer = named("UnexpectedPeerError");
  const timeout = named("TimeoutError");
  const cases: readonly [string, unknown, boolean][] = [
    ["refused", refused, true],
    ["another peer is at the address", wrongPeer, true],
    [
      "another peer is at the address, as libp2p reports it",
      named("EncryptionFailedError", "Payload peer id a does not match expected remote peer id b"),
      true,
    ],
    ["every address is closed or has another peer", new AggregateError([refused, wrongPeer]), true],
    ["wrapped", new Error("dial failed", { cause: refused }), true],
    ["nested", new AggregateError([new AggregateError([refused]), new Error("x", { cause: wrongPeer })]), true],
    ["one of the addresses may still work", new AggregateError([refused, timeout]), false],
    ["timed out", timeout, false],
    ["another swarm's key", named("EncryptionFailedError", "unexpected end of input"), false],
    ["unreachable network", new Error("connect ENETUNREACH 10.0.0.1:1"), false],
    ["nothing was tried", new AggregateError([]), false],
    ["a value that is not an Error", "ECONNREFUSED", false],
    ["nothing", undefined, false],
  ];
  for (const [name, cause, expected] of cases) {
    it(`${name}: ${expected ? "the process is gone" : "the process may be alive"}`, () =>
      assert.equal(wasRefused(cause), expected));
  }
});
