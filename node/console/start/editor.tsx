// Provides a text area with line numbers, in which the lines that have errors are marked.

import type { RefObject, VNode } from "preact";
import { useRef } from "preact/hooks";

interface EditorProps {
  readonly text: string;
  readonly faultyLines: readonly (number | undefined)[];
  readonly area: RefObject<HTMLTextAreaElement | null>;
  onInput(text: string): void;
}

export function Editor({ text, faultyLines, area, onInput }: EditorProps): VNode {
  const gutter = useRef<HTMLDivElement>(null);
  const numbers = text.split("\n").map((_line, index) => index + 1);
  return (
    <div class="editor">
      <div class="gutter" aria-hidden="true">
        <div ref={gutter}>
          {numbers.join("\n")}
          {[...new Set(faultyLines)].map(
            (line) =>
              line !== undefined && (
                <b key={line} style={{ top: `${line - 1}lh` }}>
                  {line}
                </b>
              ),
          )}
        </div>
      </div>
      <textarea
        ref={area}
        aria-label="Plan or script"
        wrap="off"
        spellcheck={false}
        autocapitalize="off"
        value={text}
        onInput={(event) => onInput(event.currentTarget.value)}
        onScroll={(event) => (gutter.current!.style.translate = `0 ${-event.currentTarget.scrollTop}px`)}
        onKeyDown={keepIndentation}
      />
    </div>
  );
}

/** Repeats the line's indentation on Enter. Tab is not handled, because keyboard users need it to leave the editor. */
function keepIndentation(event: KeyboardEvent): void {
  if (event.key !== "Enter" || event.isComposing) return;
  const { value, selectionStart } = event.currentTarget as HTMLTextAreaElement;
  const indentation = /^[ \t]*/.exec(value.slice(0, selectionStart).split("\n").at(-1)!)![0];
  // `execCommand` is the only way to insert text that keeps the browser's undo history.
  if (indentation !== "" && document.execCommand("insertText", false, `\n${indentation}`)) event.preventDefault();
}

export function moveCursor(area: HTMLTextAreaElement, line: number, column: number): void {
  const lines = area.value.split("\n");
  const at = lines.slice(0, line - 1).reduce((sum, { length }) => sum + length + 1, column - 1);
  area.focus();
  area.setSelectionRange(at, at);
  area.scrollTop = (line - 1) * Number.parseFloat(getComputedStyle(area).lineHeight) - area.clientHeight / 2;
}
