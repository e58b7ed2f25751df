// Makes parse5 read text and ordinary tags in one piece. Its own tokenizer goes character by character, and makes a token of each word and
// of each space, although only a few parts of a page, such as the head and the rows of a table, treat them differently.

import { InsertionMode, type Parser, type Token, Tokenizer } from "parse5";
import type { Htmlparser2TreeAdapterMap } from "parse5-htmlparser2-tree-adapter";
import { buildPlainContent, PLAIN_TEXT } from "./html-plain-content.ts";
import { tagAt } from "./html-tag.ts";

const { IN_BODY, IN_CELL, TEXT } = InsertionMode;
const PLAIN_VALUE = /[^"&\0\r]+/y;

export class TextTokenizer extends Tokenizer {
  readonly #parser: Parser<Htmlparser2TreeAdapterMap>;

  constructor(parser: Parser<Htmlparser2TreeAdapterMap>) {
    super(parser.options, parser);
    this.#parser = parser;
  }

  protected override _stateData(codePoint: number): void {
    if (codePoint === 0x3c && this.#readTag()) return;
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

  protected override _stateAttributeValueDoubleQuoted(codePoint: number): void {
    const { state } = this;
    super._stateAttributeValueDoubleQuoted(codePoint);
    if (this.state === state && codePoint > 0x20) this.#extendRunOver(PLAIN_VALUE);
  }

  /**
   * Reads the tag whose "<" was just consumed, and any plain content that it begins. If the tag is unusual or incomplete,
   * this reads nothing and returns false.
   */
  #readTag(): boolean {
    const { preprocessor } = this;
    const tag = tagAt(preprocessor.html, preprocessor.pos);
    if (tag === null) return false;
    // The text before the tag may change the parser's state.
    this._emitCurrentCharacterToken(null);
    const end = buildPlainContent(this.#parser, preprocessor.html, tag);
    preprocessor.pos = (end < 0 ? tag.end : end) - 1;
    if (end >= 0) return true;
    if (tag.isEnd) this._createEndTagToken();
    else this._createStartTagToken();
    const token = this.currentToken as Token.TagToken;
    token.tagName = tag.name;
    token.attrs = tag.attributes;
    token.selfClosing = tag.isSelfClosing;
    this.emitCurrentTagToken();
    return true;
  }

  /** Adds the plain text that follows the first character of a word to the token of that word. */
  #readOn(codePoint: number): void {
    if (codePoint <= 0x20 || codePoint === 0x3c || codePoint === 0x26) return;
    const { insertionMode: mode } = this.#parser;
    if (mode !== IN_BODY && mode !== IN_CELL && mode !== TEXT) return;
    this.#extendRunOver(PLAIN_TEXT);
  }

  /** The tokenizer keeps the text of a token as a range of the page, which it calls a run. */
  #extendRunOver(pattern: RegExp): void {
    const { preprocessor } = this;
    pattern.lastIndex = preprocessor.pos + 1;
    if (this.runEnd !== pattern.lastIndex || !pattern.test(preprocessor.html)) return;
    this.runEnd = pattern.lastIndex;
    preprocessor.pos = this.runEnd - 1;
  }
}
