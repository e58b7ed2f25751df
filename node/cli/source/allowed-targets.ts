// Decides which hosts a local run may send load to. A host is allowed by --allow-target, by the user's saved list, or
// by a confirmation at the terminal.

import { appendFileSync, mkdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { LoadswarmError, invalidConfig } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import type { Io } from "../../common/io.ts";
import { printable } from "../../common/printable.ts";
import { decodeText } from "../../common/text-encoding.ts";
import { TargetGuard, allowEntryError } from "../../net/guard.ts";
import { proxyAddressFor } from "../../net/proxy-choice.ts";
import { observedUrlsOf } from "../../plan/syntax/observe.ts";
import type { Plan } from "../../plan/types.ts";
import { warn } from "../warnings.ts";

type Hosts = Pick<Plan, "targets" | "proxy" | "proxies" | "observe" | "hosts">;

/** Loopback is allowed by default, but an allow-list replaces that default, so these addresses are added to the list. */
const LOOPBACK = ["127.0.0.0/8", "::1"];

/**
 * Returns the allow-list for a run on this machine. If the user gave --allow-target, nothing is added to it.
 * @throws LoadswarmError TARGET_REFUSED with the flag to add, if a target is not allowed and nobody confirms it
 */
export async function allowedTargets(plan: Hosts, given: readonly string[], io: Io): Promise<readonly string[]> {
  const file = rememberedFile(io.env);
  const remembered = given.length > 0 ? [] : readRemembered(file);
  const allowed = remembered.length > 0 ? [...LOOPBACK, ...remembered] : given;
  if (given.some((entry) => allowEntryError(entry) !== null)) return given;
  const missing = await notAllowed(hostsOf(plan), allowed);
  if (missing.length === 0) return allowed;
  const hosts = missing.join(", ");
  const question = `Send load to ${hosts}? Only test what you have permission to test. [y]es, [a]lways, [N]o: `;
  const answer = given.length > 0 ? "" : ((await io.ask?.(printable(question))) ?? "").trim().toLowerCase();
  if (!/^(y|yes|a|always)$/.test(answer)) {
    const local = given.length > 0 || (await notAllowed(hostsOf(plan), missing)).length === 0 ? [] : ["127.0.0.0/8"];
    const flag = `--allow-target ${[...given, ...missing, ...local].join(",")}`;
    throw new LoadswarmError("TARGET_REFUSED", `load may not be sent to ${hosts}`, `To allow it, add: ${flag}`);
  }
  if (answer.startsWith("a")) remember(file, missing, io);
  return [...LOOPBACK, ...remembered, ...missing];
}

/** Returns the hosts that agents connect to. If the plan has a `hosts` mapping, agents check the targets later. */
function hostsOf(plan: Hosts): string[] {
  const { targets, proxy, proxies, hosts } = plan;
  const urls = [...(hosts === undefined ? targets : []), proxy?.replace(/\/\/.*@/, "//"), ...observedUrlsOf(plan)];
  const names = urls.flatMap((url) => (url === undefined ? [] : [new URL(url).hostname.replace(/^\[|\]$/g, "")]));
  const ofProxies = targets.flatMap((target) => proxyAddressFor({ proxies }, new URL(target))?.host ?? []);
  return [...new Set([...names, ...ofProxies])];
}

/** Returns the hosts that are blocked only because `allow` lacks them. An unresolvable name fails later, in the run. */
async function notAllowed(hosts: readonly string[], allow: readonly string[]): Promise<string[]> {
  const guard = new TargetGuard(allow.length === 0 ? { loopbackOnly: true } : { allow });
  const isBlocked = (by: TargetGuard, host: string): Promise<boolean> =>
    new Promise((resolve) =>
      by.lookup(host, {}, (error) => resolve((error as { kind?: string } | null)?.kind === "blocked")),
    );
  const refused = await Promise.all(
    hosts.map(
      async (host) => (await isBlocked(guard, host)) && !(await isBlocked(new TargetGuard({ allow: [host] }), host)),
    ),
  );
  return hosts.filter((_, i) => refused[i]);
}

function rememberedFile(env: Io["env"]): string {
  return join(env["XDG_CONFIG_HOME"] || join(homedir(), ".config"), "loadswarm", "allowed-targets");
}

function readRemembered(file: string): string[] {
  const invalid = (why: string): LoadswarmError =>
    invalidConfig(`${file}: ${why}`, "The file lists one host, address or CIDR block per line.");
  let text: string;
  try {
    text = decodeText(readFileSync(file));
  } catch (error) {
    // If the file is missing or not accessible, the user has no saved hosts.
    if (["ENOENT", "ENOTDIR", "EACCES"].includes((error as NodeJS.ErrnoException).code ?? "")) return [];
    throw invalid(fileReason(error, "read"));
  }
  return text.split(/\r\n?|\n/).flatMap((line, i) => {
    const entry = line.replace(/#.*/, "").trim();
    const error = entry === "" ? null : allowEntryError(entry);
    if (error !== null) throw invalid(`line ${i + 1} ${error}`);
    return entry === "" ? [] : [entry];
  });
}

function remember(file: string, hosts: readonly string[], io: Io): void {
  try {
    mkdirSync(dirname(file), { recursive: true });
    appendFileSync(file, `\n${hosts.join("\n")}\n`);
    io.stderr.write(`${printable(`remembered in ${file}`)}\n`);
  } catch (error) {
    warn(`the answer holds for this run only, because ${file} cannot be written: ${fileReason(error, "write")}`, io);
  }
}
