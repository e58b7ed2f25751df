// Tests the network namespaces and the firewall of the chaos tests, which must block exactly the intended traffic.
// Kind: real-time, because it measures time.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createInterface, type Interface } from "node:readline";
import { after, before, describe, it } from "node:test";
import { execute, type Host, Netns } from "../support/netns.ts";
import { Firewall } from "../support/nftables.ts";
import { chaosMissing } from "./testbed.ts";

const PORT = 9000;
const SLOWER = 2;
/** This program prints every datagram that it receives. */
const LISTENER = `
  const socket = require("node:dgram").createSocket("udp4");
  socket.on("message", (message) => console.log(String(message).trim()));
  socket.bind(${PORT}, () => console.log("up"));
  require("node:net").createServer((connection) => connection.end()).listen(${PORT});
`;

const missing = chaosMissing();
const skip = process.env["CI"] === undefined && missing !== null ? missing : false;

describe("hosts in namespaces", { skip }, () => {
  let net: Netns;
  let firewall: Firewall;
  let [a, b]: Host[] = [];
  const listeners = new Map<Host, Interface>();

  before(async () => {
    assert.equal(missing, null, "CI must have namespaces and nftables");
    net = new Netns(2, SLOWER);
    firewall = new Firewall(net);
    [a, b] = net.hosts;
    for (const host of net.hosts) {
      const listener = net.spawn(host, process.execPath, ["-e", LISTENER], { stdio: ["ignore", "pipe", "inherit"] });
      listeners.set(host, createInterface(listener.stdout!));
      await once(listeners.get(host)!, "line");
    }
  });

  after(() => net?.close());

  function send(from: Host, ip: string, message: string): void {
    net.on(from, "bash", ["-c", `echo ${message} >/dev/udp/${ip}/${PORT}`]);
  }

  /**
   * Returns the datagrams that pass the current firewall rules. An end marker sent after healing shows that no more
   * will come.
   */
  async function received(from: Host, to: Host): Promise<string[]> {
    const lines: string[] = [];
    const ended = new Promise<void>((resolve) => {
      listeners.get(to)!.on("line", (line) => (line === "end" ? resolve() : lines.push(line)));
    });
    send(from, to.ip, "one");
    send(from, to.ip, "two");
    firewall.heal();
    send(from, to.ip, "end");
    await ended;
    listeners.get(to)!.removeAllListeners("line");
    return lines;
  }

  const rows: { name: string; set: () => void; forth: number; back: number }[] = [
    { name: "can reach each other", set: () => undefined, forth: 2, back: 2 },
    {
      name: "cannot reach each other across a partition",
      set: () => firewall.partition([[a!], [b!]]),
      forth: 0,
      back: 0,
    },
    {
      name: "can send in only one direction across an asymmetric partition",
      set: () => firewall.partition([[a!], [b!]], { oneWay: true }),
      forth: 0,
      back: 2,
    },
    {
      name: "can reach each other on the same side of a partition",
      set: () => firewall.partition([[a!, b!], []]),
      forth: 2,
      back: 2,
    },
    { name: "receive every packet at a loss rate of 0 %", set: () => firewall.loss(0), forth: 2, back: 2 },
  ];
  for (const { name, set, forth, back } of rows) {
    it(name, async () => {
      set();
      assert.equal((await received(a!, b!)).length, forth);
      set();
      assert.equal((await received(b!, a!)).length, back);
    });
  }

  it("lose about half of the packets at a loss rate of 50 %", () => {
    firewall.loss(50);
    net.on(a!, "bash", ["-c", `for i in {1..100}; do echo $i >/dev/udp/${b!.ip}/${PORT}; done`]);
    // The probability that fewer than 15 or more than 85 of 100 packets are lost is about 1 in 10^13.
    assert.ok(firewall.lost() >= 15 && firewall.lost() <= 85, `${firewall.lost()} of 100`);
  });

  it("can reach the outside address during a partition", async () => {
    const outside = createSocket("udp4");
    await new Promise<void>((resolve) => outside.bind(PORT, net.outside, resolve));
    firewall.partition([[a!], [b!]]);
    const message = once(outside, "message");
    send(a!, net.outside, "outside");
    assert.equal(String((await message)[0]).trim(), "outside");
    outside.close();
  });

  it("have a retransmission timeout scaled by the time dilation, as does the outside route", () => {
    const [host, outside] = [net.on(a!, "ip", ["route"]), execute("ip", ["route", "get", a!.ip])];
    for (const route of [host, outside]) assert.match(route, new RegExp(`rto_min (lock )?${200 * SLOWER}ms`));
  });

  it("have their connections reset by a rejecting firewall", () => {
    const connect = (): string => net.on(a!, "bash", ["-c", `: </dev/tcp/${b!.ip}/${PORT}`]);
    firewall.heal();
    connect();
    firewall.partition([[a!], [b!]], { style: "reject" });
    assert.throws(connect, /refused/);
    assert.equal(firewall.lost(), 1);
  });
});
