// `loadswarm publish` sends a plan to one agent of a swarm and follows the run.

import type { KeyObject } from "node:crypto";
import { EXIT, LoadswarmError } from "../../common/errors.ts";
import { printable } from "../../summary/format.ts";
import { type PublishResponse, RefusedError } from "../client/client.ts";
import { FailoverClient } from "../client/failover.ts";
import { follower } from "../client/follow.ts";
import { permitFor, readKeyFile } from "../client/permit.ts";
import { swarmSource, watchingClient } from "../client/swarm-source.ts";
import type { Invocation } from "../invocation.ts";
import { PlanError } from "../plan-error.ts";
import { type LoadedPlan, loadPlan } from "../plan-loading/plan-file.ts";

/**
 * An idempotency key must survive an HTTP header unchanged. HTTP trims outer spaces, and clients differ beyond ASCII.
 */
const IS_KEY = /^[!-~]([ -~]*[!-~])?$/;

export async function command({ values, positionals, io }: Invocation<"publish">): Promise<number> {
  const [file] = positionals as [string];
  const plan = loadPlan(file, values["target-url"]);
  const operator = values["operator-key"] === null ? null : readKeyFile(values["operator-key"]);
  // Retrying after a lost response is safe even without a key, because publishing the same plan returns the same run.
  const { key } = values;
  if (key !== null && !IS_KEY.test(key)) {
    const message = `--key ${JSON.stringify(key)} cannot be sent in an HTTP header`;
    throw new LoadswarmError("USAGE", message, "Use only printable ASCII characters, with no space at either end.");
  }
  if (values.detach) {
    if (values.junit !== null || values.html !== null || (values.json !== null && values.json !== "-")) {
      throw new LoadswarmError(
        "USAGE",
        "--detach returns before there is a summary to write",
        "Write it later: loadswarm watch RUN --json FILE",
      );
    }
    const published = await publish(new FailoverClient(values.to), file, plan, key, operator);
    io.stdout.write(`${values.json === "-" ? JSON.stringify(published) : published.run}\n`);
    return EXIT.pass;
  }
  const { note, finish } = await follower(
    { json: values.json, junit: values.junit, html: values.html, onInterrupt: "stop" },
    io,
  );
  const client = watchingClient(values.to, note);
  const { run, startsAt, members } = await publish(client, file, plan, key, operator);
  const agents = members === 1 ? "1 agent" : `${members} agents`;
  const { minAgents } = plan.plan.start;
  note(
    `run ${printable(run)}: ${agents}, starts ${startsAt ?? `when enough agents have joined (minAgents: ${minAgents})`}`,
  );
  return finish(swarmSource(client, run));
}

async function publish(
  client: FailoverClient,
  file: string,
  plan: LoadedPlan,
  key: string | null,
  operator: KeyObject | null,
): Promise<PublishResponse> {
  const permit = operator === null ? null : await permitFor((call) => client.call(call), operator, plan, key);
  try {
    const response = await client.call({
      method: "POST",
      path: "/api/v1/runs",
      headers: {
        "content-type": "application/json",
        ...(key === null ? {} : { "idempotency-key": key }),
        ...(permit === null ? {} : { "loadswarm-permit": permit }),
      },
      body: plan.document,
    });
    if (typeof response["run"] === "string") return response as unknown as PublishResponse;
  } catch (error) {
    if (error instanceof RefusedError && error.faults.length > 0) throw new PlanError(file, error.faults, error);
    throw error;
  }
  throw new LoadswarmError(
    "UNREACHABLE",
    `the server at ${client.current} is not an agent`,
    "Give the URL of an agent with --to URL.",
  );
}
