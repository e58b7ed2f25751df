// Collects the reports that generated scripts send, apart for each run. A request to /echo gets its own body back.

import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

export async function startTarget() {
  const runs = [];
  const server = createServer(async (request, response) => {
    const [, run, kind] = request.url.split("/");
    // The request of an interrupted iteration may end early.
    const body = await text(request).catch(() => "");
    if (kind === "echo") return void response.end(body);
    if (body !== "") runs[run][kind].push({ ...JSON.parse(body), cookie: request.headers.cookie });
    response.end();
  });
  // A connection that the target closes as idle could take a report with it.
  server.keepAliveTimeout = 0;
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    /** Returns the flags that point a script at this target, and the lists that its reports will fill. */
    newRun() {
      const received = { setup: [], iteration: [], teardown: [], summary: [] };
      return { flags: ["-e", `TARGET=http://127.0.0.1:${server.address().port}/${runs.push(received) - 1}`], received };
    },
    close: () => server.close().closeAllConnections(),
  };
}
