// Phrases that are used in the reasons of failures. Code that reads a summary searches the reasons for these phrases,
// so code that writes a reason must use the same constants. Stored summaries use these phrases too.

export const REASON = {
  noMemory: "the agent has no memory left for this connection",
  bodiesInFlight: "the bodies in flight",
  bodyTooLarge: "the body is larger than",
  closedNew: "new connection closed",
  connecting: "timed out connecting",
  forbiddenCharacter: "has a character that HTTP forbids",
  noSourceAddress: "this machine lacks the source address",
  noStream: "the target's HTTP/2 connections took no more streams",
  notAllowed: "--allow-target",
  plainToTls: "plain text was sent to a TLS port",
  previousFailed: "not sent, because the previous one failed",
  proxy: "proxy: ",
  unanswered: "still unanswered",
  withCookies: ", for a request with the target's cookies",
} as const;

/** Formats the reason for an error that has a code from Node or a server. `codeOfReason` extracts the code again. */
export function codedReason(code: string, text: string): string {
  return `${code}: ${text}`;
}

export function codeOfReason(reason: string): string | undefined {
  return /^([A-Z][A-Z\d_]{3,})(?::|$)/.exec(reason)?.[1];
}
