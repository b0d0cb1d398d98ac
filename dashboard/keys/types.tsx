import { kinds } from "./kinds.ts";

/** The reply of TYPE for a JSON document. */
export const documentType = "ReJSON-RL";
/** The reply of TYPE for a Bloom filter. */
export const filterType = "MBbloom--";

const labels: Readonly<Record<string, string>> = {
  [documentType]: "json",
  [filterType]: "bloom",
  none: "gone",
};

/** Returns the name under which a reply of TYPE is shown. */
export function typeLabel(type: string): string {
  return labels[type] ?? type;
}

export function TypeBadge({ type }: { readonly type: string }) {
  return <span class={`type ${typeLabel(type)}`}>{typeLabel(type)}</span>;
}

/** The options of a select element, one for each type that can be created with its content. */
export function TypeOptions() {
  return (
    <>
      {["string", ...Object.keys(kinds), documentType].map((type) => (
        <option key={type} value={type}>
          {typeLabel(type)}
        </option>
      ))}
    </>
  );
}

interface TypeSelectProps {
  /** A reply of TYPE, or "" for all types. */
  readonly type: string;
  readonly disabled?: boolean;
  readonly choose: (type: string) => void;
}

/** A filter by type. */
export function TypeSelect({ type, disabled, choose }: TypeSelectProps) {
  return (
    <select
      aria-label="Type"
      value={type}
      disabled={disabled}
      onChange={(event) => choose(event.currentTarget.value)}
    >
      <option value="">All types</option>
      <TypeOptions />
      <option value={filterType}>{typeLabel(filterType)}</option>
    </select>
  );
}
