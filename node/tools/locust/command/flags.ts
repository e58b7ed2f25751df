// Refuses those of Locust's options that cannot apply here, and warns about those without an effect.

import type { PeerFlag } from "../../../cli/tool-command/flag-table.ts";
import { warn } from "../../../cli/warnings.ts";
import { usageError } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import type { Options } from "../loader/options.ts";

const NO_MASTER = "this command is the master, and reaches its workers through their agents";
const ON_LOOPBACK = "the console of this command listens on loopback; for others, run `loadswarm agent` with";

/** The Locust options that are refused or have no effect, by their names in `parsed_options`. All others work. */
export const NOT_HONOURED: Readonly<Record<string, PeerFlag>> = {
  master: { name: "master", refused: "replace it with --to URL, the address of any agent" },
  worker: {
    name: "worker",
    refused: "replace each worker with: loadswarm agent --allow-scripts --python PATH --join HOST:PORT",
  },
  master_host: { name: "master-host", noEffect: NO_MASTER },
  master_port: { name: "master-port", noEffect: NO_MASTER },
  master_bind_host: { name: "master-bind-host", noEffect: NO_MASTER },
  master_bind_port: { name: "master-bind-port", noEffect: NO_MASTER },
  web_auth: { name: "web-auth", refused: `${ON_LOOPBACK} --api-token-file` },
  web_login: { name: "web-login", refused: `${ON_LOOPBACK} --api-token-file` },
  tls_cert: { name: "tls-cert", refused: `${ON_LOOPBACK} --api-cert` },
  tls_key: { name: "tls-key", refused: `${ON_LOOPBACK} --api-key` },
  web_base_path: { name: "web-base-path", noEffect: "the console works below any prefix that a proxy removes" },
  web_host_display_name: { name: "web-host-display-name", noEffect: "the console's own address is printed" },
  build_path: { name: "build-path", noEffect: "the console takes the place of Locust's web interface" },
};

/** @throws LoadswarmError USAGE for an option that is refused */
export function checkOptions(options: Options, io: Pick<Io, "stderr">): void {
  // Ignore web interface settings in a headless run, because a shared locust.conf may contain them.
  const isUsed = (dest: string): boolean => !(isHeadless(options) && /^(web|tls|build)_/.test(dest));
  const given = Object.entries(NOT_HONOURED).filter(([dest]) => options[dest] !== undefined && isUsed(dest));
  for (const [, flag] of given)
    if ("refused" in flag) throw usageError(`--${flag.name} cannot be used: ${flag.refused}`, "");
  for (const [, flag] of given) if ("noEffect" in flag) warn(`--${flag.name} has no effect: ${flag.noEffect}`, io);
  if (isUsed("web_host") && !["localhost", "127.0.0.1"].includes(options.web_host ?? "localhost"))
    warn(`--web-host has no effect: ${ON_LOOPBACK} --api`, io);
}

export function isHeadless(options: Options): boolean {
  return options["headless"] === true && options["headful"] !== true;
}
