// Tests gathers over existing links: each member is counted once, whichever agent gathers and whatever fails meanwhile.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { forSeeds } from "../../support/random.ts";
import { NOW, point, sketch, snapshot } from "../support.ts";
import { GatherNet, assertComplete, reported, reportOf, RUN, viewOf } from "./query-network.ts";

/** Returns five agents that are spread evenly over the member list. */
const requesters = (net: GatherNet): string[] =>
  [0, 1, 2, 3, 4].map((i) => net.ids[Math.floor((i * net.ids.length) / 5)]!);

describe("a swarm of", () => {
  // With ten links per agent, each hop reaches about six times as many members as the previous one.
  const sizes: readonly [number, number][] = [
    [1, 0],
    [2, 1],
    [5, 1],
    [17, 2],
    [200, 4],
    [1000, 5],
  ];
  for (const [size, hops] of sizes) {
    it(`${size} gives a byte-identical summary from every agent, over existing links, in ${hops} hops`, () => {
      const net = new GatherNet(size, 1);
      const started = reported(net);
      const texts = requesters(net).map((id) => {
        net.sent = [];
        const { summary, tookMs } = net.gather(id);
        assertComplete(summary, size, started);
        assert.ok(tookMs <= 100, `${tookMs} ms`);
        assert.ok(net.hops <= hops, `${net.hops} hops`);
        // Each member costs one query and one response, and a few members also act as pure relays.
        assert.ok(net.sent.length >= 2 * (size - 1) && net.sent.length <= 2.3 * size, `${net.sent.length} frames`);
        return JSON.stringify(summary);
      });
      assert.equal(new Set(texts).size, 1);
      assert.equal(net.dials, 0);
    });
  }

  it("3,000 responds within 0.1 s, and apart from the member sets its frames are no larger than in a small swarm", () => {
    const net = new GatherNet(3000, 2);
    reported(net);
    const { summary, tookMs } = net.gather(net.ids[1234]!);
    assert.equal(summary.agents.reported, 3000);
    assert.ok(tookMs <= 100 && net.hops <= 5, `${tookMs} ms, ${net.hops} hops`);
    assert.equal(net.sent.flatMap(({ reports }) => reports ?? []).length, 0, "no report is sent individually");
    const widest = Math.max(...net.sent.map(({ queryResponse }) => queryResponse?.part?.intervals.length ?? 0));
    assert.equal(widest, 10);
  });
});

describe("failures during a gather", () => {
  /** Returns a neighbour of the gathering agent, through which many other members are queried. */
  const relay = (net: GatherNet, requester: string, i: number): string => [...net.of(requester).out.links].sort()[i]!;

  it("a swarm that is short of CPU dials missing members for the final summary, but not for a live one", () => {
    const net = new GatherNet(50, 1);
    reported(net);
    const requester = net.ids[0]!;
    net.of(requester).slowdown.hear(2, 0);
    net.pause(relay(net, requester, 0));
    net.nowMs = NOW + 1000;
    net.gather(requester);
    assert.equal(net.dials, 0);
    net.nowMs = NOW + 70_000;
    assert.equal(net.gather(requester).summary.agents.reported, 50);
    assert.ok(net.dials > 0);
  });

  const losses: readonly [string, (net: GatherNet, requester: string) => void][] = [
    ["a relay crashes", (net, requester) => net.at(4, () => net.crash(relay(net, requester, 0)))],
    [
      "a relay crashes while holding responses of other members",
      (net, requester) => net.at(15, () => net.crash(relay(net, requester, 0))),
    ],
    ["a relay has just crashed", (net, requester) => net.crash(relay(net, requester, 0))],
    ["a relay is paused", (net, requester) => net.pause(relay(net, requester, 0))],
    [
      "a relay is paused in the middle of the gather",
      (net, requester) => net.at(12, () => net.pause(relay(net, requester, 1))),
    ],
    [
      "a relay is paused for a while",
      (net, requester) => {
        const id = relay(net, requester, 0);
        net.pause(id);
        net.at(900, () => net.resume(id));
      },
    ],
    [
      "links close",
      (net, requester) => {
        for (const i of [0, 1, 2]) net.at(6, () => net.closeLink(requester, relay(net, requester, i)));
      },
    ],
    [
      "one relay crashes and another is paused",
      (net, requester) => {
        net.at(10, () => net.crash(relay(net, requester, 0)));
        net.pause(relay(net, requester, 1));
      },
    ],
    [
      "one agent crashes and several are paused",
      (net, requester) => {
        net.at(5, () => net.crash(relay(net, requester, 0)));
        for (const id of [relay(net, requester, 1), ...net.ids.filter((_, i) => i % 37 === 5)])
          if (id !== requester) net.pause(id);
      },
    ],
    [
      "some agents are paused, and then relays that have sent a part are paused too",
      (net, requester) => {
        for (const id of net.ids.filter((_, i) => i % 37 === 5)) if (id !== requester) net.pause(id);
        for (const i of [0, 1, 2, 3]) net.at(300, () => net.pause(relay(net, requester, i)));
      },
    ],
  ];
  for (const size of [17, 200, 1000]) {
    for (const [name, fail] of size === 200 ? losses : size < 200 ? losses.slice(0, -1) : losses.slice(-3)) {
      it(`when ${name} in a swarm of ${size}, every member is included once within 2 s`, () => {
        const net = new GatherNet(size, size);
        const started = reported(net);
        const [requester] = requesters(net);
        fail(net, requester!);
        const { summary, tookMs } = net.gather(requester!);
        assertComplete(summary, size, started);
        assert.ok(tookMs < 2000, `${tookMs} ms`);
        const others = requesters(net).filter((id) => net.of(id).state === "up");
        const texts = others.map((id) => JSON.stringify(net.gather(id).summary));
        assert.deepEqual(new Set(texts), new Set([JSON.stringify(summary)]));
      });
    }
  }

  it("members behind paused relays are reached by other routes and queried for their replicas of those relays", () => {
    forSeeds(6, (_, seed) => {
      const net = new GatherNet(200, seed);
      const started = reported(net);
      net.roundTripMs = 3;
      const [requester] = requesters(net);
      for (const i of [0, 1, 2]) net.pause(relay(net, requester!, i));
      assertComplete(net.gather(requester!).summary, 200, started);
    });
  });

  it("under random failures, missing members are reported and no member is counted twice", () => {
    forSeeds(60, (random, seed) => {
      // Each agent contributes one bit of the sum, so counting an agent twice would carry into another agent's bit.
      const size = random.integer(2, 50);
      const net = new GatherNet(size, seed);
      net.duplicates = random.pick([0, 0.2]);
      Object.assign(net, random.pick([{}, { losses: 0.1, lossMs: 300 }]));
      reported(net, (i) => 2 ** i);
      const requester = random.pick(net.ids);
      for (let i = random.integer(0, 12); i > 0; i--) {
        const id = random.pick(net.ids);
        const act = random.pick([
          () => net.crash(id),
          () => net.pause(id),
          () => net.resume(id),
          () => net.closeLink(id, random.pick(net.ids)),
          () => void net.of(id).excluded.add(random.pick(net.ids)),
        ]);
        if (id !== requester)
          net.at(random.integer(0, 400), () => (net.of(id).state === "crashed" ? undefined : act()));
      }
      const { summary, tookMs } = net.gather(requester);
      assert.ok(tookMs < 2000, `${tookMs} ms`);
      let bits = 0;
      for (let left = summary.iterations.started; left > 0; left = Math.floor(left / 2)) bits += left % 2;
      assert.equal(bits, summary.agents.reported);
      assert.equal(summary.agents.planned, size);
    });
  });
});

describe("departed members", () => {
  const GONE = "left-before";

  function without(size: number): { net: GatherNet; started: number } {
    const net = new GatherNet(size, 3, [GONE]);
    const started = reported(net);
    // Several agents hold a report of the departed member, and only one of them holds the newest.
    [3, 7, size - 1].forEach((i, n) => {
      const report = { since: 0, snapshot: reportOf(GONE, 50 + n, net.random, { sequence: n + 1 }) };
      net.of(net.ids[i]!).results.hear(net.ids[1]!, { reports: [report] }, net.nowMs);
    });
    return { net, started };
  }

  it("are included once, from the replica that holds their last report", () => {
    const { net, started } = without(200);
    for (const requester of requesters(net)) {
      const { agents, iterations } = net.gather(requester).summary;
      assert.equal(iterations.started, started + 52);
      assert.deepEqual(agents, { planned: 201, reported: 201, lost: 1, coverage: 1 });
    }
  });

  it("are fetched only once, because the gathering agent keeps their reports", () => {
    const { net } = without(50);
    const travelled = () => net.sent.flatMap(({ reports }) => reports ?? []).length;
    const first = net.gather(net.ids[0]!).summary;
    assert.ok(travelled() >= 3);
    net.sent = [];
    const second = net.gather(net.ids[0]!).summary;
    assert.equal(travelled(), 0);
    assert.deepEqual(second, first);
  });

  it("are not awaited once they are considered lost", () => {
    const net = new GatherNet(50, 4);
    const started = reported(net);
    const [lost, requester] = [net.ids[20]!, net.ids[0]!];
    net.pause(lost);
    for (const node of net.nodes.values()) node.excluded.add(lost);
    const { summary, tookMs } = net.gather(requester);
    assertComplete(summary, 50, started);
    assert.ok(tookMs < 100, `${tookMs} ms`);
  });

  it("are reported as missing, and as lost once the run has closed, if no member holds their report", () => {
    const net = new GatherNet(20, 5);
    net.ids.slice(1).forEach((id) => net.report(reportOf(id, 1, net.random)));
    const { agents, iterations } = net.gather(net.ids[1]!).summary;
    assert.deepEqual(agents, { planned: 20, reported: 19, lost: 1, coverage: 0.95 });
    assert.equal(iterations.started, 19);
  });
});

describe("agents with a different view", () => {
  it("contribute their own results and do not prevent other members from being reached", () => {
    const net = new GatherNet(60, 6);
    for (const i of [4, 5, 30]) net.follows(net.ids[i]!, viewOf(net.ids, 9));
    const started = reported(net);
    for (const requester of [net.ids[0]!, net.ids[30]!]) {
      const { summary, tookMs } = net.gather(requester);
      assertComplete(summary, 60, started);
      assert.ok(tookMs < 2000, `${tookMs} ms`);
    }
  });
});

describe("a run of a former lineage", () => {
  it("counts the agents that reported, not the current members", () => {
    const net = new GatherNet(20, 9);
    const control = { ...RUN.control, lineage: "before" };
    for (const id of net.ids.slice(0, 3)) net.report(reportOf(id, 5, net.random));
    net.pass(100);
    const { agents, iterations, state } = net.gather(net.ids[1]!, { ...RUN, control }).summary;
    assert.deepEqual(agents, { planned: 3, reported: 3, lost: 0, coverage: 1 });
    assert.deepEqual([iterations.started, state], [15, "finished"]);
  });
});

describe("a query without a scope", () => {
  it("gets each report in its own frame, followed by a final response", () => {
    const net = new GatherNet(5, 7);
    reported(net);
    const node = net.of(net.ids[2]!);
    node.results.hear("asker", { query: { id: 9, run: RUN.spec.id, have: [] } }, net.nowMs);
    const frames = node.out.take().flatMap((effect) => (effect.kind === "send" ? [effect.frame] : []));
    assert.deepEqual(frames.at(-1), { queryResponse: { id: 9 } });
    assert.deepEqual(
      frames.slice(0, -1).map(({ reports, queryResponse }) => [reports?.[0]?.snapshot.member, queryResponse]),
      [[node.id, undefined]],
    );
  });
});

describe("the series", () => {
  const at = (atMs: number) => ({ atMs: NOW + atMs });

  function during(): { net: GatherNet; asker: string } {
    const net = new GatherNet(40, 8);
    net.nowMs = NOW + 8500;
    for (const id of net.ids) {
      const points = [0, 1, 2, 3, 4, 5, 6, 7].map((index) => ({
        ...point(index, 10),
        duration: sketch(net.random.next()),
      }));
      net.report(snapshot(id, 1, { ...at(8000), points }));
    }
    net.pass(1000);
    return { net, asker: net.ids[0]! };
  }
  const asked = (net: GatherNet) =>
    new Set(net.sent.map(({ query }) => query?.fromPoint).filter((from) => from !== undefined));
  const fresh = (net: GatherNet) => net.gather(net.ids[20]!).summary.series;

  it("is gathered only from the first interval that may still change", () => {
    const { net, asker } = during();
    const before = net.gather(asker).summary.series;
    assert.equal(before.length, 8);
    net.sent = [];
    const { series } = net.gather(asker).summary;
    assert.deepEqual(asked(net), new Set([4]));
    assert.deepEqual(series, before);
    for (const id of net.ids) net.report(snapshot(id, 2, { ...at(9600), points: [point(7, 12), point(8, 11)] }));
    net.pass(100);
    assert.deepEqual(net.gather(asker).summary.series, fresh(net));
  });

  const changes: readonly [string, (net: GatherNet) => void][] = [
    [
      "a settled interval has changed",
      (net) => net.report(snapshot(net.ids[9]!, 2, { ...at(9600), points: [point(1, 99)] })),
    ],
    ["another member is included", (net) => net.of(net.ids[7]!).excluded.clear()],
  ];
  for (const [name, change] of changes) {
    it(`is gathered again in full when ${name}`, () => {
      const { net, asker } = during();
      if (name.startsWith("another member")) net.of(asker).excluded.add(net.ids[7]!);
      net.gather(asker);
      net.of(asker).excluded.clear();
      change(net);
      net.pass(10);
      net.sent = [];
      const { summary, tookMs } = net.gather(asker);
      assert.deepEqual(asked(net), new Set([4, 0]));
      assert.deepEqual(summary.series, fresh(net));
      assert.ok(tookMs < 2000);
    });
  }

  it("is not cached if a member is missing, which would make the next gather query all members twice", () => {
    const { net, asker } = during();
    net.pause(net.ids[7]!);
    net.gather(asker);
    net.resume(net.ids[7]!);
    net.sent = [];
    const { series } = net.gather(asker).summary;
    assert.deepEqual(asked(net), new Set([0]));
    assert.deepEqual(series, fresh(net));
  });

  it("is not gathered for the abort monitor, which does not need it", () => {
    const net = new GatherNet(30, 9);
    const started = reported(net);
    const found = net.ask(net.ids[0]!, RUN, false);
    net.pass(1000);
    assert.equal(found[0]?.iterations.started, started);
    assert.deepEqual(
      net.sent.flatMap(({ queryResponse }) => queryResponse?.part?.intervals ?? []),
      [],
    );
  });
});
