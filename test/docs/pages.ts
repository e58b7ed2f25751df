// Finds the generators of the manual. They live with the tests because they need development dependencies.

import { readdirSync } from "node:fs";
import { read } from "../conventions/repository.ts";
import { VERSIONED_FILES } from "./version.ts";

/** Every `*-page.ts` in this folder is a page, or exports several as `PAGES`. `render` returns the current text. */
export interface Page {
  readonly FILE: string;
  render(): string;
}

export async function loadPages(): Promise<Page[]> {
  const generators = readdirSync(import.meta.dirname).filter((name) => name.endsWith("-page.ts"));
  const modules = await Promise.all(generators.map((name) => import(`./${name}`)));
  return [...modules.flatMap((module) => module.PAGES ?? module), ...VERSIONED_FILES];
}

/**
 * Returns the text of a page that is partly written by people. Each section replaces what stands between
 * `<!-- generated: NAME -->` and `<!-- end: NAME -->`.
 */
export function fillSections(file: string, sections: Record<string, string>): string {
  let text = read(file);
  for (const [name, content] of Object.entries(sections)) {
    const [open, close] = [`<!-- generated: ${name} -->`, `<!-- end: ${name} -->`];
    const [start, end] = [text.indexOf(open), text.indexOf(close)];
    if (start < 0 || end < start) throw new Error(`${file} has no section between ${open} and ${close}`);
    text = `${text.slice(0, start)}${open}\n\n${content.trim()}\n\n${text.slice(end)}`;
  }
  return text;
}

export function pageWith(file: string, sections: Record<string, string>): Page {
  return { FILE: file, render: () => fillSections(file, sections) };
}
