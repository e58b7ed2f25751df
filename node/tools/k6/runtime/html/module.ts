// Lists the exports of `k6/html`.

import { parseHTML } from "./selection.ts";

export const HTML_MODULE = { parseHTML: (html: string) => parseHTML(html) };
