// Converts a HAR file, as the developer tools of browsers and proxies write it, to a plan that repeats the visit.

import { isUtf8 } from "node:buffer";
import { isIP } from "node:net";
import * as v from "valibot";
import { basicLoginOf } from "../../plan/credentials/headers.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { formatOfType, METHOD_NAME } from "../../plan/protocols/http.ts";
import { firstNames } from "../../summary/format.ts";
import { Correlation, type Exchange } from "./correlation.ts";
import { type Credential, credentialsOf } from "./credentials.ts";
import type { RecordedResponse } from "./given-values.ts";
import { isReadMethod, isTransportHeader } from "./http.ts";
import { collectionOf, createdBy, isActionName } from "./names.ts";
import { filled } from "./plan-text.ts";
import { type Conversion, type Values, planOfSteps, refusal, stepOf } from "./recorded.ts";
import { type Place, Secrets } from "./secrets.ts";
import { routeOf, valuesInBody, valuesInHeader, valuesInUrl, wholeValue } from "./sent-values.ts";

/** The shortest gap between requests that becomes think time. A shorter gap is the browser's work, not the user's. */
const MIN_THINK_MS = 100;
/** The maximum number of HAR entries that one note lists. */
const MAX_LISTED = 5;
/** A note lists this many values of one step that may name existing data. */
const MAX_DOUBTS = 20;
/** Steps of a larger size in all give a plan far above its limit, and writing it would take much memory. */
const MAX_SENT_CHARS = 2 * 1024 * 1024;
const SIZE_HINT = "Record a shorter visit, or remove entries. A step can send a large body with bodyFile.";
const UNKNOWN_TIME = Number.MIN_SAFE_INTEGER;
const STATIC_TYPE = /^(?:image|font|audio|video)\b|^(?:stylesheet|script|media|manifest)$|css|javascript|font-|wasm/;
const STATIC_PATH = /\.(?:avif|css|gif|ico|jpe?g|m?js|map|mp[34]|otf|png|svg|ttf|web[mp]|woff2?)$/i;
/** The browser makes these headers by itself, so no response gives their values. */
const OF_THE_BROWSER =
  /^(?::|sec-|accept|content-|user-agent$|origin$|host$|cache-control$|pragma$|priority$|if-modified-since$)/;
const HINT = "Save the requests in the network panel of a browser's developer tools as a HAR file.";

const REMOVE = "if that must not happen, remove the step";

const pairs = v.nullish(
  v.array(v.object({ name: v.string(), value: v.nullish(v.string(), ""), fileName: v.nullish(v.string()) })),
  [],
);
const ENTRY = v.object({
  // Safari writes "" for a time that it does not know. Such an entry sorts first, and is left out.
  startedDateTime: v.pipe(
    v.string(),
    v.transform((text) => (text === "" ? UNKNOWN_TIME : Date.parse(text))),
    v.number("expected a date and time"),
  ),
  time: v.nullish(v.number(), 0),
  _resourceType: v.nullish(v.string(), ""),
  _fromCache: v.optional(v.unknown()),
  _fetchType: v.optional(v.unknown()),
  request: v.object({
    method: v.string(),
    url: v.string(),
    httpVersion: v.nullish(v.string(), ""),
    headers: pairs,
    cookies: pairs,
    bodySize: v.nullish(v.number(), 0),
    postData: v.nullish(
      v.object({
        mimeType: v.nullish(v.string(), ""),
        text: v.nullish(v.string()),
        encoding: v.nullish(v.string()),
        params: pairs,
      }),
    ),
  }),
  response: v.object({
    status: v.number(),
    headers: pairs,
    cookies: pairs,
    content: v.nullish(
      v.object({ mimeType: v.nullish(v.string(), ""), text: v.nullish(v.string()), encoding: v.nullish(v.string()) }),
      {},
    ),
  }),
});
const HAR = v.object({
  log: v.object({ creator: v.fallback(v.object({ name: v.string() }), { name: "" }), entries: v.array(ENTRY) }),
});

type Entry = v.InferOutput<typeof ENTRY> & { readonly url: URL | null } & Exchange;

export interface HarOptions {
  /** The hosts whose requests are kept. If the list is empty, the site of the first HTML page is kept. */
  readonly hosts: readonly string[];
  readonly keepsStatic: boolean;
}

export function convertHar(text: string, file: string, name: string, options: HarOptions): Conversion {
  const { all, creator } = read(text, file);
  const reasonOf = reasonsFor(all, options);
  const byReason = Map.groupBy(all, reasonOf);
  const kept = byReason.get(null) ?? [];
  const notes = [...byReason].flatMap(([reason, left]) =>
    reason === null ? [] : `left out ${listed(left)}: ${reason}`,
  );
  if (kept.length === 0) throw refusal([`${file} has no request to convert`, ...notes].join("; "), HINT);
  if (kept.length > LIMITS.requests)
    throw refusal(`${file} has ${kept.length} requests, and a plan may have ${LIMITS.requests}`, SIZE_HINT);
  const countSize = sizeCounter(file);
  const jar = new Map<string, string | null>();
  // An entry that is left out, such as a login at another site, may show that a value is a credential.
  const secrets = new Secrets(all.values().flatMap(credentialsIn));
  const correlation = new Correlation(kept.values().flatMap(textsOf), secrets);
  const steps = kept.map((entry) => {
    const step = requestOf(entry, kept[0]!.url!.origin, jar, { correlation, secrets }, notes);
    countSize(entry, step);
    correlation.addResponse(entry, responseOf(entry, file));
    return step;
  });
  for (const [i, { captures }] of kept.entries()) Object.assign(steps[i]!, filled("capture", captures));
  const usesHttp2 = kept.some(({ request }) => /^(?:h|http\/)[23]/i.test(request.httpVersion));
  const http = { pool: "per-iteration", ...(usesHttp2 ? { version: "auto" } : {}) };
  const plan = planOfSteps(
    name,
    kept.map(({ url }) => url!),
    steps,
    { http },
    flowOf(kept, steps),
  );
  notes.push(...correlationNotes(kept, correlation), ...sanitizedNote(kept, creator), ...ownershipNotes(kept));
  const shown = [...notes.map((note) => secrets.masked(note)), ...secrets.finish(plan)];
  return { plan, notes: shown.map((note) => `${file}: ${note}`) };
}

/** Steps are counted and not requests, because a captured value such as a form's state takes no room in a plan. */
function sizeCounter(file: string): (entry: Entry, step: Values) => void {
  let totalChars = 0;
  let largest = { number: 0, sizeChars: 0 };
  return ({ number }, { headers: _mostlyShared, ...step }) => {
    const sizeChars = JSON.stringify(step).length;
    if (sizeChars > largest.sizeChars) largest = { number, sizeChars };
    totalChars += sizeChars;
    if (totalChars > MAX_SENT_CHARS)
      throw refusal(
        `the requests of ${file} up to entry ${number} are too large for a plan, and the largest is entry ${largest.number}`,
        SIZE_HINT,
      );
  };
}

function textsOf({ request: { url, headers, cookies, postData } }: Entry): string[] {
  const fields = [...headers, ...cookies, ...(postData?.params ?? [])];
  return [url, postData?.text ?? "", ...fields.map(({ name, value }) => `${name} ${value}`)];
}

function credentialsIn({ number, request: { url, headers, cookies, postData } }: Entry): Iterable<Credential> {
  const { text, encoding, mimeType = "", params = [] } = postData ?? {};
  const texts = {
    url,
    headers: [
      ...headers.map(({ name, value }) => [name, value] as const),
      ...cookies.map(({ name, value }) => ["cookie", `${name}=${value}`] as const),
    ],
    // Beside a text, some browsers give the fields of a form without decoding them.
    fields: text ? [] : params.map(({ name, value }) => [name, value] as const),
    body: encoding === "base64" ? Buffer.from(text ?? "", "base64").toString() : (text ?? ""),
    contentType: mimeType,
  };
  return credentialsOf(texts, `entry ${number}`);
}

/** Chrome's default export has no trace of the headers that it has removed, so only their absence shows it. */
function sanitizedNote(entries: readonly Entry[], creator: string): string[] {
  const hasCredentials = ({ request, response }: Entry): boolean =>
    request.cookies.length > 0 ||
    [...request.headers, ...response.headers].some(({ name }) => /^(?:authorization|(?:set-)?cookie)$/i.test(name));
  const hasUnusedToken = ({ isWrite, captures, response }: Entry): boolean =>
    isWrite &&
    Object.keys(captures).length === 0 &&
    /(?:token|jwt|"access)"\s*:\s*"/i.test(response.content.text ?? "");
  if (entries.some(hasCredentials) || (creator !== "WebInspector" && !entries.some(hasUnusedToken))) return [];
  return [
    "no request has an Authorization header or a cookie, as in Chrome's sanitized export, so the plan may get 401; " +
      'allow HAR files with sensitive data in the settings of its developer tools, and choose "Export HAR (with sensitive data)"',
  ];
}

/** Names every step that has a doubt, and every write that is not shown to concern an object of its own iteration. */
function ownershipNotes(entries: readonly Entry[]): string[] {
  const noteOf = ({ request, response, url, doubts, isWrite, isOwn }: Entry): string | null => {
    const step = `${request.method} ${routeOf(url!)}`;
    if (doubts.size > 0)
      return `${step} ${isWrite ? "may change existing data" : "may depend on existing data"}: ${listedDoubts(doubts)}; ${isWrite ? REMOVE : "check that this data still exists when you run the plan"}`;
    // Some frameworks answer every POST with 201.
    const creates = request.method === "POST" && response.status === 201 && createdBy(routeOf(url!)) !== null;
    return isWrite && !isOwn && !creates
      ? `${step} is repeated in every iteration, and may change existing data; ${REMOVE}`
      : null;
  };
  return [...Map.groupBy(entries, noteOf)].flatMap(([note, same]) => (note === null ? [] : `${listed(same)}: ${note}`));
}

function listedDoubts(doubts: ReadonlySet<string>): string {
  const more = doubts.size - MAX_DOUBTS;
  return [...doubts].slice(0, MAX_DOUBTS).join("; ") + (more > 0 ? `; and ${more} more` : "");
}

function correlationNotes(entries: readonly Entry[], { unexplained }: Correlation): string[] {
  const notes: string[] = [];
  const empty = entries.filter(
    ({ response: { status, content } }) =>
      status < 300 && status !== 204 && /json|html/.test(content.mimeType) && !content.text,
  );
  if (empty.length > 0)
    notes.push(
      `${listed(empty)}: the file lacks the response's body, so no id or token from it is captured; if later requests need one, export the recording again with the responses' content`,
    );
  const all = [...unexplained.values()];
  if (all.length === 0) return notes;
  return [
    ...notes,
    `these values look like credentials or ids, but stay as recorded because no response has them: ${firstNames(all, 2 * MAX_LISTED)}; ` +
      "they may expire, so replace each with a capture from an earlier response, or with {{ secret.NAME }}, before you share the plan",
  ];
}

function responseOf(
  { number, url, request, response: { status, headers, content } }: Entry,
  file: string,
): RecordedResponse {
  const text = content.text ?? "";
  return {
    shown: `entry ${number} of ${file}`,
    status,
    method: request.method,
    path: routeOf(url!),
    headers: headers.map(({ name, value }) => [name.toLowerCase(), value]),
    contentType: content.mimeType,
    text: content.encoding === "base64" ? Buffer.from(text, "base64").toString() : text,
  };
}

function read(text: string, file: string): { all: Entry[]; creator: string } {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    // Show only the position, because V8's message may quote the file, which contains credentials.
    const place = /line \d+ column \d+/.exec((error as Error).message)?.[0];
    throw refusal(`${file} is not valid JSON${place === undefined ? "" : ` at ${place}`}`, HINT);
  }
  const parsed = v.safeParse(HAR, value, { abortEarly: true });
  if (!parsed.success)
    throw refusal(`${file} is not a HAR file: ${v.getDotPath(parsed.issues[0]) ?? "log"} is missing or invalid`, HINT);
  const all = parsed.output.log.entries
    .map((entry, i) => ({
      ...entry,
      number: i + 1,
      url: URL.parse(entry.request.url),
      isWrite:
        !isReadMethod(entry.request.method) ||
        entry.request.url
          .split(/[/?&=]/)
          .slice(3)
          .some(isActionName),
      isOwn: false,
      doubts: new Set<string>(),
      captures: {},
      sources: new Set<Exchange>(),
    }))
    .sort((a, b) => a.startedDateTime - b.startedDateTime);
  return { all, creator: parsed.output.log.creator.name };
}

function listed(entries: readonly Entry[]): string {
  const numbers = entries.map(({ number }) => String(number));
  return `${entries.length === 1 ? "entry" : "entries"} ${firstNames(numbers, MAX_LISTED)}`;
}

/** Returns the function that says why an entry is left out, or null if it is kept. */
function reasonsFor(entries: readonly Entry[], { hosts, keepsStatic }: HarOptions): (entry: Entry) => string | null {
  const web = entries.filter(
    ({ url, startedDateTime: at }) => at !== UNKNOWN_TIME && /^https?:$/.test(url?.protocol ?? ""),
  );
  const page = web.find(({ response }) => response.content.mimeType.includes("html")) ?? web[0];
  const site = siteOf(page?.url?.hostname ?? "");
  const isOwn = ({ host, hostname }: URL): boolean =>
    hosts.length > 0 ? hosts.includes(host) || hosts.includes(hostname) : `.${hostname}`.endsWith(`.${site}`);
  return ({ url, request, response, _resourceType: type, _fromCache, _fetchType, startedDateTime }) => {
    if (response.status === 101 || /^wss?:$/.test(url?.protocol ?? ""))
      return "WebSocket connections are not converted (add a ws step by hand)";
    if (url === null || !/^https?:$/.test(url.protocol)) return "the URL is not an HTTP URL";
    if (!isOwn(url)) return `${url.host} is another site, which may not be yours to load (--host chooses the hosts)`;
    if (_fromCache || _fetchType === "Memory Cache" || _fetchType === "Disk Cache")
      return "the browser took the response from its cache";
    if (startedDateTime === UNKNOWN_TIME || request.method === "") return "the browser recorded no time or no method";
    if (!METHOD_NAME.test(request.method)) return `a plan cannot send the method ${request.method}`;
    if (response.status <= 0) return "the request was blocked or got no response";
    if (response.content.mimeType.startsWith("text/event-stream"))
      return "event streams are not converted (add an sse step by hand)";
    const isStatic =
      STATIC_TYPE.test(type) || STATIC_TYPE.test(response.content.mimeType) || STATIC_PATH.test(url.pathname);
    return isStatic && request.method === "GET" && !keepsStatic
      ? "images, fonts, styles and scripts are static (--static keeps them)"
      : null;
  };
}

/** Drops the first label of a host name, unless the rest may be a public suffix such as `co.uk`. */
function siteOf(hostname: string): string {
  const parent = hostname.split(".").slice(1);
  return isIP(hostname) === 0 && parent.length >= 2 && (parent[0]!.length > 3 || hostname.startsWith("www."))
    ? parent.join(".")
    : hostname;
}

/**
 * Converts a HAR entry to a step. `jar` maps each cookie to the value that the plan already sets, or to null if a
 * response set the cookie. Such a cookie gets a fresh value when the plan runs, so the recorded value is left out.
 */
function requestOf(
  entry: Entry,
  origin: string,
  jar: Map<string, string | null>,
  { correlation, secrets }: { correlation: Correlation; secrets: Secrets },
  notes: string[],
): Values {
  const { request, response } = entry;
  const url = entry.url!;
  const valuesOf = (headers: typeof request.headers, wanted: string): string[] =>
    headers.flatMap(({ name, value }) => (name.toLowerCase() === wanted ? value.split("\n") : []));
  const inHeaders = valuesOf(request.headers, "cookie").flatMap((line) => line.split(";"));
  const sent = inHeaders.length > 0 ? inHeaders : request.cookies.map(({ name, value }) => `${name}=${value}`);
  const place = collectionOf(routeOf(url));
  const at = placesIn(entry);
  const cookies: Values = {};
  for (const [, name, value] of sent.map((pair) => /^\s*([^=]+)=(.*)$/.exec(pair) ?? [])) {
    if (name === undefined || jar.get(name) === null || jar.get(`${url.hostname} ${name}`) === value) continue;
    jar.set(`${url.hostname} ${name}`, value!);
    cookies[name] = correlation.templateOf(
      entry,
      value!,
      [wholeValue(value!, name, place)],
      "cookies",
      at("cookie", `cookie ${name}`, name),
    );
  }
  const set = valuesOf(response.headers, "set-cookie").map((line) => line.split("=")[0]!.trim());
  for (const name of [...set, ...response.cookies.map((cookie) => cookie.name)]) jar.set(name, null);
  const headers = request.headers.map(({ name, value }) => [name.toLowerCase(), value] as const);
  const type = request.postData?.mimeType ?? "";
  if (type !== "" && !headers.some(([name]) => name === "content-type")) headers.push(["content-type", type]);
  const format = formatOfType(headers.find(([name]) => name === "content-type")?.[1] ?? "");
  const plain = (text: string): string => secrets.templateOf(text, at("text", "body"));
  const body = bodyOf(entry, notes, plain, (text, field) =>
    field === undefined
      ? correlation.templateOf(entry, text, valuesInBody(text, type, place), "body", at(format, "body"))
      : correlation.templateOf(
          entry,
          text,
          [wholeValue(text, field, place)],
          "body",
          at("text", `field ${field}`, field),
        ),
  );
  const auth = basicAuthOf(valuesOf(request.headers, "authorization")[0] ?? "", secrets, at("text", "Basic login"));
  const isReplaced = (name: string): boolean =>
    name === "cookie" ||
    (name === "content-type" && "multipart" in body) ||
    (name === "authorization" && "auth" in auth);
  const templateOf = (text: string, header?: string): string => {
    if (header === undefined) return correlation.templateOf(entry, text, valuesInUrl(text), "URL", at("url", "URL"));
    const values = OF_THE_BROWSER.test(header) || isTransportHeader(header) ? [] : valuesInHeader(header, text, place);
    return correlation.templateOf(entry, text, values, "headers", at("text", `header ${header}`, header));
  };
  const templateKeys = { ...filled("cookies", cookies), ...auth, ...body };
  // A recorded 304 may be a 200 when the plan runs, because a new user has nothing in its cache.
  const expect = { status: response.status === 304 ? [200, 304] : response.status };
  return stepOf(
    {
      method: request.method,
      url,
      headers: headers.filter(([name]) => !isReplaced(name)),
      keys: { ...templateKeys, expect },
    },
    origin,
    templateOf,
  );
}

function placesIn({ number }: Entry): (format: Place["format"], part: string, name?: string) => Place {
  return (format, part, name) => ({ format, name, shown: `the ${part} of entry ${number}` });
}

/** A header that `auth` would not write in the same way stays a header. */
function basicAuthOf(header: string, secrets: Secrets, place: Place): Values {
  const { user, password } = basicLoginOf(header) ?? {};
  if (!password || header !== `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`) return {};
  const basic = { username: secrets.templateOf(user!, place), password: `{{ ${secrets.referenceTo(password)} }}` };
  return { auth: { basic } };
}

/** `templateOf` takes the whole body, or the value of one `field` of a multipart body. `plain` captures nothing. */
function bodyOf(
  entry: Entry,
  notes: string[],
  plain: (text: string) => string,
  templateOf: (text: string, field?: string) => string,
): Values {
  const { postData, bodySize } = entry.request;
  const { text, encoding, mimeType = "", params = [] } = postData ?? {};
  const lacksFile =
    params.some(({ fileName }) => fileName) || /; filename="[^"]+"\r\n(?:.+\r\n)*\r\n\r\n--/.test(text ?? "");
  if (lacksFile || (!text && params.length === 0 && bodySize > 0))
    notes.push(
      `${listed([entry])} may lack its body or an uploaded file; put the content into a file, and name that in the step under bodyFile or multipart`,
    );
  const fields = text && mimeType.startsWith("multipart/form-data") ? textFieldsOf(text) : null;
  if (fields !== null)
    return { multipart: Object.fromEntries(fields.map(([name, value]) => [plain(name), templateOf(value, name)])) };
  if (text && encoding !== "base64") return { body: templateOf(text) };
  if (text) {
    const [base64, bytes] = [plain(text), Buffer.from(text, "base64")];
    // As text, a body needs only its credentials replaced, and not all of it.
    return { body: base64 !== text && isUtf8(bytes) ? templateOf(bytes.toString()) : { base64 } };
  }
  if (params.length === 0) return {};
  if (!mimeType.startsWith("multipart/"))
    return {
      body: templateOf(
        new URLSearchParams(params.map(({ name, value }) => [name, value] as [string, string])).toString(),
      ),
    };
  const parts = params.map(({ name, value, fileName }) => [
    plain(name),
    fileName ? { value: plain(value), filename: plain(fileName) } : templateOf(value, name),
  ]);
  return { multipart: Object.fromEntries(parts) };
}

/** Returns the fields of a multipart body, or null if it has a file or a repeated name, and must be sent as it is. */
function textFieldsOf(text: string): [name: string, value: string][] | null {
  const boundary = /^--[^\r\n]+/.exec(text)?.[0];
  const parts = boundary === undefined ? [] : `\r\n${text}`.split(`\r\n${boundary}`).slice(1, -1);
  const matches = parts.flatMap((part) => [
    /^\r\ncontent-disposition: form-data; name="([^"%]+)"\r\n\r\n(.*)$/is.exec(part) ?? [],
  ]);
  const fields = new Map(matches.flatMap(([, name, value]) => (name === undefined ? [] : [[name, value!] as const])));
  return fields.size > 0 && fields.size === parts.length ? [...fields] : null;
}

/** Groups overlapping requests into `parallel` steps, and turns the gaps between the groups into `think` steps. */
function flowOf(entries: readonly Entry[], steps: readonly Values[]): Values[] {
  const groups: { steps: Values[]; thinkMs: number }[] = [];
  const inGroup = new Set<Exchange>();
  let [firstEndMs, lastEndMs] = [-Infinity, entries[0]!.startedDateTime];
  for (const [i, { startedDateTime: startMs, time, response, sources }] of entries.entries()) {
    if (startMs >= firstEndMs || !sources.isDisjointFrom(inGroup)) {
      inGroup.clear();
      groups.push({ steps: [], thinkMs: startMs - lastEndMs });
      firstEndMs = Infinity;
    }
    groups.at(-1)!.steps.push(steps[i]!);
    inGroup.add(entries[i]!);
    // The request after a redirect may be recorded as starting just before the redirect ends. Keep them sequential.
    const isRedirect = response.status >= 300 && response.status < 400 && response.status !== 304;
    firstEndMs = Math.min(firstEndMs, isRedirect ? startMs : startMs + Math.floor(time));
    lastEndMs = Math.max(lastEndMs, startMs + time);
  }
  return groups.flatMap(({ steps: together, thinkMs }) => [
    ...(thinkMs < MIN_THINK_MS ? [] : [{ think: `${Math.round(thinkMs / 100) / 10}s` }]),
    together.length === 1 ? together[0]! : { parallel: together },
  ]);
}
