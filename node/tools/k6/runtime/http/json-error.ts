// Builds the error of `response.json()`, which names the line and the character at which the body stops being JSON.

const BAD_TOKEN = "Unexpected token";

/** Builds k6's JSON error. The body excerpt in V8's message is removed, because errors are grouped by message. */
export function jsonErrorOf(text: string, message: string): Error {
  const lines = text.slice(0, positionOfFlaw(text, message) + 1).split("\n");
  const flaw = message.replace(/(?:, (?:\.\.\.)?"| (?:in JSON )?at position).*$/s, "");
  const place = `line ${lines.length}, character ${Math.max(lines.at(-1)!.length, Math.sign(text.length))}`;
  return new Error(`cannot parse json due to an error at ${place} , error: ${flaw}`);
}

function positionOfFlaw(text: string, message: string): number {
  const stated = /at position (\d+)(?: \(line.*\))?$/.exec(message);
  if (stated !== null) return Number(stated[1]);
  if (message.startsWith("Unexpected end")) return text.length;
  if (!message.startsWith(BAD_TOKEN) || !/^[\s[{"\dtfn-]/.test(text)) return 0;
  // V8 gives no position for a bad token, so this looks for the shortest start of the text that has one.
  let good = 0;
  for (let bad = text.length; bad - good > 1;) {
    const middle = Math.min((good + bad) >> 1, 2 * good + 1);
    if (hasBadToken(text.slice(0, middle))) bad = middle;
    else good = middle;
  }
  return good;
}

function hasBadToken(text: string): boolean {
  try {
    JSON.parse(text);
    return false;
  } catch (error) {
    return (error as Error).message.startsWith(BAD_TOKEN);
  }
}
