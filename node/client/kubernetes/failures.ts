// Converts kubectl's error output into one error that names the cause and the remedy.

import { invalidConfig, LoadswarmError } from "../../common/errors.ts";
import { shellWord } from "../../common/shell-word.ts";
import { commandText } from "../command-text.ts";

/** The namespace and context in which kubectl ran, for use in messages. */
export interface Place {
  readonly namespace: string;
  /** This is null inside a pod, where kubectl uses the service account. */
  readonly context: string | null;
}

const FORBIDDEN = /User "(.*?)" cannot (\w+) resource "([\w/]+)"/;
/** These refusals are about an object, so no Role would help. */
const OF_ADMISSION = /admission webhook|AdmissionPolicy|exceeded quota/;
export const NOT_LOGGED_IN =
  /You must be logged in|\(Unauthorized\)|: Unauthorized|getting credentials|provide credentials/;
/** Matches one entry of kubectl's log. A multi-line entry has its value between `=<` and ` >`. */
const LOG_ENTRY = /[EWI]\d{4} \d\d:\d\d:.*(?:\n(?:\t| >).*)*\n?/g;
/** Limits a credential plug-in's output to its last lines, so that a stack trace cannot flood the terminal. */
const MAX_ADVICE_LINES = 20;

export function placeText({ namespace, context }: Place): string {
  return `the namespace ${namespace}${context === null ? "" : ` of the context ${context}`}`;
}

export function kubectlText({ namespace, context }: Place, args: string): string {
  return `kubectl ${context === null ? "" : `--context ${shellWord(context)} `}-n ${namespace} ${args}`;
}

/** Formats a loadswarm command. It always names the context, because the user may switch contexts before running it. */
export function loadswarmText({ namespace, context }: Place, command: string, flags = ""): string {
  return commandText(command, { to: `k8s://${namespace}`, context }, flags);
}

export function withoutLog(stderr: string): string {
  return stderr.replace(LOG_ENTRY, "");
}

function linesOf(text: string): string[] {
  return text.split(/\r?\n/).filter((line) => line.trim() !== "");
}

/** Extracts kubectl's error message from stderr. Skips kubectl's retry log and any credential plug-in's output. */
export function reasonIn(stderr: string): string {
  const [lines, own] = [linesOf(stderr), linesOf(withoutLog(stderr))];
  // An admission webhook or a validation may give its reasons on the following lines.
  const start = own.findLastIndex((each) => /denied the request:|is invalid:/.test(each));
  if (start >= 0)
    return own
      .slice(start, start + MAX_ADVICE_LINES)
      .map((each) => each.trim())
      .join(" ");
  const line = own.findLast((each) => /^(error|Unable to|The connection)/i.test(each)) ?? own.at(-1) ?? lines.at(-1);
  return line?.replace(/^error: /, "").trim() ?? "kubectl gave no reason";
}

/** Returns an error if kubectl's failure is permanent, or null if a retry might succeed. */
export function lastingFailure(stderr: string, place: Place): LoadswarmError | null {
  const [, code] = /^cannot start kubectl: (.*)/m.exec(stderr) ?? [];
  if (code !== undefined) {
    const why = code === "ENOENT" ? "is not on the PATH" : `cannot be started (${code})`;
    const hint =
      "Install it (https://kubernetes.io/docs/tasks/tools/). Only --to with the URL of an agent works without it.";
    return invalidConfig(`k8s:// needs kubectl, which ${why}`, hint);
  }
  const [, user, verb, resource] = FORBIDDEN.exec(stderr) ?? [];
  if (user !== undefined) return forbidden(user, verb!, resource!, place);
  if (!/\(Forbidden\)|is forbidden/.test(stderr) || OF_ADMISSION.test(stderr)) return null;
  const hint = "Ask the cluster's administrator for the Role under “Permissions” in docs/kubernetes.md.";
  return new LoadswarmError("UNAUTHORIZED", `access to ${placeText(place)} is refused: ${reasonIn(stderr)}`, hint);
}

/** Returns the lines that a credential plug-in printed, or its `installHint`. Repeated lines are dropped. */
export function adviceIn(stderr: string): string[] {
  const reason = reasonIn(stderr);
  return [...new Set(linesOf(withoutLog(stderr)))].filter((line) => !line.includes(reason)).slice(-MAX_ADVICE_LINES);
}

/**
 * Builds the error for a failed login. `advice` is the output of the credential plug-in. If there is any, it replaces
 * the usual hint to log in again, because the real problem may be that the plug-in is not installed.
 */
export function notLoggedIn(reason: string, place: Place, advice: readonly string[] = []): LoadswarmError {
  const remedy = advice.length === 0 ? "Log in to the cluster again, until" : `${advice.join("\n")}\nThen check that`;
  const hint = `${remedy} this works: ${kubectlText(place, "get pods")}`;
  return new LoadswarmError("UNAUTHORIZED", `kubectl is not logged in for ${placeText(place)}: ${reason}`, hint);
}

function forbidden(user: string, verb: string, resource: string, place: Place): LoadswarmError {
  const message = `the user ${user} may not ${verb} ${resource} in ${placeText(place)}`;
  const ask = `ask for a Role with the verb ${verb} on ${resource}; docs/kubernetes.md has one under “Permissions”.`;
  if (resource === "secrets") {
    const hint = `Give a token with --token-file FILE or LOADSWARM_TOKEN, or ${ask}`;
    return new LoadswarmError("UNAUTHORIZED", `the agents need a token, and ${message}`, hint);
  }
  // The API server gives the same error for a namespace that does not exist, so suggest checking the name.
  const first = verb === "list" ? "Check the name of the namespace, or" : "To forward a port to an agent,";
  return new LoadswarmError("UNAUTHORIZED", message, `${first} ${ask}`);
}
