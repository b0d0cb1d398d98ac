import { useMemo, useState } from "preact/hooks";
import { decode, isPlainText } from "../parts/bytes.ts";
import { Segments } from "../parts/controls.tsx";
import { type StateStore, useRetained } from "../parts/retained.ts";
import type { EditorProps } from "./editor.ts";
import { HexEditor } from "./hex-editor.tsx";
import { isJson } from "./json.ts";
import { JsonEditor } from "./json-editor.tsx";
import { TextEditor } from "./text-editor.tsx";

const editors = { Text: TextEditor, JSON: JsonEditor, Hex: HexEditor } as const;
type Format = keyof typeof editors;

/**
 * Shows and edits a value as text, formatted JSON or hexadecimal. Each format preserves the bytes that the user
 * has not changed. Changing `version` discards what was typed, but keeps the format. `state` retains the
 * format, and any input that is not valid yet, while the editor is not mounted.
 */
export function ValueEditor(
  props: EditorProps & { readonly version?: unknown; readonly state?: StateStore },
) {
  const { label, value, version } = props;
  const hasJson = useMemo(() => isJson(decode(value) ?? ""), [value]);
  const detect = (): Format =>
    hasJson && /^[^\w"-]*[{[]/.test(value) ? "JSON" : isPlainText(value) ? "Text" : "Hex";
  const [state] = useState<StateStore>(props.state ?? new Map());
  const [choice, setChoice] = useRetained("format", { format: useMemo(detect, []) }, state);
  // Decided only when an editor starts: JSON that is being typed may be invalid, but a new value must not be.
  const format = useMemo(
    () => (choice.format === "JSON" && !hasJson ? "Text" : choice.format),
    [version, choice],
  );
  const choose = (chosen: Format): void => {
    if (chosen === format) return;
    discardInput(state);
    setChoice({ format: chosen });
  };
  // An edit may change which format would be detected.
  state.set("format", choice);
  const Editor = editors[format];
  return (
    <div class="editor">
      <div class="editor-bar">
        <span class="soft">{label}</span>
        <Segments<Format>
          {...{ label: "Format", names: ["Text", "JSON", "Hex"], chosen: format, choose }}
          disabled={hasJson ? [] : ["JSON"]}
        />
      </div>
      <Editor key={version} {...{ ...props, state }} />
    </div>
  );
}

/** Removes everything but the format from an editor's state. */
export function discardInput(state: StateStore): void {
  for (const name of state.keys()) if (name !== "format") state.delete(name);
}
