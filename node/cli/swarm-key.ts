// Generates the key that agents need to connect to each other.

import { randomBytes } from "node:crypto";

/** The format is that of https://github.com/libp2p/specs/blob/master/pnet/Private-Networks-PSK-V1.md */
export function newSwarmKey(): string {
  return `/key/swarm/psk/1.0.0/\n/base16/\n${randomBytes(32).toString("hex")}\n`;
}
