// Builds the plan of a command that was given a file with one URL on each line.

import { LoadswarmError, usageError } from "../../../../common/errors.ts";
import type { Input } from "../../../../loader/files/input.ts";
import { textOf } from "../../../../loader/files/plan-file.ts";
import type { SourceValues } from "../../../../loader/options/source-options.ts";
import type { Document } from "../../../../loader/overrides.ts";
import { LIMITS } from "../../../../plan/defaults.ts";
import { planOfUrl } from "./url-plan.ts";

/** The URLs are stored in the plan. This limit leaves room for the rest of the plan within its size limit. */
const MAX_ROWS_BYTES = 1_000_000;

const FORMAT_HINT = "Write one http:// or https:// URL on each line. A line that begins with # is a comment.";
const TABLE_HINT = "Write a plan that reads them from a CSV file, as docs/plans/data.md describes.";

/** Reads the URLs from the file. Error messages never quote a line, because it may hold a password or a token. */
export function urlsOf(input: Input): URL[] {
  const file = input.name === "-" ? "stdin" : input.shownName;
  const bytes = (): Buffer => input.bytes(LIMITS.textBytes) ?? refuseSize(file);
  if (input.isFile) bytes();
  const lines = textOf(bytes, LIMITS.textBytes, FORMAT_HINT, file).split(/\r\n?|\n/);
  const urls = lines.flatMap((line, i) => {
    const text = line.replace(/\s#.*/, "").trim();
    if (text === "" || text.startsWith("#")) return [];
    const refuse = (what: string, hint: string): never => {
      throw usageError(`line ${i + 1} of ${file} ${what}`, hint);
    };
    const url = /^https?:\/\//i.test(text) ? URL.parse(text) : null;
    if (url === null) return refuse("is not an http or https URL", FORMAT_HINT);
    if (/\s/.test(text))
      refuse("has a space or a tab", "Write %20 for a space. A method and a body come from -X and --body.");
    if (url.username !== "" || url.password !== "")
      refuse("has credentials", "Send them in a header: -H 'Authorization: Basic …'.");
    return url;
  });
  if (urls.length === 0) throw usageError(`${file} has no URL`, FORMAT_HINT);
  if (JSON.stringify(rowsOf(urls)).length > MAX_ROWS_BYTES) refuseSize(file);
  if (originsOf(urls).length > LIMITS.targets)
    throw usageError(`${file} has URLs of more than ${LIMITS.targets} origins`, "Split the file.");
  return urls;
}

/** Returns a plan document in which each iteration requests the next URL of the list. */
export function planOfUrls(urls: readonly URL[], values: SourceValues): Document {
  const plan = planOfUrl(new URL(urls[0]!.origin), values) as Document;
  const [step] = plan.scenarios["default"]!["flow"] as [Record<string, unknown>];
  // The step's key for the URL is the method's name, so find that key by its placeholder value "/".
  step[Object.keys(step).find((key) => step[key] === "/")!] = "{{ url }}";
  return { ...plan, target: originsOf(urls), data: { urls: { fields: ["url"], rows: rowsOf(urls) } } };
}

const originsOf = (urls: readonly URL[]): string[] => [...new Set(urls.map(({ origin }) => origin))];

const rowsOf = (urls: readonly URL[]): string[][] => urls.map((url) => [url.origin + url.pathname + url.search]);

function refuseSize(file: string): never {
  throw new LoadswarmError("PLAN_TOO_LARGE", `${file} has more than ${MAX_ROWS_BYTES / 1e6} MB of URLs`, TABLE_HINT);
}
