// The server behind nginx in a real run. It prints the time of its first request, from which the causes are timed.

import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { Random } from "../../sim/base/random.ts";
import { answerOf } from "./draw.ts";

const PIECE_MS = 100;

const { run, port, zeroMs: givenMs } = JSON.parse(process.argv[2]);
const random = new Random(run.seed);
let zeroMs = givenMs;

createServer(async ({ url }, response) => {
  if (zeroMs === undefined) console.log((zeroMs = Date.now()));
  const { status, waitMs, bodyMs, isStream } = answerOf(run, url, (Date.now() - zeroMs) / 1000, random);
  await sleep(waitMs);
  response.writeHead(status, { "content-type": isStream ? "text/event-stream" : "text/plain" });
  for (let ms = 0; ms < bodyMs && !response.destroyed; ms += PIECE_MS) {
    response.write(isStream ? "data: tick\n\n" : "x".repeat(20_000));
    await sleep(PIECE_MS);
  }
  response.end(isStream ? "" : "ok");
}).listen({ port, host: "127.0.0.1", backlog: 4096 });
