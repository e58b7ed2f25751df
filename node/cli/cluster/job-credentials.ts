// Keeps credentials out of the manifest that `job` prints, because people commit it, and a ConfigMap is open to many.

import { posix } from "node:path";
import { isScalar, isSeq, parseAllDocuments, visit } from "yaml";
import { usageError } from "../../common/errors.ts";
import { shellWord } from "../../common/shell-word.ts";
import { ofPackedTables } from "../../engine/recording/credentials.ts";
import type { LoadedPlan } from "../../loader/files/plan-file.ts";
import { filesOf } from "../../loader/files/plan-files.ts";
import { type Mask, maskOf } from "../../plan/credentials/mask.ts";
import { credentialsOfFiles, credentialsOfPlan } from "../../plan/credentials/sources.ts";
import { Found } from "../../plan/credentials/values.ts";
import { certainInSetting, certainInText, hasCredentialInCode } from "./certain-credentials.ts";
import type { Job } from "./job-objects.ts";

const PRIVATE_KEY = /PRIVATE KEY-----[\s\\nr]*[\w+/]{20}|PRIVATE KEY-----\s*Proc-Type/;
const KEY_STORE = /\.(?:p12|pfx|jks|keystore)$/i;
const YAML_FILE = /\.ya?ml$/;
/** These files hold only settings or rows, and no labels, selectors or code. */
const SETTINGS_FILE = /(?:^|\/)\.env\.|\.(?:env|[ct]sv|properties)$/i;
/** Matches the value of a flag that is a variable or a header. */
const PAIR = /^([\w.-]+)(?:=|: *(?!\/\/))(.*)$/s;

/** Returns the key that a file has in the Secret of `--files-from`. */
export function secretKeyOf(path: string): string {
  return path.replace(/[^\w.-]/g, "_").slice(-253);
}

/** Returns the paths of the files that have a credential or a private key. */
export function filesWithCredentials(contents: ReadonlyMap<string, Buffer>, loaded: LoadedPlan): string[] {
  const mask = maskOfPlan(loaded);
  const ruleOf = (path: string) => (SETTINGS_FILE.test(path) ? certainInSetting : certainInText);
  // The files that are left out are those of packages, whose examples and tests often have made-up keys.
  return [...credentialsOfFiles(contents, ruleOf)].flatMap(([path, ofData]) => {
    const text = contents.get(path)!.toString();
    const isKey = KEY_STORE.test(path) || PRIVATE_KEY.test(text);
    const inData = YAML_FILE.test(path) ? (inYaml(text) ?? ofData) : ofData;
    return isKey || inData.length > 0 || hasCredentialInCode(text) || mask(text) !== text ? [path] : [];
  });
}

/** Returns null if the text is not YAML, as a template may not be. */
function inYaml(text: string): string[] | null {
  const documents = parseAllDocuments(text, { logLevel: "silent" });
  if (documents.some(({ errors }) => errors.length > 0)) return null;
  // The values are read from the syntax tree, where no alias can multiply them.
  const found = new Found(certainInText);
  for (const document of documents)
    visit(document, {
      Map(_, { items }) {
        const plain = (node: unknown): unknown =>
          isScalar(node) ? node.value : isSeq(node) ? node.items.map(plain) : null;
        found.addAll(Object.fromEntries(items.map(({ key, value }) => [plain(key), plain(value)])));
      },
    });
  return found.values;
}

/** A table may have no header, and get the names of its columns from the plan or from the `payloads` of a compiled test. */
function maskOfPlan(loaded: LoadedPlan): Mask {
  const files = filesOf(loaded);
  const compiled = Object.keys(files).filter((name) => /^\(.* test\)$/.test(name));
  const payloads = compiled.map((name) => JSON.parse(Buffer.from(files[name]!).toString()).payloads);
  const ofTables = [new Found().addAll([loaded.plan.data, payloads]).values, ...ofPackedTables(loaded.plan, files)];
  return maskOf([], [...credentialsOfPlan(loaded.plan, certainInText), ...ofTables.flat()]);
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
      certainInSetting(key, value).length > 0 ? [{ key, place: `the variable ${key}` }] : [],
    ),
    ...args.flatMap(placesIn),
    ...(new Found(certainInSetting).addAll(variablesOf(patch)).values.length > 0
      ? [{ key: "NAME", place: "the file of --patch" }]
      : []),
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

/** The rest of a patch has the names of objects, such as the `key` of a toleration or of a Secret. */
function variablesOf(patch: Job["patch"]): unknown[] {
  const { containers = [], initContainers = [] } = patch?.["spec"] ?? {};
  const variables = [containers, initContainers].flat().flatMap((container) => container?.env ?? []);
  return variables.map((variable) => ({ name: variable?.name, value: variable?.value }));
}

/** `key` is the name that the value could have in a Secret. */
function placesIn(arg: string): { key: string; place: string }[] {
  const [, flag, value = arg] = /^(--[\w-]+)=(.*)$/s.exec(arg) ?? [];
  const [, name = "", text = value] = (flag === "--env" || flag === "--header" ? PAIR.exec(value) : null) ?? [];
  if (certainInSetting(name, text).length === 0) return [];
  return [{ key: flag === "--env" ? name : "NAME", place: flag === undefined ? "the URL" : `${flag} ${name}`.trim() }];
}
