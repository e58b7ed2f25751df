// Writes the Markdown that the generators of the manual share.

export const code = (value: unknown): string => `\`${String(value)}\``;

export function table(columns: readonly string[], rows: readonly (readonly string[])[]): string {
  return [columns, columns.map(() => "---"), ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`)
    .join("\n");
}

/** Formats the flags and URLs in a help text as code. What is code already is left alone. */
function formatted(text: string): string {
  return text.replace(/`.*?`|(?:keygen )?--[a-z-]+|http:\/\/[^\s;]+/g, (part) => (part[0] === "`" ? part : code(part)));
}

export function sentence(text: string): string {
  return `${formatted(text[0]!.toUpperCase() + text.slice(1))}.`;
}

export function listOf(items: readonly string[]): string {
  return new Intl.ListFormat("en-GB").format(items);
}
