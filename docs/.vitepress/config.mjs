// Builds the manual as a site. The pages are written for the repository, so this adapts the site to them.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

const DOCS = dirname(import.meta.dirname);
const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: name, GITHUB_SHA: commit, DOCS_BASE: base = "/" } = process.env;
const REPOSITORY = server && name ? `${server}/${name}/blob/${commit ?? "HEAD"}` : null;

/** @param {string} page */
function entryOf(page) {
  return { text: /^# (.*)/m.exec(readFileSync(join(DOCS, `${page}.md`), "utf8"))[1], link: `/${page}` };
}

/**
 * A folder of the same name holds a page's subpages.
 * @param {string} page
 */
function withSubpages(page) {
  if (!existsSync(join(DOCS, page))) return entryOf(page);
  const items = readdirSync(join(DOCS, page)).map((file) => entryOf(`${page}/${file.replace(/\.md$/, "")}`));
  const own = existsSync(join(DOCS, `${page}.md`)) ? entryOf(page) : { text: "Decisions" };
  return { ...own, collapsed: true, items };
}

/** The index lists the pages by task, each task under a heading. */
const sidebar = readFileSync(join(DOCS, "index.md"), "utf8")
  .split(/^## /m)
  .slice(1)
  .map((section) => ({
    text: section.slice(0, section.indexOf("\n")),
    items: [...section.matchAll(/^- \[.*?\]\((.*?)(?:\.md)?\)/gm)].map(([, page]) => withSubpages(page)),
  }));

/** A link to a file that exists and is no page leads to the repository. Without one, only its text is shown. */
function linkToRepository({ tokens, env }) {
  const links = tokens.flatMap((token) => token.children ?? []).filter(({ type }) => type.startsWith("link_"));
  for (const [i, link] of links.entries()) {
    const [href, anchor] = link.attrGet("href")?.split("#") ?? [];
    if (!href || href.includes(":") || env.path === undefined) continue;
    const target = join(dirname(env.path), href);
    if (!existsSync(target) || (target.startsWith(DOCS) && target.endsWith(".md"))) continue;
    const place = `${relative(dirname(DOCS), target)}${anchor ? `#${anchor}` : ""}`;
    if (REPOSITORY !== null) link.attrSet("href", `${REPOSITORY}/${place}`);
    else for (const token of [link, links[i + 1]]) Object.assign(token, { type: "text", content: "" });
  }
}

export default {
  title: "loadswarm",
  description: "A load tester made of identical agents, with no orchestrator.",
  base,
  srcExclude: [".vitepress/**"],
  markdown: {
    // The pages have no HTML, and their braces are loadswarm's templates.
    html: false,
    attrs: { disable: true },
    // These are the anchors that GitHub makes.
    anchor: {
      slugify: (text) =>
        text
          .toLowerCase()
          .replace(/[^\w -]/g, "")
          .replaceAll(" ", "-"),
    },
    config(markdown) {
      markdown.core.ruler.push("repository", linkToRepository);
      const render = markdown.renderer.render.bind(markdown.renderer);
      markdown.renderer.render = (...all) => `<div v-pre>${render(...all)}</div>`;
    },
  },
  themeConfig: { sidebar, search: { provider: "local" }, outline: [2, 3] },
};
