// The console's entry point in the browser. It renders the page layout and the view that the URL selects.

import "uplot/dist/uPlot.min.css";
import "./style.css";
import { render, type VNode } from "preact";
import { useEffect, useErrorBoundary, useRef } from "preact/hooks";
import type { Status } from "../common/console-api.ts";
import { NO_QUORUM_ADVICE, TWO_SWARMS, TWO_SWARMS_ADVICE } from "../common/swarm-advice.ts";
import { counted, number } from "../summary/words.ts";
import type { ApiError } from "./base/api.ts";
import { linkTo, useRoute, useTheme } from "./base/browser.ts";
import { Badge, Empty, Notice, Problems, Tabs } from "./base/parts.tsx";
import { usePoll } from "./base/poll.ts";
import { Run } from "./run/run.tsx";
import { Start } from "./start/start.tsx";
import { Compare } from "./views/compare.tsx";
import { isActive, type RunEntry, Runs } from "./views/runs.tsx";
import { Swarm } from "./views/swarm.tsx";
import { Trend } from "./views/trend.tsx";

function Console(): VNode {
  const route = useRoute();
  const [isDark, toggleTheme] = useTheme();
  const { value: status, error } = usePoll<Status>("status", 2000);
  const main = useRef<HTMLElement>(null);
  // Move the keyboard focus to the new view, because the link or button that had the focus is gone.
  const place = route[0] === "new" ? "new" : route.slice(0, 2).join("/");
  useEffect(() => {
    if (document.activeElement === document.body && status !== null) main.current!.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [place]);
  const section = route[0] === "compare" || route[0] === "trend" ? "runs" : route[0];
  const tab = (name: string, view: string) => ({ name, link: linkTo(view), isCurrent: section === view });
  return (
    <>
      <header>
        <a class="brand" href={linkTo()}>
          <svg viewBox="0 0 24 24" aria-hidden="true">
            <circle cx="12" cy="6" r="5" />
            <circle cx="5" cy="18" r="5" />
            <circle cx="19" cy="18" r="5" />
          </svg>
          loadswarm
        </a>
        <Tabs label="Main" tabs={[tab("Runs", "runs"), tab("New run", "new"), tab("Swarm", "swarm")]} />
        {status?.readOnly && <Badge text="read-only" tone="" />}
        {status !== null && <Health status={status} isConnected={error === null} />}
        <button type="button" onClick={toggleTheme} aria-label={isDark ? "Light theme" : "Dark theme"}>
          {isDark ? "Light" : "Dark"}
        </button>
      </header>
      <main ref={main} tabIndex={-1}>
        <div role="alert">
          {error !== null && <Disconnected error={error} status={status} />}
          {error === null && status?.quorum === false && (
            <Notice tone="bad">
              No quorum: this agent cannot reach a majority of the swarm, and sends no load. {NO_QUORUM_ADVICE}
            </Notice>
          )}
          {error === null && status !== null && status.otherSwarmRuns > 0 && (
            <Notice tone="bad">
              Two swarms: {TWO_SWARMS} {TWO_SWARMS_ADVICE}
            </Notice>
          )}
        </div>
        {status !== null && <View key={place} route={route} status={status} />}
      </main>
      <footer class="faint">{status !== null && `loadswarm ${status.version}, served by ${status.name}`}</footer>
    </>
  );
}

function Health({ status, isConnected }: { status: Status; isConnected: boolean }) {
  const { members, unreachable, quorum, otherSwarmRuns } = status;
  if (!isConnected) return <Badge text="disconnected" tone="bad" />;
  const text = counted(members, "agent") + (unreachable === 0 ? "" : `, ${number(unreachable)} unreachable`);
  return <Badge text={text} tone={!quorum || otherSwarmRuns > 0 ? "bad" : unreachable > 0 ? "warn" : "good"} />;
}

function Disconnected({ error, status }: { error: ApiError; status: Status | null }): VNode {
  if (error.status === 401)
    return <Notice tone="bad">The token is no longer valid. Reload the page, and give a token as the password.</Notice>;
  // Link only to HTTP URLs, because each member reports its own address and could send anything.
  const others = (status?.others ?? []).filter(({ api }) => /^https?:\/\//.test(api));
  return (
    <Notice tone="bad">
      The connection is lost: {error.message}. The console keeps trying.
      {status?.members === 1 && " An agent that was started by “loadswarm run --ui” ends with its run."}
      {others.length > 0 && " Any other agent shows the same runs: "}
      {others.map(({ name, api }, i) => (
        <span key={api}>
          {i > 0 && ", "}
          <a href={`${api}/${location.hash}`}>{name || api}</a>
        </span>
      ))}
    </Notice>
  );
}

function View({ route: [view, first, second], status }: { route: readonly string[]; status: Status }): VNode {
  const [failure] = useErrorBoundary();
  if (failure) return <Problems problems={[{ message: `this view failed: ${failure}`, hint: "reload the page" }]} />;
  if (view === "runs")
    return first ? <Run run={first} tab={second} status={status} /> : <Runs grafanaHome={status.grafanaHome} />;
  if (view === "new") return <Start tab={first} status={status} />;
  if (view === "compare" && first && second) return <Compare runs={[first, second]} />;
  if (view === "trend" && first) return <Trend test={first} />;
  return view === "swarm" ? <Swarm /> : <Home status={status} />;
}

/** Goes to what the user most likely came for: the active run, or else the list of runs, or else the form. */
function Home({ status }: { status: Status }): VNode {
  const { value } = usePoll<{ runs: RunEntry[] }>("runs", 2000);
  useEffect(() => {
    if (value === null) return;
    const active = value.runs.filter(isActive);
    if (active.length === 1) location.replace(linkTo("runs", active[0]!.run));
    else location.replace(linkTo(value.runs.length > 0 || status.readOnly ? "runs" : "new"));
  }, [value]);
  return <Empty>Loading…</Empty>;
}

render(<Console />, document.getElementById("console")!);
