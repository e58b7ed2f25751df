// Tests k6's options for DNS, local addresses and blocked hosts.

import assert from "node:assert/strict";
import { isIP } from "node:net";
import { describe, it } from "node:test";
import { AddressBook } from "../../node/net/address-book.ts";
import { ConnectionRules } from "../../node/net/connection-rules.ts";
import { TargetGuard } from "../../node/net/guard.ts";
import { parseAddressRanges } from "../../node/plan/syntax/address-ranges.ts";
import { forSeeds } from "../support/random.ts";

/** Returns the address of each of four new connections, and how often the resolver was asked. */
async function dialled(options, answer = ["::1", "127.0.0.3", "127.0.0.2"]) {
  let asked = 0;
  const addresses = answer.map((address) => ({ address, family: isIP(address) }));
  const guard = new TargetGuard({ loopbackOnly: true }, (_, done) => {
    asked++;
    done(null, addresses);
  });
  const book = new AddressBook("a.test", guard, () => [], new ConnectionRules(options));
  const chosen = [];
  while (chosen.length < 4)
    chosen.push(await new Promise((end) => book.lookup("a.test", {}, (error, one) => end(error?.reason ?? one))));
  return [[...new Set(chosen)].sort(), asked];
}

describe("the option dns", () => {
  for (const [dns, ...expected] of [
    [{ select: "roundRobin", ttl: "0s" }, ["127.0.0.2", "127.0.0.3"], 4],
    [{ select: "first", ttl: "inf" }, ["127.0.0.3"], 1],
    [{ select: "first", policy: "any", ttl: "1h" }, ["::1"], 1],
    [{ select: "random", policy: "preferIPv6" }, ["::1"], 1],
  ])
    it(JSON.stringify(dns), async () => assert.deepEqual(await dialled({ dns }), expected));

  it("falls back to the other family only if it prefers one", async () => {
    assert.deepEqual((await dialled({ dns: { policy: "preferIPv4" } }, ["::1"]))[0], ["::1"]);
    assert.match((await dialled({ dns: { policy: "onlyIPv4" } }, ["::1"]))[0][0], /no IPv4 address/);
  });
});

describe("blocked hosts", () => {
  it("are known by name and by the address of a name", async () => {
    const rules = new ConnectionRules({ blockHostnames: ["*.A.test", "b.test"] });
    const hosts = ["x.a.test.", "a.test", "B.test", "x.b.test"];
    assert.deepEqual(
      hosts.filter((host) => rules.refusalOf(host) !== null),
      ["x.a.test.", "B.test"],
    );
    assert.match((await dialled({ blacklistIPs: ["127.0.0.2/31"] }))[0][0], /blacklisted range \(127.0.0.2\/31\)/);
  });
});

describe("local addresses", () => {
  it("are used in turn", () => {
    const rules = new ConnectionRules({ localIPs: "127.0.0.255-127.0.1.0, 127.0.2.1/30,fd00::ffff" });
    const expected = "127.0.0.255 127.0.1.0 127.0.2.1 127.0.2.2 fd00:0000:0000:0000:0000:0000:0000:ffff 127.0.0.255";
    assert.equal(Array.from({ length: 6 }, () => rules.nextLocalAddress()).join(" "), expected);
  });

  it("are refused or give an address, whatever the text is", () => {
    const pieces = ["127.0.0.1", "127.0.0.9", "::", "::ffff:1.2.3.4", "fd00::1", "-", ",", "/", "0", "31", "129", ":"];
    forSeeds(500, (random) => {
      const localIPs = Array.from({ length: random.integer(1, 4) }, () => random.pick(pieces)).join("");
      if (parseAddressRanges(localIPs) !== null) assert.ok(isIP(new ConnectionRules({ localIPs }).nextLocalAddress()));
    });
  });
});
