// Defines the `sse` step.

import { struct } from "../syntax/schema-kit.ts";
import type { ProtocolDefinition } from "./protocol.ts";
import { SOCKET } from "./socket.ts";

export const SSE: ProtocolDefinition = { ...SOCKET, keys: ["sse"], schema: struct("Not available yet.", {}) };
