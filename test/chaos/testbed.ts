// Sets up the testbed of the chaos tests (network namespaces and an nginx target) and reports missing prerequisites.

import { freemem } from "node:os";
import { slower } from "../support/dilation.ts";
import { Netns, netnsMissing } from "../support/netns.ts";
import { nftMissing } from "../support/nftables.ts";
import { detectStalls } from "../support/stall-detector.ts";
import { NginxTarget, nginxMissing } from "./nginx-log.ts";
import type { Testbed } from "./run-scenario.ts";

/** The memory budget per agent. An agent uses 80 to 130 MB. */
const AGENT_BYTES = 150 * 1024 * 1024;
const RATE = 400;

/** Returns the reason why chaos tests cannot run here, or null. Callers fail in CI and skip visibly elsewhere. */
export function chaosMissing(): string | null {
  return netnsMissing() ?? nftMissing() ?? nginxMissing();
}

/** Returns `CHAOS_AGENTS`, or `usual` if that is not set. @throws if the host lacks the memory for so many agents */
export function agentsWanted(usual: number): number {
  const wanted = Number(process.env["CHAOS_AGENTS"] ?? usual);
  const capacity = Math.floor(freemem() / AGENT_BYTES);
  if (!Number.isInteger(wanted) || wanted < 8) throw new Error("CHAOS_AGENTS must be a number of at least 8");
  if (wanted > capacity)
    throw new Error(`there is memory for ${capacity} agents, not for ${wanted}: set CHAOS_AGENTS=${capacity}`);
  return wanted;
}

export interface OpenTestbed extends Testbed {
  close(): Promise<void>;
}

export async function openTestbed(agents: number): Promise<OpenTestbed> {
  const net = new Netns(agents, slower());
  const target = await NginxTarget.start(net.outside);
  await detectStalls();
  const close = async (): Promise<void> => {
    await target.stop();
    net.close();
  };
  return { net, target, rate: RATE, close };
}
