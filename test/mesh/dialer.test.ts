// Tests discovery at scale: a DNS name with 3,000 addresses, of which a random few are dialled, and how often that
// happens.

import assert from "node:assert/strict";
import { getServers, setServers } from "node:dns/promises";
import { after, afterEach, before, beforeEach, describe, it, mock } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { pino } from "pino";
import { Dialer } from "../../node/mesh/dialer.ts";
import { discover, type HostPort } from "../../node/mesh/discovery.ts";
import type { Host } from "../../node/mesh/host.ts";
import type { Links } from "../../node/mesh/links.ts";
import { NameServer } from "../support/dns.ts";
import "../../node/tools/table.ts";
import { NO_SWARM } from "./support.ts";

const PODS = 3000;
const NAME = "loadswarm.loadswarm.svc.cluster.local";
const SEEDS_PER_ROUND = 8;
const MINUTE_MS = 60_000;

const addresses = Array.from({ length: PODS }, (_, i) => `10.${128 + (i >> 16)}.${(i >> 8) & 255}.${i & 255}`);
const multiaddrOf = (ip: string): string => `/ip4/${ip}/tcp/7400`;

const DEFAULT_OPTIONS = {
  join: [],
  joinNames: [],
  log: pino({ level: "silent" }),
  hasKey: true,
};

/** Creates a dialer with a stub host whose dials only fail and are recorded in the returned list. */
function recordingDialer(joinNames: readonly HostPort[], links: number): { dialer: Dialer; dialled: string[] } {
  const dialled: string[] = [];
  const host = {
    dial: async (address: { toString(): string }) => {
      dialled.push(address.toString());
      throw new Error("nothing listens here");
    },
    getConnections: () => [],
  } as unknown as Host;
  const rest = { ...DEFAULT_OPTIONS, joinNames };
  return {
    dialer: new Dialer(host, { has: () => false, count: () => links } as unknown as Links, NO_SWARM, rest),
    dialled,
  };
}

async function until(holds: () => boolean): Promise<void> {
  for (let turn = 0; !holds(); turn++) {
    assert.ok(turn < 100_000, "never");
    await nextTurn();
  }
}

describe(`a name with ${PODS} addresses`, () => {
  let dns: NameServer;
  const servers = getServers();

  before(async () => {
    dns = await NameServer.start(NAME, "127.0.0.1");
    setServers([`127.0.0.1:${dns.port}`]);
  });
  after(async () => {
    setServers(servers);
    await dns.stop();
  });
  beforeEach(() => (dns.addresses = addresses));

  it("resolves to all of them, although they do not fit into one datagram", async () => {
    const found = await discover([], [{ host: `${NAME}.`, port: 7400 }]);
    assert.deepEqual(found.failed, []);
    assert.deepEqual(found.addresses.sort(), addresses.map(multiaddrOf).sort());
    assert.ok(dns.asked.tcp > 0);
  });

  it("resolves to nothing while there are no pods, and recovers when one appears", async () => {
    dns.addresses = [];
    assert.deepEqual(await discover([], [{ host: NAME, port: 7400 }]), { addresses: [], failed: [NAME] });
    dns.addresses = addresses.slice(0, 1);
    const found = await discover([], [{ host: NAME, port: 7400 }]);
    assert.deepEqual(found, { addresses: [multiaddrOf(addresses[0]!)], failed: [] });
  });

  it("falls back to the system resolver, which knows /etc/hosts and search domains", async () => {
    const { addresses: found, failed } = await discover([], [{ host: "localhost", port: 7400 }]);
    assert.deepEqual(failed, []);
    assert.ok(found.includes(multiaddrOf("127.0.0.1")), `${found}`);
  });

  it(`has ${SEEDS_PER_ROUND} of them dialled, and each agent picks different ones`, async () => {
    const agents = [1, 2].map(() => recordingDialer([{ host: NAME, port: 7400 }], 0));
    for (const { dialer } of agents) dialer.start();
    await until(() => agents.every(({ dialled }) => dialled.length >= SEEDS_PER_ROUND));
    for (const { dialer } of agents) dialer.stop();
    const [one, two] = agents.map(({ dialled }) => dialled) as [string[], string[]];
    const all = new Set(addresses.map(multiaddrOf));
    for (const dialled of [one, two]) {
      assert.equal(dialled.length, SEEDS_PER_ROUND);
      assert.equal(new Set(dialled).size, SEEDS_PER_ROUND);
      assert.ok(dialled.every((address) => all.has(address)));
    }
    assert.notDeepEqual(one, two);
  });
});

describe("the name is resolved", () => {
  let nowMs = 0;

  beforeEach(() => {
    nowMs = 1000;
    mock.timers.enable({ apis: ["setTimeout"] });
    mock.method(performance, "now", () => nowMs);
  });
  afterEach(() => {
    mock.timers.reset();
    mock.restoreAll();
  });

  /** Returns the times in ms at which discovery ran. The name is an IP address, so no DNS query is made. */
  async function askedWithin(lengthMs: number, links: number): Promise<number[]> {
    const { dialer, dialled } = recordingDialer([{ host: "192.0.2.1", port: 7400 }], links);
    const asked: number[] = [];
    dialer.start();
    for (const endMs = nowMs + lengthMs; nowMs < endMs; nowMs += 500) {
      for (let turn = 0; turn < 5; turn++) await nextTurn();
      if (dialled.length > asked.length) asked.push(nowMs);
      mock.timers.tick(500);
    }
    dialer.stop();
    return asked;
  }

  it("about once a minute, with jitter, by an agent that has links", async () => {
    const asked = await askedWithin(60 * MINUTE_MS, 1);
    const waits = asked.slice(1).map((at, i) => at - asked[i]!);
    assert.ok(waits.length > 30);
    assert.ok(
      waits.every((wait) => wait >= MINUTE_MS / 2 && wait <= 1.6 * MINUTE_MS),
      `${waits}`,
    );
    assert.ok(new Set(waits).size > 10);
  });

  it("in every round, about once a second, by an agent that is alone", async () => {
    const asked = await askedWithin(MINUTE_MS, 0);
    assert.ok(asked.length >= 30, `${asked.length}`);
  });
});

describe("a seed address at which a peer has responded", () => {
  beforeEach(() => void mock.timers.enable({ apis: ["setTimeout"] }));
  afterEach(() => {
    mock.timers.reset();
    mock.restoreAll();
  });

  /**
   * Counts the dials to the only seed address within ten minutes. `respond` returns the peer found there, or throws.
   */
  async function dialsToSeed(links: number, respond: () => string, swarm = {}, more = {}): Promise<number> {
    let nowMs = 1000;
    mock.method(performance, "now", () => nowMs);
    let dials = 0;
    const dial = async () => {
      dials++;
      const peer = respond();
      return { remotePeer: { toString: () => peer } };
    };
    const getMultiaddrs = () => ["/ip4/192.0.2.7/tcp/7400/p2p/a"];
    const host = { dial, getConnections: () => [], getMultiaddrs } as unknown as Host;
    const options = { ...DEFAULT_OPTIONS, join: [{ host: "192.0.2.1", port: 7400 }], ...more };
    const dialer = new Dialer(
      host,
      { has: () => false, count: () => links } as unknown as Links,
      { ...NO_SWARM, ...swarm },
      options,
    );
    dialer.start();
    for (; nowMs < 10 * MINUTE_MS; nowMs += 500) {
      for (let turn = 0; turn < 5; turn++) await nextTurn();
      mock.timers.tick(500);
    }
    dialer.stop();
    return dials;
  }

  const rows: readonly [string, number, boolean, boolean, number, number][] = [
    ["is not dialled again while that peer is a member", 1, true, true, 1, 1],
    [
      "is dialled occasionally if that member advertises other addresses, since more agents may be behind it",
      1,
      true,
      false,
      4,
      20,
    ],
    ["is dialled again when that peer is no longer a member", 1, false, true, 50, 300],
    ["is dialled again by an agent without links, even if that peer is a member", 0, true, true, 300, 1200],
  ];
  for (const [name, links, isMember, isAt, min, max] of rows) {
    it(name, async () => {
      const dials = await dialsToSeed(links, () => "b", { isMember: () => isMember, isAt: () => isAt });
      assert.ok(dials >= min && dials <= max, `${dials}`);
    });
  }

  it("is never dialled by an agent with links if a member advertises it", async () => {
    const memberAddresses = () => new Set(["/ip4/192.0.2.1/tcp/7400"]);
    assert.equal(await dialsToSeed(1, () => "b", { memberAddresses }), 0);
  });

  const self = (): never => {
    throw new Error("Can not dial self");
  };

  it("is not dialled again if the peer was the agent itself at one of its own addresses", async () => {
    assert.equal(await dialsToSeed(0, self, {}, { join: [{ host: "192.0.2.7", port: 7400 }] }), 1);
  });

  it("is dialled occasionally if the peer was the agent itself at an address that it does not listen on", async () => {
    const dials = await dialsToSeed(0, self);
    assert.ok(dials > 40 && dials < 250, `${dials}`);
  });
});

for (const [host, shown] of [
  ["127.0.0.1", "127.0.0.1"],
  ["fd00::1", "[fd00::1]"],
] as const) {
  it(`an agent without links logs the addresses whose handshake fails: ${shown}`, async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    const warnings: string[] = [];
    const warn = (_: object, text: string) => warnings.push(text);
    const log = { ...DEFAULT_OPTIONS.log, debug: () => {}, warn } as unknown as typeof DEFAULT_OPTIONS.log;
    const failed = (name: string) => Object.assign(new Error("the dial failed"), { name });
    const network = {
      dial: async (address: { toString(): string }) => {
        throw failed(address.toString().includes("/7401") ? "EncryptionFailedError" : "Error");
      },
      getConnections: () => [],
    } as unknown as Host;
    const join = [7401, 7402].map((port) => ({ host, port }));
    const links = { has: () => false, count: () => 0 } as unknown as Links;
    const dialer = new Dialer(network, links, NO_SWARM, { ...DEFAULT_OPTIONS, log, join });
    const later = performance.now() + MINUTE_MS;
    t.mock.method(performance, "now", () => later);
    dialer.start();
    await until(() => warnings.length > 0);
    dialer.stop();
    assert.ok(warnings[0]!.startsWith(`cannot join ${shown}:7401: `), warnings[0]);
  });
}
