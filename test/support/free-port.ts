// Chooses a port for a server that cannot be told to listen on port 0.

import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";

/**
 * A server may start listening long after its port is chosen. The ports therefore lie below the ephemeral range, in
 * which the kernel could give them to another test meanwhile. They lie above 10080, the last port that `fetch` refuses.
 */
const [FIRST_PORT, END_PORT] = [11_000, 30_000];

const given = new Set<number>();

/** Returns a port that was free a moment ago, and that this process has not been given before. */
export async function freePort(ip = "127.0.0.1"): Promise<number> {
  for (;;) {
    const port = randomInt(FIRST_PORT, END_PORT);
    if (given.has(port)) continue;
    given.add(port);
    const server = createServer().listen(port, ip);
    try {
      await once(server, "listening");
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EADDRINUSE") continue;
      throw error;
    }
    await once(server.close(), "close");
    return port;
  }
}
