// Elements offer the properties of the DOM as methods, also from callbacks that send requests.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

const COMMON =
  "nodeName nodeType nodeValue id className classList lang childElementCount hasAttributes hasChildNodes innerHTML textContent toString namespaceURI isDefaultNamespace firstChild lastChild firstElementChild lastElementChild nextSibling previousSibling nextElementSibling previousElementSibling parentNode parentElement ownerDocument children childNodes";
const LINK =
  "href hash host hostname origin password pathname port protocol rel relList search text username target toString";
const METHODS = {
  h1: COMMON,
  circle: "nodeName namespaceURI isDefaultNamespace className classList firstElementChild",
  "#home": LINK,
  "a.more": LINK,
  "#far": LINK,
  "#bare": LINK,
  base: "href target",
  meta: "name content httpEquiv",
  link: "href relList crossOrigin media",
  style: "media type",
  script: "src async defer text",
  title: "text",
  "li.food": "value type",
  img: "src currentSrc alt width height useMap isMap crossOrigin",
  map: "name areas images",
  "#login": "action method enctype length elements noValidate autocomplete",
  "#search": "action method",
  "#user":
    "name value type maxLength required disabled checked form labels list formAction formMethod formEnctype formNoValidate",
  "#cancel": "type value formAction formMethod formTarget tabIndex",
  label: "htmlFor control form",
  fieldset: "name type elements form validity",
  "[name=drink]": "value type size length selectedIndex options selectedOptions multiple",
  "[name=sides]": "value type size selectedIndex",
  "[value=ice]": "value text label index selected disabled form",
  textarea: "value rows cols wrap type length",
  datalist: "options",
  progress: "value max position",
  meter: "min max low",
  output: "value htmlFor type",
  table: "caption tHead tFoot tBodies rows",
  "tbody tr": "cells rowIndex sectionRowIndex",
  "[colspan]": "cellIndex colSpan rowSpan",
  th: "scope abbr",
  video: "src controls loop preload textTracks",
  track: "kind src default",
};

function plain(value) {
  if (Array.isArray(value)) return value.map(plain).join("|");
  return value?.nodeName ? `<${value.nodeName()}>` : value;
}

export default function () {
  const doc = http.get(`${BASE}/page/index.html`).html();
  for (const [selector, methods] of Object.entries(METHODS)) {
    const element = doc.find(selector).get(0);
    report({ selector, ...Object.fromEntries(methods.split(" ").map((name) => [name, plain(element[name]())])) });
  }
  const body = doc.find("body").get(0);
  const heading = body.querySelector("h1");
  const id = heading.getAttributeNode("id");
  report({
    attribute: [
      id.name,
      id.value,
      id.localName(),
      id.prefix(),
      heading.attributes().class.value,
      heading.getAttribute("none"),
    ],
    found: [
      body.querySelectorAll("li"),
      body.getElementsByClassName("drink"),
      body.getElementsByTagName("em"),
      body.querySelector("none"),
    ].map(plain),
    compared: [
      body.contains(heading),
      body.contains(body),
      heading.isSameNode(doc.find("#top").get(0)),
      heading.isEqualNode(body),
      heading.matches(".big"),
    ],
    text: [
      heading.firstChild().nodeType(),
      heading.firstChild().nodeValue(),
      body.childNodes()[1].nodeType(),
      body.childNodes()[1].nodeValue(),
    ],
  });
  doc.find("img, script").each((index, element) => http.get(`${element.src()}?index=${index}`));
  report({ statuses: doc.find("link, area").map((_, link) => http.get(BASE + link.attr("href")).status) });
}
