// Builds the manual as a site. The pages are written for the repository, so this adapts the site to them.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

const DOCS = dirname(import.meta.dirname);
const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: name, GITHUB_SHA: commit, DOCS_BASE: base = "/" } = process.env;
const VERSION = JSON.parse(readFileSync(join(DOCS, "../package.json"), "utf8")).version;
const LOGO =
  "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 24 24' fill='%232f81f7'%3E" +
  "%3Ccircle cx='12' cy='6' r='5'/%3E%3Ccircle cx='5' cy='18' r='5'/%3E%3Ccircle cx='19' cy='18' r='5'/%3E%3C/svg%3E";
const REPOSITORY = server && name ? `${server}/${name}/blob/${commit ?? "HEAD"}` : null;

/** @param {string} page */
function entryOf(page) {
  return { text: /^# (.*)/m.exec(readFileSync(join(DOCS, `${page}.md`), "utf8"))[1], link: `/${page}` };
}

/**
 * A folder of the same name holds a page's subpages, which are in the order of the page's table of them.
 * @param {string} page
 */
function withSubpages(page) {
  if (!existsSync(join(DOCS, page))) return entryOf(page);
  const text = readFileSync(join(DOCS, `${page}.md`), "utf8");
  const items = readdirSync(join(DOCS, page))
    .toSorted((a, b) => text.indexOf(`/${a})`) - text.indexOf(`/${b})`))
    .map((file) => entryOf(`${page}/${file.replace(/\.md$/, "")}`));
  return { ...entryOf(page), collapsed: true, items };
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

/** Gives each cell the heading of its column, which style.css shows where a table's rows are stacked. */
function labelCells({ tokens }) {
  let [headings, column] = [[], 0];
  for (const [i, token] of tokens.entries()) {
    if (token.type === "table_open") headings = [];
    if (token.type === "tr_open") column = 0;
    if (token.type === "th_open") headings.push(tokens[i + 1].children.map(({ content }) => content).join(""));
    if (token.type === "td_open") token.attrSet("data-heading", headings[column++]);
  }
}

/** Wraps each task of the home page, which is a heading and a list, so that style.css can set them in columns. */
function boxTasks(state) {
  if (state.env.relativePath !== "index.md") return;
  const tag = (nesting) => Object.assign(new state.Token("task", "section", nesting), { block: true });
  state.tokens = state.tokens.flatMap((token) => {
    if (token.type === "heading_open" && token.tag === "h2") return [tag(1), token];
    return token.type === "bullet_list_close" ? [token, tag(-1)] : [token];
  });
}

/** People search with whole questions. These functions are sent to the browser as text, so they can use nothing else. */
const miniSearch = {
  options: {
    processTerm(term) {
      const common = /^(an?|and|are|be|can|do|does|for|from|how|i|in|is|it|my|not|of|on|the|to|what|when|why|with)$/i;
      return common.test(term) ? null : term.toLowerCase().replace(/(?<=\w\w[^s])s$/, "");
    },
  },
  searchOptions: {
    fuzzy: (term) => (term.length > 5 ? 0.2 : false),
    prefix: (term) => term.length > 2,
    boost: { title: 3, text: 2, titles: 1 },
    boostDocument: (id) => (id.includes("/troubleshooting") ? 1.5 : 1),
  },
};

export default {
  title: "loadswarm",
  description: "A load tester made of identical agents, with no orchestrator.",
  base,
  head: [
    ["link", { rel: "icon", href: LOGO }],
    ["style", {}, readFileSync(join(DOCS, ".vitepress/style.css"), "utf8")],
  ],
  srcExclude: [".vitepress/**", "internals/**"],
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
      // Without HTML, the comments around generated parts would be shown as text.
      markdown.core.ruler.before("block", "comments", (state) => {
        state.src = state.src.replace(/^<!--.*-->$/gm, "");
      });
      markdown.core.ruler.push("repository", linkToRepository);
      markdown.core.ruler.push("cells", labelCells);
      markdown.core.ruler.push("tasks", boxTasks);
      const render = markdown.renderer.render.bind(markdown.renderer);
      markdown.renderer.render = (...all) => `<div v-pre>${render(...all)}</div>`;
    },
  },
  transformPageData(page) {
    if (page.relativePath === "index.md")
      Object.assign(page.frontmatter, { pageClass: "front", sidebar: false, aside: false, next: false });
  },
  themeConfig: {
    logo: LOGO,
    nav: [
      { text: "Start", link: "/start" },
      { text: `Version ${VERSION}`, link: "/install" },
    ],
    sidebar,
    search: { provider: "local", options: { miniSearch } },
    outline: [2, 3],
  },
};
