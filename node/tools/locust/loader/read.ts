// Reads a locustfile, or a plan with the key `locust`.

import { statSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { CodeSize } from "../../../common/code-limits.ts";
import { LoadswarmError, usageError } from "../../../common/errors.ts";
import { exists } from "../../../common/exists.ts";
import { readBlob } from "../../../loader/files/blobs.ts";
import type { Input } from "../../../loader/files/input.ts";
import { parseOrThrow } from "../../../loader/files/plan-file.ts";
import { filesIn, matching, planNameOf } from "../../../loader/files/project-files.ts";
import { variablesOf } from "../../../loader/options/checks.ts";
import type { SourceValues } from "../../../loader/options/source-options.ts";
import type { Context, Reader } from "../../../loader/source.ts";
import { FOREVER, isForever } from "../../../plan/syntax/forever.ts";
import { formatDuration } from "../../../plan/syntax/units.ts";
import { isLocustfile } from "../plan/file-name.ts";
import { settingsOf } from "../plan/types.ts";
import { classWarnings } from "./class-mix.ts";
import { inspect, type Inspection, type Written } from "./inspection.ts";
import { settingsOf as settingsOfOptions } from "./options.ts";
import { type Draft, noMasterWarning, planOf } from "./plan.ts";

/** These flags change requests, so they cannot apply to a locustfile. Each value is a hint on what to do instead. */
const NOT_FOR_LOCUST = {
  rate: "Locust runs users. Give --vus, and pace them with wait_time in the file.",
  tag: "Name the requests in the file, with name=.",
  insecure: "Set self.client.verify = False in on_start, or insecure = True in a FastHttpUser.",
  proxy: "Set self.client.proxies in on_start.",
} as const;

export const read: Reader = async (input, context) => {
  const { options, origin } = context;
  context.needScripts();
  for (const [flag, hint] of Object.entries(NOT_FOR_LOCUST))
    if ([options[flag as keyof typeof NOT_FOR_LOCUST] ?? []].flat().some(Boolean))
      throw usageError(`--${flag} cannot be used with a locustfile`, hint);
  const isPlan = !isLocustfile(input.name);
  const written = isPlan ? documentOf(input, context) : { name: planNameOf(input.name, "locustfile"), locust: {} };
  const folder = dirname(resolve(input.name));
  const files = [written.locust.file ?? basename(input.name)].flat().map((file) => resolve(folder, file));
  for (const file of files) {
    const named = isPlan ? file : input.name;
    if (exists(file)) new CodeSize().add(named, statSync(file).size);
    readBlob(file, "Give the path of a locustfile.", undefined, named);
  }
  const ownHost = options.target ?? written.locust.host ?? (written["target"] as string | undefined);
  const settled = (configured: Written): Written => {
    const host = ownHost ?? configured.host ?? options["target-url"];
    const both = { ...configured, ...written.locust };
    if (configured["options"]) both["options"] = { ...configured["options"], ...(written.locust["options"] as object) };
    return { ...both, ...overridesOf(options, both), ...(host && { host }), file: files };
  };
  const locust = settled({});
  // The settings are checked before the user's code runs.
  const { plan } = parseOrThrow(JSON.stringify({ name: written["name"], locust }), input.shownName, null);
  const cwd = origin === "agent" ? folder : process.cwd();
  // Include every uploaded file, because the user uploaded it for the test.
  const included =
    origin === "upload"
      ? filesIn(cwd)
      : [...matching(locust.include ?? [], folder), ...matching(options.include ?? [], cwd)];
  const given = [...Object.keys({ ...written.locust, ...overridesOf(options, {}) }), ...(ownHost ? ["host"] : [])];
  const inspection = await inspect(files, settingsOf(plan), cwd, context, origin === "user" ? given : undefined);
  if (inspection.shape !== null && Object.keys(overridesOf(options, {})).some((key) => key !== "env"))
    context.warn("the file's LoadTestShape decides the number of users, so --vus and --spawn-rate may have no effect");
  const loaded = planOf(inspection, {
    document: { ...written, locust: settled(configuredOf(inspection, context)) },
    cwd,
    included,
    hostFlag: "--target",
    options,
    shell: origin === "user" ? context.env : undefined,
  });
  for (const warning of classWarnings(inspection, loaded.plan, options.factor ?? undefined)) context.warn(warning);
  const unfollowed = origin === "user" ? null : noMasterWarning(loaded);
  if (unfollowed !== null) context.warn(unfollowed);
  const inputs = isPlan && input.name !== "-" ? [input.name, ...loaded.files] : loaded.files;
  return { loaded: { ...loaded, files: inputs }, document: JSON.parse(loaded.document) };
};

/** Returns the settings that Locust's configuration files and `LOCUST_*` variables make. */
function configuredOf({ configured, shape }: Inspection, { warn }: Context): Written {
  if (configured === undefined) return {};
  const { options, ownOptions } = configured;
  if (options.csv_prefix ?? options.html_file ?? options.json_file)
    warn("Locust's configuration names files for its results, which only `loadswarm locust` writes");
  const { users, spawnRate, options: passedOn, ...rest } = settingsOfOptions(options, ownOptions, shape !== null);
  return {
    ...rest,
    ...(options.num_users !== undefined && { users }),
    ...((options.spawn_rate ?? options.hatch_rate) !== undefined && { spawnRate }),
    ...(Object.keys(passedOn as object).length > 0 && { options: passedOn }),
  };
}

function documentOf(input: Input, { options, env }: Context): Draft["document"] {
  const { document } = parseOrThrow(input.text(), input.name, null, null, variablesOf(options, env));
  const { files: _ofLoadedPlan, ...written } = JSON.parse(document);
  if (!Array.isArray(written.target)) return written;
  const hint = "Locust has one host. Give each user class an attribute host for more.";
  throw new LoadswarmError("PLAN_INVALID", `${input.shownName}: the target of a locustfile cannot be a list`, hint);
}

function overridesOf(options: SourceValues, written: Written): Written {
  const { vus = null, "spawn-rate": spawnRate = null, duration = null, env = [] } = options;
  return {
    ...(vus !== null && { users: vus, spawnRate: spawnRate ?? written["spawnRate"] ?? vus }),
    ...(duration !== null && { duration: isForever(duration) ? FOREVER : formatDuration(duration) }),
    ...(env.length > 0 && { env: { ...written.env, ...variablesOf({ env }, {}) } }),
  };
}
