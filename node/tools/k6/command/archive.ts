// `loadswarm k6 archive` packs a script with its modules, files and options into a file that k6 can run too.

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, resolve, sep } from "node:path";
import { unguarded } from "../../../cli/output/guarded-stream.ts";
import { checkFiles } from "../../../cli/output/output-files.ts";
import { printWarning, warn } from "../../../cli/warnings.ts";
import { fileReason } from "../../../common/file-errors.ts";
import type { Io } from "../../../common/io.ts";
import { type ArchiveContent, pack } from "../loader/archive.ts";
import { download } from "../loader/compile/download.ts";
import { namingScript } from "../loader/load-script.ts";
import { allOptions, type Warn } from "../loader/options/combine.ts";
import { refuseConflicts } from "../loader/options/scenarios.ts";
import { asK6Writes, withDefaults } from "../plan/options.ts";
import { CommandLineError } from "./errors.ts";
import { K6_VERSION } from "./flags.ts";
import { withScript } from "./open-script.ts";
import type { Settings } from "./settings.ts";

export async function archive(source: string, settings: Settings, io: Io): Promise<void> {
  const file = settings.flag("archive-out").at(-1) ?? "archive.tar";
  for (const flag of ["local-ips", "console-output", "no-thresholds", "summary-export", "summary-mode", "no-summary"])
    if (settings.flag(flag).length > 0) warn(`--${flag} is not kept in an archive; give it to the run`, io);
  const { content, inputs } = await contentOf(source, settings, io);
  checkFiles([{ flag: "--archive-out", file }], [source, settings.config.file, ...inputs], io);
  const bytes = await pack(
    settings.flag("exclude-env-vars").at(-1) === "true" ? { ...content, env: {} } : content,
    K6_VERSION,
  );
  if (file === "-") return void unguarded(io.stdout).write(bytes);
  try {
    writeFileSync(file, bytes);
  } catch (error) {
    throw new CommandLineError(`cannot write ${file}: ${fileReason(error, "write")}`, "", error);
  }
}

function contentOf(source: string, settings: Settings, io: Io): Promise<{ content: ArchiveContent; inputs: string[] }> {
  const files = new Map<string, Uint8Array>();
  const fetchUrl = async (url: string): ReturnType<typeof download> => {
    const module = await download(url);
    files.set(url, Buffer.from(module.text));
    return module;
  };
  const warnOf: Warn = (message) => printWarning({ file: source, message }, io);
  return withScript(
    source,
    settings,
    io,
    ({ sources, env, files: modules, opened }, { file, loadOptions: { archive: earlier, text } }) => {
      const options = namingScript(source, () => {
        const all = allOptions(sources, warnOf);
        // Refuse conflicting options now, instead of when the archive is run.
        refuseConflicts(all);
        return asK6Writes(withDefaults(all));
      });
      if (earlier !== undefined) return { content: { ...earlier, options, env }, inputs: [] };
      const entry = resolve(file);
      const inputs = [...modules, ...modules.flatMap(manifestsOf), ...opened.paths].filter((path) => path !== entry);
      for (const path of inputs) files.set(path, readFileSync(path));
      return { content: { entry, script: text ?? readFileSync(entry), options, env, files }, inputs };
    },
    { fetchUrl },
  );
}

/** For a file in node_modules, returns the package.json files in its parent folders. Resolving imports needs them. */
function manifestsOf(path: string): string[] {
  const folder = dirname(path);
  if (!folder.includes(`${sep}node_modules${sep}`)) return [];
  return [...[join(folder, "package.json")].filter(existsSync), ...manifestsOf(folder)];
}
