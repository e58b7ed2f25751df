// Lists the methods that the elements of each HTML tag have besides those of Element.

import { isTag } from "domhandler";
import { Element, nodeOf, pageOf } from "./element.ts";
import { valueOrContent } from "./forms.ts";
import {
  above,
  allBelow,
  below,
  flags,
  integers,
  keywords,
  LINK_PARTS,
  many,
  one,
  position,
  type Properties,
  resolve,
  texts,
  urls,
  withAttribute,
  words,
} from "./properties.ts";
import { attribute, childNodes, matching, type Node, textOf } from "./tree.ts";

const has = (node: Node | undefined, name: string): boolean => attribute(node, name) !== undefined;
const child = (tag: string) => one((node) => childNodes(node).find(matching(tag)));
const selectedOptions = (node: Node): Node[] => below(node, "option[selected]");

function formOf(node: Node): Node | undefined {
  return above(node, "form") ?? withAttribute(node, "*", "id", attribute(node, "form"))[0];
}

/** Returns a form attribute such as `action`. The button's own `formaction` and the like take priority. */
function formSetting(node: Node, name: string): string | undefined {
  return attribute(node, `form${name}`) ?? attribute(formOf(node), name);
}

function progressMax(node: Node): number {
  const max = Number.parseFloat(attribute(node, "max") ?? "");
  return max >= 0 ? max : 1;
}

function progress(node: Node, fallback: number): number {
  const value = Number.parseFloat(attribute(node, "value") ?? "");
  return value >= 0 ? value / progressMax(node) : fallback;
}

const form = one(formOf);
const labels = many((node) => {
  const around = above(node, "label");
  return [...new Set([...(around ? [around] : []), ...withAttribute(node, "label", "for", attribute(node, "id"))])];
});

const URL_ENCODED = "application/x-www-form-urlencoded";
const OTHER_ENCODINGS = "multipart/form-data text/plain";
const CONTROLS = "input,select,button,textarea";
const AUTOCOMPLETE = keywords("autocomplete", "on", "off");
const CROSS_ORIGIN = keywords("crossOrigin", undefined, "anonymous use-credentials");
const REFERRER_POLICY = keywords(
  "referrerPolicy",
  "",
  "no-referrer no-referrer-when-downgrade origin origin-when-cross-origin unsafe-url",
);

const HYPERLINK: Properties = {
  ...LINK_PARTS,
  ...REFERRER_POLICY,
  ...texts("accessKey download hrefLang rel target type"),
  ...urls("href toString:href"),
  ...words("relList:rel"),
  text: textOf,
};

const MEDIA: Properties = {
  ...CROSS_ORIGIN,
  ...flags("autoplay controls defaultMuted:muted loop muted"),
  ...keywords("preload", "auto", "metadata none"),
  ...texts("currentSrc:src mediaGroup"),
  ...urls("src"),
  textTracks: allBelow("track"),
};

const FORM_FIELD: Properties = {
  ...flags("autofocus disabled"),
  ...integers("tabIndex"),
  ...texts("accessKey name"),
  form,
  labels,
  formAction: (node, page) => resolve(formSetting(node, "action") ?? "", page),
  formEnctype: (node) =>
    OTHER_ENCODINGS.split(" ").find((type) => type === formSetting(node, "enctype")) ?? URL_ENCODED,
  formMethod: (node) => (formSetting(node, "method")?.toLowerCase() === "post" ? "post" : "get"),
  formNoValidate: (node) => formSetting(node, "novalidate") !== undefined,
  formTarget: (node) => formSetting(node, "target") ?? "",
};

const EDIT = texts("cite datetime");
const TABLE_SECTION: Properties = { rows: allBelow("tr") };
const TABLE_CELL = { ...integers("colSpan rowSpan", 1), ...texts("headers"), cellIndex: position("tr", "th,td") };

const FORM_TAGS: Readonly<Record<string, Properties>> = {
  button: { ...FORM_FIELD, ...keywords("type", "submit", "button menu reset"), value: valueOrContent },
  datalist: { options: allBelow("option") },
  fieldset: {
    ...flags("disabled"),
    ...texts("name"),
    form,
    elements: allBelow(CONTROLS),
    type: () => "fieldset",
    validity: () => undefined,
  },
  form: {
    ...AUTOCOMPLETE,
    ...flags("noValidate"),
    ...keywords("enctype encoding:enctype", URL_ENCODED, OTHER_ENCODINGS),
    ...keywords("method", "get", "post"),
    ...texts("acceptCharset:accept-charset name target"),
    ...urls("action"),
    elements: allBelow(`${CONTROLS},fieldset`),
    length: (node) => below(node, `${CONTROLS},fieldset`).length,
  },
  input: {
    ...FORM_FIELD,
    ...AUTOCOMPLETE,
    ...flags("checked defaultChecked:checked multiple readonly required"),
    ...integers("maxLength", -1),
    ...integers("size"),
    ...keywords(
      "type",
      "text",
      "button checkbox color date datetime-local email file hidden image month number password radio range reset search submit tel time url week",
    ),
    ...texts("accept alt defaultValue:value dirName height max min pattern placeholder step value width"),
    ...urls("src"),
    list: one((node) =>
      ["button", "checkbox", "file", "hidden", "radio"].includes(attribute(node, "type") ?? "")
        ? undefined
        : withAttribute(node, "datalist", "id", attribute(node, "list"))[0],
    ),
  },
  keygen: {
    ...flags("autofocus disabled"),
    ...keywords("keytype", "RSA", "DSA EC"),
    ...texts("challenge name"),
    form,
    labels,
    type: () => "keygen",
  },
  label: {
    ...texts("htmlFor:for"),
    form,
    control: one((node) => withAttribute(node, "*", "id", attribute(node, "for"))[0]),
  },
  legend: { ...texts("accessKey"), form },
  meter: { ...integers("high low max min optimum"), labels },
  optgroup: { ...flags("disabled"), ...texts("label") },
  option: {
    ...flags("defaultSelected:selected selected"),
    disabled: (node) => has(node, "disabled") || has(above(node, "optgroup"), "disabled"),
    form: one((node) => formOf(above(node, "select") ?? node)),
    index: position("select,datalist", "option", 0),
    label: (node) => attribute(node, "label") ?? textOf(node),
    text: textOf,
    value: valueOrContent,
  },
  output: { ...texts("htmlFor:for name"), form, labels, defaultValue: textOf, type: () => "output", value: textOf },
  progress: { labels, max: progressMax, position: (node) => progress(node, -1), value: (node) => progress(node, 0) },
  select: {
    ...flags("autofocus disabled multiple required"),
    ...integers("tabIndex"),
    ...texts("name"),
    form,
    labels,
    length: (node) => below(node, "option").length,
    options: allBelow("option"),
    selectedIndex: (node) => below(node, "option").findIndex((option) => has(option, "selected")),
    selectedOptions: many(selectedOptions),
    size: (node) => (has(node, "multiple") ? 4 : 1),
    type: (node) => (has(node, "multiple") ? "select-multiple" : "select"),
    value: (node) => valueOrContent(selectedOptions(node)[0]),
  },
  textarea: {
    ...AUTOCOMPLETE,
    ...flags("readOnly required"),
    ...integers("cols maxLength rows tabIndex"),
    ...keywords("autocapitalize", "sentences", "characters none off words"),
    ...keywords("wrap", "soft", "hard off"),
    ...texts("accessKey defaultValue:value placeholder value"),
    form,
    labels,
    length: (node) => Buffer.byteLength(attribute(node, "value") ?? ""),
    type: () => "textarea",
  },
};

const TAGS: Readonly<Record<string, Properties>> = {
  ...FORM_TAGS,
  a: HYPERLINK,
  area: HYPERLINK,
  audio: MEDIA,
  base: { ...texts("target"), href: (node, page) => resolve(attribute(node, "href") ?? "", page) },
  canvas: integers("height width", 150),
  col: { span: (node) => Math.max(1, Number.parseInt(attribute(node, "span") ?? "") || 1) },
  data: texts("value"),
  del: EDIT,
  embed: texts("height src type width"),
  iframe: { ...REFERRER_POLICY, ...flags("allowfullscreen"), ...texts("height name width"), ...urls("src") },
  img: {
    ...CROSS_ORIGIN,
    ...REFERRER_POLICY,
    ...flags("isMap"),
    ...integers("height width"),
    ...texts("alt name sizes srcset useMap"),
    ...urls("currentSrc:src src"),
  },
  ins: EDIT,
  li: { ...integers("value"), ...keywords("type", "", "1 a A i I circle disc square") },
  link: {
    ...CROSS_ORIGIN,
    ...REFERRER_POLICY,
    ...texts("hreflang media rel target type"),
    ...urls("href"),
    ...words("relList:rel"),
  },
  map: {
    ...texts("name"),
    areas: allBelow("area"),
    images: many((node) => withAttribute(node, "img,object", "usemap", `#${attribute(node, "id")}`)),
  },
  meta: { ...keywords("httpEquiv:http-equiv", "content-type", "default-style refresh"), ...texts("content name") },
  object: {
    ...flags("typeMustMatch"),
    ...integers("tabIndex"),
    ...texts("height name type useMap width"),
    ...urls("data"),
    form,
  },
  ol: { ...flags("reversed"), ...integers("start"), ...keywords("type", "1", "a A i I") },
  param: texts("name value"),
  pre: texts("name value"),
  quote: texts("cite"),
  script: { ...flags("async defer noModule"), ...texts("charset crossOrigin type"), ...urls("src"), text: textOf },
  source: { ...texts("keySystem media sizes srcset type"), ...urls("src") },
  style: { ...texts("media"), ...texts("type", "text/css") },
  table: {
    ...TABLE_SECTION,
    ...flags("sortable"),
    caption: child("caption"),
    tBodies: allBelow("tbody"),
    tFoot: child("tfoot"),
    tHead: child("thead"),
  },
  tbody: TABLE_SECTION,
  td: TABLE_CELL,
  tfoot: TABLE_SECTION,
  th: { ...TABLE_CELL, ...flags("sorted"), ...keywords("scope", "", "col colgroup row rowgroup"), ...texts("abbr") },
  thead: TABLE_SECTION,
  time: texts("datetime"),
  title: { text: textOf },
  tr: {
    cells: allBelow("th,td"),
    rowIndex: position("table", "tr"),
    sectionRowIndex: position("thead,tbody,tfoot", "tr"),
  },
  track: {
    ...flags("default"),
    ...keywords("kind", "subtitle", "captions chapters descriptions metadata"),
    ...texts("label srclang"),
    ...urls("src"),
  },
  ul: texts("type"),
  video: MEDIA,
};

function classWith(properties: Properties): typeof Element {
  class TagElement extends Element {}
  for (const [name, read] of Object.entries(properties)) {
    Object.defineProperty(TagElement.prototype, name, {
      value(this: Element): unknown {
        return read(nodeOf(this), pageOf(this));
      },
    });
  }
  return TagElement;
}

const CLASSES = new Map(Object.entries(TAGS).map(([tag, properties]) => [tag, classWith(properties)]));

export function elementClassOf(node: Node): typeof Element {
  return (isTag(node) ? CLASSES.get(node.name) : undefined) ?? Element;
}
