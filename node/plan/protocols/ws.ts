// Defines the `ws` step.

import { struct } from "../syntax/schema-kit.ts";
import type { ProtocolDefinition } from "./protocol.ts";
import { SOCKET } from "./socket.ts";

export const WS: ProtocolDefinition = { ...SOCKET, keys: ["ws"], schema: struct("Not available yet.", {}) };
