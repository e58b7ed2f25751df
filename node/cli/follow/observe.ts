// Implements `--observe`: scrapes Prometheus endpoints from the command's machine while it follows a run.

import { setTimeout as sleep } from "node:timers/promises";
import { guardOf } from "../../agent/config/config.ts";
import { requestOf, scrape } from "../../agent/observe/scrape.ts";
import { SeriesLog } from "../../agent/observe/series-log.ts";
import { SecretsDirectory } from "../../agent/runs/secrets.ts";
import { usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import type { Summary } from "../../core/summary-type.ts";
import type { LoadedPlan } from "../../loader/files/plan-file.ts";
import { filesOf, inSharedMemory } from "../../loader/files/plan-files.ts";
import { TargetGuard } from "../../net/guard.ts";
import { type Network, networkOf } from "../../net/network.ts";
import { secretNames } from "../../plan/secret-names.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";
import type { PreparedRequest } from "../../protocols/contract/driver.ts";
import { HttpDriver } from "../../protocols/http/driver.ts";
import { allowedTargets } from "../source/allowed-targets.ts";
import { tokenOf } from "./token.ts";

/** Each URL may take 16 MiB while it is read. */
const MAX_URLS = 20;
/** The URLs share this many series in a summary. More might not fit into the request that stores them with the run. */
const MAX_STORED_SERIES = 3000;
/** A large endpoint is scraped less often, so that reading it takes at most this part of the time. */
const MAX_READING_FRACTION = 0.05;

export interface ObserveOptions {
  readonly observe?: readonly string[];
  readonly "allow-target"?: readonly string[];
  readonly "observe-token-file"?: string | null;
  readonly "secrets-dir"?: string | null;
  /** The test, whose TLS settings apply to the scrapes. It is absent if the command only watches the run. */
  readonly loaded?: LoadedPlan;
}

export interface Observing extends Disposable {
  update(summary: Summary): void;
  /** Ends the scrapes, and returns the run's `observed`. */
  end(summary: Summary): Pick<Summary, "observed">;
}

/** Returns a function that begins to observe one run. @throws LoadswarmError USAGE or TARGET_REFUSED */
export async function observerOf(options: ObserveOptions, io: Io): Promise<() => Observing> {
  const urls = [...new Set(options.observe)];
  const invalid = urls.find((url) => !/^https?:$/.test(URL.parse(url)?.protocol ?? ""));
  if (invalid !== undefined)
    throw usageError(
      `--observe needs an HTTP URL, but got "${maskUrl(invalid)}"`,
      "Give one such as http://localhost:9100/metrics.",
    );
  if (urls.length > MAX_URLS) throw usageError(`--observe takes at most ${MAX_URLS} URLs`, "Leave some out.");
  const allowed = await allowedTargets({ targets: urls }, options["allow-target"] ?? [], io);
  const guard = new TargetGuard(guardOf(allowed, null));
  const file = options["observe-token-file"] ?? null;
  const token = file === null ? null : tokenOf({ to: urls.map((url) => new URL(url).origin), "token-file": file }, io);
  const headers = token ? { authorization: `Bearer ${token}` } : {};
  const requests = await Promise.all(
    urls.map(async (url) => requestOf(new URL(url), await networkFor(url, options), headers)),
  );
  return () => {
    const ending = new AbortController();
    const all = urls.map((url, i) => watch(url, requests[i]!, guard, AbortSignal.any([ending.signal])));
    const end = ({ startedAt, durationSeconds, observed, warmUp }: Summary): Pick<Summary, "observed"> => {
      ending.abort();
      const fromMs = startedAt === null ? Date.now() : Date.parse(startedAt);
      const totals = { scrapes: 0, failed: 0 };
      const sources = all.map(({ log, state }) => {
        if (state.scrapes === 0) Object.assign(state, { scrapes: 1, failed: 1, error: "no response came in time" });
        totals.scrapes += state.scrapes;
        totals.failed += state.failed;
        return {
          ...state,
          ...log.digest(
            fromMs,
            fromMs + 1000 * durationSeconds,
            MAX_STORED_SERIES / all.length,
            1000 * (warmUp?.seconds ?? 0),
          ),
        };
      });
      return { observed: { ...totals, ...observed, sources } };
    };
    const update = ({ queued }: Summary): void => {
      if (queued !== undefined) for (const { log } of all) log.forgetPast();
    };
    return { update, end, [Symbol.dispose]: () => ending.abort() };
  };
}

/** Returns the run's TLS settings. Its proxy and its source addresses are the agents', so they are not used here. */
async function networkFor(
  url: string,
  { loaded, "secrets-dir": folder = null }: ObserveOptions,
): Promise<Network | undefined> {
  if (loaded?.plan.tls === undefined || !url.startsWith("https:")) return undefined;
  const { plan } = loaded;
  const { serverName: _serverName, ...ofAnyHost } = loaded.plan.tls;
  const isTarget = plan.targets.some((target) => URL.parse(target)?.origin === new URL(url).origin);
  const files = Object.entries(filesOf(loaded)).filter(([name]) => Object.values(ofAnyHost).includes(name));
  const inputs = {
    files: Object.fromEntries(files.map(([name, bytes]) => [name, inSharedMemory(bytes)])),
    secrets: await new SecretsDirectory(folder, []).read([...secretNames(plan)]).catch(() => ({})),
  };
  const network = networkOf({ tls: isTarget ? loaded.plan.tls : ofAnyHost }, inputs);
  if (network?.flaw === null) return network;
  // The client certificate may be a secret that only the agents have.
  const { ca, insecure = false } = ofAnyHost;
  return networkOf({ tls: { insecure, ...(ca !== undefined && { ca }) } }, inputs);
}

function watch(url: string, request: PreparedRequest, guard: TargetGuard, signal: AbortSignal) {
  const log = new SeriesLog();
  const state = { url: maskUrl(url), scrapes: 0, failed: 0 };
  const fail = (error: string) => Object.assign(state, { failed: state.failed + 1, error });
  const driver = new HttpDriver(guard);
  const repeat = async (): Promise<void> => {
    while (!signal.aborted) {
      const page = await scrape(driver, request, signal);
      const atMs = Date.now();
      state.scrapes++;
      if (typeof page === "string") fail(page);
      else if (!(await log.add(page.text, atMs))) fail("the response has no samples in Prometheus's text format");
      await sleep(Math.max(log.intervalMs, (Date.now() - atMs) / MAX_READING_FRACTION), null, { signal });
    }
  };
  void repeat()
    .catch((error: Error) => signal.aborted || fail(error.message))
    .finally(() => driver.close());
  return { log, state };
}
