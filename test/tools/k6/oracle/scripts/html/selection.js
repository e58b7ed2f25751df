// A Selection moves through a document as in jQuery.

import { parseHTML } from "k6/html";
import { report } from "../lib/report.js";

const source = open("../data/page.html");
const names = (selection) =>
  selection
    .get()
    .map((node) => `${node.nodeName()}:${node.textContent().slice(0, 6)}`)
    .join("|");

export default function () {
  const doc = parseHTML(source);
  const items = doc.find("#menu li");
  const cake = items.eq(1);
  const selections = {
    add: doc.find(".food").add("title"),
    children: doc.find("ul").children(".drink"),
    closest: doc.find("em, li").closest("h1, ul"),
    contents: items.last().contents(),
    end: items.first().end(),
    eq: items.eq(-2),
    beyond: items.eq(9),
    filter: items.filter(".drink"),
    filterBy: items.filter((index) => index > 1),
    filterIn: items.filter(cake),
    findIn: doc.find(cake),
    has: items.has("br"),
    next: items.next(),
    nextIf: items.next(".drink"),
    nextAll: cake.nextAll(),
    nextUntil: items.first().nextUntil("#last"),
    nextUntilIf: items.first().nextUntil("#last", ".food"),
    not: items.not(".drink"),
    notBy: items.not((index) => index === 0),
    parent: items.parent(),
    parents: cake.parents(),
    parentsUntil: cake.parentsUntil("html"),
    prev: cake.prev(),
    prevAll: items.last().prevAll(),
    prevUntil: items.last().prevUntil(cake),
    siblings: cake.siblings(),
    slice: items.slice(1, 3),
    rest: items.slice(2),
  };
  const selectors = [
    "li:nth-child(2n+1)",
    "ul > li + li",
    "a[href^='/']",
    "li:contains('cake')",
    'h1:containsOwn("menu")',
    "li:not(.drink)",
    "ul:has(br)",
    "input:checked",
    "LI.sweet",
    "template b",
    "svg circle",
    "td:last-child",
    "[name=user]",
    "li:matches(^C(a|o)\\w+e$)",
    "h1:matchesOwn(day)",
    "body :haschild(br)",
    "li[",
    "",
  ];
  const heading = doc.find("h1");
  report({
    ...Object.fromEntries(Object.entries(selections).map(([name, selection]) => [name, names(selection)])),
    sizes: Object.fromEntries(selectors.map((selector) => [selector, doc.find(selector).size()])),
    attr: [heading.attr("id"), heading.attr("none"), heading.attr("none", "fallback"), doc.find("none").attr("id")],
    data: ["count", "price", "userName", "user-name", "on", "list", "none", "missing"].map((key) => heading.data(key)),
    dataKeys: Object.keys(heading.data()).sort(),
    html: ["ul", "head", "script", "textarea", "none"].map((selector) => doc.find(selector).html()),
    whole: parseHTML("<!doctype html><p>a<table><td>b").html(),
    text: [items.text(), doc.find("title").text(), doc.find("none").text()],
    is: [items.is(".food"), items.is("p"), items.is(cake), items.is((index) => index === 3)],
    index: [cake.index(), items.index(cake), cake.index("li")],
    get: [items.get(-1).id(), items.get(9)],
    map: items.map((index, item) => `${index}${item.text()}`),
    toArray: items.toArray().map((item) => item.attr("class")),
  });
}
