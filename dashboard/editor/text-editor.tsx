import { useState } from "preact/hooks";
import { decode, encode, escaped, isPlainText, unescaped } from "../parts/bytes.ts";
import { type EditorProps, textareaProps } from "./editor.ts";
import { applyTextEdit, withLf } from "./line-ends.ts";

/**
 * Edits a value as text, or with escapes if it is binary. With `isName`, it starts with one line, and Enter
 * submits the form.
 */
export function TextEditor(props: EditorProps & { readonly isName?: boolean }) {
  const { value, change, isName } = props;
  const [isEscaped] = useState(() => !isPlainText(value));
  const [text, setText] = useState(() => (isEscaped ? escaped(value) : decode(value)!));
  const shown = withLf(text);
  return (
    <>
      <textarea
        {...textareaProps(props)}
        class={isName ? "name" : "plain"}
        rows={isName ? 1 : Math.max(4, shown.split("\n", 20).length)}
        value={shown}
        onInput={({ currentTarget: { value: typed, selectionEnd } }) => {
          const edited = applyTextEdit(text, typed, selectionEnd);
          setText(edited);
          change?.(isEscaped ? unescaped(edited) : encode(edited));
        }}
        onKeyDown={(event) => {
          if (!isName || event.key !== "Enter" || event.shiftKey || event.isComposing) return;
          event.preventDefault();
          if (!event.repeat) event.currentTarget.form?.requestSubmit();
        }}
      />
      {isEscaped && <p class="remark">Binary data: \xHH is one byte, and \\ is a backslash.</p>}
    </>
  );
}
