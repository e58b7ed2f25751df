// Defines the form that the console shows for the locustfile of `loadswarm locust`.

/** An option that the locustfile has added to Locust's parser. */
export interface OwnOption {
  /** The attribute name of the option's value in Locust's `parsed_options`. */
  readonly dest: string;
  readonly flag: string;
  readonly help: string;
  readonly value: unknown;
  readonly isDefault: boolean;
  readonly choices: readonly unknown[];
  readonly isInForm: boolean;
  readonly isSecret: boolean;
}

/** The fields are named after the flags of `loadswarm publish`. An empty string means that the field is not set. */
export type LocustFields = Readonly<Record<"vus" | "spawn-rate" | "target" | "duration", string>>;

/** The response of GET /api/v1/locustfile. */
export interface LocustForm {
  readonly files: readonly string[];
  readonly fields: LocustFields;
  readonly hasShape: boolean;
  readonly classes: readonly string[];
  readonly options: readonly OwnOption[];
}

/** The body of POST /api/v1/locustfile. */
export interface FilledLocustForm {
  readonly fields: LocustFields;
  readonly classes: readonly string[];
  /** The option values that the user has changed, keyed by `OwnOption.dest`. */
  readonly options: Readonly<Record<string, unknown>>;
}

export interface LocustFormHandler {
  readonly form: LocustForm;
  /** Resolves to the id of the run. @throws LoadswarmError */
  start(filled: FilledLocustForm): Promise<string>;
}
