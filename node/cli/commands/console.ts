// `loadswarm console` serves the console of a swarm on this machine until the process receives a signal.

import { spawn } from "node:child_process";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { fetchMembers } from "../../client/client.ts";
import { EXIT, LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printable } from "../../common/printable.ts";
import { consoleProxy } from "../follow/console-proxy.ts";
import { watchingClient } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";
import { warn } from "../warnings.ts";

const OPENERS: Partial<Record<NodeJS.Platform, string>> = { darwin: "open", win32: "explorer.exe" };

export async function command({ values, io }: Invocation<"console">): Promise<number> {
  const client = watchingClient(values, io, (note) => io.stderr.write(`${printable(note)}\n`));
  // Make one request now, so that a wrong address or token is reported in the terminal and not in the browser.
  await fetchMembers(client);
  const server = consoleProxy(client).listen(values.port, "127.0.0.1");
  await once(server, "listening").catch((error: Error) => {
    const hint = "Choose another port with --port, or leave that out for a free one.";
    throw new LoadswarmError("ADDRESS_IN_USE", `cannot serve the console: ${error.message}`, hint, error);
  });
  const interrupted = Promise.withResolvers<void>();
  const undo = io.onInterrupt(() => interrupted.resolve());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  io.stdout.write(`console: ${url}\n`);
  if (io.ask !== undefined) {
    io.stderr.write("Ctrl-C closes the console. Runs go on without it.\n");
    if (!values["no-browser"]) openBrowser(url, io);
  }
  await interrupted.promise;
  undo();
  server.close().closeAllConnections();
  return EXIT.pass;
}

function openBrowser(url: string, io: Io): void {
  const { LOADSWARM_TOKEN: _token, ...env } = io.env;
  const opener = env["BROWSER"] || (OPENERS[process.platform] ?? "xdg-open");
  spawn(opener, [url], { env, stdio: "ignore", detached: true })
    .on("error", () => warn(`${opener} cannot be started, so open the address in your browser`, io))
    .unref();
}
