// submitForm() and clickLink() send what a page asks for.

import http from "k6/http";
import { attempt, BASE, report } from "../lib/report.js";

export default function () {
  const page = http.get(`${BASE}/page/index.html`);
  page.submitForm({ fields: { sides: "none" } });
  page.submitForm({
    formSelector: "#login",
    fields: { user: "ada", sides: "ice", extra: "1" },
    submitSelector: "#cancel",
    params: { headers: { "X-Form": "1" } },
  });
  page.submitForm({ formSelector: "#search", fields: { page: "2" } });
  page.submitForm({ formSelector: "#self" });
  page.clickLink();
  page.clickLink({ selector: "a.more", params: { headers: { "X-Link": "1" } } });
  const form = page.html("#login");
  report({
    array: form.serializeArray(),
    object: form.serializeObject(),
    text: form.serialize(),
    controls: page.html().find("select").serialize(),
    values: page.html("input, select, textarea, button, option, h1").map((_, control) => control.val()),
    noForm: attempt(() => page.submitForm({ formSelector: "#none" })),
    noLink: attempt(() => page.clickLink({ selector: "#bare" })),
  });
}
