// Converts curl commands to a plan that sends the same requests.

import { isIP } from "node:net";
import { basename, extname } from "node:path";
import { percentDecoded } from "../../common/percent-decoded.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { formatOfType, METHOD_NAME } from "../../plan/protocols/http.ts";
import { isMap, mapOrEmpty } from "../../plan/syntax/is-map.ts";
import { stringsIn } from "../../plan/syntax/template.ts";
import { readText } from "../files/plan-file.ts";
import { type Credential, credentialsOf, ofLogin } from "./credentials.ts";
import { type CurlOptions, LEFT_OUT, readOptions } from "./curl-options.ts";
import { mediaTypeOf } from "./http.ts";
import { filled } from "./plan-text.ts";
import { type Conversion, type Recorded, type Values, planOfSteps, refusal, stepOf } from "./recorded.ts";
import { type Place, Secrets } from "./secrets.ts";
import { type Command, ShellError, splitCommands } from "./shell-words.ts";

/** The most redirects that a plan can follow. curl itself follows up to 50. */
const MAX_REDIRECTS = 20;
const DATA = ["data", "data-ascii", "data-raw", "data-binary", "data-urlencode", "json"];
const PROXY_LOGIN = /\/\/([^:/]*):(.+)@/;
const CURL = /^curl(?:\.exe)?$/i;

/** Returns true if the text begins with a curl command, which may follow comment lines or a `$` prompt. */
export function isCurlText(text: string): boolean {
  return /^(?:\s*#[^\r\n]*[\r\n])*\s*(?:\$ +)?curl(?:\.exe)?\s/i.test(text);
}

export function convertCurlText(text: string, file: string): Conversion {
  try {
    return convertCurl(splitCommands(text), file);
  } catch (error) {
    if (!(error instanceof ShellError)) throw error;
    const hint =
      "Correct that in the file, or give the command as arguments so that your shell reads it: loadswarm convert curl URL …";
    throw refusal(`${file}:${error.line} ${error.message}`, hint);
  }
}

/** Converts parsed commands to a plan. `file` is their source file, or null if they came from the command line. */
export function convertCurl(commands: readonly Command[], file: string | null): Conversion {
  const notes: string[] = [];
  const calls = commands.flatMap(({ words, line }) => {
    const place = file === null ? "" : `${file}:${line} `;
    const [program = "", ...args] = words[0] === "$" ? words.slice(1) : words;
    if (CURL.test(program)) return new Call(readOptions(args, place), place, notes);
    if (program.startsWith("-"))
      throw refusal(`${place}begins with an option`, "End the line before it with \\, or with ^ for cmd.");
    notes.push(`${place}was left out, because it is not a curl command`);
    return [];
  });
  const requests = calls.flatMap((call) => call.requests());
  if (requests.length === 0) throw refusal(`${file} has no curl command`, "Give a file with a curl command.");
  const settings = calls[0]!.settings();
  if (calls.some((call) => JSON.stringify(call.settings()) !== JSON.stringify(settings)))
    notes.push(
      "the commands differ in TLS, proxy or HTTP version; the plan has those of the first, so convert the others apart if they need their own",
    );
  const nameOf = (i: number): string => (requests.length === 1 ? "the command" : `request ${i + 1}`);
  const proxy = String(settings["proxy"] ?? "");
  const [, user, password] = PROXY_LOGIN.exec(proxy)?.map(percentDecoded) ?? [];
  const secrets = new Secrets([
    ...requests.flatMap((request, i) => [...credentialsIn(request, nameOf(i))]),
    ...(password === undefined ? [] : ofLogin(user!, password, "--proxy")),
  ]);
  // A plan encodes the secret in its proxy's URL, and allows no filter there.
  if (password !== undefined)
    settings["proxy"] = proxy.replace(PROXY_LOGIN, (_, name) => `//${name}:{{ ${secrets.referenceTo(password)} }}@`);
  const urls = requests.map(({ url }) => url);
  const steps = requests.map((request, i) => concealedStep(request, urls[0]!.origin, secrets, nameOf(i)));
  const plan = planOfSteps("curl", urls, steps, settings);
  return { plan, notes: [...notes, ...secrets.finish(plan)] };
}

const contentTypeOf = ({ headers }: Recorded): string => headers.find(([name]) => name === "content-type")?.[1] ?? "";

function* credentialsIn(request: Recorded, of: string): Generator<Credential> {
  const { url, headers, keys } = request;
  const { bearer, basic, digest } = mapOrEmpty(keys["auth"]);
  const { username, password } = mapOrEmpty(basic ?? digest);
  const { secretKey } = mapOrEmpty(mapOrEmpty(keys["sign"])["aws"]);
  if (typeof password === "string") yield* ofLogin(String(username), password, `the login of ${of}`);
  if (typeof secretKey === "string" && secretKey !== "")
    yield { value: secretKey, name: "secret_key", place: `the secret key in --user of ${of}`, isPassword: false };
  if (typeof bearer === "string" && bearer !== "")
    yield { value: bearer, name: "token", place: `the value of --oauth2-bearer of ${of}`, isPassword: false };
  const fields = Object.entries(mapOrEmpty(keys["multipart"])).flatMap(([name, parts]) =>
    [parts]
      .flat()
      .flatMap((part) => stringsIn(isMap(part) ? part["value"] : part).map((text) => [name, text] as const)),
  );
  const body = String(keys["body"] ?? "");
  yield* credentialsOf({ url: url.href, headers, fields, body, contentType: contentTypeOf(request) }, of);
}

/** Turns the texts of a request into templates. `of` names the request in a note. */
function concealedStep(request: Recorded, origin: string, secrets: Secrets, of: string): Values {
  const templateOf = (text: string, format: Place["format"], part: string, name?: string): string =>
    secrets.templateOf(text, { format, name, shown: `the ${part} of ${of}` });
  const inFields = (value: unknown, name: string): unknown => {
    // Without a password curl asks for one, so the plan takes it from the environment.
    if (value === null) return "{{ env.PASSWORD }}";
    if (Array.isArray(value)) return value.map((each) => inFields(each, name));
    if (!isMap(value)) return templateOf(String(value), "text", `field ${name}`, name);
    const inner = Object.entries(value).map(([key, each]) => {
      const isPath = key === "file" || key === "type";
      return [key, isPath ? each : inFields(each, key === "value" ? name : key)];
    });
    return Object.fromEntries(inner);
  };
  const keys = { ...request.keys };
  for (const key of ["auth", "sign"]) if (key in keys) keys[key] = inFields(keys[key], key);
  if (typeof keys["body"] === "string")
    keys["body"] = templateOf(keys["body"], formatOfType(contentTypeOf(request)), "body");
  if (isMap(keys["multipart"]))
    keys["multipart"] = Object.fromEntries(
      Object.entries(keys["multipart"]).map(([name, part]) => [templateOf(name, "text", "form"), inFields(part, name)]),
    );
  return stepOf({ ...request, keys }, origin, (text, header) =>
    header === undefined ? templateOf(text, "url", "URL") : templateOf(text, "text", `header ${header}`, header),
  );
}

/** One curl command. Its requests have plain texts, which are not templates yet. */
class Call {
  readonly #options: CurlOptions;
  readonly #place: string;
  readonly #notes: string[];

  constructor(options: CurlOptions, place: string, notes: string[]) {
    this.#options = options;
    this.#place = place;
    this.#notes = notes;
    for (const name of LEFT_OUT)
      if (this.#has(name))
        notes.push(`${place}--${name} has no effect in the plan, which sends the request without this option`);
  }

  requests(): Recorded[] {
    const urls = this.#all("url");
    if (urls.length === 0) throw refusal(`${this.#place}the curl command has no URL`, "Copy the whole command.");
    const data = this.#options.filter(([name]) => DATA.includes(name));
    const inQuery = this.#has("get") && data.length > 0;
    const body = inQuery ? {} : this.#body(data);
    const implied = this.#has("upload-file") ? "PUT" : Object.keys(body).length > 0 ? "POST" : "GET";
    const method = this.#last("request") ?? (this.#has("head") ? "HEAD" : implied);
    if (!METHOD_NAME.test(method))
      throw refusal(`${this.#place}a plan cannot send the method ${method}`, "Name a method other than CONNECT.");
    const query = [
      ...(inQuery ? [this.#joined(data)] : []),
      ...this.#all("url-query").map((each) => this.#encoded(each)),
    ];
    return urls.map((written) => {
      const url = this.#url(written, query);
      return {
        method,
        url,
        headers: this.#headers(!inQuery && data.length > 0),
        keys: { ...this.#auth(url), ...body, ...this.#limits() },
      };
    });
  }

  /** Returns the settings that apply to the whole plan rather than to one step. */
  settings(): Values {
    const files = Object.entries({ ca: "cacert", cert: "cert", key: "key" }).filter(([, name]) => this.#has(name));
    const tls = Object.fromEntries(files.map(([key, name]) => [key, this.#last(name)]));
    const hosts = this.#all("resolve").map((entry) => /^(.*?:\d+):\[?([^,\]]*)/.exec(entry)?.slice(1) ?? [entry, ""]);
    const proxy = this.#last("proxy");
    const version = this.#has("http2-prior-knowledge") ? 2 : this.#has("http2") ? "auto" : null;
    return {
      ...filled("tls", { ...(this.#has("insecure") ? { insecure: true } : {}), ...tls }),
      ...(proxy ? { proxy: proxy.includes("://") ? proxy : `http://${proxy}` } : {}),
      ...filled("hosts", Object.fromEntries(hosts)),
      ...(version === null ? {} : { http: { version } }),
    };
  }

  #all(name: string): string[] {
    return this.#options.filter(([each]) => each === name).map(([, value]) => value);
  }

  #last(name: string): string | undefined {
    return this.#all(name).at(-1);
  }

  #has(name: string): boolean {
    return this.#last(name) !== undefined;
  }

  #url(written: string, query: readonly string[]): URL {
    const globs = !this.#has("globoff");
    if (globs && /(?<!\\)(?:\{[^{}]*,[^{}]*\}|\[\w+-\w+(?::\d+)?\])/.test(written))
      throw refusal(
        `${this.#place}the URL has a list in {} or a range in [], which curl expands to several URLs`,
        "Convert one of them, and add a loop to the plan. If the brackets are part of the URL, add --globoff.",
      );
    const text = globs ? written.replace(/\\([[\]{}])/g, "$1") : written;
    const url = URL.parse(/^[a-z][a-z\d+.-]*:\/\//i.test(text) ? text : `http://${text}`);
    if (url === null || !/^https?:$/.test(url.protocol))
      throw refusal(`${this.#place}${written.slice(0, 80)} is not an HTTP URL`, "Check the quotes of the command.");
    if (query.length > 0) url.search = [url.search.slice(1), ...query].filter((each) => each !== "").join("&");
    if (url.pathname.endsWith("/")) url.pathname += basename(this.#last("upload-file") ?? "");
    return url;
  }

  #headers(hasData: boolean): [string, string][] {
    const type = this.#has("json") ? "application/json" : "application/x-www-form-urlencoded";
    const cookies = this.#all("cookie").filter((each) => each.includes("="));
    if (cookies.length < this.#all("cookie").length)
      this.#notes.push(
        `${this.#place}the cookies in the file of --cookie were left out; give them as --cookie 'name=value'`,
      );
    const implied = {
      accept: this.#has("json") ? type : "*/*",
      "accept-encoding": this.#has("compressed") ? "deflate, gzip, br, zstd" : undefined,
      "content-type": hasData ? type : undefined,
      "user-agent": this.#last("user-agent"),
      referer: this.#last("referer")?.replace(/;auto$/, ""),
      cookie: cookies.join("; "),
    };
    // `Name:` removes a header that curl would add, and `Name;` sends an empty one.
    const own = this.#all("header").map((line) => {
      const [, name, separator, value] = /^([^:;@]+)([:;])(.*)$/s.exec(line) ?? [];
      if (name !== undefined) return [name.trim().toLowerCase(), value!.trim(), separator === ";"] as const;
      throw refusal(`${this.#place}a value of --header is not a header`, "Write -H 'Name: value'.");
    });
    // Drop a copied Content-Type of a multipart form, because the plan generates a different boundary.
    const isKept = (name: string): boolean =>
      name !== "content-type" || !(this.#has("form") || this.#has("form-string"));
    return [
      ...Object.entries(implied).flatMap(([name, value]) =>
        value && !own.some(([each]) => each === name) ? [[name, value]] : [],
      ),
      ...own.flatMap(([name, value, isEmpty]) => ((value !== "" || isEmpty) && isKept(name) ? [[name, value]] : [])),
    ] as [string, string][];
  }

  #auth(url: URL): Values {
    const bearer = this.#last("oauth2-bearer");
    const inUrl =
      url.username === ""
        ? undefined
        : new URLSearchParams(`_=${url.username}:${url.password}`.replace(/[+&]/g, encodeURIComponent)).get("_")!;
    const login = this.#last("user") ?? inUrl;
    if (this.#all("header").some((line) => /^authorization:/i.test(line))) return {};
    if (login === undefined && this.#has("aws-sigv4"))
      throw refusal(`${this.#place}--aws-sigv4 has no keys`, "Add --user ACCESS_KEY:SECRET_KEY.");
    if (login === undefined) return bearer === undefined ? {} : { auth: { bearer: bearer } };
    const [username = "", ...rest] = login.split(":");
    const password = rest.length === 0 ? null : rest.join(":");
    if (this.#has("aws-sigv4"))
      return { sign: { aws: { ...this.#awsScope(url), accessKey: username, secretKey: password } } };
    // If both --basic and --digest are given, curl chooses Digest, which is safer.
    return { auth: { [this.#has("digest") ? "digest" : "basic"]: { username, password } } };
  }

  /** As in curl, a region or service that --aws-sigv4 omits is taken from the host, `SERVICE.REGION.amazonaws.com`. */
  #awsScope({ hostname }: URL): Values {
    const [provider = "", prefix, ...scope] = this.#last("aws-sigv4")!.split(":");
    const labels = isIP(hostname) === 0 ? hostname.split(".").slice(0, -1) : [];
    const [region, service] = [scope[0] || labels[1], scope[1] || labels[0]];
    const hint = "Write --aws-sigv4 aws:amz:REGION:SERVICE.";
    if (`${provider}:${prefix}`.toLowerCase() !== "aws:amz")
      throw refusal(`${this.#place}a plan can sign only for the provider aws:amz`, hint);
    if (!region || !service) throw refusal(`${this.#place}--aws-sigv4 lacks the region or the service`, hint);
    return { region, service };
  }

  #limits(): Values {
    const seconds = Number(this.#last("max-time") ?? 0);
    const redirects = Number(this.#last("max-redirs") ?? -1);
    return {
      ...(seconds === 0 ? {} : { timeout: `${seconds}s` }),
      ...(this.#has("location")
        ? { redirects: redirects < 0 ? MAX_REDIRECTS : Math.min(redirects, MAX_REDIRECTS) }
        : {}),
    };
  }

  #body(data: CurlOptions): Values {
    const parts = this.#options.filter(([name]) => name === "form" || name === "form-string");
    const upload = this.#last("upload-file");
    if ([data.length > 0, parts.length > 0, upload !== undefined].filter(Boolean).length > 1)
      throw refusal(
        `${this.#place}the command has several kinds of body`,
        "Use one of --data, --form and --upload-file.",
      );
    if (upload !== undefined) return { bodyFile: upload };
    if (parts.length > 0) {
      const fields = Map.groupBy(parts, ([, value]) => value.split("=")[0]!);
      const converted = Array.from(
        fields,
        ([name, same]) =>
          [name, same.map(([option, value]) => this.#part(option, value.slice(name.length + 1)))] as const,
      );
      return {
        multipart: Object.fromEntries(converted.map(([name, same]) => [name, same.length === 1 ? same[0] : same])),
      };
    }
    const [option, value = ""] = data[0] ?? [];
    if (data.length === 1 && /^@(?!-$)/.test(value) && (option === "data-binary" || option === "json"))
      return { bodyFile: value.slice(1) };
    return data.length === 0 ? {} : { body: this.#joined(data) };
  }

  #part(option: string, written: string): unknown {
    if (option === "form-string") return written;
    const [content = "", ...parameters] = written.split(/;\s*(?=(?:type|filename)=)/);
    const unquoted = (text: string): string => /^"(.*)"$/s.exec(text)?.[1]?.replace(/\\(["\\])/g, "$1") ?? text;
    const keys = Object.fromEntries(
      parameters.map((each) => [each.split("=")[0], unquoted(each.slice(each.indexOf("=") + 1))]),
    );
    const path = unquoted(content.slice(1));
    if (content.startsWith("@")) return { file: path, type: mediaTypeOf(extname(path)), ...keys };
    const value = content.startsWith("<") ? this.#read(path) : unquoted(content);
    return parameters.length === 0 ? value : { value, ...keys };
  }

  #joined(data: CurlOptions): string {
    const texts = data.map(([option, value]) => {
      if (option === "data-urlencode") return this.#encoded(value);
      if (option === "data-raw" || !value.startsWith("@")) return value;
      const text = this.#read(value.slice(1));
      return option === "data" || option === "data-ascii" ? text.replace(/[\r\n]/g, "") : text;
    });
    return texts.join(this.#has("json") ? "" : "&");
  }

  /** Encodes a value of --data-urlencode: `content`, `=content`, `name=content`, `@file` or `name@file`. */
  #encoded(written: string): string {
    const [, name = "", separator, rest = written] =
      /^([^=]*)(=)(.*)$/s.exec(written) ?? /^([^@]*)(@)(.*)$/s.exec(written) ?? [];
    const content = new URLSearchParams({ "": separator === "@" ? this.#read(rest) : rest }).toString();
    return name === "" ? content.slice(1) : name + content;
  }

  #read(path: string): string {
    if (path === "-") throw refusal(`${this.#place}the command reads its body from stdin`, "Put the body into a file.");
    return readText(
      path,
      LIMITS.textBytes,
      "The curl command refers to this file. Convert it in the folder where it runs.",
    );
  }
}
