// Tests what is masked in a text from outside by its shape alone, and what stays readable.

import assert from "node:assert/strict";
import { it } from "node:test";
import { maskShapes } from "../../../node/plan/credentials/shapes.ts";

// Each text has a credential in the place of the mask.
for (const [name, masked, credential = "s3cret"] of [
  ["a token after its scheme", "sent Bearer *** and Basic%20*** too"],
  ["a long word after a scheme", "sent Bearer *** too", "sixteenlettersss"],
  ["a JSON Web Token", "sent *** too", "eyJhbGciOiJub25lIn0.e30.c2ln"],
  ["a header's line", "Accept: text/html\nX-Api-Key: ***\nHost: shop", "two words"],
  ["an element of XML", '<user>ann</user><a:Password type="text">***</a:Password>'],
  ["a member of JSON with a quote in it", '{"user":"ann","token":"***","page":2}', 'a\\"b'],
  ["a member of JSON inside a string", '"{\\"token\\":\\"***\\",\\"page\\":2}"'],
  ["a member of a Python dictionary", "{'user': 'ann', 'token': '***'}"],
  ["an assignment in a script", 'title = "Shop"; apiKey = "***";'],
  ["a pair of members", '[{"name":"colour","value":"red"},{"name":"token","value":"***"}]'],
  ["a form's field", '<input name="page" value="2"><input value="***" name="_csrf">'],
  [
    "a part of a form",
    'form-data; name="a"\r\n\r\n1\r\n--b\r\nform-data; name="token"\r\n\r\n***\r\n--b--',
    "two\r\nlines",
  ],
])
  it(`masks ${name}`, () => assert.equal(maskShapes(masked.replaceAll("***", credential)), masked));

for (const [name, text, expected = text] of [
  ["masks a number", '{"pin":1234,"page":2}', '{"pin":"***","page":2}'],
  ["masks a list", '{"token":["a","b"],"page":2}', '{"token":"***","page":2}'],
  ["masks a value that was cut off", '{"token":"s3c', '{"token":"***"'],
  [
    "masks a value once if it has a credential inside",
    `{"secret":"{'token':'a'}","page":2}`,
    '{"secret":"***","page":2}',
  ],
  ["keeps an empty value", '{"token":"","secret":[],"password":null}'],
  ["keeps the errors about a field", '{"password":["is too short"]}'],
  ["keeps a sentence under the name of an error", '{"ExpiredToken":"it is too old"}'],
  ["keeps a word after a scheme", "Bearer authentication is missing"],
])
  it(name, () => assert.equal(maskShapes(text), expected));
