// Provides the small components that all views share.

import type { ComponentChildren, VNode } from "preact";
import type { Diagnostic } from "../../common/diagnostic.ts";
import type { Outcome } from "../../summary/judging/outcome.ts";
import { sentence } from "../../summary/words.ts";

export type Tone = Outcome["tone"] | "live";

export function Badge({ text, tone }: { text: string; tone: Tone }): VNode {
  return <span class={`badge ${tone}`}>{text}</span>;
}

export function Notice({ tone = "", children }: { tone?: Tone; children: ComponentChildren }): VNode {
  return <div class={`notice ${tone}`}>{children}</div>;
}

export function Empty({ children }: { children: ComponentChildren }): VNode {
  return <p class="empty">{children}</p>;
}

/** A tile is one entry of a `<dl class="tiles">`. */
export function Tile({ name, value, note, tone = "" }: { name: string; value: string; note: string; tone?: Tone }) {
  return (
    <div class="tile">
      <dt>{name}</dt>
      <dd class={`figure ${tone}`}>{value}</dd>
      <dd class="faint">{note}</dd>
    </div>
  );
}

export interface Tab {
  readonly name: string;
  readonly link: string;
  readonly isCurrent: boolean;
  /** The number of things on this tab that went wrong. */
  readonly alerts?: string | null;
}

export function Tabs({ label, tabs }: { label: string; tabs: readonly Tab[] }): VNode {
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map(({ name, link, isCurrent, alerts }) => (
        <a key={name} href={link} aria-current={isCurrent ? "page" : undefined}>
          {name} {alerts && <Badge text={alerts} tone="bad" />}
        </a>
      ))}
    </nav>
  );
}

interface ProblemsProps {
  readonly problems: readonly Diagnostic[];
  readonly tone?: Tone;
  /** If set, each line and column number is shown as a button that calls this function. */
  readonly goTo?: ((line: number, column: number) => void) | undefined;
}

export function Problems({ problems, tone = "bad", goTo }: ProblemsProps): VNode | null {
  if (problems.length === 0) return null;
  return (
    <ul class={`notice problems ${tone}`}>
      {problems.map(({ message, hint, line, column = 1 }, i) => (
        <li key={i}>
          {line !== undefined && goTo !== undefined && (
            <button type="button" class="link" onClick={() => goTo(line, column)}>
              Line {line}
            </button>
          )}{" "}
          {sentence(message)} {hint && sentence(hint)}
        </li>
      ))}
    </ul>
  );
}

/** Shows a fraction from 0 to 1 as a bar beside its text. */
export function Bar({ fraction, text, tone = "" }: { fraction: number; text: string; tone?: Tone }): VNode {
  return (
    <span class="with-bar">
      {text}
      <span class={`bar ${tone}`}>
        <span style={{ width: `${100 * Math.min(1, fraction)}%` }} />
      </span>
    </span>
  );
}
