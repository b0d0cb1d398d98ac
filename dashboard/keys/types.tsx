import { kinds } from "./kinds.ts";

/** The reply of TYPE for a JSON document. */
export const documentType = "ReJSON-RL";

/** Returns the name under which a reply of TYPE is shown. */
export function typeLabel(type: string): string {
  return type === documentType ? "json" : type === "none" ? "gone" : type;
}

export function TypeBadge({ type }: { readonly type: string }) {
  return <span class={`type ${typeLabel(type)}`}>{typeLabel(type)}</span>;
}

/** The options of a select element, one for each type. */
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
    </select>
  );
}
