// Keeps credentials out of the manifest that `job` prints, because people commit it, and a ConfigMap is open to many.

import { posix } from "node:path";
import { shellWord } from "../../client/command-text.ts";
import { usageError } from "../../common/errors.ts";
import { Credentials } from "../../engine/recording/credentials.ts";
import type { LoadedPlan } from "../../loader/files/plan-file.ts";
import { filesOf } from "../../loader/files/plan-files.ts";
import { credentialsOfFiles } from "../../plan/credentials/sources.ts";
import { credentialsIn, Found, isCommon } from "../../plan/credentials/values.ts";
import { JWT } from "../../plan/syntax/secrets.ts";
import type { Job } from "./job-objects.ts";

const PRIVATE_KEY = /PRIVATE KEY-----[\s\\nr]*[\w+/]{20}|PRIVATE KEY-----\s*Proc-Type/;
const KEY_STORE = /\.(?:p12|pfx|jks|keystore)$/i;
/** Matches a name and a quoted text in code, as in `password: "…"`, `TOKEN = '…'` or `__ENV.TOKEN || "…"`. */
const LITERAL = /([\w.-]{1,100})["'\]]{0,2}\s*(?::|=|\|\||\?\?)\s*(["'`])([^"'`\n]{1,5000})\2/g;
const URL_IN_TEXT = /[\w+]{2,20}:\/\/[^\s"'`<]{1,2000}/g;
/** Matches the value of a flag that is a variable or a header. */
const PAIR = /^([\w.-]+)(?:=|: *(?!\/\/))(.*)$/s;

/** Returns the key that a file has in the Secret of `--files-from`. */
export function secretKeyOf(path: string): string {
  return path.replace(/[^\w.-]/g, "_").slice(-253);
}

/** Returns the paths of the files that have a credential or a private key. */
export function filesWithCredentials(contents: ReadonlyMap<string, Buffer>, loaded: LoadedPlan): string[] {
  const { mask } = credentialsOf(loaded);
  // The files that are left out are those of packages, whose examples and tests often have made-up keys.
  return [...credentialsOfFiles(contents)].flatMap(([path, ofData]) => {
    const text = contents.get(path)!.toString("latin1");
    const inCode = [
      ...[...text.matchAll(LITERAL)].flatMap(([, name, , value]) => credentialsIn(name!, value!)),
      ...(text.match(URL_IN_TEXT) ?? []).flatMap((url) => credentialsIn("", url)),
      ...(text.match(JWT) ?? []).filter((token) => token.includes(".")),
    ];
    const isKey = KEY_STORE.test(path) || PRIVATE_KEY.test(text);
    return isKey || ofData.length > 0 || !inCode.every(isCommon) || mask(text) !== text ? [path] : [];
  });
}

/** A table may have no header, and get the names of its columns from the plan or from the `payloads` of a compiled test. */
function credentialsOf(loaded: LoadedPlan): Credentials {
  const files = filesOf(loaded);
  const compiled = Object.keys(files).filter((name) => /^\(.* test\)$/.test(name));
  const payloads = compiled.map((name) => JSON.parse(Buffer.from(files[name]!).toString()).payloads);
  return new Credentials({ files, secrets: {} }, loaded.plan).add("payloads", payloads);
}

/** Returns the command that creates or updates the Secret with these files. */
export function filesCommand(
  { namespace, files }: Pick<Job, "namespace" | "files">,
  secret: string,
  paths: readonly string[],
): string {
  const flags = paths.map((path) =>
    shellWord(`--from-file=${secretKeyOf(path)}=${posix.relative(`/${files.cwd}`, `/${path}`)}`),
  );
  const create = `kubectl -n ${namespace} create secret generic ${secret} ${flags.join(" ")}`;
  return `${create} --dry-run=client -o yaml | kubectl -n ${namespace} apply --server-side -f -`;
}

/**
 * `paths` are the files that have credentials. An error names the place of a credential, and never its value.
 * @throws LoadswarmError USAGE if the Job would show one
 */
export function checkNoCredentials(job: Job, paths: readonly string[]): void {
  const { name, namespace, args, variables = {}, patch, filesSecret } = job;
  const places = [
    ...Object.entries(variables).flatMap(([key, value]) =>
      credentialsIn(key, value).length > 0 ? [{ key, place: `the variable ${key}` }] : [],
    ),
    ...args.flatMap(placesIn),
    ...(new Found().addAll(patch).values.length > 0 ? [{ key: "NAME", place: "the file of --patch" }] : []),
  ];
  if (places.length > 0) {
    const literals = [...new Set(places.map(({ key }) => `--from-literal=${key}=VALUE`))].join(" ");
    throw usageError(
      `the Job would show a credential in ${[...new Set(places.map(({ place }) => place))].join(", ")}`,
      `Let the test read it as a variable, give --env-from ${name}-env instead, and create that Secret: kubectl -n ${namespace} create secret generic ${name}-env ${literals}`,
    );
  }
  if (paths.length === 0 || filesSecret !== null) return;
  throw usageError(
    `the Job's ConfigMap would show a credential or a private key in ${paths.join(", ")}`,
    `Add --files-from ${name}-files, and create that Secret: ${filesCommand(job, `${name}-files`, paths)}`,
  );
}

/** `key` is the name that the value could have in a Secret. */
function placesIn(arg: string): { key: string; place: string }[] {
  const [, flag, value = arg] = /^(--[\w-]+)=(.*)$/s.exec(arg) ?? [];
  const [, name = "", text = value] = (flag === "--env" || flag === "--header" ? PAIR.exec(value) : null) ?? [];
  if (credentialsIn(name, text).length === 0) return [];
  return [{ key: flag === "--env" ? name : "NAME", place: flag === undefined ? "the URL" : `${flag} ${name}`.trim() }];
}
