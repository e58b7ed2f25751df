// A failure reaches the summary as a kind and a reason. These are the parts of our own reasons that readers look for,
// so the code that words a reason takes them from here too. Stored summaries and older agents have the same words.

export const REASON = {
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
} as const;

/** Words the reason of an error that has a code from Node or from a server. `codeOfReason` reads the code back. */
export function codedReason(code: string, text: string): string {
  return `${code}: ${text}`;
}

export function codeOfReason(reason: string): string | undefined {
  return /^([A-Z][A-Z\d_]{3,})(?::|$)/.exec(reason)?.[1];
}
