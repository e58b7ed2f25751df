// Reads the token with which a command identifies itself to an agent's API.

import { invalidConfig } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { readText } from "../../loader/files/plan-file.ts";
import { warn } from "../warnings.ts";

const MAX_FILE_BYTES = 64 * 1024;
const HINT = "A token file holds one token, or one line of the agent's --api-token-file.";

export interface ClientValues {
  readonly to: readonly string[];
  readonly "token-file": string | null;
  readonly "kube-context": string | null;
}

/** Returns the token of --token-file or LOADSWARM_TOKEN, or null if neither is set. Errors never include the token. */
export function tokenOf(
  { to, "token-file": file }: Omit<ClientValues, "kube-context">,
  io: Pick<Io, "env" | "stderr">,
): string | null {
  const text = file === null ? io.env["LOADSWARM_TOKEN"] : readText(file, MAX_FILE_BYTES, HINT, `token file ${file}`);
  if (text === undefined || (text === "" && file === null)) return null;
  const lines = text.split(/\r\n?|\n/).filter((line) => !/^\s*(#|$)/.test(line));
  const words = lines[0]?.trim().split(/\s+/) ?? [];
  const token = words[words.length > 1 ? 1 : 0] ?? "";
  if (lines.length !== 1 || !/^[!-~]+$/.test(token))
    throw invalidConfig(`${file ?? "LOADSWARM_TOKEN"} does not hold exactly one token`, HINT);
  const exposed = to.find((origin) => /^http:\/\/(?!(127\.[\d.]+|localhost|\[::1\])(:|$))/.test(origin));
  if (exposed !== undefined) warn(`the token is sent to ${exposed} without encryption; use https://`, io);
  return token;
}
