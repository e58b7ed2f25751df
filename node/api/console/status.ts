// Defines the route that tells the console the state of the swarm, and what the user is allowed to do.

import type { FastifyInstance, FastifyRequest } from "fastify";
import type { Agent } from "../../agent/agent.ts";
import type { Status } from "../../common/console-api.ts";
import { ownVersion } from "../../common/version.ts";

const MAX_OTHERS = 3;

export function statusRoute(
  server: FastifyInstance,
  agent: () => Agent,
  isReadOnly: (request: FastifyRequest) => boolean,
  hasLocustfile: boolean,
): void {
  const summary = "Count the swarm's members, and say what the caller may do on this agent";
  const version = ownVersion();
  server.get("/api/v1/status", { schema: { summary } }, async (request): Promise<Status> => {
    const running = agent();
    const members = running.members();
    const others = members.values().filter(({ id, state, api }) => id !== running.member && state === "alive" && api);
    return {
      name: members.find(({ id }) => id === running.member)?.name || running.member,
      version,
      members: members.length,
      unreachable: members.filter(({ state }) => state === "unreachable").length,
      quorum: running.hasQuorum(),
      otherSwarmRuns: running.otherSwarmRuns(),
      others: Array.from(others.take(MAX_OTHERS), ({ name, api }) => ({ name, api })),
      readOnly: isReadOnly(request),
      asksOperators: running.asksOperators,
      scriptRefusal: await scriptRefusalOf(running),
      grafanaHome: running.grafanaHome,
      ...(hasLocustfile && { hasLocustfile }),
    };
  });
}

/**
 * Returns why this agent refuses uploaded scripts, or null if it accepts them. A refused script is not validated
 * either, because validation runs the script's init code.
 */
export async function scriptRefusalOf(agent: Agent): Promise<string | null> {
  if (agent.asksOperators) return "it runs only scripts that an operator has signed";
  // Pass an empty plan hash, so that the exception for the plan given with `--publish` cannot apply.
  return (await agent.support()).scripts.refusalOf("");
}
