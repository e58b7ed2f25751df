// Gives access to a run in a swarm through any agent that responds.

import { stringify } from "node:querystring";
import type { Duplex } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import type { Dispatcher } from "undici";
import type { RunView } from "../../agent/run-view.ts";
import {
  type Call,
  call,
  fetchExchanges,
  fetchMembers,
  fetchRuns,
  fetchSummary,
  runPath,
  sendStop,
  UnavailableError,
} from "../../client/client.ts";
import { commandText } from "../../client/command-text.ts";
import type { Endpoint } from "../../client/endpoint.ts";
import { FailoverClient, type FailoverOptions } from "../../client/failover.ts";
import { LoadswarmError, usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { MAX_UNPACKED_BYTES } from "../../common/packed-json.ts";
import { followingSeries } from "../../summary/live-series.ts";
import { hasEnded } from "../../summary/state.ts";
import { warn } from "../warnings.ts";
import type { RunSource } from "./follow.ts";
import type { IoWithSwarm } from "./own-swarm.ts";
import type { LogPage } from "./script-log.ts";
import { type ClientValues, tokenOf } from "./token.ts";

/** The timeout is long, because a page of samples or messages can exceed a megabyte and may come via another agent. */
const SAMPLES_TIMEOUT_MS = 15_000;
/** The summary waits while the verdict is stored, so the attempts end early. */
const VERDICT_GIVE_UP_MS = 5000;
/** The result of a run that has lost agents waits at most this long for Kubernetes to say why. */
const KILLS_WAIT_MS = 5000;

/** In a Kubernetes Job, this variable holds the address at which users reach the swarm. */
export const JOB_SWARM = "JOB_SWARM";

/** Creates the client of a command that makes a few requests. */
export function clientOf(values: ClientValues, io: IoWithSwarm, options: FailoverOptions = {}): FailoverClient {
  const token = tokenOf(values, io);
  const address = values.to.find((each) => each.startsWith("k8s://"));
  const { "kube-context": context, "token-file": tokenFile } = values;
  if (address === undefined) {
    if (context !== null) warn("--kube-context has no effect without --to k8s://NAMESPACE", io);
    // The reader of a Job's log has neither the address nor the token file that its pod uses.
    const outside = "own-run" in values && values["own-run"] ? io.env[JOB_SWARM] : undefined;
    const advised = outside === undefined ? { to: values.to.join(","), tokenFile } : { to: outside };
    return new FailoverClient(values.to, { ...options, token, address: { ...advised, context: null } });
  }
  if (values.to.length > 1) {
    const hint = "It stands for all agents of that swarm, so give it alone.";
    throw usageError(`--to ${address} cannot be combined with other addresses`, hint);
  }
  const open = async () =>
    (await import("../../client/kubernetes/pod-directory.ts")).podDirectory(address, context, token, io);
  return new FailoverClient(io.ownSwarm?.open ?? open, {
    ...options,
    address: { to: address, context, tokenFile, upText: io.ownSwarm?.upText },
  });
}

/** Creates a client that notifies the user when it fails over to another agent, or finds none. */
export function watchingClient(values: ClientValues, io: Io, note: (text: string) => void): FailoverClient {
  return clientOf(values, io, {
    onMoved: (from, to, why) => {
      const problem = why instanceof UnavailableError ? why.message : `agent at ${from} is gone: ${why.message}`;
      note(`${problem}; continuing with ${to}`);
    },
    onRetrying: (why, giveUpMs) => {
      const limit = values.to[0]?.startsWith("k8s://") ? "" : ` for up to ${giveUpMs / 1000} s`;
      note(`${why.message}; trying all known agents${limit}`);
    },
  });
}

/** Creates the `RunSource` for a run on a swarm. `plan` is the plan's name, if an agent has confirmed the run exists. */
export function swarmSource(client: FailoverClient, run: string, plan?: string): RunSource {
  // Polled requests try each agent at most once. An error response is final, because all agents would give the same.
  const askAny = (request: Call) => client.firstResponse((endpoint) => call(endpoint, request));
  const members = async () => (await fetchMembers({ call: askAny })).members;
  const nextSummary = followingSeries((...known) => fetchSummary(client, run, ...known));
  let lost = 0;
  return {
    run,
    async logs(after) {
      const none = { lines: [], next: after };
      try {
        const page = await askAny({ method: "GET", path: `${runPath(run)}/logs?after=${after}` });
        return Array.isArray(page["lines"]) ? (page as unknown as LogPage) : none;
      } catch (error) {
        if (!(error instanceof LoadswarmError)) throw error;
        // Ignore the error, because the next poll fetches the same lines.
        return none;
      }
    },
    plan,
    address: client.address,
    samples: {
      members,
      async read(member, after, isOver) {
        const path = `${runPath(run)}/samples?member=${encodeURIComponent(member)}&after=${after}&over=${isOver}`;
        // Imported here because only runs with --out need this validator.
        const { readSamplePage } = await import("../../metrics/samples/page.ts");
        return readSamplePage(await askAny({ method: "GET", path, timeoutMs: SAMPLES_TIMEOUT_MS }));
      },
    },
    messages: {
      members,
      async exchange(member, request) {
        const { letters, ...rest } = { letters: null, ...request };
        const how = letters === null ? { method: "GET" } : { method: "POST", body: JSON.stringify(letters) };
        const { readMailPage } = await import("../../engine/mailbox/mail-schema.ts");
        const path = `${runPath(run)}/messages?${stringify({ member, ...rest })}`;
        return readMailPage(await askAny({ ...how, path, timeoutMs: SAMPLES_TIMEOUT_MS }));
      },
      open: (member, follower) =>
        client.firstResponse((to) => upgrade(to, `${runPath(run)}/messages?${stringify({ member, follower })}`)),
    },
    async setupData() {
      const limits = { timeoutMs: SAMPLES_TIMEOUT_MS, maxResponseBytes: MAX_UNPACKED_BYTES + '{"data":}'.length };
      // Escapes in the text mark the secrets, so it must not be parsed and written again.
      const { text } = await client.call({ method: "GET", path: `${runPath(run)}/setup`, keepsText: true, ...limits });
      const data = String(text).slice('{"data":'.length, -1);
      return data === "null" ? null : data;
    },
    exchanges: () => fetchExchanges({ call: askAny }, run),
    isOutOfReach: () => client.isOutOfReach,
    async summary(tablesAtSeconds) {
      const summary = await nextSummary(tablesAtSeconds).catch(async (error: unknown) => {
        // Agents that have restarted no longer know the run.
        if (error instanceof LoadswarmError && error.code === "RUN_UNKNOWN") await client.warnOfKills(Date.now());
        throw error;
      });
      const { agents, durationSeconds } = summary;
      const warnOfKills = () => client.warnOfKills(Date.now() - 1000 * durationSeconds);
      // Kubernetes may learn of a kill later than the swarm, so it is asked again at the end. That wait is short, and
      // there is none before the end, because a silent API server must delay neither the result nor a stop.
      if (agents.lost > 0 && hasEnded(summary))
        await Promise.race([warnOfKills(), sleep(KILLS_WAIT_MS, null, { ref: false })]);
      else if (agents.lost > lost) void warnOfKills();
      lost = agents.lost;
      return summary;
    },
    async keepVerdict(verdict) {
      const request = { method: "PUT", path: `${runPath(run)}/verdict`, body: JSON.stringify(verdict) };
      await client.call({ ...request, isGathered: true }, VERDICT_GIVE_UP_MS);
    },
    stop: (options) => sendStop(client, run, options?.isGraceful),
  };
}

/** Opens a message stream. A failure does not cause a failover, because the agent may just be old or behind a proxy. */
async function upgrade({ origin, token, dispatcher }: Endpoint, path: string): Promise<Duplex> {
  const [undici, { PUSH_PROTOCOL }] = await Promise.all([
    import("undici"),
    import("../../engine/mailbox/mail-schema.ts"),
  ]);
  const options = {
    method: "POST",
    protocol: PUSH_PROTOCOL,
    headers: token === null ? {} : { authorization: `Bearer ${token}` },
    dispatcher: (dispatcher as Dispatcher | undefined) ?? new undici.Agent({ allowH2: false }),
    signal: AbortSignal.timeout(SAMPLES_TIMEOUT_MS),
  };
  try {
    return (await undici.upgrade(origin + path, options)).socket;
  } catch (cause) {
    throw new LoadswarmError("UNREACHABLE", "the agent has opened no stream", "Use requests.", cause);
  }
}

/** Returns the most recently published run. @throws LoadswarmError RUN_UNKNOWN if there are no runs */
export async function latestRun(client: FailoverClient, withStored = false): Promise<RunView> {
  const [latest] = await fetchRuns(client, withStored);
  if (latest !== undefined) return latest;
  const hint = `Publish one: ${commandText("publish PLAN", client.address)}`;
  throw new LoadswarmError("RUN_UNKNOWN", "the swarm has no runs yet", hint);
}

export async function fetchZones(client: FailoverClient, { ownSwarm }: IoWithSwarm): Promise<string[]> {
  if (ownSwarm !== undefined) return [ownSwarm.zone];
  const { members } = await fetchMembers(client);
  return members.map(({ zone }) => zone);
}
