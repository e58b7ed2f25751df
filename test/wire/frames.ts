// Sample frames that together fill every field, for the tests of the wire format.

import type {
  Ballot,
  Chain,
  Commit,
  Frame,
  Part,
  Bitset,
  Report,
  PeerStatus,
  ViewChange,
} from "../../node/core/frame.ts";
import type { MemberRecord, RunRecord } from "../../node/core/records.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import "../../node/tools/table.ts";
import { planHash } from "../../node/wire/plan-hash.ts";

const PLAN = `
name: wire
target: http://127.0.0.1:8080
scenarios:
  hits:
    executor: constant-arrival-rate
    rate: 10
    duration: 10s
    flow: [{ get: "/", name: hit }]
`;

const parsed = parsePlan(PLAN);
if (!parsed.ok) throw new Error(JSON.stringify(parsed.faults));
export const { plan, document } = parsed;

export const ALIVE: MemberRecord = {
  id: "12D3KooWa",
  incarnation: 3,
  state: "alive",
  name: "agent ä",
  zone: "eu-1a",
  addresses: ["/ip4/127.0.0.1/tcp/7700", "/ip6/::1/tcp/7700"],
  api: "http://127.0.0.1:7600",
  weight: 1.75,
  view: 41,
  fromMs: 1_700_000_000_000.25,
  untilMs: Infinity,
};

export const LOST: MemberRecord = { ...ALIVE, id: "12D3KooWb", state: "lost", untilMs: 1_700_000_001_000 };

export const RUN: RunRecord = {
  spec: {
    id: "wire-1",
    plan,
    document,
    planHash: planHash(document),
    author: "12D3KooWa",
    publishedAtMs: 1_700_000_000_000,
    notAfterMs: 1_700_003_600_000,
  },
  control: { sequence: 0, author: "12D3KooWa", startAtMs: null, lineage: null, stopAtMs: null, stopReason: null },
};

export const STOPPED: RunRecord = {
  spec: { ...RUN.spec, id: "wire-2" },
  control: {
    sequence: 7,
    author: "x",
    startAtMs: 1_700_000_002_000,
    lineage: "0123456789abcdef",
    stopAtMs: 1_700_000_003_000,
    stopReason: "aborted",
  },
};

const NOTHING = { index: [], count: [], sum: 0, min: 0, max: 0 };
const SKETCH = { index: [0, 5, 2303], count: [1, 2 ** 40, 3], sum: 12.5, min: 0.001, max: 1e6 };

export const REPORT: Report = {
  since: 4,
  snapshot: {
    run: "wire-1",
    member: "12D3KooWb",
    sequence: 9,
    atMs: 1_700_000_002_500.5,
    done: true,
    totals: {
      scenarios: [
        {
          scheduled: 2 ** 45,
          started: 9,
          completed: 8,
          interrupted: 1,
          dropped: [1, 0, 2, 0],
          iterationDuration: SKETCH,
          pacing: SKETCH,
          phases: [SKETCH, NOTHING, SKETCH, SKETCH, SKETCH],
        },
      ],
    },
    points: [
      {
        index: 3,
        started: 1,
        dropped: 2,
        requests: 3,
        failed: 4,
        duration: SKETCH,
        judged: 7,
        strained: 1,
        bottleneck: 2,
      },
    ],
  },
};

const NOW = 1_790_000_000_123.25;
/** The number of the window that contains the time NOW. */
export const WINDOW = 3_580_000_000;

export const PEER_STATUS: PeerStatus = {
  lineage: "0123456789abcdef",
  bornMs: NOW - 1e6,
  rank: 2,
  view: 41,
  digest: 2 ** 32 - 1,
  sentAtMs: NOW,
  idleFrom: WINDOW + 20,
};

/** Returns the set of the given positions. */
export function positions(...members: number[]): Bitset {
  const set = new Uint32Array(Math.ceil((Math.max(-1, ...members) + 1) / 32));
  for (const position of members) set[position >> 5]! |= 1 << (position & 31);
  return set;
}

/** Returns the set of all positions in a view of the given size. */
export function allPositions(size: number): Bitset {
  return positions(...Array.from({ length: size }, (_, i) => i));
}

const CHANGE: ViewChange = {
  fromWindow: WINDOW + 4,
  removed: [0, 3, 199],
  added: [
    { id: "12D3KooWx", incarnation: 2, weight: 102_400, fromWindow: WINDOW + 4 },
    { id: "12D3KooWy", incarnation: 2 ** 40, weight: 1, fromWindow: WINDOW + 5 },
  ],
  reweighed: [
    { position: 7, weight: 3 },
    { position: 9, weight: 8 },
  ],
};

const COMMIT: Commit = { number: 42, ballot: WINDOW - 1, change: CHANGE, locks: allPositions(150) };
const BALLOT: Ballot = { view: 41, ballot: WINDOW, change: CHANGE, votes: allPositions(100), locks: positions() };

const CHAIN: Chain = {
  base: {
    number: 41,
    fromWindow: WINDOW - 1000,
    members: [
      { id: "12D3KooWa", incarnation: 3, weight: 2, fromWindow: WINDOW - 5000 },
      { id: "12D3KooWb", incarnation: 1, weight: 2, fromWindow: WINDOW - 1000 },
    ],
  },
  commits: [COMMIT],
};

const { totals, points } = REPORT.snapshot;
const PART: Part = {
  heard: allPositions(3000),
  reported: allPositions(2999),
  done: positions(5),
  failed: positions(),
  totals,
  intervals: points.map((point) => ({ ...point, agents: 2999 })),
  isStale: true,
  atMs: 1_767_225_600_000.25,
};

/** Sample frames that cover every kind of message, in the form that the core produces. */
export const FRAMES: Readonly<Record<string, Frame>> = {
  nothing: {},
  hello: { hello: true, members: [ALIVE, LOST], runs: [RUN, STOPPED] },
  "runs that were forgotten": {
    forgotten: [
      { id: "wire-0", endedMs: 1_700_000_000_000.5 },
      { id: "ä", endedMs: 0 },
    ],
  },
  "a member that left": { members: [{ ...LOST, state: "left" }] },
  "a run that an operator permits": {
    runs: [
      { ...RUN, spec: { ...RUN.spec, permit: `1.ed25519:${"x".repeat(43)}.1.${"0".repeat(64)}.${"y".repeat(86)}` } },
    ],
  },
  "a run that links to Grafana": {
    runs: [{ ...RUN, spec: { ...RUN.spec, grafana: { url: "https://g.test/?orgId=2", pushMs: 5000 } } }],
  },
  "a rate that was changed": {
    runs: [
      {
        ...RUN,
        control: {
          ...RUN.control,
          scaling: {
            orderedAtMs: 1_700_000_002_500.25,
            factors: [
              { fromMs: 0, factor: 0.5 },
              { fromMs: 12_345, factor: 0 },
            ],
          },
          decisions: [
            { decidedAtMs: 1_700_000_001_000, fromMs: 1_700_000_002_000, misses: [] },
            { decidedAtMs: 1_700_000_002_000, fromMs: 1_700_000_003_000 },
            {
              decidedAtMs: 1_700_000_002_500.25,
              fromMs: 1_700_000_003_500.25,
              rate: { factor: 0, previousMs: 0 },
              misses: [
                { memberHash: 2 ** 32 - 1, stripe: { low: 0, width: 2 ** 32 }, fromMs: 1, untilMs: 1_700_000_009_000 },
              ],
            },
          ],
        },
      },
    ],
  },
  "a stop by a person": { runs: [{ ...STOPPED, control: { ...STOPPED.control, stopReason: "stopped" } }] },
  "a run that a ceiling has stopped": {
    runs: [
      {
        ...STOPPED,
        control: {
          ...STOPPED.control,
          stopReason: "aborted",
          abort: { cause: "ceiling", reason: "why" },
          ceilings: [
            { kind: "rate", limit: 0.5, agent: "a" },
            { kind: "duration", limit: 60_000, agent: "b" },
          ],
        },
      },
    ],
  },
  clocks: { clocks: [{ member: "a", offsetMs: -180_000.5, atMs: NOW }] },
  reports: { reports: [REPORT, { ...REPORT, since: 0 }] },
  query: {
    query: {
      id: 5,
      run: "wire-1",
      have: [
        { member: "12D3KooWb", sequence: 9 },
        { member: "c", sequence: 0 },
      ],
    },
  },
  queryResponse: { queryResponse: { id: 5 } },
  "a query of many members": {
    query: {
      id: 2 ** 32 - 1,
      run: "wire-1",
      have: [],
      scope: {
        lineage: "0123456789abcdef",
        view: 41,
        ask: allPositions(3000),
        avoid: positions(0, 16_383),
        silent: positions(),
        timeoutMs: 680,
      },
      fromPoint: 2 ** 32 - 1,
      isFolded: true,
      sinceMs: NOW,
    },
  },
  "a part of a response": { reports: [REPORT], queryResponse: { id: 5, more: true } },
  "the last part of a response": { queryResponse: { id: 5, part: PART } },
  "a member that is not admitted yet": { members: [{ ...ALIVE, fromMs: Infinity, untilMs: Infinity }] },
  "a member that left before it was admitted": {
    members: [{ ...ALIVE, state: "left", fromMs: Infinity, untilMs: Infinity }],
  },
  goodbye: { goodbye: true },
  pull: { pull: true },
  receipts: { receipts: [{ run: RUN.spec.id, decision: 2 ** 32 - 1, view: 41, members: positions(0, 3), byMs: 0 }] },
  "a quiet frame": {
    peerStatus: PEER_STATUS,
    heartbeats: [{ view: 41, window: WINDOW, excluded: positions(), present: allPositions(200) }],
    echo: { sentAtMs: NOW - 2.5, heldMs: 0.125 },
  },
  agreement: {
    peerStatus: { ...PEER_STATUS, rank: 0 },
    heartbeats: [
      { view: 41, window: WINDOW - 12, excluded: positions(3, 199), present: allPositions(3) },
      { view: 40, window: WINDOW + 1, excluded: positions(), present: positions(31, 32, 8191) },
    ],
    adoptions: [
      { view: 41, members: allPositions(3000), byWindow: WINDOW - 7 },
      { view: 40, members: positions(7), byWindow: 1 },
    ],
    ballots: [BALLOT, { ...BALLOT, ballot: WINDOW - 3, locks: positions(5) }],
    suspicions: [
      { view: 41, target: 3, observer: 5, version: 1, kind: "silent" },
      { view: 41, target: 0, observer: 16_383, version: 2 ** 50, kind: "closed" },
      { view: 0, target: 3, observer: 0, version: 2, kind: "none" },
    ],
    commits: [COMMIT, { ...COMMIT, number: 43, change: { fromWindow: 0, removed: [], added: [], reweighed: [] } }],
    chain: CHAIN,
  },
  "windows without a peer status": {
    heartbeats: [{ view: 1, window: -(2 ** 40), excluded: positions(), present: positions(0) }],
  },
};
