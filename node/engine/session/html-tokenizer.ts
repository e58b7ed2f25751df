// Makes parse5 read text in one piece. Its own tokenizer goes character by character, and makes a token of each word and
// of each space, although only a few parts of a page, such as the head and the rows of a table, treat them differently.

import { InsertionMode, type Parser, Tokenizer } from "parse5";
import type { Htmlparser2TreeAdapterMap } from "parse5-htmlparser2-tree-adapter";

/** Matches the characters that stand for themselves in any text. */
const PLAIN_TEXT = /[^<&\0\r]+/y;

export class TextTokenizer extends Tokenizer {
  readonly #parser: Parser<Htmlparser2TreeAdapterMap>;

  constructor(parser: Parser<Htmlparser2TreeAdapterMap>) {
    super(parser.options, parser);
    this.#parser = parser;
  }

  protected override _stateData(codePoint: number): void {
    super._stateData(codePoint);
    this.#readOn(codePoint);
  }

  protected override _stateRawtext(codePoint: number): void {
    super._stateRawtext(codePoint);
    this.#readOn(codePoint);
  }

  protected override _stateScriptData(codePoint: number): void {
    super._stateScriptData(codePoint);
    this.#readOn(codePoint);
  }

  /** Adds the plain text that follows the first character of a word to the token of that word. */
  #readOn(codePoint: number): void {
    if (codePoint <= 0x20 || codePoint === 0x3c || codePoint === 0x26) return;
    const { insertionMode: mode } = this.#parser;
    if (mode !== InsertionMode.IN_BODY && mode !== InsertionMode.IN_CELL && mode !== InsertionMode.TEXT) return;
    const { preprocessor } = this;
    PLAIN_TEXT.lastIndex = preprocessor.pos + 1;
    const text = PLAIN_TEXT.exec(preprocessor.html)?.[0];
    if (text === undefined) return;
    preprocessor.pos += text.length;
    this._extendRunWith(text, 0);
  }
}
