// `loadswarm stop` stops one run, or all runs, on every agent. It succeeds only if all agents have confirmed that.

import { fetchRuns, RefusedError, sendStop, type StopResponse } from "../../client/client.ts";
import { NoAgentsError } from "../../client/endpoint.ts";
import { EXIT, LoadswarmError, usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printable } from "../../common/printable.ts";
import { unreachedText } from "../../summary/rendering/subject.ts";
import { hasEnded } from "../../summary/state.ts";
import { runText } from "../cluster/active-runs.ts";
import { allSwarms, type Answers, askAll, joined, type Swarm, swarmText } from "../follow/all-swarms.ts";
import { clientOf } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";

const UNREACHED_HINT =
  "An agent that is cut off from the majority stops by itself within 10 s, unless the plan has `onMinority: hold`. " +
  "Repeat the command, also with those agents in --to, or end them. " +
  "If you know that they are dead, nothing is sending and you can ignore this. With `hold`, they are named until the " +
  "run's planned end, or until they are restarted on the same port and with the same --state-dir.";

export async function command({ values, positionals, io }: Invocation<"stop">): Promise<number> {
  const [run] = positionals;
  if ((run === undefined) !== values.all) {
    throw usageError("stop needs either a run or --all", "See the runs: loadswarm status");
  }
  const { answered, errors, cancelled } = await stopEverywhere(run, values, io);
  // A run is in one swarm, so the others do not matter once it is found.
  const serious = errors.filter(({ code }) => code !== "RUN_UNKNOWN");
  if (answered.length + cancelled.length === 0) throw joined(serious.length > 0 ? serious : errors);
  const failures = run === undefined ? [...errors] : [];
  const all = (key: "stopped" | "unreached"): string[] => [
    ...new Set(answered.flatMap(({ value }) => value[key]).map(String)),
  ];
  for (const { swarm, value } of answered) {
    if (value.unreached.length === 0) continue;
    const where = swarm.to === null ? "" : `in ${swarmText(swarm)}, `;
    failures.push(new LoadswarmError("UNREACHABLE", printable(where + unreachedText(value.unreached)), UNREACHED_HINT));
  }
  const stopped = all("stopped");
  const names = [...stopped, ...cancelled.map((job) => `${job} while it was starting`)];
  if (values.json)
    io.stdout.write(
      `${JSON.stringify({ stopped, unreached: all("unreached"), ...(cancelled.length > 0 && { cancelled }) })}\n`,
    );
  else if (names.length > 0) io.stdout.write(`${printable(`stopped ${names.join(", ")}`)}\n`);
  else if (failures.length === 0)
    io.stdout.write(`${printable(run === undefined ? "nothing was running" : `${run} had already ended`)}\n`);
  if (failures.length > 0) throw joined(failures);
  return EXIT.pass;
}

/** Stops the runs of all swarms. In Kubernetes, --all also cancels the tests that have no run yet. */
async function stopEverywhere(
  run: string | undefined,
  values: Invocation<"stop">["values"],
  io: Io,
): Promise<Answers<StopResponse> & { readonly cancelled: readonly string[] }> {
  const stopRuns = async () => askAll(await allSwarms(values, io), (swarm) => stop(swarm, run, values.graceful));
  const [, namespace, wanted] = /^k8s:\/\/([^/]+)\/?(.+)?$/.exec(values.to[0] ?? "") ?? [];
  if (run !== undefined || namespace === undefined) return { ...(await stopRuns()), cancelled: [] };
  const cancel = async () => {
    const lasting = clientOf(values, io);
    const { Kubectl } = await import("../../client/kubernetes/kubectl.ts");
    const { cancelStartingTests } = await import("../cluster/starting-tests.ts");
    return cancelStartingTests(await Kubectl.open(namespace, values["kube-context"], io), wanted, lasting, io);
  };
  // A slow API server must not delay the stop, and a failure of either must not end the command while the other works.
  const both = [stopRuns(), cancel()] as const;
  await Promise.allSettled(both);
  const [first, { cancelled, active, errors }] = await Promise.all(both);
  const stopped = first.answered.flatMap(({ value }) => value.stopped);
  if (cancelled.length === 0 && active.every((each) => stopped.includes(each)))
    return { ...first, errors: [...first.errors, ...errors], cancelled };
  // A test may have been published since the first stop.
  const second = await stopRuns();
  const remaining = second.errors.filter((error) => cancelled.length === 0 || !(error instanceof NoAgentsError));
  return { answered: [...first.answered, ...second.answered], errors: [...remaining, ...errors], cancelled };
}

/** If the user may only read, the error says whose runs go on, so that the user knows whom to ask. */
async function stop({ client }: Swarm, run: string | undefined, isGraceful: boolean): Promise<StopResponse> {
  try {
    return await sendStop(client, run, isGraceful);
  } catch (error) {
    if (!(error instanceof RefusedError && error.status === 403)) throw error;
    const runs = await fetchRuns(client).catch(() => []);
    const active = runs.filter((each) => (run ?? each.run) === each.run && !hasEnded(each));
    if (active.length === 0) throw error;
    throw new LoadswarmError(
      error.code,
      printable(`${error.message}, and ${active.map(runText).join(", ")}`),
      error.hint,
      error,
    );
  }
}
