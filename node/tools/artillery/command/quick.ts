// `loadswarm artillery quick` generates the same test for a URL as Artillery's `quick` does, and runs it.

import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { PeerArguments } from "../../../cli/tool-command/flag-table.ts";
import type { Destination } from "../../../cli/tool-command/swarm-flags.ts";
import { usageError } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { maskUrl } from "../../../plan/syntax/secrets.ts";
import { run } from "./run.ts";

const DEFAULT_COUNT = "10";

export async function quick({ given, positionals }: PeerArguments, destination: Destination, io: Io): Promise<number> {
  const [written] = positionals as [string];
  const url = URL.parse(written);
  if (url === null || !/^(?:http|ws)s?:$/.test(url.protocol))
    throw usageError(`${maskUrl(written)} is not an http, https, ws or wss URL`, "Write the scheme too.");
  const [users, count] = ["count", "num"].map((name) => {
    const text = given.get(name)?.at(-1) ?? DEFAULT_COUNT;
    if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
    throw usageError(`--${name} must be a whole number above 0, but is ${text}`, "");
  });
  const isWebSocket = url.protocol.startsWith("ws");
  const step = isWebSocket ? { send: "hello from Artillery!" } : { get: { url: written } };
  // Unlike Artillery, keep the path of a WebSocket URL, because most servers refuse a connection without the path.
  const config = { target: isWebSocket ? written : url.origin, phases: [{ duration: 1, arrivalCount: users }] };
  const scenarios = [{ engine: isWebSocket ? "ws" : "http", flow: [{ loop: [step], count }] }];
  using folder = mkdtempDisposableSync(join(tmpdir(), "loadswarm-"));
  const file = join(folder.path, "quick.json");
  writeFileSync(file, JSON.stringify({ config, scenarios }));
  return await run({ given, positionals: [file] }, destination, io);
}
