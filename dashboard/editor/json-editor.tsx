import type { ComponentChildren } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { decode, encode } from "../parts/bytes.ts";
import { type EditorProps, textareaProps } from "./editor.ts";
import { applyJsonEdit, formatJson, isJson, tokensOf } from "./json.ts";

/** Longer documents are formatted but not colored, which keeps typing responsive. */
const coloredLengthMax = 50_000;

/** Edits a formatted JSON document. A transparent textarea lies on top of the colored text. */
export function JsonEditor(props: EditorProps) {
  const { value, change } = props;
  const [first] = useState(() => decode(value)!);
  /** The stored form of the document when it was last valid. */
  const lastValid = useRef(first);
  const [text, setText] = useState(() => formatJson(first));
  const isValid = useMemo(() => isJson(text), [text]);
  const colored = useMemo(() => (text.length > coloredLengthMax ? undefined : colorize(text)), [text]);
  const edit = (typed: string): void => {
    const edited = applyJsonEdit(lastValid.current, typed);
    if (isJson(typed)) lastValid.current = edited;
    setText(typed);
    change?.(encode(edited));
  };
  return (
    <>
      <div class={colored ? "json" : undefined}>
        {colored && <pre aria-hidden="true">{colored}</pre>}
        <textarea
          {...textareaProps(props)}
          rows={colored ? 1 : 24}
          value={text}
          onInput={(event) => edit(event.currentTarget.value)}
        />
      </div>
      {!isValid && <p class="notice">This is not valid JSON.</p>}
    </>
  );
}

function colorize(json: string): ComponentChildren {
  const tokens = tokensOf(json);
  const parts = tokens.flatMap(({ gap, text }, i) => {
    const quoted = tokens[i + 1]?.text === ":" ? "property" : "quoted";
    const kind = text.startsWith('"') ? quoted : /^[-\w]/.test(text) ? "constant" : undefined;
    return [
      gap,
      <span key={i} class={kind}>
        {text}
      </span>,
    ];
  });
  // A final empty line has no height in a pre, but it has in a textarea.
  return [parts, `${json.slice(json.trimEnd().length)}\n`];
}
