// Rewrites the flaws that the built-in client tolerates and undici does not, so that undici can still judge the rest of
// such a response. It works on whole lines with patterns, and shares no code with the parser.

const INTERPRETED = /content-length|transfer-encoding|connection|keep-alive/i;
const CONTROL = /[\x01-\x08\x0b\x0c\x0e-\x1f\x7f]/g;
const IS_TOKEN = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/;

/** Returns the response without its tolerable flaws. Every other flaw stays. */
export function tidied(text: string): string {
  const end = /\n\r?\n/.exec(text);
  const headLength = end === null ? text.length : end.index + end[0].length;
  const head = tidyHead(text.slice(0, headLength));
  const rest = text.slice(headLength);
  if (end !== null && /^HTTP\/1\.. 1/.test(head)) return head + tidied(rest);
  return head + (/\ntransfer-encoding:/i.test(head) ? tidyChunks(rest) : rest);
}

function tidyHead(head: string): string {
  const [first, ...lines] = head.split(/\r?\n/);
  const tidy = [first.replace(/^(HTTP\/1\..) +/, "$1 ").replace(/^(.{9}\d{3})[\t ]([^]*)/, tidyReason)];
  const lengths = new Set<number>();
  let isFoldable = false;
  for (const [i, line] of lines.entries()) {
    const isCut = i === lines.length - 1;
    if (isFoldable && /^[\t ]/.test(line)) {
      tidy[tidy.length - 1] += ` ${line.replace(/^[\t ]+/, "").replace(CONTROL, "?")}`;
      continue;
    }
    const [, name, value] = /^((?![\t ])[\t\x20-\x39\x3b-\x7e\x80-\xff]*):([^]*)$/.exec(line) ?? [];
    const isInterpreted = name !== undefined && new RegExp(`^(?:${INTERPRETED.source})$`, "i").test(name);
    isFoldable = name !== undefined && !isInterpreted && (IS_TOKEN.test(name) || !INTERPRETED.test(name));
    if (isFoldable) tidy.push(`${IS_TOKEN.test(name) ? name : "odd"}:${value.replace(CONTROL, "?")}`);
    else if (isCut && /^(?![\t ])[\t\x20-\x39\x3b-\x7e\x80-\xff]+$/.test(line)) tidy.push("cut");
    else if (name?.toLowerCase() === "content-length" && /^[\t ]*\d+[\t ]*(?:,[\t ]*\d+[\t ]*)*$/.test(value)) {
      let isRepeated = false;
      for (const length of value.split(",")) {
        isRepeated = lengths.has(Number(length));
        if (!isRepeated) tidy.push(`${name}:${length}`);
        lengths.add(Number(length));
      }
      // A length that was cut off stays unfinished. If it was left out, the line before it needs its end.
      if (isCut && isRepeated) tidy.push("");
    } else tidy.push(line);
  }
  return tidy.join("\r\n");
}

function tidyReason(_all: string, start: string, reason: string): string {
  return `${start} ${reason.replace(CONTROL, "?")}`;
}

function tidyChunks(body: string): string {
  const [line, size, extensions, end] = /^([0-9a-f]+)([^\r\n]*)(\r\n|\r?$)/i.exec(body) ?? [];
  if (line === undefined) return body;
  const bare = extensions.replace(/("(?:[^"\\]|\\.)*")|[\t ]*(;|$)[\t ]*/g, "$1$2");
  const next = line.length + Number.parseInt(size, 16) + 2;
  if (/^0+$/.test(size)) return size + bare + end + body.slice(line.length);
  return size + bare + end + body.slice(line.length, next) + tidyChunks(body.slice(next));
}
