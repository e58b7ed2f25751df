// Base64 has four variants, and decoding is strict.

import encoding, { b64decode } from "k6/encoding";
import { attempt, bytes, report } from "../lib/report.js";

export default function () {
  const variants = [undefined, "std", "rawstd", "url", "rawurl"];
  const inputs = ["", "a", "ü?>~", new Uint8Array([251, 255, 254, 0]).buffer];
  const texts = ["YQ==", "YQ", "+//+", "-__-", "YW\nJj", "Y", "YQ=", "Y Q==", "YQ==YQ=="];
  report({
    encoded: variants.map((variant) => inputs.map((input) => encoding.b64encode(input, variant)).join(" ")),
    decoded: variants.map((variant) => texts.map((text) => attempt(() => bytes(b64decode(text, variant)))).join("|")),
    text: b64decode("w7w=", "std", "s"),
    view: attempt(() => encoding.b64encode(new Uint8Array([1, 2]))),
    number: attempt(() => encoding.b64encode(5)),
  });
}
