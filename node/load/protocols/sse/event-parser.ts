// Parses an event stream (WHATWG HTML, 9.2.6) from input that may be split at any byte.

export interface ServerEvent {
  /** The type is "message" if the event names none. */
  readonly type: string;
  readonly data: string;
  /** An id stays in force until the stream sets another. */
  readonly id: string;
}

/** A line, and the data of an event, may be this long. A higher limit lets a target take more memory. */
export const MAX_EVENT_CHARS = 16 * 1024 * 1024;

const LINE_END = /\r\n?|\n/g;

export class EventParser {
  /** The decoder drops a byte order mark at the start of the stream, as the standard asks. */
  readonly #decoder = new TextDecoder();
  #line = "";
  /** If the input ended with CR, an LF that comes next belongs to the same line end. */
  #endedWithCr = false;
  #type = "";
  #data: string | null = null;
  #id = "";

  /** True if the event that is being read exceeds the limit. The caller must then stop. */
  get isTooLarge(): boolean {
    return this.#line.length + (this.#data?.length ?? 0) > MAX_EVENT_CHARS;
  }

  /** Returns the events that these bytes complete. */
  read(bytes: Uint8Array): ServerEvent[] {
    const text = this.#decoder.decode(bytes, { stream: true });
    const events: ServerEvent[] = [];
    if (text === "") return events;
    let at = (LINE_END.lastIndex = this.#endedWithCr && text[0] === "\n" ? 1 : 0);
    for (let end = LINE_END.exec(text); end !== null; end = LINE_END.exec(text)) {
      const line = this.#line + text.slice(at, end.index);
      this.#line = "";
      at = LINE_END.lastIndex;
      if (line === "") this.#dispatch(events);
      else this.#field(line);
    }
    this.#line += text.slice(at);
    this.#endedWithCr = text.endsWith("\r");
    return events;
  }

  #dispatch(events: ServerEvent[]): void {
    if (this.#data !== null) events.push({ type: this.#type || "message", data: this.#data, id: this.#id });
    this.#type = "";
    this.#data = null;
  }

  /** A comment is a field without a name. It is ignored, like `retry` and unknown fields. */
  #field(line: string): void {
    const colon = line.indexOf(":");
    const name = colon < 0 ? line : line.slice(0, colon);
    const value = colon < 0 ? "" : line.slice(colon + (line[colon + 1] === " " ? 2 : 1));
    if (name === "data") this.#data = this.#data === null ? value : `${this.#data}\n${value}`;
    else if (name === "event") this.#type = value;
    else if (name === "id" && !value.includes("\0")) this.#id = value;
  }
}
