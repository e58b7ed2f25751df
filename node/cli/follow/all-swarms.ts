// Lets a command ask every swarm that its --to stands for. A namespace may hold several, such as those of `up --rm`.

import type { RunView } from "../../agent/run-view.ts";
import { fetchRuns } from "../../client/client.ts";
import type { FailoverClient } from "../../client/failover.ts";
import { LoadswarmError } from "../../common/errors.ts";
import { printable } from "../../common/printable.ts";
import type { IoWithSwarm } from "./own-swarm.ts";
import { clientOf } from "./swarm-source.ts";
import type { ClientValues } from "./token.ts";

export interface Swarm {
  readonly client: FailoverClient;
  /** The swarm's own address, or null if --to stands for nothing else. */
  readonly to: string | null;
  /** Who has started it with `up --rm`. */
  readonly owner?: string | undefined;
}

export interface Answers<T> {
  readonly answered: readonly { readonly swarm: Swarm; readonly value: T }[];
  /** Each error names its swarm. */
  readonly errors: readonly LoadswarmError[];
}

/** Returns at least one swarm. `open` makes the client of each. */
export async function allSwarms(values: ClientValues, io: IoWithSwarm, open = clientOf): Promise<Swarm[]> {
  const given = { client: open(values, io), to: null };
  const [, namespace] = /^k8s:\/\/([^/]+)\/?$/.exec(values.to[0] ?? "") ?? [];
  if (namespace === undefined) return [given];
  const { findSwarms } = await import("../../client/kubernetes/pod-directory.ts");
  const found = await findSwarms(namespace, values["kube-context"], io);
  if (found.length <= 1 && !found[0]?.isOfOneTest) return [given];
  // A swarm of one test has a token of its own in a Secret, so the user's token is neither valid there nor sent there.
  const withoutToken = { ...io, env: { ...io.env, LOADSWARM_TOKEN: undefined } };
  return found.map(({ name, isOfOneTest, owner }) => {
    const to = `k8s://${namespace}/${name}`;
    const own = { ...values, to: [to] };
    return { client: isOfOneTest ? open({ ...own, "token-file": null }, withoutToken) : open(own, io), to, owner };
  });
}

/** Asks all swarms at once, so that one that does not respond delays no other. */
export async function askAll<T>(swarms: readonly Swarm[], ask: (swarm: Swarm) => Promise<T>): Promise<Answers<T>> {
  const outcomes = await Promise.all(
    swarms.map((swarm) =>
      ask(swarm).then(
        (value) => ({ swarm, value }),
        (error: unknown) => named(swarm, error),
      ),
    ),
  );
  return {
    answered: outcomes.flatMap((each) => (each instanceof LoadswarmError ? [] : [each])),
    errors: outcomes.filter((each) => each instanceof LoadswarmError),
  };
}

/** Returns the run `wanted`, or else the latest run, of each swarm that has one. */
export async function findRuns(
  swarms: readonly Swarm[],
  wanted: string | undefined,
  withStored: boolean,
  note: (text: string) => void,
): Promise<{ readonly swarm: Swarm; readonly run: RunView }[]> {
  const { answered, errors } = await askAll(swarms, ({ client }) => fetchRuns(client, withStored));
  const found = answered.flatMap(({ swarm, value }) => {
    const run = value.find((each) => (wanted ?? each.run) === each.run);
    return run === undefined ? [] : [{ swarm, run }];
  });
  if (found.length === 0 && errors.length > 0) throw joined(errors);
  for (const { message } of errors) note(printable(`warning: cannot see the runs of ${message}`));
  return found;
}

/** Returns the swarm that has the run `wanted`, or else the run that started last. */
export async function swarmWith(wanted: string | undefined, values: ClientValues, io: IoWithSwarm): Promise<Swarm> {
  const swarms = await allSwarms(values, io);
  if (swarms.length === 1) return swarms[0]!;
  const found = await findRuns(swarms, wanted, true, (text) => io.stderr.write(`${text}\n`));
  found.sort((a, b) => (b.run.startsAt ?? "").localeCompare(a.run.startsAt ?? ""));
  return found[0]?.swarm ?? swarms[0]!;
}

export function swarmText({ to, owner }: Swarm): string {
  return `the swarm ${to}${owner === undefined ? "" : ` of ${owner}`}`;
}

function named(swarm: Swarm, error: unknown): LoadswarmError {
  if (!(error instanceof LoadswarmError)) throw error;
  if (swarm.to === null) return error;
  return new LoadswarmError(error.code, `${swarmText(swarm)}: ${error.message}`, error.hint, error);
}

/** Makes one error of several, with the code and the hint of the first. */
export function joined(errors: readonly LoadswarmError[]): LoadswarmError {
  const first = errors[0]!;
  if (errors.length === 1) return first;
  return new LoadswarmError(first.code, errors.map(({ message }) => message).join("; "), first.hint, first);
}
