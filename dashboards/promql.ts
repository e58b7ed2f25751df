// Has the small pieces of PromQL with which queries turn values and labels into the texts that panels show.

/** Gives every series of `expr` a label with a fixed text. */
export const withLabel = (expr: string, label: string, text: string): string =>
  `label_replace(${expr}, "${label}", "${text}", "", "")`;

/** Gives every series of `expr` a label that joins the texts of the labels `parts`. */
export const withJoined = (expr: string, label: string, separator: string, ...parts: readonly string[]): string =>
  `label_join(${expr}, "${label}", "${separator}", ${parts.map((part) => `"${part}"`).join(", ")})`;

/**
 * Sets a label from the groups of a regular expression. `template` refers to them as `$1`, whose dollar sign is escaped
 * here so that Grafana does not take it for a variable.
 */
export const withMatch = (expr: string, label: string, template: string, source: string, regex: string): string =>
  `label_replace(${expr}, "${label}", "${template.replaceAll("$", "\\x24")}", "${source}", "${regex}")`;

/** This query has a result if a variable has the given value. */
export const equals = (variable: string, value: string): string =>
  `(${withLabel("vector(1)", "value", `\${${variable}}`)} and ${withLabel("vector(1)", "value", value)})`;
