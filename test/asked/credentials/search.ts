// Finds marked values in an output. It shares no code with the product's masking.

import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { gunzipSync } from "node:zlib";

/** Returns the text, and all that its runs of base64 and hexadecimal digits can mean, wherever they begin. */
function readingsOf(text) {
  const decoded = (pattern, encoding, offsets) =>
    (text.match(pattern) ?? []).flatMap((run) =>
      offsets.map((at) => Buffer.from(run.slice(at), encoding).toString("latin1")),
    );
  const unescaped = text.replace(/\\+u00([\da-f]{2})|%([\da-f]{2})/gi, (_, a, b) =>
    String.fromCharCode(parseInt(a ?? b, 16)),
  );
  return [unescaped, ...decoded(/[\w+/-]{12,}/g, "base64", [0, 1, 2, 3]), ...decoded(/[\da-f]{18,}/gi, "hex", [0, 1])];
}

/** `outputs` maps a place to its text or bytes. Returns a sentence for each credential in each place. */
export function leaksIn(outputs, credentials) {
  return Object.entries(outputs).flatMap(([place, content]) => {
    const bytes = Buffer.from(content);
    const text = readingsOf(
      (bytes[0] === 0x1f && bytes[1] === 0x8b ? gunzipSync(bytes) : bytes).toString("latin1"),
    ).join("\n");
    const lower = text.toLowerCase();
    return credentials.flatMap(({ source, marks }) => {
      const at = Math.max(...marks.map((mark) => lower.indexOf(mark.toLowerCase())));
      return at < 0 ? [] : `${place} has the value of ${source}: ${text.slice(Math.max(0, at - 70), at + 20)}`;
    });
  });
}

export function filesIn(folder, isWanted = () => true) {
  const paths = pathsIn(folder).filter(isWanted);
  const contentOf = (path) => unlessGone(() => readFileSync(path), "");
  return Object.fromEntries(paths.map((path) => [relative(join(folder, ".."), path), contentOf(path)]));
}

function pathsIn(folder) {
  return unlessGone(() => readdirSync(folder, { withFileTypes: true }), []).flatMap((entry) => {
    const path = join(folder, entry.name);
    return entry.isDirectory() ? pathsIn(path) : entry.isFile() ? [path] : [];
  });
}

/** An agent may rename a file or remove a folder between the listing and the reading. */
function unlessGone(read, otherwise) {
  try {
    return read();
  } catch (error) {
    if (error.code !== "ENOENT") throw error;
    return otherwise;
  }
}
