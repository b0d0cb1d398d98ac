import type { ComponentChildren } from "preact";

interface SegmentsProps<Name extends string> {
  readonly label: string;
  readonly names: readonly Name[];
  readonly chosen: Name;
  readonly choose: (name: Name) => void;
  readonly disabled?: readonly Name[];
}

/** A row of buttons of which one is selected. */
export function Segments<Name extends string>({
  label,
  names,
  chosen,
  choose,
  disabled,
}: SegmentsProps<Name>) {
  return (
    <fieldset class="segments" aria-label={label}>
      {names.map((name) => (
        <button
          key={name}
          type="button"
          aria-pressed={name === chosen}
          disabled={name !== chosen && disabled?.includes(name) === true}
          onClick={() => choose(name)}
        >
          {name}
        </button>
      ))}
    </fieldset>
  );
}

interface SearchProps {
  readonly label: string;
  readonly placeholder?: string;
  readonly value: string;
  readonly change: (value: string) => void;
}

export function Search({ label, placeholder = label, value, change }: SearchProps) {
  return (
    <input
      {...{ type: "search", "aria-label": label, placeholder, value, spellcheck: false }}
      autocapitalize="off"
      onInput={(event) => change(event.currentTarget.value)}
    />
  );
}

interface PagerProps<Cursor> {
  /** The cursors of the pages after the first one, up to the current page. */
  readonly cursors: readonly Cursor[];
  /** The cursor of the next page, if there is one. */
  readonly next: Cursor | undefined;
  readonly move: (cursors: readonly Cursor[]) => void;
}

/** Moves through pages that are addressed by cursors. Shows nothing if there is only one page. */
export function Pager<Cursor>({ cursors, next, move }: PagerProps<Cursor>) {
  if (cursors.length === 0 && next === undefined) return null;
  return (
    <div class="pager">
      <button type="button" disabled={cursors.length === 0} onClick={() => move(cursors.slice(0, -1))}>
        Previous
      </button>
      <span class="remark">Page {cursors.length + 1}</span>
      <button
        type="button"
        disabled={next === undefined || next === cursors.at(-1)}
        onClick={() => move([...cursors, next!])}
      >
        Next
      </button>
    </div>
  );
}

/** A low-emphasis button for an action on a table row. */
export function Action({
  act,
  children,
}: {
  readonly act: () => void;
  readonly children: ComponentChildren;
}) {
  return (
    <button type="button" class="quiet small" onClick={act}>
      {children}
    </button>
  );
}

const icons = {
  chevron: "M6 3.5 10.5 8 6 12.5",
  folder: "M1.75 4.25a1 1 0 0 1 1-1h3.1l1.5 1.75h5.9a1 1 0 0 1 1 1v6a1 1 0 0 1-1 1H2.75a1 1 0 0 1-1-1z",
  key: "M7.7 8.3a3 3 0 1 0 0 4.25 3 3 0 0 0 0-4.25L13.5 2.5M11.5 4.5l2 2",
  refresh: "M13.25 8a5.25 5.25 0 1 1-1.6-3.78L13.25 5.75M13.25 2.5v3.25H10",
} as const;

export function Icon({ name }: { readonly name: keyof typeof icons }) {
  return (
    <svg class={`icon ${name}-icon`} viewBox="0 0 16 16" aria-hidden="true">
      <path d={icons[name]} />
    </svg>
  );
}
