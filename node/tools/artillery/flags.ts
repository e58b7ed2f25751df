// Defines loadswarm's flags for Artillery files. Artillery's --config and -e are renamed, as loadswarm uses both
// itself.

import { flag, type Place, type Values } from "../../loader/options/spec.ts";

export const ARTILLERY_OPTIONS = [
  flag("environment", "string", "NAME", "apply this entry of an Artillery file's config.environments"),
  flag("artillery-config", "string", "FILE", "merge this file into an Artillery file, as Artillery's --config does"),
  flag("overrides", "string", "JSON", "replace these parts of an Artillery file"),
  flag("variables", "string", "JSON", "set these config.variables of an Artillery file"),
  flag("scenario-name", "string", "NAME", "give all users of an Artillery file to this scenario"),
] as const;

/** A file of the test that is written in JavaScript or TypeScript, after its code has run. */
export interface TestModule {
  /** What it exports, as JSON. */
  readonly text: string;
  /** The environment variables and the files that its code has read. */
  readonly variables: readonly string[];
  readonly paths: readonly string[];
}

export type ArtilleryFlags = Partial<Values<{ options: typeof ARTILLERY_OPTIONS }>> &
  Place & {
    readonly target?: string | null;
    readonly "target-url"?: string | null;
    readonly include?: readonly string[];
    readonly "include-env"?: readonly string[];
    readonly "max-files-size"?: number | null;
    /** Each entry is NAME=VALUE, or the name of an environment as with Artillery's -e. */
    readonly env?: readonly string[];
    /** The modules among the files of the test, by their names, once they have been evaluated. */
    readonly modules?: ReadonlyMap<string, TestModule>;
    /** Set only by `loadswarm artillery`. That command evaluates `ensure` itself, so the plan gets no thresholds. */
    readonly command?: {
      /** Further Artillery files from the command line, which are merged into the first file. */
      readonly moreFiles: readonly string[];
      /** The `--payload` file. It replaces `config.payload.path` if the test has exactly one payload. */
      readonly payload: string | null;
      /** Set by `--solo`: run one virtual user and ignore `config.phases`. */
      readonly isSolo: boolean;
      /** If true, the file is converted to a plan, because the swarm has refused it as a script. */
      readonly isConverted?: boolean;
    };
  };
