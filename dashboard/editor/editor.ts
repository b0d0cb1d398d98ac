import type { Bytes } from "../parts/bytes.ts";

/** The props of every editor. An editor keeps the text as typed, so give it a new `key` to replace its value. */
export interface EditorProps {
  readonly label: string;
  readonly value: Bytes;
  /** Called after every input. Without it, the editor is read-only. */
  readonly change: ((value: Bytes) => void) | undefined;
}

/** Longer values are read-only. One request must hold both the old and the new value. */
export const editableBytesMax = 1_048_576;

/** The attributes of a textarea that holds data, which the browser must not correct. */
export function textareaProps({ label, change }: EditorProps) {
  const readOnly = change === undefined;
  return {
    "aria-label": label,
    readOnly,
    spellcheck: false,
    autocomplete: "off",
    autocapitalize: "off",
  } as const;
}
