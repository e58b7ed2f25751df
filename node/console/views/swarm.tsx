// Shows the members of the swarm: totals, a map with one square for each, the zones, and a table.

import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import type { GeneratorVerdict, Summary } from "../../core/summary-type.ts";
import { percent } from "../../summary/format.ts";
import { periodBrief, periodsOf } from "../../summary/periods.ts";
import { counted, number } from "../../summary/words.ts";
import { runPath } from "../base/api.ts";
import { useTitle } from "../base/browser.ts";
import { Badge, Bar, Empty, Notice, Problems, Tile, type Tone } from "../base/parts.tsx";
import { usePoll } from "../base/poll.ts";
import { COLLATOR, figures, Table } from "../base/table.tsx";
import type { RunEntry } from "./runs.tsx";

/** This page shows neither tables nor charts of a run. Claiming tables from the far future leaves large ones out. */
const WITHOUT_TABLES = "tablesAt=1e9&seriesAfter=any";

/** An entry of GET /api/v1/members. The load and the verdict are taken from the summary of a run. */
interface Member {
  readonly id: string;
  readonly name: string;
  readonly zone: string;
  readonly state: string;
  readonly weight: number;
  readonly share: number;
  readonly outdated: boolean;
  readonly load?: number;
  readonly generator?: GeneratorVerdict;
}

interface Members {
  readonly self: string;
  readonly quorum: boolean;
  readonly members: readonly Member[];
}

/** The map is shown from this many members on. For a smaller swarm, the table is more informative. */
const MIN_MAPPED = 13;
const MAX_LARGE_SQUARES = 400;

/** Maps each condition of a member to its colour, the most serious condition first. */
const CONDITIONS = {
  unreachable: "bad",
  "at its limit": "warn",
  strained: "warn",
  leaving: "",
  outdated: "",
  alive: "good",
} as const satisfies Record<string, Tone>;
const RANKS = Object.keys(CONDITIONS);

function conditionOf({ state, generator, outdated }: Member): keyof typeof CONDITIONS {
  if (state !== "alive") return state === "unreachable" ? state : "leaving";
  if (generator === "bottleneck") return "at its limit";
  return generator === "strained" ? generator : outdated ? "outdated" : "alive";
}

const sum = (members: readonly Member[], of: (member: Member) => number) => members.reduce((a, b) => a + of(b), 0);
const unreachableIn = (members: readonly Member[]) => sum(members, ({ state }) => Number(state === "unreachable"));

function highestLoad(members: readonly Member[]): number | null {
  const known = members.flatMap(({ load }) => load ?? []);
  return known.length === 0 ? null : Math.max(...known);
}

const loadText = (load: number): string => `${Math.round(100 * load)}%`;
const loadBar = (load: number): VNode => <Bar fraction={load} text={loadText(load)} tone={load > 0.8 ? "warn" : ""} />;

export function Swarm(): VNode {
  const { value, error } = usePoll<Members>("members", 2000);
  const runs = usePoll<{ runs: RunEntry[] }>("runs?stored=false", 3000).value?.runs;
  const running = runs?.find(({ state }) => state === "running");
  const summaryPath = running === undefined ? null : `${runPath(running.run)}?${WITHOUT_TABLES}`;
  const summary = usePoll<Summary>(summaryPath, 2000).value;
  const loads = summary?.members;
  // A lost agent soon stops being a member, so only the run still knows it.
  const losses = (summary ? periodsOf(summary) : []).filter(({ kind }) => kind === "agent_lost");
  const lost = losses.map((period) => periodBrief(period, summary!)).join("; ");
  useTitle("Swarm");
  // The map can have thousands of squares, so render it again only when the members or their loads change.
  const view = useMemo(() => {
    const byId = new Map(loads?.map((entry) => [entry.id, entry]));
    return (
      value && (
        <Overview {...value} lost={lost} members={value.members.map((one) => ({ ...one, ...byId.get(one.id) }))} />
      )
    );
  }, [value, loads, lost]);
  return view ?? (error === null ? <Empty>Loading…</Empty> : <Problems problems={error.problems} />);
}

function Overview({ self, quorum, members: unsorted, lost }: Members & { lost: string }): VNode {
  const { compare } = COLLATOR;
  const rank = (member: Member) => RANKS.indexOf(conditionOf(member));
  const known = ({ load }: Member) => Number(load !== undefined);
  const members = unsorted.toSorted((a, b) => rank(a) - rank(b) || known(b) - known(a) || compare(a.name, b.name));
  const zones = [...Map.groupBy(members, ({ zone }) => zone || "no zone")].sort(([a], [b]) => compare(a, b));
  const [unreachable, load] = [unreachableIn(members), highestLoad(members)];
  const measured = sum(members, known);
  const badge = (member: Member) => <Badge text={conditionOf(member)} tone={CONDITIONS[conditionOf(member)]} />;
  return (
    <>
      <div class="heading">
        <h1>Swarm</h1>
      </div>
      {lost !== "" && <Notice tone="warn">In the current run, {lost}.</Notice>}
      <dl class="tiles">
        <Tile
          name="Agents"
          value={number(members.length)}
          note={unreachable === 0 ? "all reachable" : `${number(unreachable)} unreachable`}
          tone={unreachable === 0 ? "" : "bad"}
        />
        <Tile
          name="Quorum"
          value={quorum ? "yes" : "no"}
          note={quorum ? "a majority responds" : "no majority responds"}
          tone={quorum ? "good" : "bad"}
        />
        <Tile name="Load threads" value={number(sum(members, ({ weight }) => weight))} note="in the whole swarm" />
        <Tile
          name="Highest load"
          value={load === null ? "–" : loadText(load)}
          note={load === null ? "measured during a run" : `known for ${counted(measured, "agent")}`}
        />
      </dl>
      {members.length >= MIN_MAPPED && <Squares zones={zones} isDense={members.length > MAX_LARGE_SQUARES} />}
      {zones.length > 1 && <Zones zones={zones} />}
      <Table<Member>
        title="Agents"
        rows={members}
        keyOf={({ id }) => id}
        columns={[
          { title: "Name", kind: "wide", value: ({ id, name }) => (name || id) + (id === self ? " (this agent)" : "") },
          { title: "Zone", kind: "text", value: ({ zone }) => zone || null },
          { title: "State", kind: "text", value: conditionOf, cell: badge },
          { title: "Threads", value: ({ weight }) => weight },
          figures("Share", ({ share }) => share, percent),
          figures("Load", ({ load }) => load ?? null, loadBar),
        ]}
      />
    </>
  );
}

type Zone = [name: string, members: Member[]];

function Zones({ zones }: { zones: readonly Zone[] }): VNode {
  return (
    <Table<Zone>
      title="Zones"
      rows={zones}
      keyOf={([name]) => name}
      columns={[
        { title: "Name", kind: "wide", value: ([name]) => name },
        { title: "Agents", value: ([, members]) => members.length },
        { title: "Unreachable", value: ([, members]) => unreachableIn(members) },
        figures("Share", ([, members]) => sum(members, ({ share }) => share), percent),
        figures("Highest load", ([, members]) => highestLoad(members), loadBar),
      ]}
    />
  );
}

function Squares({ zones, isDense }: { zones: readonly Zone[]; isDense: boolean }): VNode {
  return (
    <section class="card map">
      <h2>One square for each agent</h2>
      <div class="zones">
        {zones.map(([zone, members]) => (
          <div key={zone}>
            <p class="faint">
              {zone}: {counted(members.length, "agent")}
            </p>
            <div class={isDense ? "squares dense" : "squares"} aria-hidden="true">
              {members.map((member) => (
                <i
                  key={member.id}
                  class={CONDITIONS[conditionOf(member)]}
                  title={`${member.name}: ${conditionOf(member)}`}
                />
              ))}
            </div>
          </div>
        ))}
      </div>
      <ul class="key squares">
        {[
          ["good", "alive"],
          ["warn", "strained or at its limit"],
          ["bad", "unreachable"],
          ["", "leaving or outdated"],
        ].map(([tone, text]) => (
          <li key={text}>
            <i class={tone} /> {text}
          </li>
        ))}
      </ul>
    </section>
  );
}
