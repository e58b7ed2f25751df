// Builds agent configurations for tests. The default is a solo agent with its API on a free port.

import type { AgentConfig } from "../../node/agent/config/config.ts";

export function configOf(more: Partial<AgentConfig> = {}): AgentConfig {
  return {
    listen: null,
    api: "127.0.0.1:0",
    health: null,
    join: [],
    joinDns: [],
    name: "one",
    zone: "",
    node: "",
    workers: 1,
    swarmKeyFile: null,
    allowTargets: [],
    logLevel: "silent",
    ...more,
  };
}
